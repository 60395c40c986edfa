/** INFO and CONFIG GET, with what libraries and tools look for. */
import { checkPattern, Glob } from '../data/glob.ts';
import { DATABASES } from '../data/names.ts';
import type { Reply } from '../resp/reply.ts';
import { map } from '../resp/reply.ts';
import type { SessionCommands } from './session-command.ts';
import { withSubcommands } from './session-command.ts';
import type { Session } from './session.ts';

/** The version whose replies the gateway gives. */
export const REDIS_VERSION = '7.0.0';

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

function info({ shared }: Session, names: readonly string[]): Reply {
  const sections = {
    Server: {
      redis_version: REDIS_VERSION,
      kvorum_version: shared.release,
      redis_mode: 'standalone',
      uptime_in_seconds: Math.floor(process.uptime()),
    },
    Clients: { connected_clients: shared.connections.size },
    Memory: { used_memory: process.memoryUsage.rss(), maxmemory: 0, maxmemory_policy: 'noeviction' },
    Persistence: { loading: 0, aof_enabled: 1 },
    Replication: { role: 'master', connected_slaves: 0 },
    Cluster: { cluster_enabled: 0 },
    Keyspace: {},
  };
  const wanted = names.map((name) => name.toLowerCase());
  const wantsAll = wanted.length === 0 || wanted.some((name) => ['all', 'default', 'everything'].includes(name));
  const texts = Object.entries(sections)
    .filter(([title]) => wantsAll || wanted.includes(title.toLowerCase()))
    .map(([title, fields]) => [`# ${title}`, ...Object.entries(fields).map((pair) => pair.join(':')), ''].join('\r\n'));
  return { type: 'verbatim', text: `txt:${texts.join('\r\n')}` };
}
