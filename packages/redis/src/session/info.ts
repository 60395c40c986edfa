/** INFO. It computes only the sections that are asked for, and only the key counts wait for the cluster. */
import type { Reply } from '../resp/reply.ts';
import { memoryFields } from './info-memory.ts';
import { serverFields } from './info-server.ts';
import type { CallerContext } from './session-context.ts';

type Fields = Readonly<Record<string, string | number>>;

const KIB = 1024;
const ALL_SECTIONS = ['all', 'default', 'everything'];
/** How long INFO waits for a count of the keys. Libraries send a plain INFO when they connect, so its wait is short. */
const COUNT_WAIT_MS = { plain: 500, named: 10_000 };

/** The sections, in Redis's order. */
const SECTIONS: Readonly<Record<string, (caller: CallerContext) => Fields>> = {
  Server: serverFields,
  Clients: ({ shared }) => ({
    connected_clients: shared.connections.size,
    maxclients: shared.connectionsMax,
    blocked_clients: shared.metrics.blockedClients,
  }),
  Memory: memoryFields,
  Persistence: () => ({
    loading: 0,
    // A write is on disk before its reply.
    rdb_changes_since_last_save: 0,
    rdb_bgsave_in_progress: 0,
    aof_enabled: 1,
    aof_rewrite_in_progress: 0,
  }),
  Stats: statsFields,
  Replication: () => ({ role: 'master', connected_slaves: 0 }),
  CPU: cpuFields,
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

function statsFields({ shared }: CallerContext): Fields {
  const { totals } = shared.metrics;
  const { hub } = shared.services;
  return {
    total_connections_received: totals.connections,
    total_commands_processed: totals.commands,
    instantaneous_ops_per_sec: Math.round(totals.perSecond.commands),
    total_net_input_bytes: totals.inputBytes,
    total_net_output_bytes: totals.outputBytes,
    instantaneous_input_kbps: (totals.perSecond.inputBytes / KIB).toFixed(2),
    instantaneous_output_kbps: (totals.perSecond.outputBytes / KIB).toFixed(2),
    rejected_connections: totals.rejectedConnections,
    evicted_keys: 0,
    evicted_clients: totals.evictedConnections,
    pubsub_channels: hub.countNames('channel'),
    pubsub_patterns: hub.countNames('pattern'),
    pubsubshard_channels: hub.countNames('shard'),
    latest_fork_usec: 0,
    total_error_replies: totals.errors,
  };
}

function cpuFields(): Fields {
  const { system, user } = process.cpuUsage();
  return { used_cpu_sys: (system / 1e6).toFixed(6), used_cpu_user: (user / 1e6).toFixed(6) };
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
