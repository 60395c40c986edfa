/** INFO. It computes only the sections that are asked for, and only the key counts wait for the cluster. */
import os from 'node:os';
import type { Reply } from '../resp/reply.ts';
import { memoryFields } from './info-memory.ts';
import type { CallerContext } from './session-context.ts';

type Fields = Readonly<Record<string, string | number>>;

/** The version whose replies the gateway gives. */
export const REDIS_VERSION = '7.0.0';

const DAY_S = 24 * 60 * 60;
const ALL_SECTIONS = ['all', 'default', 'everything'];
/** How long INFO waits for a count of the keys. Libraries send a plain INFO when they connect, so its wait is short. */
const COUNT_WAIT_MS = { plain: 500, named: 10_000 };

/** The sections, in Redis's order. */
const SECTIONS: Readonly<Record<string, (caller: CallerContext) => Fields>> = {
  Server: serverFields,
  Clients: ({ shared }) => ({
    connected_clients: shared.connections.size,
    blocked_clients: shared.metrics.blockedClients,
  }),
  Memory: memoryFields,
  Persistence: () => ({ loading: 0, rdb_bgsave_in_progress: 0, aof_enabled: 1, aof_rewrite_in_progress: 0 }),
  Stats: ({ shared }) => ({
    total_connections_received: shared.metrics.connectionsTotal,
    total_commands_processed: shared.metrics.commandsTotal,
  }),
  Replication: () => ({ role: 'master', connected_slaves: 0 }),
  Cluster: () => ({ cluster_enabled: 0 }),
  Keyspace: keyspaceFields,
};

/**
 * Returns the named sections, or all of them. Keyspace is left out while its counts are outdated.
 *
 * `isReadyCheck` marks the first INFO of ioredis, which drops the connection if the reply has another role than
 * Sentinel gave the node. A listed replica serves in either role, so it states none there. The other sections stay,
 * because a client with `enableReadyCheck: false` sends its program's INFO in the same place.
 */
export async function info(caller: CallerContext, names: readonly string[], isReadyCheck = false): Promise<Reply> {
  const { keyCounts, sentinel } = caller.shared.services;
  const wanted = new Set(names.map((name) => name.toLowerCase()));
  const wantsAll = wanted.size === 0 || ALL_SECTIONS.some((name) => wanted.has(name));
  const sections = new Map(Object.entries(SECTIONS).filter(([title]) => wantsAll || wanted.has(title.toLowerCase())));
  if (isReadyCheck && sentinel.isReplica) sections.delete('Replication');
  if (sections.has('Keyspace') && caller.seesAllKeys) {
    const waitMs = wanted.has('keyspace') ? COUNT_WAIT_MS.named : COUNT_WAIT_MS.plain;
    const isRecent = await keyCounts.refresh(performance.now(), waitMs);
    if (!isReadyCheck) keyCounts.recordCall(performance.now(), isRecent);
    if (!isRecent) sections.delete('Keyspace');
  }
  const texts = Array.from(sections, ([title, fieldsOf]) => formatSection(title, fieldsOf(caller)));
  return { type: 'verbatim', text: `txt:${texts.join('\r\n')}` };
}

function formatSection(title: string, fields: Fields): string {
  const lines = Object.entries(fields).map(([name, value]) => `${name}:${value}\r\n`);
  return `# ${title}\r\n${lines.join('')}`;
}

function serverFields({ shared, peer }: CallerContext): Fields {
  const uptimeS = Math.floor(process.uptime());
  return {
    redis_version: REDIS_VERSION,
    kvorum_version: shared.release,
    redis_mode: 'standalone',
    os: `${os.type()} ${os.release()} ${os.machine()}`,
    tcp_port: peer.localAddress.slice(peer.localAddress.lastIndexOf(':') + 1),
    uptime_in_seconds: uptimeS,
    uptime_in_days: Math.floor(uptimeS / DAY_S),
  };
}

function keyspaceFields({ shared, seesAllKeys }: CallerContext): Fields {
  if (!seesAllKeys) return {};
  const { keyCounts } = shared.services;
  const fields: Record<string, string> = {};
  for (const [database, keys] of keyCounts.read().entries()) {
    const { count, meanMs } = keyCounts.ttlsOf(database, performance.now());
    if (keys > 0) fields[`db${database}`] = `keys=${keys},expires=${count},avg_ttl=${meanMs}`;
  }
  return fields;
}
