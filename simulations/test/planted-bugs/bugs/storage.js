/** Bugs of the log on disk, of the applied state and of snapshots. */

export const storageBugs = [
  {
    name: 'messages-leave-with-the-commit',
    breaks: 'safety',
    area: 'storage',
    wrong: 'Messages that depend on a write leave when the commit begins, not when it is done.',
    scenario: 'power-3',
    edits: [
      {
        at: 'NodeLoop.#startCommit',
        find: 'this.#ports.storage.commit(batch.writes, () => this.#committed(batch));',
        replace:
          'for (const { replica, outgoing } of batch.messages.splice(0)) this.#sendOf(replica, outgoing); ' +
          'this.#ports.storage.commit(batch.writes, () => this.#committed(batch));',
      },
    ],
  },
  {
    name: 'nothing-to-write-nothing-to-wait-for',
    breaks: 'safety',
    area: 'storage',
    wrong: 'A message without a write of its own does not wait for the commit under way, which it may depend on.',
    scenario: 'power-3',
    edits: [
      {
        at: 'NodeLoop.#releaseIfNothingToWrite',
        find: 'const holder = this.#committing;',
        replace: 'const holder = undefined;',
      },
    ],
  },
  {
    name: 'second-commit-not-waited-for',
    breaks: 'safety',
    area: 'storage',
    wrong: 'Every second commit counts as done as soon as it was asked for.',
    scenario: 'power-3',
    edits: [
      {
        at: 'NodeLoop.#startCommit',
        find: 'this.#ports.storage.commit(batch.writes, () => this.#committed(batch));',
        replace:
          'this.commits = (this.commits ?? 0) + 1; const early = this.commits % 2 === 0; ' +
          'if (early) this.#ports.clock.defer(() => this.#committed(batch)); ' +
          'this.#ports.storage.commit(batch.writes, () => early || this.#committed(batch));',
      },
    ],
  },
  {
    name: 'receipts-of-the-next-commit',
    breaks: 'safety',
    area: 'storage',
    wrong: 'At the end of a commit what waits for the next one counts as on disk, too.',
    scenario: 'power-3',
    edits: [
      {
        at: 'NodeLoop.#committed',
        find: 'for (const [replica, receipt] of batch.receipts)',
        replace: 'for (const [replica, receipt] of [...batch.receipts, ...this.#next.receipts])',
      },
    ],
  },
  {
    name: 'messages-of-the-next-commit',
    breaks: 'safety',
    area: 'storage',
    wrong: 'At the end of a commit the messages that wait for the next one leave, too.',
    scenario: 'queued-commits',
    test: {
      file: 'packages/server/test/core/node/member/node-loop.test.ts',
      title: 'waits for its own commit, not for the one that is under way',
    },
    edits: [
      {
        at: 'NodeLoop.#committed',
        find: 'for (const { replica, outgoing } of batch.messages)',
        replace: 'for (const { replica, outgoing } of [...batch.messages, ...this.#next.messages.splice(0)])',
      },
    ],
  },
  {
    name: 'last-write-of-a-commit-left-out',
    breaks: 'safety',
    area: 'storage',
    wrong: 'Of several writes of a commit the last one is not handed to the storage.',
    scenario: 'power-3',
    edits: [
      {
        at: 'NodeLoop.#startCommit',
        find: 'this.#ports.storage.commit(batch.writes, () => this.#committed(batch));',
        replace:
          'this.#ports.storage.commit(batch.writes.slice(0, Math.max(1, batch.writes.length - 1)), ' +
          '() => this.#committed(batch));',
      },
    ],
  },
  {
    name: 'writes-of-a-commit-reversed',
    breaks: 'safety',
    area: 'storage',
    wrong:
      'The writes of one commit are handed to the storage in reverse order, so that an earlier one cuts off a later.',
    scenario: 'power-3',
    edits: [
      {
        at: 'CommitBatch.add',
        find: 'this.writes.push(persist.write);',
        replace: 'this.writes.unshift(persist.write);',
      },
    ],
  },
  {
    name: 'earlier-write-of-a-commit-lost',
    breaks: 'safety',
    area: 'storage',
    wrong: 'Of several writes of one group in a commit only the last is made.',
    scenario: 'power-3',
    edits: [
      {
        at: 'CommitBatch.add',
        find: 'this.writes.push(persist.write);',
        replace:
          'const place = this.writes.findIndex(({ group }) => group === persist.write.group); ' +
          'this.writes.splice(place < 0 ? this.writes.length : place, 1, persist.write);',
      },
    ],
  },
  {
    name: 'overwritten-entries-come-back',
    breaks: 'safety',
    area: 'storage',
    wrong: 'When the log is read, entries that a later append overwrote are not cut.',
    scenario: 'truncated-append',
    edits: [
      {
        at: 'joinAppends',
        find: 'entries.length = Math.max(0, append.from - compactedIndex);',
        replace: '',
      },
    ],
  },
  {
    name: 'checksum-not-verified',
    breaks: 'safety',
    area: 'storage',
    wrong: 'The checksum of a record is not compared when it is read.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'checkSeal',
        find: 'if (record.length <= CHECKSUM_BYTES || new Reader(record).u32() !== crc32(record, CHECKSUM_BYTES))',
        replace: 'if (record.length <= CHECKSUM_BYTES)',
      },
    ],
  },
  {
    name: 'trimmed-before-durable',
    breaks: 'safety',
    area: 'storage',
    wrong: 'The log is trimmed behind what is applied, not behind what is durably applied.',
    scenario: 'compacted-log',
    test: {
      file: 'packages/server/test/core/replication/log-replica.test.ts',
      title: 'compacts durably applied entries, except for the retained tail and those that a transfer needs',
    },
    edits: [
      {
        at: 'LogReplica.#compact',
        find: 'const { durableIndex } = this.#state;',
        replace: 'const durableIndex = this.#state.applied.index;',
      },
    ],
  },
  {
    name: 'later-index-counts-as-flushed',
    breaks: 'safety',
    area: 'storage',
    wrong: 'At the end of a flush everything applied by then counts as durable, not what the flush began with.',
    scenario: 'power-3',
    test: {
      file: 'packages/server/test/core/state/group-state.test.ts',
      title: 'a flush writes a prefix of what was applied, with its index, and only then counts as durable',
    },
    edits: [
      {
        at: 'GroupState.startFlush',
        find: 'Math.max(this.#durableIndex, index)',
        replace: 'this.applied.index',
      },
    ],
  },
  {
    name: 'index-committed-before-data',
    breaks: 'safety',
    area: 'storage',
    wrong: 'The applied index is committed first and the data after it, not both in one transaction.',
    scenario: 'restart-of-all',
    edits: [
      {
        at: 'Flusher.#write',
        find: 'yield* waitFor((done) => this.#storage.commit(mutations, done));',
        replace:
          'const only = (isIndex) => mutations.map(({ group, records }) => ({ group, records: { *[Symbol.iterator]() {\n' +
          '  for (const record of records) if ((record.bytes[record.start] === 0x6d) === isIndex) yield record; } } }));\n' +
          'yield* waitFor((done) => this.#storage.commit(only(true), done));\n' +
          'yield* sleep(100);\n' +
          'yield* waitFor((done) => this.#storage.commit(only(false), done));',
      },
    ],
  },
  {
    name: 'cache-keeps-what-is-flushed',
    breaks: 'safety',
    area: 'storage',
    wrong: 'A record stays in the cache when a flush writes another one.',
    scenario: 'many-readers',
    edits: [{ at: 'KeyTable.startFlush', find: 'owner !== undefined', replace: 'false' }],
  },
  {
    name: 'flush-hides-its-values',
    breaks: 'safety',
    area: 'storage',
    wrong: 'While a flush is under way, reads miss the values that it is about to write.',
    scenario: 'steady-load',
    edits: [
      {
        at: 'KeyTable.#changeOf',
        find: ' ?? this.#flushing?.get(key)',
        replace: '',
      },
    ],
  },
  {
    name: 'deleted-value-read-from-disk',
    breaks: 'safety',
    area: 'storage',
    wrong: 'A key whose deletion is not flushed yet is read from the disk, where it still is.',
    scenario: 'steady-load',
    edits: [
      {
        at: 'KeyTable.#changeOf',
        find: 'return this.#overlay.get(key) ?? this.#flushing?.get(key);',
        replace: 'const change = this.#overlay.get(key) ?? this.#flushing?.get(key); return change?.found && change;',
      },
    ],
  },
  {
    name: 'version-starts-again',
    breaks: 'safety',
    area: 'storage',
    wrong: 'Versions count per key and start again after a delete.',
    scenario: 'steady-load',
    edits: [
      {
        at: 'KeyValueMachine.apply',
        find: 'const isPlainPut',
        replace: 'version = (this.#tables.keys.get(cursor.decode().key)?.version ?? 0) + 1; const isPlainPut',
      },
    ],
  },
  {
    name: 'version-per-entry',
    breaks: 'safety',
    area: 'storage',
    wrong: 'All commands of one log entry get the same version.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'EntryContext.nextRevision',
        find: 'Math.max(this.#revision, after) + 1',
        replace: 'this.beforeEntry + 1',
      },
      {
        at: 'EntryContext.begin',
        find: 'this.#revision = revision;',
        replace: 'this.beforeEntry = this.#revision = revision;',
      },
    ],
  },
  {
    name: 'snapshot-promises-nothing',
    breaks: 'safety',
    area: 'storage',
    wrong: 'A replica that installs a snapshot does not promise the ballot in which that was decided.',
    scenario: 'random-schedules',
    edits: [
      {
        at: 'SequencePaxos.#onSnapshotInstalled',
        find: 'if (compareBallots(ballot, this.#state.promisedBallot) > 0) {',
        replace: 'if (false) {',
      },
    ],
  },
  {
    name: 'snapshot-drops-accepted-suffix',
    breaks: 'safety',
    area: 'storage',
    wrong: 'Installing a snapshot throws away entries beyond it that were accepted and counted.',
    scenario: 'random-schedules',
    edits: [
      {
        at: 'ReplicaState.installSnapshot',
        find: 'this.log.compact(index); this.#decidedIndex = index;',
        replace:
          'if (index < this.log.length) this.log.truncate(index); this.log.compact(index); this.#decidedIndex = index;',
      },
    ],
  },
  {
    name: 'snapshot-part-skipped',
    breaks: 'safety',
    area: 'storage',
    wrong: 'A repeated request for a part of a snapshot is answered with the next part under the same number.',
    scenario: 'repeated-parts',
    test: {
      file: 'packages/server/test/core/hosting/snapshots.test.ts',
      title: 'a lost or repeated part (snapshot-part) is asked for again',
    },
    edits: [
      {
        at: 'SnapshotSender.#sendParts',
        find: 'while (nextPart(sending) <= part &&',
        replace:
          'if (nextPart(sending) === part + 1 && !isRead(sending)) sending.parts.pop(); while (nextPart(sending) <= part &&',
      },
    ],
  },
  {
    name: 'transfer-of-two-positions',
    breaks: 'safety',
    area: 'storage',
    wrong:
      'A transfer that was interrupted goes on behind its last key at a member whose state is of another position.',
    scenario: 'interrupted-transfer',
    edits: [
      {
        at: 'SnapshotSender.#open',
        find: 'resume?.index === index && (kept === undefined || equalBytes(kept.proof, applied.snapshotProof()))',
        replace: 'resume !== undefined',
      },
      { at: 'ReceivedState.onPart', find: 'isPlain(part)', replace: 'true' },
      {
        at: 'SnapshotReceiver.#resumeAt',
        find: 'this.#discard(received); fetch.received = this.#nothingReceived(group);',
        replace: 'received.onPart({ ...first, records: [] });',
      },
    ],
  },
  {
    name: 'comparison-of-keys-only',
    breaks: 'safety',
    area: 'storage',
    wrong: 'A resumed transfer leaves out every key that the receiver has kept, whatever its value.',
    scenario: 'interrupted-transfer',
    edits: [{ at: 'Comparison.#compare', find: ' || !equalBytes(digest, digestOf(record.value))', replace: '' }],
  },
  {
    name: 'comparison-without-deletions',
    breaks: 'safety',
    area: 'storage',
    wrong: 'A resumed transfer leaves the receiver the keys that were deleted during the interruption.',
    scenario: 'interrupted-transfer',
    edits: [
      { at: 'Comparison.#compare', find: 'differences.push({ key: listed.key, value: undefined });', replace: '' },
    ],
  },
  {
    name: 'snapshot-without-sessions',
    breaks: 'safety',
    area: 'session',
    wrong: 'A snapshot holds the keys and not the sessions.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'SnapshotSender.#addRecords',
        find: '.filter((record) => !isInstalledRecord(record));',
        replace: '.filter((record) => !isInstalledRecord(record) && record.key[0] !== 0x73);',
      },
    ],
  },
  {
    name: 'flush-over-fetched-state',
    breaks: 'safety',
    area: 'storage',
    wrong: 'A flush goes on while a fetched state takes the place of the one it writes.',
    scenario: 'power-3',
    edits: [
      {
        at: 'GroupState.hasUnflushed',
        find: 'return !this.#beingReplaced && this.applied.index > this.#durableIndex;',
        replace: 'return this.applied.index > this.#durableIndex;',
      },
    ],
  },
  {
    name: 'installed-state-not-noted',
    breaks: 'safety',
    area: 'storage',
    wrong: 'After a restart the log is not told of a state that was installed right before.',
    scenario: 'power-3',
    edits: [
      {
        at: 'LogReplica.constructor',
        find: 'this.#reportInstalledSnapshot();',
        replace: '',
      },
    ],
  },
  {
    name: 'new-identity-each-start',
    breaks: 'liveness',
    area: 'storage',
    wrong: 'A node makes itself a new identity at each start instead of keeping the one on its disk.',
    scenario: 'formation',
    edits: [
      {
        at: 'LocalNode.constructor',
        find: '? { ...known, incarnation: known.incarnation + 1 }',
        replace: '? { ...known, incarnation: known.incarnation + 1, instance: randomId(ports.random) }',
      },
    ],
  },
  {
    name: 'older-copy-unnoticed',
    breaks: 'safety',
    area: 'storage',
    wrong: 'A node that is told of more commits than it has takes part.',
    scenario: 'older-copy',
    edits: [
      {
        at: 'PeerDispatcher.#onWriteCounts',
        find: 'seen.count <= peerCommits.own(this.#ports.logStorage.commitCount).count',
        replace: 'true',
      },
    ],
  },
  {
    name: 'commits-of-others-forgotten',
    breaks: 'safety',
    area: 'storage',
    wrong: 'What a node knows of the commits of others does not outlive its restart.',
    scenario: 'older-copy',
    edits: [{ at: 'PeerCommits.save', find: 'if (!this.#changed)', replace: 'if (true)' }],
  },
  {
    name: 'commits-of-others-written-at-the-end-only',
    breaks: 'safety',
    area: 'storage',
    wrong:
      'What a node knows of the commits of others is written down when it is shut down, not in every heartbeat round.',
    scenario: 'older-copy',
    edits: [{ at: 'HostedGroups.#onHeartbeatRound', find: 'this.#options.peerCommits.save();', replace: '' }],
  },
  {
    name: 'learner-votes-at-once',
    breaks: 'safety',
    area: 'storage',
    wrong: 'A member that has forgotten what it promised takes part like any other.',
    scenario: 'chaos-learners',
    edits: [
      {
        at: 'SequencePaxos.constructor',
        find: 'learnerRun === undefined ? undefined :',
        replace: 'true ? undefined :',
      },
    ],
  },
  {
    name: 'learner-forgotten-at-a-restart',
    breaks: 'safety',
    area: 'storage',
    wrong: 'That a node has forgotten something is not written down: when it is started again, it votes at once.',
    scenario: 'chaos-learners',
    edits: [
      { at: 'recordsAfterLoss', find: 'lostDataRecord(lost)', replace: 'lostDataRecord({ ...lost, learning: [] })' },
    ],
  },
  {
    name: 'replacement-votes-at-once',
    breaks: 'safety',
    area: 'storage',
    wrong: 'A node that takes the place of a lost one votes without having learnt what that one had accepted.',
    scenario: 'replaced-node',
    edits: [{ at: 'lostBefore', find: 'isReplacement(layout, node)', replace: 'false' }],
  },
  {
    name: 'lost-node-keeps-its-place',
    breaks: 'safety',
    area: 'storage',
    wrong: 'A lost node and the one in its place have the same number: when the lost one turns up, both count.',
    scenario: 'replaced-node',
    edits: [
      { at: 'replaceNode', find: '1 + Math.max(...layout.nodes.map((node) => node.id))', replace: 'lost' },
      {
        at: 'isReplacement',
        find: 'node > (layout.nodeIds?.founders ?? layout.nodes.length)',
        replace: 'layout.epoch > 1',
      },
    ],
  },
  {
    name: 'export-without-catching-up',
    breaks: 'safety',
    area: 'storage',
    wrong: 'A member exports what it has, whatever was acknowledged meanwhile.',
    scenario: 'exports-3',
    edits: [{ at: 'Exports.#catchUp', find: 'ageMsMax: 0', replace: 'ageMsMax: undefined' }],
  },
  {
    name: 'export-after-a-forwarded-read',
    breaks: 'safety',
    area: 'storage',
    wrong: "A member with a slow disk takes the leader's answer to a read for proof that it has caught up itself.",
    test: {
      file: 'simulations/test/slow-disk.ci.test.ts',
      title: 'a node whose slow disk keeps it behind refuses an export until it has every acknowledged write',
    },
    edits: [{ at: 'Router.readOwnReplica', find: '!replica.isVoter', replace: 'true' }],
  },
  {
    name: 'export-of-what-was-flushed',
    breaks: 'safety',
    area: 'storage',
    wrong: 'An export does not wait until what was applied is in the storage.',
    scenario: 'exports-3',
    edits: [
      {
        at: 'Exports.#flush',
        find: 'flusher.flushAll(',
        replace: '((done) => done())(',
      },
    ],
  },
  {
    name: 'export-with-the-revision-of-now',
    breaks: 'safety',
    area: 'storage',
    wrong: 'An export names the revision that is applied, not the one that its view has.',
    scenario: 'exports-3',
    edits: [
      {
        at: 'Exports.#stream',
        find: 'const { revision } = storedApplied(group, stateStorage);',
        replace: 'const { revision } = applied;',
      },
    ],
  },
];
