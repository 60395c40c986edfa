/** Bugs in the return of leadership to the preferred leaders. */

const late = { breaks: 'liveness', area: 'protocol', scenario: 'leaders-come-home' };

export const leaderBugs = [
  {
    ...late,
    scenario: 'slow-disk-leader',
    name: 'slow-disk-leads',
    wrong: 'A node never compares its disk with the others, so it leads however slow that is.',
    edits: [{ at: 'DiskSpeed.onHeartbeatRound', find: 'this.#compareWith(limitMs);', replace: '' }],
  },
  {
    ...late,
    scenario: 'half-dead-node',
    name: 'erratic-leader-stays',
    wrong: 'Members keep their objections to themselves, so a leader that always answers late is never replaced.',
    edits: [{ at: 'SequencePaxos.heartbeat', find: ' && !objects', replace: '' }],
  },
  {
    ...late,
    scenario: 'lossy-client-links',
    name: 'client-takes-no-detour',
    wrong: 'A client keeps using a connection that stalls, although another member reaches the leader promptly.',
    edits: [{ at: 'Successors.#ask', find: 'return onAnsweredThere();', replace: 'return;' }],
  },
  {
    ...late,
    scenario: 'flapping-leader',
    name: 'probation-does-not-grow',
    wrong: 'A node gets its groups back equally soon after every failure.',
    edits: [{ at: 'Probation.#isAfterOutage', find: ' * GROWTH ** repeats', replace: '' }],
  },
  {
    ...late,
    name: 'leaders-stay-away',
    wrong: 'Groups stay where elections took them, and a node that was restarted leads nothing.',
    edits: [
      {
        at: 'PreferredLeaders.successorOf',
        find: 'this.#isAsWellPlaced(member, led, nowMs)',
        replace: 'false',
      },
    ],
  },
  {
    ...late,
    name: 'leaders-to-and-fro',
    wrong: 'A group is given back as often as its node returns.',
    edits: [{ at: 'PreferredLeaders.#isPaused', find: '< this.#timings.leaderTransferPauseMs', replace: '< 0' }],
  },
  {
    ...late,
    name: 'restarted-leader-forgets-moves',
    wrong: 'A node that was restarted gives a group away that was moved a moment before.',
    test: {
      file: 'packages/server/test/core/cluster/membership/preferred-leaders.test.ts',
      title: 'after this node was started and knows of no moment before',
    },
    edits: [{ at: 'PreferredLeaders.onOpened', find: 'this.#onOthersTransfer(group, nowMs)', replace: 'return' }],
  },
  {
    ...late,
    scenario: undefined,
    name: 'unseen-moves-do-not-count',
    wrong: 'A node gives a group away that was moved while it did not hear of it.',
    test: {
      file: 'packages/server/test/core/cluster/membership/preferred-leaders.test.ts',
      title: 'after this node took over from one that it had not heard of',
    },
    edits: [{ at: 'PreferredLeaders.onLeaderChanged', find: ' && term.number === former.number + 1', replace: '' }],
  },
  {
    ...late,
    name: 'leader-moves-to-the-worse-end',
    wrong: 'A group is given to the node that should lead it though that one reaches fewer members.',
    edits: [
      {
        at: 'PreferredLeaders.successorOf',
        find: 'this.#isAsWellPlaced(member, led, nowMs)',
        replace: 'true',
      },
    ],
  },
  {
    ...late,
    scenario: 'single-leader',
    name: 'no-single-stand-in',
    wrong: 'While the single leader is down, its groups stay with the winners of their elections.',
    edits: [
      {
        at: 'PreferredLeaders.preferredMembers',
        find: 'order.indexOf(this.#self)',
        replace: 'Math.min(1, order.indexOf(this.#self))',
      },
    ],
  },
  {
    ...late,
    scenario: 'single-leader-flaps',
    name: 'single-leader-ignores-probation',
    wrong: 'A single leader gets its groups back as soon as it answers, however often it has failed.',
    edits: [{ at: 'PreferredLeaders.successorOf', find: '.mayLead', replace: '.isAlive' }],
  },
  {
    ...late,
    name: 'leader-orders-on-after-its-successor-was-asked',
    wrong:
      'A leader takes commands after it has asked another member to take its place, which does not get them any more.',
    edits: [{ at: 'LogReplica.#onEvent', find: 'this.#successor = event.to;', replace: '' }],
  },
  {
    ...late,
    scenario: 'shutdown',
    name: 'leader-goes-without-a-word',
    wrong: 'A node that shuts down keeps its groups until it is gone.',
    edits: [{ at: 'LeaderBalancer.handOver', find: 'this.#preferredLeaders.leave();', replace: '' }],
  },
  {
    ...late,
    scenario: 'shutdown',
    name: 'group-given-back-to-who-goes',
    wrong: 'A member that was just asked to lead gives the group back at once to the node that shuts down.',
    edits: [
      {
        at: 'LeaderBalancer.onAskedToLead',
        find: 'this.#preferredLeaders.onAsked(replica, from, this.#clock.monotonicMs())',
        replace: 'undefined',
      },
    ],
  },
  {
    ...late,
    scenario: 'standstills',
    name: 'standstill-taken-for-distance',
    wrong: 'How long a node stood still counts as the time that its answers take, and heartbeat rounds become as long.',
    edits: [
      {
        at: 'RoundTrips.note',
        find: 'peer.fastestMs = Math.min(peer.fastestMs, tookMs);',
        replace: 'if (peer.fastestMs === Infinity) peer.fastestMs = tookMs;',
      },
    ],
  },
  {
    ...late,
    name: 'successor-sends-requests-away',
    wrong: 'A member that is about to lead refuses what it is asked, and clients come back after a pause.',
    edits: [{ at: 'Router.#route', find: ' || replica.leader === this.#host.self', replace: '' }],
  },
  {
    ...late,
    scenario: undefined,
    name: 'successor-is-asked-before-it-has-the-log',
    wrong: 'A leader asks a member to take its place that still catches up.',
    test: {
      file: 'packages/consensus/test/leader-transfer.test.ts',
      title: 'Sequence Paxos does not transfer leadership to a member that lags by more than one message',
    },
    edits: [
      {
        at: 'Leader.#askSuccessor',
        find: '!isAllSent || !log.endsWithin(progress.acceptedIndex, this.#limits.messageEntryBytesMax)',
        replace: 'false',
      },
    ],
  },
];
