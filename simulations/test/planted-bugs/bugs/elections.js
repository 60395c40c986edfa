/** Bugs of leader election and of linearizable reads. */

export const electionBugs = [
  {
    name: 'two-of-five-are-a-majority',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'Half of the members, rounded down, lead and decide.',
    scenario: 'majority-loss',
    edits: [
      { at: 'LeaderElection.#isMajority', find: 'majorityOf(this.#members)', replace: '(this.#members >> 1)' },
      { at: 'Leader.constructor', find: 'majorityOf(others.length + 1)', replace: '((others.length + 1) >> 1)' },
    ],
  },
  {
    name: 'shared-ballot',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'Ballots are compared by their number alone, so two members can lead with the same one.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'compareBallots',
        find: 'return a.number - b.number || a.priority - b.priority || a.node - b.node;',
        replace: 'return a.number - b.number;',
      },
    ],
  },
  {
    name: 'read-quorum-of-one-less',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'A read is served when one member less than a majority has confirmed the leader.',
    scenario: 'random-schedules',
    edits: [
      {
        at: 'ReadRounds.finish',
        find: 'round.confirmed.size + 1 < this.#majority',
        replace: 'round.confirmed.size + 2 < this.#majority',
      },
    ],
  },
  {
    name: 'read-joins-round-under-way',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'A read that arrives during a round is served with it, at an index noted before the read came.',
    scenario: 'random-schedules',
    edits: [
      {
        at: 'ReadRounds.add',
        find: 'this.#waiting.push(ticket);',
        replace: '(this.#current?.tickets ?? this.#waiting).push(ticket);',
      },
    ],
  },
  {
    name: 'read-round-number-reused',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'All read rounds have the same number, so an answer to an earlier one confirms a later one.',
    scenario: 'random-schedules',
    edits: [
      {
        at: 'ReadRounds.start',
        find: 'this.#lastRound += 1;',
        replace: 'this.#lastRound = 1;',
      },
    ],
  },
  {
    name: 'read-confirmed-after-higher-promise',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'A member confirms reads of a leader although it has promised a higher ballot.',
    scenario: 'random-schedules',
    edits: [
      {
        at: 'Follower.onReadCheck',
        find: 'if (!sameBallot(message.ballot, this.#state.promisedBallot)) return;',
        replace: '',
      },
    ],
  },
  {
    name: 'read-before-inherited-decided',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'A new leader serves reads before it knows that every entry it inherited is decided.',
    scenario: 'power-3',
    edits: [
      {
        at: 'Leader.#serveReads',
        find: 'if (decidedIndex < adoptedLength) {',
        replace: 'if (false) {',
      },
    ],
  },
  {
    name: 'read-before-applied',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'A confirmed read is answered before the index it was confirmed for is applied.',
    scenario: 'power-5',
    edits: [
      {
        at: 'ReadQueue.#serveBatch',
        find: 'if (batch.readIndex > this.#state.applied.index) return false;',
        replace: '',
      },
    ],
  },
];
