/**
 * The size of a fast quorum, and the rule for what a fast round may have chosen (Lamport, "Fast Paxos", Distributed
 * Computing 2006, sections 2.2 and 2.3).
 */
import type { Round, Vote } from './messages.ts';
import { compareRounds, compareVotes, isSameState } from './messages.ts';

/**
 * The size of a fast quorum. Any two fast quorums and any majority have a member in common, so at most one value can
 * appear to be chosen. A fast quorum is 3 of 3, 4 of 5, or 6 of 7.
 */
export function fastQuorumOf(members: number): number {
  return Math.ceil((3 * members) / 4);
}

/**
 * Whether a fast round may have chosen a value that `votes` of the `asked` members voted for, assuming that all other
 * members voted for it too. This is true for at most one value.
 */
function mayBeChosen(votes: number, asked: number, members: number): boolean {
  return votes >= fastQuorumOf(members) + asked - members;
}

/**
 * Returns the state that may have been chosen, given the last `votes` of a majority, one per member. That is the state
 * of the highest round or, after a collision, the one with enough votes. If none has enough, any is safe, because each
 * builds on the previously chosen state. The latest is picked then, so that all members that judge the same votes
 * agree.
 */
export function judge(
  votes: readonly Vote[],
  members: number,
  quorumOf: (round: Round) => number,
): { readonly newest: Vote; readonly isChosen: boolean } {
  const highest = votes.reduce((a, b) => (compareVotes(a, b) >= 0 ? a : b));
  const sameRound = votes.filter(({ round }) => compareRounds(round, highest.round) === 0);
  const votesFor = ({ state }: Vote): number => sameRound.filter((vote) => isSameState(vote.state, state)).length;
  const newest = sameRound.find((vote) => mayBeChosen(votesFor(vote), votes.length, members)) ?? highest;
  return { newest, isChosen: votesFor(newest) >= quorumOf(highest.round) };
}
