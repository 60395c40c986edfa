/** Sequence Paxos in a search: see protocols.js. */

/** Exceeds the progress that a log and its indexes can add. */
const BALLOT_WEIGHT = 40;

export function sequencePaxos(core) {
  const { SequencePaxos, ZERO_BALLOT, compareBallots, entryText, messageText } = core;
  const wordOf = (entries) => entries.map(entryText).join('');
  return {
    create: (options) => new SequencePaxos(options),
    blank: { promisedBallot: ZERO_BALLOT, acceptedBallot: ZERO_BALLOT, decidedIndex: 0 },
    checkWrite(before, after) {
      for (const kind of ['promisedBallot', 'acceptedBallot'])
        if (compareBallots(after[kind], before[kind]) < 0) throw new Error(`the ${kind} on disk falls`);
      if (compareBallots(after.acceptedBallot, after.promisedBallot) > 0)
        throw new Error('the ballot accepted on disk is above the promise on disk');
    },
    entryText,
    wordOf,
    wordOfLog: (replica) => wordOf(replica.entries(0, replica.logLength)),
    messageText,
    ballotOf: (replica) => replica.heartbeat().ballot,
    decidingBallot: (replica) => replica._state.acceptedBallot,
    compare: compareBallots,
    /** An election starts after a heartbeat round in which only one member replied, and that member sees no leader. */
    waysToStand: (heartbeats) => heartbeats.map(([from, { leaderBallot }]) => ({ from, leaderBallot })),
    inputToStand(_, { from, leaderBallot }) {
      const blind = { ballot: ZERO_BALLOT, leaderBallot, happy: false, leadingDecidedIndex: 0 };
      return { type: 'heartbeat-round', replies: new Map([[from, blind]]) };
    },
    asks: ['prepare'],
    isLearner: (replica) => replica._learner !== undefined,
    forget,
    progressOf,
  };
}

/**
 * Clears two things in a leader that no longer affect the search:
 *
 * - The ends of unacknowledged accepts. They only count toward a limit that a search never reaches.
 * - A member's accepted index below the decided index, because the decided index only grows. The leader has sent that
 *   member all those entries, because each of its steps ends by sending what it has.
 *
 * Heartbeat rounds read both, to detect a stalled member. That takes three rounds, and a leader that starts a new
 * election gets only one.
 */
function forget({ decidedIndex, _role }) {
  if (_role._phase?.type !== 'accepting') return;
  for (const member of _role._phase.progress.values()) {
    if (member.stage !== 'accepting') continue;
    member.inFlight = [];
    member.acceptedIndex = Math.max(member.acceptedIndex, decidedIndex);
  }
}

function progressOf({ hardState, entries }, replica) {
  const onDisk = weightOf(hardState.promisedBallot) + weightOf(hardState.acceptedBallot) + entries.length;
  const { _promisedBallot, _acceptedBallot, _decidedIndex, _durableLength, log } = replica._state;
  const ballots = weightOf(_promisedBallot) + weightOf(_acceptedBallot);
  return onDisk + ballots + log.length + _decidedIndex + _durableLength + progressOfPhase(replica._role._phase);
}

/** The progress of a leader's phase. A follower has no phase. */
function progressOfPhase(phase) {
  if (phase === undefined) return 0;
  if (phase.type === 'preparing') return phase.promises.size;
  let progress = 2 + phase.durableLength;
  for (const { stage, acceptedIndex, sentIndex, decidedSent } of phase.progress.values())
    if (stage === 'accepting') progress += 1 + acceptedIndex + sentIndex + decidedSent;
  return progress;
}

/** A weight that grows in the order of ballots, for three members. */
function weightOf({ number, priority }) {
  return BALLOT_WEIGHT * (3 * number + priority);
}
