/** Bugs of the protocols that replicate each key separately: ABD registers, and Paxos per key. */

const abdBugs = [
  {
    name: 'abd-tag-without-writer',
    wrong: 'Two that write at the same time give their values the same tag.',
    edits: [
      {
        at: 'ReservingClock.next',
        find: 'return this.#counter * NODES + this.#self;',
        replace: 'return this.#counter * NODES;',
      },
    ],
  },
  {
    name: 'abd-read-not-written-back',
    wrong: 'A read answers what it found on one member, without having a majority store it.',
    scenario: 'registers-abd-power',
    edits: [
      {
        at: 'AtomicRegisters.#read',
        find: 'if (this.#fastReads && found.every((cell) => cell.tag === tag))',
        replace: 'if (this.#fastReads)',
      },
    ],
  },
  {
    name: 'abd-late-answer-counts',
    wrong: 'An answer to the first phase that comes in the second one counts there.',
    edits: [
      {
        at: 'AtomicRegisters.#onFound',
        find: 'running === undefined || running.store !== undefined',
        replace: 'running === undefined',
      },
    ],
  },
  {
    name: 'abd-tags-reused-after-restart',
    wrong: 'A member that was started again makes tags that it has given to other values before.',
    scenario: 'abd-schedules',
    edits: [
      {
        at: 'ReservingClock.constructor',
        find: 'this.#counter = this.#reserved;',
        replace: 'this.#counter = 0;',
      },
    ],
  },
  {
    name: 'abd-stored-before-disk',
    wrong: 'A member says that it stored a value before that is on disk.',
    scenario: 'registers-abd-power',
    edits: [
      {
        at: 'AtomicRegisters.onMessage',
        find: "{ type: 'stored', operation: message.operation }, receipt)",
        replace: "{ type: 'stored', operation: message.operation })",
      },
    ],
  },
  {
    name: 'abd-found-before-disk',
    wrong: 'A member tells a reader what is not on its disk yet, and forgets it in a crash.',
    scenario: 'registers-abd-power',
    edits: [
      {
        at: 'AtomicRegisters.onMessage',
        find: "{ type: 'found', operation: message.operation, cell: told }, receipt)",
        replace: "{ type: 'found', operation: message.operation, cell: told })",
      },
    ],
  },
  {
    name: 'abd-older-tag-stored',
    wrong: 'A member stores whatever comes last, also over a value with a higher tag.',
    edits: [
      {
        at: 'AtomicRegisters.onMessage',
        find: 'message.cell.tag > kept.cell.tag',
        replace: 'message.cell.tag !== kept.cell.tag',
      },
    ],
  },
  {
    name: 'abd-found-tags-not-heeded',
    wrong: 'A write takes its tag from what its member happens to know, not from what a majority has.',
    edits: [{ at: 'AtomicRegisters.#onFound', find: '!this.#clock.see(cell.tag)', replace: 'false' }],
  },
];

const paxosBugs = [
  {
    name: 'paxos-promise-not-heeded',
    wrong: 'An acceptor forgets what it promised, and accepts in any ballot above the last one that it accepted in.',
    edits: [
      {
        at: 'PaxosRegisters.#onAccept',
        find: '|| round.ballot < cell.promised',
        replace: '',
      },
    ],
  },
  {
    name: 'paxos-promised-before-disk',
    wrong: 'An acceptor promises a ballot before that is on disk.',
    scenario: 'paxos-schedules',
    edits: [
      {
        at: 'PaxosRegisters.#onPrepare',
        find: 'isNew ? this.cells.set(key, { ...cell, promised: ballot }) : receipt',
        replace: '(isNew && this.cells.set(key, { ...cell, promised: ballot }), 0)',
      },
    ],
  },
  {
    name: 'paxos-accepted-before-disk',
    wrong: 'An acceptor says that it accepted a state before that is on disk.',
    scenario: 'registers-paxos-power',
    edits: [
      {
        at: 'PaxosRegisters.#onAccept',
        find: "{ type: 'accepted', phase }, accepted)",
        replace: "{ type: 'accepted', phase })",
      },
    ],
  },
  {
    name: 'paxos-not-of-highest-ballot',
    wrong: 'A proposer goes on from the state of whoever answered first, not from that of the highest ballot.',
    edits: [{ at: 'judge', find: 'compareVotes(a, b) >= 0 ? a : b', replace: 'a' }],
  },
  {
    name: 'paxos-change-made-twice',
    wrong: 'A proposer that lost a race makes its change again, though somebody else has finished it.',
    edits: [{ at: 'Proposer.#recover', find: 'earlier === undefined', replace: 'true' }],
  },
  {
    name: 'paxos-ballots-reused-after-restart',
    wrong: 'A member that was started again proposes in ballots that it has used before.',
    scenario: 'paxos-schedules',
    edits: [
      {
        at: 'ReservingClock.constructor',
        find: 'this.#counter = this.#reserved;',
        replace: 'this.#counter = 0;',
      },
    ],
  },
  {
    name: 'paxos-shared-ballots',
    wrong: 'Two that propose at the same time may do so in the same ballot.',
    edits: [
      {
        at: 'ReservingClock.next',
        find: 'return this.#counter * NODES + this.#self;',
        replace: 'return this.#counter * NODES;',
      },
    ],
  },
  {
    name: 'paxos-late-answer-counts',
    wrong: 'A proposer takes an answer to an earlier phase for one to the phase that it is in.',
    edits: [
      {
        at: 'PaxosRegisters.constructor',
        find: 'this.#lastPhase += 1;',
        replace: 'if (before > 0) { this.#underWay.set(before, proposer); return before; } this.#lastPhase += 1;',
      },
    ],
  },
  {
    name: 'paxos-read-of-what-is-not-chosen',
    wrong: 'A read answers the newest state that it found, though no majority has accepted it.',
    scenario: 'registers-paxos-power',
    edits: [{ at: 'Proposer.onFound', find: 'else if (isChosen)', replace: 'else if (true)' }],
  },
  {
    name: 'paxos-mismatch-from-memory',
    wrong: 'A comparison that fails is answered from the last state that this member saw chosen.',
    edits: [{ at: 'Proposer.#proceed', find: 'else if (isFresh)', replace: 'else if (true)' }],
  },
];

