/** INFO, CLIENT INFO and CONFIG GET, with what libraries and tools look for. */
import { checkPattern, Glob } from '../data/glob.ts';
import { DATABASES } from '../data/names.ts';
import type { Reply } from '../resp/reply.ts';
import { map } from '../resp/reply.ts';
import { info } from './info.ts';
import type { SessionCommands } from './session-command.ts';
import { withSubcommands } from './session-command.ts';
import type { SessionContext } from './session-context.ts';

const SETTINGS = {
  save: '',
  appendonly: 'yes',
  appendfsync: 'always',
  databases: String(DATABASES),
  maxmemory: '0',
  'maxmemory-policy': 'noeviction',
  'notify-keyspace-events': '',
  timeout: '0',
};

export const serverCommands: SessionCommands = {
  info: { arity: -1, run: info },
  config: withSubcommands('config', {
    get: {
      arity: -3,
      run: (_, patterns) => {
        checkPattern(patterns.join(''));
        const globs = patterns.map((pattern) => new Glob(pattern.toLowerCase()));
        return map(
          Object.entries(SETTINGS).flatMap((pair) => (globs.some((glob) => glob.matches(pair[0])) ? pair : [])),
        );
      },
    },
  }),
};

/** CLIENT INFO. It has every field of Redis 7.0, because libraries require them. Those about its buffers are 0. */
export function clientInfo({
  id,
  peer,
  name,
  openedMs,
  database,
  subscriptions,
  heldBytes,
  protocol,
}: SessionContext): Reply {
  const fields = [
    `id=${id} addr=${peer.address} laddr=${peer.localAddress} fd=0 name=${name}`,
    `age=${Math.floor((performance.now() - openedMs) / 1000)} idle=0 flags=${subscriptions.size > 0 ? 'P' : 'N'}`,
    `db=${database} sub=${subscriptions.countOf('channel')} psub=${subscriptions.countOf('pattern')} ssub=0 multi=-1`,
    `qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0 tot-mem=${heldBytes}`,
    `events=r cmd=client|info user=default redir=-1 resp=${protocol}`,
  ];
  return { type: 'verbatim', text: `txt:${fields.join(' ')}\n` };
}
