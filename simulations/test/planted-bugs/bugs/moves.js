/** Mutants of replica moves: the seal, the copy and the cleanup. */

export const moveBugs = [
  {
    name: 'read-after-the-seal',
    breaks: 'safety',
    area: 'moves',
    wrong: 'A leader still confirms reads after it has proposed the stop-sign.',
    scenario: 'removed-leader',
    edits: [
      { at: 'LogReplica.step', find: 'this.#isParking ? []', replace: 'this.#isCandidate ? []' },
      {
        at: 'SequencePaxos.#take',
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
        at: 'SnapshotSender.#readPart',
        find: 'live.filter((record) => !isInstalledRecord(record))',
        replace: 'live.filter((record) => !isInstalledRecord(record) && record.key[0] !== 0x73)',
      },
    ],
  },
  {
    name: 'tombstone-not-written',
    breaks: 'liveness',
    area: 'moves',
    wrong: 'A removed replica deletes its state without replacing its log by a tombstone.',
    scenario: 'grow-and-shrink',
    edits: [{ at: 'ReplicaSet.#delete', find: 'groups.map(tombstoneWrite)', replace: '[]' }],
  },
  {
    name: 'deleted-replica-votes-again',
    breaks: 'safety',
    area: 'moves',
    wrong: 'A replica that is created again after its deletion votes in a configuration below the established one.',
    scenario: 'chaos-elastic',
    edits: [
      { at: 'ConfigurationChain.isOutdated', find: 'this.configuration.number < this.#established', replace: 'false' },
      { at: 'ConfigurationChain.constructor', find: 'established === 0 ? members : []', replace: 'members' },
    ],
  },
  {
    name: 'newcomer-counts-in-quorum',
    breaks: 'safety',
    area: 'moves',
    wrong: 'A newcomer counts towards the quorum of the configuration that it has not joined yet.',
    scenario: 'chaos-elastic',
    edits: [
      {
        at: 'Leader.#decideAccepted',
        module: 'sequence-paxos/leader',
        find: 'of this.#others',
        replace: 'of this.#phase.progress.keys()',
      },
    ],
  },
];
