/**
 * The bounds of the searches. There are three members, of which n1 and n2 may start elections. With two elections that
 * loses no generality: members differ only in the order of their ballots, so any pair of candidates behaves like these
 * two.
 */

export const smallest = {
  members: [1, 2, 3],
  candidates: [1, 2],
  /** The number of elections that replicas start. */
  elections: 2,
  /** The number of proposals that leaders accept. */
  entries: 1,
  crashes: 0,
  reads: 0,
  /** The number of times that a replica's disk is replaced by an empty one. */
  losses: 0,
  /**
   * The number of heartbeat rounds that report the peers' states to a replica, not counting those that start elections.
   */
  rounds: 0,
  /** The most writes that one replica has in flight. */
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
