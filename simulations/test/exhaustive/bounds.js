/**
 * How far the searches go. Three members; n1 and n2 may stand for election, which loses nothing with two elections:
 * members differ in nothing but the order of their ballots, so every pair of candidates is like one of theirs.
 */

export const smallest = {
  members: [1, 2, 3],
  candidates: [1, 2],
  /** So often a replica stands with a ballot of its own. */
  elections: 2,
  /** Proposals that a leader takes. */
  entries: 1,
  crashes: 0,
  reads: 0,
  /** How many replicas find another disk in place of their own, without anything on it. */
  losses: 0,
  /** Heartbeat rounds that tell a replica what others are; those of elections are not among them. */
  rounds: 0,
  /** How many writes one replica has under way at most. */
  writes: 1,
};

/** The searches of `npm run simulate:exhaustive`. */
export const searches = [
  { protocol: 'sequence-paxos', entries: 0, crashes: 1, writes: 2 },
  { protocol: 'sequence-paxos', reads: 1 },
  { protocol: 'sequence-paxos', crashes: 1 },
  { protocol: 'sequence-paxos', losses: 1 },
  { protocol: 'sequence-paxos', entries: 2 },
  { protocol: 'raft' },
  { protocol: 'raft', entries: 0, crashes: 1 },
  { protocol: 'raft', entries: 0, reads: 2 },
  { protocol: 'multi-paxos', reads: 1, crashes: 1 },
  { protocol: 'multi-paxos', elections: 3 },
  { protocol: 'multi-paxos', entries: 2 },
];
