/**
 * Mutants for the exhaustive search, in the format of simulations/test/planted-bugs/bugs. Some are taken from there by
 * name, and the others are defined here. `bounds` overrides the smallest bounds if those do not expose the bug.
 * `actions` is the length of the shortest counterexample; `npm run mutants` runs the mutants with short ones.
 */
import { bugs as planted } from '../planted-bugs/bugs/index.js';

const furtherBugs = [
  {
    name: 'learner-votes-at-once',
    bounds: { losses: 1 },
    wrong: 'A member that lost its disk takes part like any other.',
    edits: [
      {
        at: 'SequencePaxos.constructor',
        find: 'learnerRun === undefined ? undefined :',
        replace: 'learnerRun === learnerRun ? undefined :',
      },
    ],
  },
  {
    name: 'learner-follows-anybody',
    bounds: { losses: 1 },
    wrong: 'A learner promises to who has not been elected without it.',
    edits: [{ at: 'Learner.#mayFollow', find: 'sameBallot(ballot, acceptedBallot) &&', replace: '' }],
  },
  {
    name: 'learner-follows-outdated-leader',
    bounds: { losses: 1 },
    wrong: 'A learner follows leaders of ballots below what it may have promised.',
    edits: [{ at: 'Learner.#mayFollow', find: 'compareBallots(ballot, highest.ballot) >= 0', replace: 'true' }],
  },
  {
    name: 'learner-done-too-early',
    bounds: { losses: 1 },
    wrong: 'A learner counts as a member before it has all that its leader had sent it before.',
    edits: [{ at: 'Learner.isDone', find: 'log.length >= highest.sentLength', replace: 'true' }],
  },
  {
    name: 'learner-asks-a-majority',
    bounds: { losses: 1 },
    wrong: 'A learner does not wait for the answers of all others.',
    edits: [
      { at: 'Learner.#highest', find: 'this.#answers.size < this.#answersMin', replace: 'this.#answers.size < 1' },
      {
        at: 'Learner.#highest',
        find: 'whole.length < this.#majority',
        replace: 'whole.length < 1',
      },
    ],
  },
  {
    name: 'promise-not-written',
    actions: 6,
    bounds: { crashes: 1 },
    wrong: 'A promise stays in memory: a crash takes it back.',
    edits: [{ at: 'ReplicaState.promise', find: 'this.#hardStateChanged = true;', replace: '' }],
  },
  {
    name: 'accepted-of-any-ballot-counted',
    wrong: 'A leader counts acceptances of ballots that it led before.',
    edits: [
      {
        at: 'Leader.onAccepted',
        find: "!sameBallot(message.ballot, this.ballot) || member?.stage !== 'accepting'",
        replace: "member?.stage !== 'accepting'",
      },
    ],
  },
  {
    name: 'promise-of-any-ballot-counted',
    wrong: 'A leader counts promises of ballots that it stood with before.',
    edits: [{ at: 'Leader.onPromise', find: 'if (!sameBallot(message.ballot, this.ballot)) return;', replace: '' }],
  },
  {
    name: 'lowest-log-adopted',
    actions: 18,
    wrong: 'A new leader adopts the log with the lowest accepted ballot.',
    edits: [{ at: 'Leader.#adopt', find: 'if (order > 0 ||', replace: 'if (order < 0 ||' }],
  },
  {
    name: 'accepted-ballot-forgotten',
    actions: 9,
    bounds: { crashes: 1 },
    wrong: 'After a restart the log counts as accepted in no ballot.',
    edits: [
      {
        at: 'ReplicaState.constructor',
        find: 'this.#acceptedBallot = hardState.acceptedBallot;',
        replace: 'this.#acceptedBallot = { number: 0, priority: 0, node: 0 };',
      },
    ],
  },
  {
    name: 'decide-of-any-ballot-believed',
    wrong: "A follower believes any leader's decided index, whatever it has promised and accepted since.",
    edits: [
      {
        at: 'Follower.#learnDecided',
        find: 'if (this.#recovering || !sameBallot(decision.ballot, state.promisedBallot)) return;',
        replace: '',
      },
      {
        at: 'Follower.#learnDecided',
        find: 'if (!sameBallot(decision.ballot, state.acceptedBallot)) return;',
        replace: '',
      },
    ],
  },
  {
    name: 'lower-prepare-promised',
    wrong: 'A follower promises a ballot below its promise.',
    edits: [{ at: 'Follower.onPrepare', find: 'if (order < 0) return;', replace: '' }],
  },
  {
    name: 'synchronized-below-promise',
    actions: 19,
    wrong: 'A follower takes the log of a leader below its promise, as one of its promised ballot.',
    edits: [
      {
        at: 'Follower.onAcceptSync',
        find: 'if (!sameBallot(message.ballot, state.promisedBallot)) return;',
        replace: 'message = { ...message, ballot: state.promisedBallot };',
      },
    ],
  },
  {
    name: 'sent-counts-as-accepted',
    actions: 8,
    wrong: 'A leader counts entries as accepted by a member when it has sent them.',
    edits: [
      {
        at: 'Leader.#decideAccepted',
        find: "accepted.push(member?.stage === 'accepting' ? member.acceptedIndex : 0);",
        replace: "accepted.push(member?.stage === 'accepting' ? member.sentIndex : 0);",
      },
    ],
  },
  {
    name: 'log-forgotten',
    actions: 11,
    bounds: { crashes: 1 },
    wrong: 'After a restart the promise is there and the log is not.',
    edits: [
      {
        at: 'ReplicaState.constructor',
        find: 'this.log = new Log(compactedIndex, recovered.entries);',
        replace: 'this.log = new Log(compactedIndex, []);',
      },
    ],
  },
  {
    name: 'incomplete-promise-adopted',
    actions: 18,
    wrong: 'A new leader goes on without the entries of the promise that it lacks: it keeps its own log.',
    edits: [
      {
        at: 'Leader.#adopt',
        find: 'if (order > 0 || (order === 0 && promise.logLength > highest.logLength)) highest = promise;',
        replace: '',
      },
    ],
  },
  {
    name: 'undecided-entry-jumped-over',
    actions: 14,
    bounds: { elections: 1, entries: 2 },
    wrong: 'A leader that decides an entry takes all that follow it in its log for decided.',
    edits: [
      {
        at: 'Leader.#decideAccepted',
        find: 'this.#state.decide(Math.min(this.#chosenIndex, this.#decidableIndex(this.#phase)));',
        replace:
          'if (accepted[this.#majority - 1] > this.#state.decidedIndex) this.#state.decide(this.#state.log.length);',
      },
    ],
  },
  {
    name: 'last-of-synchronized-taken',
    bounds: { entries: 2 },
    wrong: 'Of the entries that a follower lacks when it is synchronized it takes the last one only.',
    edits: [
      {
        at: 'Follower.onAcceptSync',
        find: 'entries.slice(cut - message.from)',
        replace: 'entries.slice(cut - message.from).slice(-1)',
      },
    ],
  },
];

