/** A replicated log as the node and the checkers read it. */
import type { Entry, LogTypes, ReplicatedLog } from '@kvorum/consensus';
import type { LogView } from './replication-protocol.ts';

export function logViewOf<T extends LogTypes>(log: ReplicatedLog<T>): LogView {
  return {
    get decidedIndex() {
      return log.decidedIndex;
    },
    get compactedIndex() {
      return log.compactedIndex;
    },
    get logLength() {
      return log.logLength;
    },
    get configuration() {
      return log.reconfiguration?.configuration;
    },
    get isConfigurationDurable() {
      return log.applicableIndex >= (log.reconfiguration?.configuration.startIndex ?? 0);
    },
    get acceptedBallot() {
      return log.reconfiguration?.acceptedBallot;
    },
    acceptedIndexOf: (node) => log.acceptedIndexOf?.(node),
    entries: (from, to) => log.entries(from, to),
  };
}

/** The entries that the log still holds after its first `count`. */
export function entriesAfter<T extends LogTypes>(log: ReplicatedLog<T>, count: number): readonly Entry[] {
  const { compactedIndex, logLength } = log;
  return log.entries(Math.min(Math.max(count, compactedIndex), logLength), logLength);
}