const fastPaxosBugs = [
  {
    name: 'fast-quorum-is-a-majority',
    wrong: 'A fast round ends when a majority has accepted: of two states each may seem to be chosen.',
    edits: [{ at: 'fastQuorumOf', find: 'Math.ceil((3 * members) / 4)', replace: 'Math.floor(members / 2) + 1' }],
  },
  {
    name: 'fast-round-accepts-twice',
    wrong: 'A member accepts a second state in the same fast round.',
    edits: [{ at: 'PaxosRegisters.#onAccept', find: 'order <= 0', replace: 'order < 0' }],
  },
  {
    name: 'fast-promise-not-heeded',
    wrong: 'A member accepts in a round of a ballot below the one that it promised.',
    edits: [{ at: 'PaxosRegisters.#onAccept', find: '|| round.ballot < cell.promised', replace: '' }],
  },
  {
    name: 'fast-recovery-takes-another',
    wrong: 'After a collision a state is taken that cannot have been chosen, though another one may.',
    scenario: 'fast-paxos-schedules',
    edits: [{ at: 'judge', find: 'mayBeChosen(votesFor', replace: '!mayBeChosen(votesFor' }],
  },
  {
    name: 'fast-change-made-twice',
    wrong: 'A proposer that finds its own change in what it recovers makes it again.',
    edits: [{ at: 'Proposer.#recover', find: 'earlier === undefined', replace: 'true' }],
  },
  {
    name: 'fast-accepted-before-disk',
    wrong: 'A member says that it has accepted before that is on disk.',
    scenario: 'registers-fast-paxos-power',
    edits: [
      {
        at: 'PaxosRegisters.#onAccept',
        find: "{ type: 'accepted', phase }, accepted)",
        replace: "{ type: 'accepted', phase }, 0)",
      },
    ],
  },
];

const collisionBugs = [
  {
    name: 'collision-settled-by-two-votes-of-a-member',
    wrong: 'After a collision a member votes for what another one voted for in the same round, too.',
    edits: [{ at: 'Collisions.onVoted', find: 'if (order > 0)', replace: 'if (order >= 0)' }],
  },
  {
    name: 'collision-settled-below-promise',
    wrong: 'After a collision a member votes in a ballot below the one that it promised meanwhile.',
    edits: [{ at: 'Collisions.onVoted', find: '|| round.ballot < cell.promised', replace: '' }],
  },
  {
    name: 'collision-settled-by-too-few',
    wrong: 'After a collision a member takes two votes for those of a majority, however many members there are.',
    edits: [
      {
        at: 'Collisions.onVoted',
        find: 'Math.max(majorityOf(this.#members.length), reached)',
        replace: '2',
      },
    ],
  },
  {
    name: 'collision-won-by-a-majority',
    wrong: 'After a collision a proposer believes that its state was chosen when a majority has voted for it.',
    edits: [
      {
        at: 'Proposer.onVoted',
        find: 'votes.length >= this.#fastQuorum',
        replace: 'votes.length >= this.#majority',
      },
    ],
  },
  {
    name: 'collision-winner-changes-again',
    wrong: 'A proposer whose change was chosen after a collision makes it again.',
    edits: [
      {
        at: 'Proposer.#proceed',
        find: 'this.#attempts.get(changeOf(chosen.state, this.#host.self))',
        replace: 'undefined',
      },
    ],
  },
];

