/** Raft and Multi-Paxos in a search: see protocols.js. */

/**
 * The empty entry with which each Raft leader begins. In a log's string it appears as its term number, so that those of
 * two terms differ.
 */
const FIRST = '-';
const emptyPayload = new TextEncoder().encode(FIRST);

/** Exceeds the progress that a log and its indexes can add. */
const TERM_WEIGHT = 60;

/** The limits that matter to the search. A leader without a majority steps down after one round. */
const limits = Object.freeze({
  messageEntryBytesMax: 2 ** 20,
  acceptsInFlightMax: 64,
  stalledAcceptRoundsMax: 3,
  quorumLostRoundsMax: 1,
});

export function raft(core) {
  return termLog(core, {
    create: (options) => new core.Raft({ ...options, emptyPayload, limits }),
    blank: { term: 0, votedFor: 0, logTerms: [], decidedIndex: 0 },
    messageText: core.raftText,
    asks: ['ask-vote'],
    checkWrite(before, after) {
      if (after.term === before.term && before.votedFor !== 0 && after.votedFor !== before.votedFor)
        throw new Error(
          `the vote on disk for n${before.votedFor} in term ${after.term} becomes one for n${after.votedFor}`,
        );
    },
  });
}

export function multiPaxos(core) {
  return termLog(core, {
    create: (options) => new core.MultiPaxos({ ...options, limits }),
    blank: { term: 0, logTerms: [], accepted: [], decidedIndex: 0 },
    messageText: core.multiPaxosText,
    asks: ['prepare'],
    checkWrite: () => undefined,
  });
}

function termLog({ entryText }, { checkWrite, ...own }) {
  const wordOf = (entries, { logTerms }) =>
    entries
      .map((entry, index) => {
        const text = entryText(entry);
        return text === FIRST ? `${logTerms.findLast(({ from }) => from <= index)?.term}` : text;
      })
      .join('');
  return {
    ...own,
    checkWrite(before, after) {
      if (after.term < before.term) throw new Error('the term on disk falls');
      checkWrite(before, after);
    },
    entryText,
    wordOf,
    wordOfLog: (replica) => wordOf(replica.entries(0, replica.logLength), { logTerms: replica._state.logTerms.runs }),
    ballotOf: (replica) => ({ number: replica.heartbeat().term, node: 0 }),
    decidingBallot: (replica) => replica.term,
    compare: (a, b) => a.number - b.number,
    /**
     * `timeout-now` makes a replica start an election at once. The invariants do not depend on whether its sender was a
     * leader.
     */
    waysToStand: ([[from] = []]) => [{ from }],
    inputToStand(replica, { from }) {
      if (replica.leading) return { type: 'heartbeat-round', replies: new Map() };
      return { type: 'message', from, message: { type: 'timeout-now', term: replica.heartbeat().term } };
    },
    isLearner: () => false,
    forget,
    progressOf,
  };
}

/**
 * Clears the fields that only heartbeat rounds read, and the appends in flight, which count toward a limit that a
 * search never reaches.
 */
function forget(replica) {
  replica.silentRounds = 0;
  replica._heardLeader = false;
  for (const progress of replica.role._progress?.values() ?? []) {
    progress._inFlight = [];
    progress.isUnanswered = false;
  }
}

function progressOf({ hardState, entries }, { role, _state: state }) {
  const onDisk = TERM_WEIGHT * hardState.term + entries.length;
  const inMemory = TERM_WEIGHT * state._term + state.log.length + state._decidedIndex + state._durableLength;
  let progress = onDisk + inMemory + (role._supporters?.size ?? role._promises?.size ?? 0);
  for (const { matchedIndex, nextIndex, decidedSent } of role._progress?.values() ?? [])
    progress += 2 + matchedIndex + nextIndex + decidedSent;
  return progress;
}
