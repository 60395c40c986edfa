/**
 * Readable labels for what runs count and measure. The names themselves are stable: `--require-counts` takes them.
 */

/** By the name of a time or a share in `RunResult.counts`. */
const measurementLabels: Readonly<Record<string, string>> = {
  'answered of what was asked share': 'success rate of operations',
  'answered of what was possible share': 'throughput relative to the ideal',
  'answered under faults share': 'throughput during faults relative to the ideal',
  'change complete after ms': 'time to complete a membership change',
  'each leads its share after ms': 'time to rebalance leaders after a restart',
  'gone after ms': 'time to shut a node down',
  'last request answered after ms': 'time to drain pending requests after the load',
  'lateness of an expiry ms': 'delay of an expiry beyond its TTL',
  'latency in a partial partition ms': 'latency during a partial network partition',
  'latency of a bystander ms': 'latency on a cached key during slow disk reads',
  'latency while a node shuts down ms': 'latency while a node shuts down',
  'latency while leaders move ms': 'latency during leadership transfers',
  'longest gap ms': 'write outage after a fault',
  'many at once answered after ms': 'time to answer a burst of forwarded reads',
  'new leader after a kill ms': "election time after the leader's process is killed",
  'new leader after ms': 'election time after the leader loses power',
  'progress after healing ms': 'write outage after the last fault ends',
  'progress after the loss of a zone ms': 'write outage after the loss of a zone',
  'replicas equal after ms': 'time for replicas to converge after the load',
  'resumed after ms': 'time to the next commit after a network partition',
  'served by way of one node after ms': 'latency of a forwarded write after the faults',
  'stand-in leads all after ms': 'time until one node has all the groups of a failed single leader',
  'without a write after a standstill ms': 'write outage after the leader is paused',
};

/** Only for the counts whose names do not explain themselves. */
export const countDescriptions: Readonly<Record<string, string>> = {
  additions: 'add operations applied to counters',
  'additions acknowledged': 'add operations on shared sums, checked for order',
  'authors read': 'history entries that name the token of their writer',
  blocked: 'messages dropped by a network partition',
  'configurations established': 'membership changes of single groups',
  cuts: 'network partitions',
  'damage found': 'disk corruptions that a node detected',
  'decided entries compared': 'committed log entries compared between replicas',
  delivered: 'messages delivered',
  'dropped frames': 'messages dropped from a full send queue',
  duplicated: 'messages delivered twice',
  'eventual reads that went back': 'non-monotonic reads, which the level "eventual" allows',
  'expiries deferred': 'expiries that waited for a transaction',
  'groups moved': 'groups whose members changed',
  'guarded writes committed': 'writes under a lock, checked by its fencing token',
  'increments acknowledged': 'counter increments, checked for exactly-once execution',
  'leaders that moved': 'leadership transfers',
  'long link cuts': 'long partitions of a single link',
  lost: 'messages lost',
  'reads at levels': 'reads with a chosen consistency level',
  repeated: 'client requests delivered twice',
  resets: 'client connections reset',
  'returns after a removal': 'removed nodes that restarted',
  'stale writes refused': 'writes rejected because their lock had expired',
  'weaker answers': 'reads that fell back to a weaker consistency level',
};

export function measurementLabel(name: string): string {
  return (
    measurementLabels[name] ?? name.replace(/ (ms|share)$/, '').replace(/\bcold (\w+)$/, '$1 that reads from disk')
  );
}
