/**
 * Bugs of Multi-Paxos: in a member's promises, in its record of accepted entries, and in a new leader's recovery of the
 * log.
 */

const common = { breaks: 'safety', area: 'protocol', scenario: 'random-schedules-multi-paxos' };

export const multiPaxosBugs = [
  {
    name: 'multi-paxos-promise-before-disk',
    ...common,
    wrong: 'A member sends its promise before it is on disk, and may accept in a lower ballot after a crash.',
    edits: [
      {
        at: 'MultiPaxos.#onPrepare',
        find: "outbox.sendAfterPersist(to, { type: 'promise'",
        replace: "outbox.send(to, { type: 'promise'",
      },
    ],
  },
  {
    name: 'multi-paxos-shared-ballot',
    ...common,
    wrong: 'A member that stands takes the next ballot, whosever it is.',
    edits: [{ at: 'MultiPaxos.stand', find: 'while (!this.hasTurn(ballot))', replace: 'while (false)' }],
  },
  {
    name: 'multi-paxos-longest-log-wins',
    ...common,
    wrong: 'A new leader takes over the longest log, in whichever ballots it was accepted.',
    edits: [
      {
        at: 'PhaseOne.#highest',
        find: 'acceptedAt(promised.accepted, index)',
        replace: 'promised.logLength',
      },
    ],
  },
  {
    name: 'multi-paxos-ballot-of-making-counts',
    ...common,
    wrong: 'A new leader goes by the ballot in which an entry was made, not by the one in which it was accepted last.',
    edits: [
      {
        at: 'PhaseOne.#highest',
        find: 'longer.map(({ promised }) => acceptedAt(promised.accepted, index))',
        replace: 'longer.map(({ terms }) => terms.before(index + 1))',
      },
    ],
  },
  {
    name: 'multi-paxos-one-ballot-for-all',
    ...common,
    wrong: 'What follows the entries that a member accepts is taken for accepted in the same ballot.',
    edits: [{ at: 'acceptBelow', find: 'if (end >= length)', replace: 'if (true)' }],
  },
  {
    name: 'multi-paxos-accepted-again-forgotten',
    ...common,
    wrong: 'Entries that a member has already, and accepts in a new ballot, keep their old one.',
    edits: [
      {
        at: 'AcceptorState.takeEntries',
        find: 'if (end > 0 &&',
        replace: 'if (end > 0 && entries.length > 0 &&',
      },
    ],
  },
  {
    name: 'multi-paxos-earlier-ballot-counts-as-durable',
    ...common,
    wrong: 'A new leader counts itself for what is on its disk from an earlier ballot.',
    edits: [{ at: 'AcceptorState.acceptAll', find: 'this.distrustWrites();', replace: '' }],
  },
  {
    name: 'multi-paxos-other-log-behind-decided',
    ...common,
    wrong: 'A new leader considers a log that is another one before the positions that it asks for.',
    edits: [{ at: 'PhaseOne.#highest', find: '&& terms.before(from) === before', replace: '&& (before === before)' }],
  },
  {
    name: 'multi-paxos-last-part-speaks-for-log',
    ...common,
    wrong: 'The last part of a promise says what the log is like, though its beginning was compacted since the first.',
    edits: [{ at: 'PhaseOne.onPromise', find: 'this.#promises.get(member) ?? message;', replace: 'message;' }],
  },
  {
    name: 'multi-paxos-snapshot-without-promise',
    ...common,
    scenario: 'random-schedules-multi-paxos-duels',
    wrong: 'Who installs a snapshot does not promise the ballot that its sender had promised.',
    test: {
      file: 'packages/consensus/test/multi-paxos/phases.test.ts',
      title: "a member that installs a snapshot adopts the sender's promise and rejects earlier leaders",
    },
    edits: [{ at: 'TermState.proof', find: 'this.#term > this.lastTerm', replace: 'false' }],
  },
];
