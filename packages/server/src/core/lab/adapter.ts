/**
 * Presents the replica of a register protocol, or of any protocol without `LogReplica`, as the kind that a node hosts.
 * Its log stays empty, so it never splits, ticks or pauses, and it takes a step in every heartbeat round. Stateless.
 */
import type { LogTypes } from '@kvorum/consensus';
import { InvariantViolation } from '@kvorum/consensus';
import type { LogState } from '../replication/applied-view.ts';
import { AppliedView } from '../replication/applied-view.ts';
import type { HostedReplica } from '../replication/hosted-replica.ts';
import { LogReplica } from '../replication/log-replica.ts';
import type { ProtocolTable, Replica, ReplicationProtocol } from '../replication/replication-protocol.ts';

const nothing = (): undefined => undefined;
const no = (): boolean => false;

export function adaptAll(protocols: ProtocolTable): ProtocolTable<HostedReplica> {
  return new Map(Array.from(protocols, ([name, protocol]) => [name, adapt(protocol)]));
}

export function adapt(protocol: ReplicationProtocol): ReplicationProtocol<HostedReplica> {
  const { name, traits, hasLearners = false } = protocol;
  return { name, traits, hasLearners, open: (seat) => hosted(protocol.open(seat)) };
}

function hosted(replica: Replica): HostedReplica {
  if (replica instanceof LogReplica) return replica as LogReplica<LogTypes>;
  return {
    adapted: replica,
    get serves() {
      return replica.serves;
    },
    get leader() {
      return replica.leader;
    },
    get healthy() {
      return replica.healthy;
    },
    get term() {
      return replica.term;
    },
    get isVoter() {
      return replica.isVoter ?? true;
    },
    step: (inputs, nowMs, share) => replica.step(inputs, nowMs, share),
    assign: (layout) => replica.assign?.(layout),
    writeMessage: (writer, message) => replica.writeMessage(writer, message),
    heartbeat: () => replica.heartbeat(),
    describe: () => replica.describe(),
    // A custom protocol may wrap a built-in replica, and pass its state on.
    applied: replica.applied instanceof AppliedView ? replica.applied : stateOf(replica),
    log: replica.log ?? { decidedIndex: 0, compactedIndex: 0, logLength: 0, entries: () => [] },
    cuts: { onDurableLayout: nothing, loggedCounts: undefined, isWaiting: false, concerns: no, judge: nothing },
    decisions: { readIndex: undefined, expectPause: nothing, pause: nothing, hasUrgentRenewal: no },
    credit: { onMessage: nothing, readClock: nothing },
    directReader: { read: nothing },
    batchedApply: { isBatchFull: false },
    isObserved: false,
    hasNearDeadline: false,
    position: nothing,
    canSkip: no,
    staysIdle: no,
    awaitsDecision: no,
    applyNow: nothing,
    tickEarly: nothing,
    tickNeed: () => 'none',
    purposeAt: () => 'other',
  };
}

/** The state is empty, unless the protocol keeps one of its own for the node to flush. */
function stateOf(replica: Replica): LogState {
  return {
    get revision() {
      return replica.applied?.revision ?? 0;
    },
    get isBehind() {
      return replica.applied?.isBehind ?? false;
    },
    get hasUnflushed() {
      return replica.applied?.hasUnflushed ?? false;
    },
    get unflushedBytes() {
      return replica.applied?.unflushedBytes ?? 0;
    },
    get isBeingReplaced() {
      return replica.applied?.isBeingReplaced ?? false;
    },
    get isStoredOutdated() {
      return replica.applied?.isStoredOutdated ?? false;
    },
    query: (query) => replica.applied?.query(query) ?? { type: 'value', found: undefined },
    storedIndex: () => replica.applied?.storedIndex() ?? 0,
    startFlush: () => replica.applied?.startFlush(),
    snapshotProof: () => replica.applied?.snapshotProof() ?? new Uint8Array(),
    checkSnapshotRecord: (record) => replica.applied?.checkSnapshotRecord(record),
    entryOf: (record) => {
      if (replica.applied === undefined) throw new InvariantViolation('an empty state has no records');
      return replica.applied.entryOf(record);
    },
    beginReplacement: (index, proof) => replica.applied?.beginReplacement(index, proof) ?? false,
    canInstall: () => true,
    index: 0,
    splits: 0,
    hasKeysOf: ({ splits = 0 }) => splits === 0,
    durableIndex: 0,
    logMs: 0,
    keptReplyBytes: 0,
    sessionBytes: 0,
    leaseBytes: 0,
    hasOverdue: false,
    historyLimits: undefined,
    coordination: undefined,
    expiryPacer: { bytesMax: undefined, isInFlight: false },
    unflushedEntries: () => [],
    isRepeat: no,
  };
}
