/** Bugs that show only when several inputs meet in one turn. */

export const turnBugs = [
  {
    name: 'last-change-of-a-turn-written',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'When the log changes twice in a turn, what is written begins at the later change.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'ReplicaState.#noteChange',
        find: 'this.#changedFrom = Math.min(from, this.#changedFrom ?? from);',
        replace: 'this.#changedFrom = from;',
      },
    ],
  },
  {
    name: 'inputs-of-a-turn-reversed',
    breaks: 'safety',
    area: 'protocol',
    wrong: 'A replica takes the inputs of a turn last first.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'LogReplica.#takeInputs',
        find: 'for (const input of inputs)',
        replace: 'for (const input of [...inputs].reverse())',
      },
    ],
  },
];
