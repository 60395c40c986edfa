/** Bugs in how a client keeps its deadlines, and in what it lets its caller see. */

export const deadlineBugs = [
  {
    name: 'ends-as-unknown-at-the-first-trouble',
    breaks: 'liveness',
    area: 'client',
    wrong: 'An operation of which a copy may have been executed ends as unknown instead of being asked for again.',
    scenario: 'chaos-5',
    edits: [
      {
        at: 'Retries.retry',
        find: 'task.lastError = trouble;',
        replace:
          "if (task.maybeApplied) return this.#tasks.fail(task, 'outcome-unknown', trouble);\ntask.lastError = trouble;",
      },
    ],
  },
  {
    name: 'hints-followed-without-count',
    breaks: 'liveness',
    area: 'client',
    wrong: 'Hints to a leader are followed at once, however many there were.',
    test: {
      file: 'packages/client/test/core/hint-cycle.test.ts',
      title: 'backs off while the nodes name each other as the leader',
    },
    edits: [
      {
        at: 'Retries.#retryAtOnce',
        find: 'task.atOnce >= this.#ports.timings.attemptsAtOnceMax',
        replace: 'false',
      },
    ],
  },
  {
    name: 'tries-again-without-a-pause',
    breaks: 'liveness',
    area: 'client',
    wrong: 'What was refused is asked for again after a tenth of a millisecond.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'Retries.retry',
        find: 'resendDelayMs(this.#ports, task.attempts, hintMs)',
        replace: '0.1',
      },
    ],
  },
  {
    name: 'pause-does-not-grow',
    breaks: 'liveness',
    area: 'client',
    wrong: 'The pause between two attempts is a millisecond, however many there were.',
    scenario: 'chaos-limits',
    edits: [
      {
        at: 'Retries.retry',
        find: 'resendDelayMs(this.#ports, task.attempts, hintMs)',
        replace: '1',
      },
    ],
  },
  {
    name: 'deadline-of-a-second-at-least',
    breaks: 'liveness',
    area: 'client',
    wrong: 'An operation has a second at least, however little its caller gave it.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'Tasks.add',
        find: 'deadlineMs: now + timeoutMs,',
        replace: 'deadlineMs: now + Math.max(timeoutMs, 1000),',
      },
    ],
  },
  {
    name: 'deadline-from-the-last-attempt',
    breaks: 'liveness',
    area: 'client',
    wrong: 'Each attempt begins the time of its operation anew.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'Deadlines.#sweep',
        find: 'if (now >= task.deadlineMs && !this.#awaitsOutcome(task, now)) this.#timeOut(task);',
        replace: 'if (now >= task.deadlineMs && (task.attempts < 2 || now >= task.attemptEndsMs)) this.#timeOut(task);',
      },
    ],
  },
  {
    name: 'deadlines-looked-at-once-a-second',
    breaks: 'liveness',
    area: 'client',
    wrong: 'Deadlines are looked at once a second.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'Deadlines.#scheduleSweep',
        find: 'clock.setTimer(delayMs, ',
        replace: 'clock.setTimer(40 * timings.sweepMs, ',
      },
    ],
  },
  {
    name: 'sweep-ends-with-the-first-timeout',
    breaks: 'liveness',
    area: 'client',
    wrong: 'Once a deadline has passed nobody looks at the others until the next operation begins.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'Deadlines.#sweep',
        find: 'for (const task of this.#tasks.values(isDue)) {',
        replace: 'for (const task of this.#tasks.values().slice(0, 1)) {',
      },
    ],
  },
  {
    name: 'gives-up-after-five-attempts',
    breaks: 'liveness',
    area: 'client',
    wrong: 'A client gives an operation up after five attempts, though it has time.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'Retries.retry',
        find: 'task.lastError = trouble;',
        replace:
          'task.lastError = trouble; if (task.attempts >= 5) { this.#tasks.fail(task, task.maybeApplied ? "timeout" : "unavailable", trouble); return; }',
      },
    ],
  },
  {
    name: 'busy-told-to-the-caller',
    breaks: 'liveness',
    area: 'client',
    wrong: 'A caller is told that a node is too busy, instead of trying again.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'Retries.onRefused',
        find: "this.retry(task, channel, refused.message, 'alone', refused.retryAfterMs);",
        replace: 'this.#tasks.fail(task, refused.code, refused.message);',
      },
    ],
  },
  {
    name: 'expired-session-told-to-the-caller',
    breaks: 'liveness',
    area: 'client',
    wrong: 'A caller is told that a session of which it knows nothing has expired.',
    scenario: 'exactly-once-counter',
    edits: [
      {
        at: 'Retries.onRefused',
        find: 'channel.sessionLost(); this.#retryAtOnce(task, channel, refused.message); return;',
        replace: 'channel.sessionLost(); this.#tasks.fail(task, refused.code, refused.message); return;',
      },
    ],
  },
  {
    name: 'late-timeout-says-not-applied',
    breaks: 'liveness',
    area: 'client',
    wrong: 'An operation that ran out of time is told as unavailable, whatever may have become of it.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'Deadlines.#timeOut',
        find: "mayBeApplied(task) ? 'timeout' : 'unavailable'",
        replace: "'unavailable'",
      },
    ],
  },
];