const lastWriterWinsBugs = [
  {
    name: 'last-writer-is-who-comes-last',
    wrong: 'A member keeps what it was sent last, not what was written last.',
    edits: [
      {
        at: 'LastWriterWins.onMessage',
        find: 'message.cell.tag > this.cells',
        replace: 'message.cell.tag !== this.cells',
      },
    ],
  },
  {
    name: 'what-differs-is-not-sent',
    wrong: 'Members that compare what they have send each other nothing.',
    edits: [{ at: 'LastWriterWins.#sendWhatDiffers', find: 'this.#hashes.every(', replace: 'hashes.some(' }],
  },
  {
    name: 'compared-without-timestamps',
    wrong: 'Members compare which keys they have, and not how late their values are.',
    edits: [{ at: 'LastWriterWins.#count', find: '.uint(tag)', replace: '' }],
  },
  {
    name: 'always-compared-with-the-same-member',
    wrong: 'A member compares what it has with the first of the others, and never with the rest.',
    edits: [{ at: 'LastWriterWins.onHeartbeatRound', find: 'this.#rounds += 1;', replace: '' }],
  },
  {
    name: 'first-writer-wins',
    wrong: 'A member keeps what it was sent first.',
    edits: [
      {
        at: 'LastWriterWins.onMessage',
        find: 'message.cell.tag > this.cells.get(message.key).cell.tag',
        replace: 'this.cells.get(message.key).cell.tag === 0',
      },
    ],
  },
  {
    name: 'timestamps-do-not-tell-who',
    wrong: 'Two members make the same timestamp, and each keeps its own value.',
    edits: [{ at: 'ReservingClock.next', find: '+ this.#self', replace: '' }],
  },
];

const broadcastBugs = [
  {
    name: 'broadcast-does-not-wait-for-all-clocks',
    wrong: 'A write has its place when the first other member has said that its clock is past it.',
    edits: [
      {
        at: 'TotalOrderBroadcast.#settled',
        find: 'Math.min(...members.map((member) => member.clock),',
        replace: 'Math.min(members.map((member) => member.clock).sort((a, b) => b - a)[1] ?? 0,',
      },
    ],
  },
  {
    name: 'broadcast-not-on-every-disk',
    wrong: 'A write has its place, and is told no more, before every member has it.',
    edits: [
      { at: 'TotalOrderBroadcast.#settled', find: 'open === undefined ? Infinity : open.tag - 1', replace: 'Infinity' },
    ],
  },
  {
    name: 'broadcast-told-before-disk',
    wrong: 'A member tells its writes, and that it has those of others, before they are on its disk.',
    scenario: 'broadcast-schedules',
    edits: [
      {
        at: 'TotalOrderBroadcast.#tell',
        find: 'Math.max(this.#receipt, this.#clock.receipt)',
        replace: '0',
      },
    ],
  },
  {
    name: 'broadcast-gap-not-noticed',
    wrong: 'A member believes that it has all writes of another one, though a message before the last one was lost.',
    edits: [{ at: 'TotalOrderBroadcast.onMessage', find: 'after <= member.clock', replace: 'true' }],
  },
  {
    name: 'broadcast-in-order-of-arrival',
    wrong: 'Writes have their place in the order in which they came in.',
    edits: [{ at: 'TotalOrderBroadcast.#insert', find: 'this.#pending.sort(byTag);', replace: '' }],
  },
  {
    name: 'broadcast-write-answered-without-its-place',
    wrong: 'A write is answered at once, and its client reads what was there before it.',
    scenario: 'registers-broadcast-local-reads',
    edits: [{ at: 'TotalOrderBroadcast.serve', find: 'until: tag', replace: 'until: 0' }],
  },
];

const common = { breaks: 'safety', area: 'protocol' };

export const registerBugs = [
  ...abdBugs.map((bug) => ({ ...common, scenario: 'registers-abd', ...bug })),
  ...paxosBugs.map((bug) => ({ ...common, scenario: 'registers-paxos', ...bug })),
  ...fastPaxosBugs.map((bug) => ({ ...common, scenario: 'registers-fast-paxos', ...bug })),
  ...collisionBugs.map((bug) => ({ ...common, scenario: 'fast-paxos-uncoordinated-schedules', ...bug })),
  ...broadcastBugs.map((bug) => ({ ...common, scenario: 'registers-broadcast', ...bug })),
  ...lastWriterWinsBugs.map((bug) => ({ ...common, scenario: 'registers-that-converge', ...bug })),
];
