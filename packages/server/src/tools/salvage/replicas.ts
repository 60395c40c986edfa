/** Chooses among the surviving replicas of a group, and tells whether they have every acknowledged write. Stateless. */
import type { GroupId, GroupLayout, NodeId } from '@kvorum/common';
import type { Ballot, Entry } from '@kvorum/consensus';
import { compareBallots, ZERO_BALLOT } from '@kvorum/consensus';
import type { SalvageableState } from '../../adapters/storage/databases.ts';
import { hasQuorum, hasStarted } from '../../core/layout/moves.ts';
import { isRecoveredSince } from '../../core/layout/recover.ts';

export interface Replica {
  readonly group: GroupId;
  readonly directory: string;
  readonly node: NodeId;
  readonly storage: SalvageableState;
  /** The number of splits that the stored state has made. */
  readonly splits: number;
  /** The number of entries in the stored state. All of them are decided. */
  readonly appliedIndex: number;
  /** The last of those entries, as far as the log still has them. */
  readonly appliedEntries: readonly Entry[];
  /** The accepted entries that follow. The stored decided index lags, so any of them may have been acknowledged. */
  readonly tail: readonly Entry[];
  readonly configuration: number;
  /** Undefined if only the stored state can be used. */
  readonly acceptedBallot: Ballot | undefined;
  /** Whether the replica still has all that it ever accepted, unlike a learner or one with a corrupt WAL. */
  readonly isWitness: boolean;
  /** Whether it has neither an intact log nor a stored position, so that only a partial salvage uses it. */
  readonly isFragment: boolean;
}

/**
 * Returns the replica whose log a new leader would adopt: that with the highest configuration, ballot and length.
 * Two kinds do not compete: a replica from before a `cluster recover`, and one that ends before another's stored state.
 */
export function newestOf(group: GroupLayout, replicas: readonly Replica[]): Replica | undefined {
  const configuration = Math.max(...replicas.map((replica) => replica.configuration));
  const current = replicas.filter((replica) => !isRecoveredSince({ ...group, configuration }, replica.configuration));
  const decidedIndex = Math.max(...current.map(({ appliedIndex }) => appliedIndex));
  return current.filter((replica) => lengthOf(replica) >= decidedIndex).sort((a, b) => compareLogs(b, a))[0];
}

/** Continues a replica's stored state with the log of the newest one. Returns undefined if that log does not fit. */
export function caughtUp(group: GroupLayout, replica: Replica, newest: Replica): Replica | undefined {
  const { appliedIndex, appliedEntries, tail, configuration } = newest;
  // A state without its log may be of any configuration, and a recovery can give up decided entries.
  const earliest = replica.acceptedBallot === undefined ? 0 : replica.configuration;
  if (isRecoveredSince({ ...group, configuration }, earliest)) return undefined;
  const start = replica.appliedIndex - (appliedIndex - appliedEntries.length);
  return start < 0 ? undefined : { ...replica, tail: [...appliedEntries, ...tail].slice(start) };
}

/** Whether the newest of the replicas has every acknowledged write, because the absent members form no quorum. */
export function areComplete(group: GroupLayout, replicas: readonly Replica[]): boolean {
  const { members, move, configuration = 0 } = group;
  const memberships = move !== undefined && hasStarted(group) ? [members, move.members] : [members];
  // The layout does not name the members of a later configuration.
  if (replicas.some((replica) => replica.configuration >= configuration + memberships.length)) return false;
  const witnesses = replicas.filter((replica) => replica.isWitness && replica.configuration >= configuration);
  const isPresent = (member: NodeId): boolean => witnesses.some(({ node }) => node === member);
  return memberships.every((voters) => !hasQuorum(voters, isPresent));
}

function compareLogs(a: Replica, b: Replica): number {
  return (
    Number(a.acceptedBallot !== undefined) - Number(b.acceptedBallot !== undefined) ||
    a.configuration - b.configuration ||
    compareBallots(a.acceptedBallot ?? ZERO_BALLOT, b.acceptedBallot ?? ZERO_BALLOT) ||
    lengthOf(a) - lengthOf(b)
  );
}

function lengthOf({ appliedIndex, tail }: Replica): number {
  return appliedIndex + tail.length;
}
