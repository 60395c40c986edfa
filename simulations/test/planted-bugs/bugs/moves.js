/**
 * Mutants of replica moves: the stop-sign, the copy and the cleanup. packages/consensus/test/reconfiguration has
 * scripted tests of the same rules.
 */

export const moveBugs = [
  {
    name: 'read-after-the-seal',
    breaks: 'safety',
    area: 'moves',
    wrong: 'A leader still confirms reads after it has proposed the stop-sign.',
    scenario: 'removed-leader',
    edits: [
      { at: 'LogReplica.step', find: 'if (!this.#isParking())', replace: 'if (!this.#isCandidate())' },
      {
        at: 'SequencePaxos.#onInput',
        find: 'const refusal = this.#refusal();',
        replace: "const refusal = this.#refusal() === 'stopped' ? undefined : this.#refusal();",
      },
    ],
  },
  {
    name: 'sessions-not-copied',
    breaks: 'safety',
    area: 'moves',
    wrong: 'The snapshot that a newcomer receives leaves out the sessions.',
    scenario: 'grow-and-shrink',
    edits: [
      {
        at: 'SnapshotSender.#addRecords',
        find: 'live.filter((record) => !isInstalledRecord(record))',
        replace: 'live.filter((record) => !isInstalledRecord(record) && record.key[0] !== 0x73)',
      },
    ],
  },
];
