/**
 * Recovers a group from a majority of its replicas, as a new Sequence Paxos leader would.
 *
 * 1. The log with the highest (accepted ballot, length) contains every decided entry. It is adopted with its undecided
 *    tail: the stored decided index lags, so the tail may contain acknowledged writes.
 * 2. Every stored state results from a decided prefix, so the adopted log can be replayed on any state that it reaches.
 * 3. All those replays must give the same result. This detects corrupt keys, which no checksum covers.
 */
import type { BackupEntry } from '@kvorum/client/core';
import type { GroupId } from '@kvorum/common';
import { decodeAll, DecodeError } from '@kvorum/common';
import { compareBallots } from '@kvorum/consensus';
import { MigrationError, OMIT_CORRUPT, reading } from './errors.ts';
import { readBatch } from './legacy/records.ts';
import { StateMachine } from './legacy/state-machine.ts';
import type { StoredLog } from './legacy/stored-log.ts';
import type { StoredState } from './legacy/stored-state.ts';
import { EMPTY_STATE } from './legacy/stored-state.ts';

export interface Replica {
  readonly directory: string;
  readonly log: StoredLog;
  readonly state: StoredState;
}

export interface RecoveredGroup {
  readonly revision: number;
  /** Reads the keys lazily, in order. Throws MigrationError on corruption. */
  readonly entries: Iterable<BackupEntry>;
}

export function recoverGroup(group: GroupId, replicas: readonly Replica[]): RecoveredGroup {
  for (const replica of replicas) reading(replica.directory, () => checkStateFitsLog(group, replica));
  const adopted = replicas.reduce((best, other) => (compareLogs(other.log, best.log) > 0 ? other : best));
  const { compactedIndex, length } = adopted.log;
  const end = Math.max(length, ...replicas.map(({ state }) => state.applied.index));
  // Only a fresh snapshot can be ahead of the adopted log, and then it supersedes that log.
  const lowestUsable = end > length ? end : compactedIndex;
  const replays = [
    ...replicas.map(({ directory, state }) => ({ source: directory, state })),
    { source: `the log in ${adopted.directory}`, state: EMPTY_STATE },
  ]
    .filter(({ state }) => state.applied.index >= lowestUsable)
    .map(({ source, state }) => ({ source, machine: replay(adopted, state) }));
  return {
    revision: Math.max(...replays.map(({ machine }) => machine.revision)),
    entries: agreedEntries(group, replays),
  };
}

function checkStateFitsLog(group: GroupId, { log, state }: Replica): void {
  const { index } = state.applied;
  if (index >= log.compactedIndex && (index <= log.length || state.isFreshSnapshot)) return;
  throw new DecodeError(
    `group ${group} has applied ${index} entries, but its log holds ${log.compactedIndex} to ${log.length}`,
  );
}

function compareLogs(a: StoredLog, b: StoredLog): number {
  return compareBallots(a.acceptedBallot, b.acceptedBallot) || a.length - b.length;
}

function replay({ directory, log }: Replica, base: StoredState): StateMachine {
  const machine = new StateMachine(base);
  for (const entry of log.entries.slice(base.applied.index - log.compactedIndex)) {
    machine.apply(reading(directory, () => decodeAll(entry, readBatch)));
  }
  return machine;
}

interface Replay {
  readonly source: string;
  readonly machine: StateMachine;
}

function* agreedEntries(group: GroupId, replays: readonly Replay[]): Generator<BackupEntry> {
  const cursors = replays.map(({ machine }) => machine.entries());
  try {
    for (;;) {
      const entries = cursors.map((cursor) => cursor.next().value as BackupEntry | undefined);
      const [first] = entries;
      const agrees = entries.map((entry) => isSameEntry(entry, first));
      if (agrees.includes(false)) {
        const side = (wanted: boolean): string =>
          replays.flatMap(({ source }, index) => (agrees[index] === wanted ? source : [])).join(' and ');
        throw new MigrationError(
          `the replicas of group ${group} differ: ${side(true)} versus ${side(false)}; ${OMIT_CORRUPT}`,
        );
      }
      if (first === undefined) return;
      yield first;
    }
  } finally {
    for (const cursor of cursors) cursor.return(undefined);
  }
}

function isSameEntry(a: BackupEntry | undefined, b: BackupEntry | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return a.version === b.version && Buffer.compare(a.key, b.key) === 0 && Buffer.compare(a.value, b.value) === 0;
}
