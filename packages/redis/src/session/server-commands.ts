/** INFO, CLIENT INFO and CONFIG, with what libraries and tools look for. */
import type { Reply } from '../resp/reply.ts';
import { config } from './config-command.ts';
import { info } from './info.ts';
import type { SessionCommands } from './session-command.ts';
import type { SessionContext } from './session-context.ts';

export const serverCommands: SessionCommands = {
  info: { arity: -1, run: sessionInfo },
  config,
};

function sessionInfo(session: SessionContext, names: readonly string[]): Promise<Reply> {
  const isReadyCheck = session.awaitsReadyCheck && names.length === 0;
  session.awaitsReadyCheck = false;
  return info(session, names, isReadyCheck);
}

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
    `db=${database} sub=${subscriptions.countOf('channel')} psub=${subscriptions.countOf('pattern')}`,
    `ssub=${subscriptions.countOf('shard')} multi=-1`,
    `qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0 tot-mem=${heldBytes}`,
    `events=r cmd=client|info user=default redir=-1 resp=${protocol}`,
  ];
  return { type: 'verbatim', text: `txt:${fields.join(' ')}\n` };
}
