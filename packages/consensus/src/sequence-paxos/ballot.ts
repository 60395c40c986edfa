/**
 * Ballots: the rounds of Sequence Paxos, one leader each.
 */
import type { NodeId, Reader, Writer } from '@kvorum/common';

/** Ordered by number, then priority, then node; so a ballot belongs to one node only. */
export interface Ballot {
  readonly number: number;
  /** Breaks ties between candidates of the same number; spreads the leaders of many groups over the nodes. */
  readonly priority: number;
  readonly node: NodeId;
}

/** The ballot that is below every leader's. */
export const ZERO_BALLOT: Ballot = { number: 0, priority: 0, node: 0 };

/** Negative, zero or positive as `a` is below, equal to or above `b`. */
export function compareBallots(a: Ballot, b: Ballot): number {
  return a.number - b.number || a.priority - b.priority || a.node - b.node;
}

export function sameBallot(a: Ballot, b: Ballot): boolean {
  return compareBallots(a, b) === 0;
}

export function maxBallot(a: Ballot, b: Ballot): Ballot {
  return compareBallots(a, b) >= 0 ? a : b;
}

/** The highest ballot number that is ever issued or decoded. At one ballot per millisecond, it lasts 8,900 years. */
export const BALLOT_NUMBER_MAX = 2 ** 48;
/**
 * The largest accepted jump of a ballot. A ballot this far above the highest known one is corrupt or foreign, because
 * each election adds only 1. Without this bound, a single message could exhaust the range.
 */
const BALLOT_LEAP_MAX = 2 ** 32;

export function isPlausible(ballot: Ballot, known: Ballot): boolean {
  return ballot.number <= known.number + BALLOT_LEAP_MAX;
}

export function writeBallot(writer: Writer, ballot: Ballot): void {
  writer.uint(ballot.number, BALLOT_NUMBER_MAX).uint(ballot.priority).uint(ballot.node);
}

export function readBallot(reader: Reader): Ballot {
  return { number: reader.uint(BALLOT_NUMBER_MAX), priority: reader.uint(), node: reader.uint() };
}
