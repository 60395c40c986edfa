/** Bugs that show where a limit is reached, or in groups of another size than three or five. */

export const limitBugs = [
  {
    name: 'key-longer-by-a-byte-taken',
    breaks: 'liveness',
    area: 'limits',
    wrong: 'A key may be one byte longer than its limit.',
    scenario: 'chaos-limits',
    edits: [
      {
        at: 'sizeProblem',
        find: 'keyBytes > limits.keyBytesMax',
        replace: 'keyBytes > limits.keyBytesMax + 1',
      },
    ],
  },
  {
    name: 'half-is-a-majority',
    breaks: 'safety',
    area: 'limits',
    wrong: 'Half of a group is a majority of it.',
    scenario: 'chaos-limits',
    edits: [{ at: 'majorityOf', find: 'Math.floor(members / 2) + 1', replace: 'Math.ceil(members / 2)' }],
  },
];
