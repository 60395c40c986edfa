/** Sequence Paxos in a search: see protocols.js. */

/** More than a log and what is known of it can add. */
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
    /** Only one member answered, which sees no leader. */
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
 * - The ends of accepts that are not answered yet are there to be counted, against a limit that a search does not come
 *   near, and for heartbeat rounds.
 * - What a member has accepted of the decided entries decides nothing any more: the decided index only grows. All of
 *   them were sent to it, because every step of a leader ends with sending what is there.
 *
 * Heartbeat rounds look at both, to notice a member that stands still. In an election the leader that stands again has
 * only one round to notice it in, and it takes three.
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

/** Of a leader; a follower has no phase. */
function progressOfPhase(phase) {
  if (phase === undefined) return 0;
  if (phase.type === 'preparing') return phase.promises.size;
  let progress = 2 + phase.durableLength;
  for (const { stage, acceptedIndex, sentIndex, decidedSent } of phase.progress.values())
    if (stage === 'accepting') progress += 1 + acceptedIndex + sentIndex + decidedSent;
  return progress;
}

/** In the order of ballots, for three members. */
function weightOf({ number, priority }) {
  return BALLOT_WEIGHT * (3 * number + priority);
}