/**
 * The simulator's mutants that are searched here too, with their bounds and the length of their shortest
 * counterexample.
 */
const known = [
  { name: 'promise-quorum-of-one-less', actions: 13 },
  { name: 'commit-quorum-of-one-less', actions: 8 },
  { name: 'accepted-before-disk', actions: 12 },
  { name: 'leader-counts-itself-early', actions: 12 },
  { name: 'late-accept-sync-truncates', actions: 15 },
  { name: 'accept-of-unsynchronized-log', actions: 13 },
  { name: 'decided-index-falls', actions: 15 },
  { name: 'applied-ahead-of-own-log', actions: 18 },
  { name: 'prepare-before-own-promise', actions: 7, bounds: { entries: 0, crashes: 1, writes: 2 } },
  { name: 'promise-lost-in-restart', actions: 4, bounds: { entries: 0, crashes: 1 } },
  { name: 'promise-parts-of-two-logs' },
  { name: 'longest-log-wins' },
  { name: 'own-log-not-considered', actions: 23 },
  { name: 'gap-accepted', actions: 14, bounds: { elections: 1, entries: 2 } },
  { name: 'late-promise-keeps-its-tail', bounds: { entries: 2 } },
  { name: 'promise-before-disk', actions: 18, bounds: { crashes: 1 } },
  { name: 'read-quorum-of-one-less', actions: 20, bounds: { reads: 1 } },
  { name: 'read-confirmed-after-higher-promise', actions: 21, bounds: { reads: 1 } },
  { name: 'read-before-inherited-decided', actions: 21, bounds: { reads: 1 } },
];

const ofRaft = [
  { name: 'raft-vote-before-disk', actions: 9, bounds: { entries: 0, crashes: 1 } },
  { name: 'raft-votes-twice', actions: 6 },
  { name: 'raft-appended-before-disk', actions: 8, bounds: { crashes: 1 } },
  { name: 'raft-leader-counts-itself-early', actions: 8 },
  { name: 'raft-read-before-own-entry', actions: 17, bounds: { entries: 0, reads: 1 } },
  { name: 'raft-read-round-reused', actions: 25, bounds: { entries: 0, reads: 2 } },
].map((bug) => ({ ...bug, protocol: 'raft' }));

const ofMultiPaxos = [
  { name: 'multi-paxos-shared-ballot', actions: 8 },
  { name: 'multi-paxos-promise-before-disk', actions: 18, bounds: { crashes: 1 } },
  { name: 'multi-paxos-longest-log-wins', bounds: { elections: 3, entries: 2 } },
].map((bug) => ({ ...bug, protocol: 'multi-paxos' }));

export const searchedBugs = [
  ...furtherBugs,
  ...[...known, ...ofRaft, ...ofMultiPaxos].map(({ name, ...found }) => ({
    ...planted.find((bug) => bug.name === name),
    ...found,
  })),
];
