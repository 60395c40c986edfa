/** Bugs of sessions, which make a repeated command take effect once. */

export const sessionBugs = [
  {
    name: 'reply-not-remembered',
    breaks: 'safety',
    area: 'session',
    wrong: 'The reply of a command is not kept, so that a repetition of it is executed again.',
    scenario: 'exactly-once-counter',
    edits: [
      {
        at: 'GroupState.#applyCommand',
        find: "if (execution.type !== 'not-executed') this.#sessions.remember(session, sequence, execution, shareBytes);",
        replace: '',
      },
    ],
  },
  {
    name: 'reply-forgotten-at-the-floor',
    breaks: 'safety',
    area: 'session',
    wrong: 'The reply at the floor is forgotten although its client still waits for it.',
    scenario: 'many-callers',
    test: {
      file: 'packages/server/test/core/state/sessions.ci.test.ts',
      title: 'a session answers stale to a sequence number below its floor, also after a reload',
    },
    edits: [
      { at: 'Sessions.#forgetBelow', find: 'replies.forgetBelow(floor)', replace: 'replies.forgetBelow(floor + 1)' },
    ],
  },
  {
    name: 'range-repeats-its-first-version',
    breaks: 'safety',
    area: 'session',
    wrong: 'All commands of a range of kept replies are said to have the version of the first.',
    scenario: 'chaos-3',
    edits: [{ at: 'resultAt', find: 'result.version + (sequence - first)', replace: 'result.version' }],
  },
  {
    name: 'expired-session-served',
    breaks: 'safety',
    area: 'session',
    wrong: 'A command of an unknown or expired session is executed instead of refused.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'Sessions.admit',
        find: "return { type: 'expired' };",
        replace: "return { type: 'execute', remember: () => undefined };",
      },
    ],
  },
  {
    name: 'session-id-reused',
    breaks: 'safety',
    area: 'session',
    wrong: 'Sessions are numbered by how many there are, so that a new one gets the id of another.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'GroupState.#applyLogged',
        find: 'const session = this.#context.nextRevision();',
        replace: 'this.#context.nextRevision(); const session = this.#sessions.size + 1;',
      },
    ],
  },
  {
    name: 'flush-leaves-sessions-out',
    breaks: 'safety',
    area: 'session',
    wrong: 'Sessions are not written with the state they belong to, and are gone after a restart.',
    scenario: 'restart-of-all',
    edits: [{ at: 'Sessions.startFlush', find: 'flushOf(records)', replace: 'flushOf([])' }],
  },
  {
    name: 'sessions-looked-for-in-a-part',
    breaks: 'safety',
    area: 'session',
    wrong: 'A node that starts looks for its sessions in a part of their range only.',
    scenario: 'restart-of-all',
    edits: [
      {
        at: 'mapStored',
        find: "keyOf(kind, '')",
        // Where the first one stands.
        replace: "keyOf(kind, kind.prefix[0] === 0x73 ? String.fromCharCode(0x3f) : '')",
      },
    ],
  },
  {
    name: 'old-sessions-over-fetched-state',
    breaks: 'safety',
    area: 'session',
    wrong: 'When a fetched state has taken its place, the sessions of the old one are kept.',
    scenario: 'chaos-3',
    edits: [{ at: 'GroupState.#load', find: 'this.#sessions = new', replace: 'this.#sessions ??= new' }],
  },
  {
    name: 'log-time-starts-again',
    breaks: 'safety',
    area: 'session',
    wrong: 'After a restart a replica counts the time that sessions live by from zero.',
    scenario: 'restart-of-all',
    edits: [
      {
        at: 'positionRecord',
        find: 'logMs: reader.uint(), leaseMs: reader.uint(),',
        replace: 'logMs: reader.uint(), leaseMs: 0 * reader.uint(),',
      },
    ],
  },
  {
    name: 'time-of-who-applies',
    breaks: 'safety',
    area: 'session',
    wrong: 'The time that sessions live by is the clock of the replica that applies an entry, not what the entry says.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'LogReplica.step',
        find: 'if (!isDeferred)',
        replace: 'this.#state.nowMs = Math.floor(nowMs); if (!isDeferred)',
      },
      {
        at: 'GroupState.#timeAfter',
        find: 'leaseMs: this.applied.leaseMs + elapsedMs - outageMs',
        replace: 'leaseMs: this.nowMs',
      },
    ],
  },
  {
    name: 'waiters-kept-after-stepping-down',
    breaks: 'safety',
    area: 'session',
    wrong: "A former leader's waiting clients are answered with what the next leader decided at their positions.",
    scenario: 'overwritten-proposals',
    test: {
      file: 'packages/server/test/core/replication/log-replica.test.ts',
      title: 'in flight fail with outcome-unknown after a stepped-down event',
    },
    edits: [
      {
        at: 'LogReplica.#onEvent',
        find: 'if (this.#successor === 0) this.#abortPending(LEADER_CHANGED);',
        replace: '',
      },
      { at: 'Proposals.decided', find: ' || first.payload !== payload', replace: '' },
    ],
  },
  {
    name: 'given-up-means-not-applied',
    breaks: 'safety',
    area: 'session',
    wrong: 'A leader that steps down says of what it had proposed that it was not applied.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'LogReplica.#abortPending',
        find: "refusal('outcome-unknown',",
        replace: "refusal('unavailable',",
      },
    ],
  },
];
