/** Bugs in how a client keeps its deadlines, and in what it lets its caller see. */

export const deadlineBugs = [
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
