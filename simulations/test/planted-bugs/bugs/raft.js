/** Bugs of Raft: well-known mistakes in implementing it. */

export const raftBugs = [
  {
    name: 'raft-successor-leads-unelected',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'The member that a leader names as its successor leads at once, without a majority for it.',
    scenario: 'random-schedules-raft-stalls',
    edits: [
      {
        at: 'Raft.takeOver',
        find: 'this.onSupport();',
        replace: 'this.lead(new RaftLeader(this.#components, this.#firstEntry));',
      },
    ],
  },
  {
    name: 'raft-counts-earlier-terms',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'A leader commits an entry of an earlier term because a majority has it (figure 8 of the paper).',
    scenario: 'random-schedules-raft',
    edits: [{ at: 'RaftLeader.mayDecide', find: 'return logTerms.before(index) === term', replace: 'return true' }],
  },
  {
    name: 'raft-vote-before-disk',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'A member sends its vote before it is on disk, and may vote again after a crash.',
    scenario: 'random-schedules-raft',
    edits: [
      {
        at: 'Raft.#onAskVote',
        find: "outbox.sendAfterPersist(from, { type: 'vote', term })",
        replace: "outbox.send(from, { type: 'vote', term })",
      },
    ],
  },
  {
    name: 'raft-votes-twice',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'A member forgets in a term whom it voted for.',
    scenario: 'random-schedules-raft',
    edits: [{ at: 'RaftState.voteFor', find: 'if (this.#votedFor === NO_VOTE)', replace: 'if (true)' }],
  },
  {
    name: 'raft-votes-for-longer-log',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'The longer log wins the vote, whatever term its last entry is of.',
    scenario: 'random-schedules-raft',
    edits: [
      {
        at: 'RaftState.isUpToDate',
        find: 'return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && logLength >= this.log.length);',
        replace: 'return logLength >= this.log.length;',
      },
    ],
  },
  {
    name: 'raft-appended-before-disk',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'A member answers that it has entries before they are on its disk.',
    scenario: 'random-schedules-raft',
    edits: [{ at: 'TermFollower.#answerAppended', find: 'outbox.sendAfterPersist(to,', replace: 'outbox.send(to,' }],
  },
  {
    name: 'raft-leader-counts-itself-early',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'The leader counts itself for entries that are not on its disk.',
    scenario: 'random-schedules-raft',
    edits: [{ at: 'TermLeader.decideMatched', find: 'state.durableLength', replace: 'state.log.length' }],
  },
  {
    name: 'raft-write-before-cut-counts',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'A write from before the log was cut counts for what took the place of the cut entries.',
    scenario: 'random-schedules-raft',
    edits: [{ at: 'TermState.onPersisted', find: 'if (cuts === this.#cuts)', replace: '' }],
  },
  {
    name: 'raft-commits-unmatched',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'A member takes for committed what follows the entries of the append in its own log.',
    scenario: 'random-schedules-raft',
    test: {
      file: 'packages/consensus/test/raft/replication.test.ts',
      title: "commits only the prefix that it knows to match the leader's log",
    },
    edits: [
      {
        at: 'TermFollower.onAppend',
        find: 'state.decide(Math.min(message.decidedIndex, matchedIndex))',
        replace: 'state.decide(message.decidedIndex)',
      },
    ],
  },
  {
    name: 'raft-late-append-cuts',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'A late append cuts off what had been appended after it.',
    scenario: 'random-schedules-raft',
    edits: [{ at: 'TermState.takeEntries', find: 'same += 1;', replace: 'break;' }],
  },
  {
    name: 'raft-read-before-own-entry',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'A new leader serves reads before an entry of its term is committed.',
    scenario: 'random-schedules-raft',
    edits: [
      { at: 'TermLeader.#serveReads', find: 'if (state.decidedIndex < this.#inheritedIndex) return;', replace: '' },
    ],
  },
  {
    name: 'raft-read-round-reused',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'An answer to an earlier question, whether it still leads, counts for a later read.',
    scenario: 'random-schedules-raft',
    edits: [
      {
        at: 'ReadRounds.confirm',
        find: 'if (this.#current?.number === round)',
        replace: 'if (this.#current !== undefined)',
      },
    ],
  },
  {
    name: 'raft-snapshot-keeps-other-log',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'What follows a snapshot in the log stays, though the log is another one.',
    scenario: 'random-schedules-raft',
    edits: [
      {
        at: 'TermState.installSnapshot',
        find: 'if (this.log.length < index || this.logTerms.before(index) !== lastTerm)',
        replace: 'if (this.log.length < index)',
      },
    ],
  },
  {
    name: 'raft-forgets-term-before-log',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'With the compacted entries a member forgets which term the last of them was of.',
    scenario: 'random-schedules-raft',
    edits: [{ at: 'LogTerms.compact', find: 'run === first ||', replace: '' }],
  },
  {
    name: 'raft-older-snapshot-installed',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'A member takes a snapshot that covers less than it knows to be committed.',
    scenario: 'random-schedules-raft',
    edits: [
      {
        at: 'TermReplica.#onSnapshotInstalled',
        find: 'if (index <= this.decidedIndex)',
        replace: 'if (false)',
      },
    ],
  },
];
