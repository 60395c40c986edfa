/** Bugs in the routing of requests: in the endpoint, the router, the bootstrap and the client. */

export const routingBugs = [
  {
    name: 'reply-with-another-id',
    breaks: 'liveness',
    area: 'routing',
    wrong: 'The client endpoint answers with the id of the last request, not of the one that was served.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'ClientEndpoint.answer',
        find: 'this.#reply(link, { id,',
        replace: 'this.#reply(link, { id: link.lastRequestId,',
      },
    ],
  },
  {
    name: 'replies-crossed',
    breaks: 'safety',
    area: 'routing',
    wrong: "Clients whose commands share a log entry get each other's replies.",
    scenario: 'chaos-3',
    edits: [{ at: 'Proposals.propose', find: 'tickets.push(ticket);', replace: 'tickets.unshift(ticket);' }],
  },
  {
    name: 'repeated-request-served',
    breaks: 'safety',
    area: 'routing',
    wrong: 'The client endpoint serves a request whose id is not above the last one: a repetition by the network.',
    scenario: 'forwarding-5',
    edits: [{ at: 'ClientEndpoint.onFrame', find: 'if (request.id <= link.lastRequestId) {', replace: 'if (false) {' }],
  },
  {
    name: 'repeated-forward-served',
    breaks: 'safety',
    area: 'routing',
    wrong: 'A node serves a forwarded request each time it arrives.',
    scenario: 'forwarding-5',
    edits: [
      {
        at: 'Forwarder.accept',
        find: 'if (this.#received.has(name) || this.#receivedBefore.has(name)) {',
        replace: 'if (false) {',
      },
    ],
  },
  {
    name: 'forward-across-restart-served',
    breaks: 'safety',
    area: 'routing',
    wrong: 'A node serves a forwarded request that was meant for it before its restart.',
    scenario: 'forwarding-5',
    // A duplicate must arrive right after the restart, which shorter turns make more likely.
    turnUsMax: 5,
    edits: [
      {
        at: 'Forwarder.accept',
        find: 'if (message.incarnation !== this.#host.incarnation) {',
        replace: 'if (false) {',
      },
    ],
  },
  {
    name: 'forward-id-reused',
    breaks: 'liveness',
    area: 'routing',
    wrong: 'A node numbers what it passes on from 1 again after a restart.',
    scenario: 'forwarding-5',
    test: {
      file: 'packages/server/test/core/requests/late-reply.test.ts',
      title: 'a restarted node does not answer a get with the late reply to one that it forwarded before',
    },
    edits: [
      {
        at: 'Forwarder.constructor',
        find: 'this.#lastId = host.incarnation * FORWARDS_PER_INCARNATION;',
        replace: 'this.#lastId = 0;',
      },
    ],
  },
  {
    name: 'lost-forward-means-not-applied',
    breaks: 'safety',
    area: 'routing',
    wrong: 'A request that was passed on and not answered is reported as not applied.',
    scenario: 'power-3',
    edits: [
      {
        at: 'Forwarder.onHeartbeatRound',
        find: 'noAnswer(request.isRead, message)',
        replace: 'noAnswer(true, message)',
      },
    ],
  },
  {
    name: 'known-by-its-address',
    breaks: 'safety',
    area: 'routing',
    wrong:
      'A node that checks in is recognised by its address: one with an empty disk takes the place of its former self, and does not hear that it had written more.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'answerCheckIn',
        find: 'const node = layout.nodes.find((entry) => entry.instance === checkIn.instance);',
        replace:
          'const { host, port } = checkIn.address; ' +
          'const node = layout.nodes.find(({ address }) => address.host === host && address.port === port);',
      },
      { at: 'Joiner.#onMember', find: 'id === node && instance === identity.instance', replace: 'id === node' },
      {
        at: 'PeerDispatcher.#onWriteCounts',
        find: 'seen.count <= peerCommits.own(this.#ports.logStorage.commitCount).count',
        replace: 'true',
      },
    ],
  },
  {
    name: 'retry-with-a-new-sequence',
    breaks: 'safety',
    area: 'client',
    wrong: 'The client repeats a command under a new sequence.',
    scenario: 'exactly-once-counter',
    edits: [
      {
        at: 'WritePath.#bindSession',
        find: 'if (task.maybeApplied) return this.#failOnExpiredSession(task); task.place = {',
        replace: 'task.place = {',
      },
      {
        at: 'Retries.retry',
        find: 'task.atOnce = 0;',
        replace:
          'task.atOnce = 0; for (const call of task.calls.filter(({ done }) => done)) task.place?.channel.settle(task.place.session, call.sequence); task.place = undefined;',
      },
    ],
  },
  {
    name: 'retry-in-a-new-session',
    breaks: 'safety',
    area: 'client',
    wrong: 'The client repeats a command of unknown outcome in a new session when the old one has expired.',
    scenario: 'exactly-once-counter',
    edits: [
      {
        at: 'WritePath.#bindSession',
        find: 'if (task.maybeApplied) return this.#failOnExpiredSession(task); task.place = {',
        replace: 'task.place = {',
      },
      {
        at: 'WritePath.#bindSession',
        find: 'if (task.place !== undefined && task.maybeApplied)',
        replace: 'if (false)',
      },
    ],
  },
  {
    name: 'unknown-means-not-applied',
    breaks: 'safety',
    area: 'client',
    wrong: 'The client takes the answer that the outcome is unknown for one that nothing happened.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'Retries.onRefused',
        find: "case 'outcome-unknown': task.maybeApplied = true;",
        replace: "case 'outcome-unknown':",
      },
    ],
  },
  {
    name: 'lost-means-not-applied',
    breaks: 'safety',
    area: 'client',
    wrong: 'The client takes a request whose connection broke after it left for one that was not applied.',
    scenario: 'chaos-3',
    edits: [{ at: 'Retries.onLost', find: 'task.maybeApplied ||= answer.sent;', replace: '' }],
  },
  {
    name: 'cancelled-means-not-applied',
    breaks: 'safety',
    area: 'client',
    wrong: 'A command that is cancelled after its block has left is said not to be applied.',
    scenario: 'many-callers',
    edits: [{ at: 'Tasks.cancel', find: 'isOutcomeUnknown(call.task)', replace: 'false' }],
  },
  {
    name: 'values-of-its-neighbours',
    breaks: 'safety',
    area: 'client',
    wrong: 'Where a get of a block is cancelled, those behind it are given the values before theirs.',
    scenario: 'many-readers',
    edits: [
      {
        at: 'ReadPath.#onAnswer',
        find: 'const { found, served } = body;',
        replace: 'const { found, served } = body; calls = openOf(calls);',
      },
    ],
  },
  {
    name: 'cut-short-means-absent',
    breaks: 'safety',
    area: 'client',
    wrong: 'Keys that the reply to a block had no room for are said to be absent.',
    scenario: 'many-readers',
    edits: [{ at: 'ReadPath.#onAnswer', find: 'Math.min(calls.length, found.length)', replace: 'calls.length' }],
  },
  {
    name: 'results-of-its-neighbours',
    breaks: 'safety',
    area: 'client',
    wrong: 'The client gives the results of commands that left together to each other.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'WritePath.#onResults',
        find: 'results[index]',
        replace: 'results[calls.length - 1 - index]',
      },
    ],
  },
  {
    name: 'timeout-means-not-applied',
    breaks: 'safety',
    area: 'client',
    wrong: 'A command whose deadline passes while it is under way is reported as not applied.',
    scenario: 'chaos-3',
    edits: [{ at: 'mayBeApplied', find: '(maybeApplied || attempt?.sent === true)', replace: 'maybeApplied' }],
  },
];
