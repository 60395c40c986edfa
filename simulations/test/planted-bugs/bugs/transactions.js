/** Mutants of two-phase commit, of the reads and watches beside it, and of snapshots. */

function mutant(name, wrong, at, find, replace, more) {
  const { module, ...fields } = more ?? {};
  const edits = [{ at, find, replace, ...(module && { module }) }];
  return { area: 'transactions', scenario: 'chaos-transactions', breaks: 'safety', name, wrong, edits, ...fields };
}

const commands = { module: 'commands/transaction-commands' };
const atLateMembers = { scenario: 'transactions-unheard', seconds: 4 };
const inParts = { scenario: 'large-transactions' };

const chainTest = (title) => ({
  scenario: undefined,
  test: { file: 'packages/server/test/core/state/coordination/chain-checks.test.ts', title },
});

export const transactionBugs = [
  // Chained commits.
  mutant(
    'link-skips-its-predecessor',
    'A link commits after any earlier link of its chain.',
    'Transaction.#continuesChain',
    'last.position === position - 1',
    'true',
    chainTest('rejects a link after a gap in its chain'),
  ),
  mutant(
    'link-ignores-other-write',
    'A link commits although another command has followed its predecessor.',
    'Transaction.#continuesChain',
    'last.revision === this.#version - 1',
    'true',
    chainTest('rejects a link after another write'),
  ),
  mutant(
    'link-writes-locked-key',
    'A link takes no locks for its writes, as if its chain check had failed.',
    'failsChecks',
    "type !== 'chain'",
    'true',
    chainTest('refuses a link that writes a locked key'),
  ),
  mutant(
    'follower-reads-too-early',
    'An update that runs ahead reads the TTL of its record before the earlier updates have committed.',
    'UpdateChain.follow',
    'if (known === undefined)',
    'if (false)',
    {
      scenario: undefined,
      test: {
        file: 'packages/client/test/buckets/pipelined-updates.test.ts',
        title: 'reads a key that the previous link does not know only after that link has ended',
      },
    },
  ),
  // Large transactions.
  mutant(
    'parts-rejection-ignored',
    'Home takes a rejected part for a prepared one.',
    'LargeCoordination.#prepare',
    "const verdict = { type: 'verdict', outcome: vote.outcome,",
    "if (vote.outcome.type === 'rejected') vote.outcome = { type: 'committed', version: 0, results: [] }; const verdict = { type: 'verdict', outcome: vote.outcome,",
    inParts,
  ),
  mutant(
    'parts-not-held',
    'A watch delivers each part as it arrives.',
    'DelayedChanges.pass',
    'last > arrived.to',
    'false',
  ),
  mutant(
    'parts-lack-a-record',
    'Home writes no commit record for the first part.',
    'decideParts',
    'of command.intents)',
    'of command.intents.slice(1))',
    inParts,
  ),
  mutant(
    'parts-dropped-on-unknown-outcome',
    'Home drops the parts although `decide-parts` may still be decided.',
    'LargeCoordination.#onDecided',
    "'unknown', []",
    "'unknown', this.#intents",
    inParts,
  ),
  mutant(
    'parts-watermark-ignored',
    'Home commits parts that it has already resolved as aborted.',
    'decideParts',
    'command.base < decisions.partsWatermark',
    'false',
    {
      scenario: undefined,
      test: {
        file: 'packages/server/test/core/features/transactions/large.test.ts',
        title: 'commits nothing once another leader has resolved the transaction',
      },
    },
  ),
  mutant(
    'parts-ended-without-log',
    'A new leader answers `end-parts` without looking for its stored verdict.',
    'LargeQueue.take',
    "if (command.type === 'part')",
    'if (true)',
    inParts,
  ),
  mutant(
    'parts-left-unfinished',
    'A finish that leaves parts counts as complete.',
    'Finisher.#finish',
    'left.commit.length + left.abort.length > 0',
    'false',
    inParts,
  ),
  // The decision.
  mutant(
    'watermark-ignored',
    'Home commits an attempt whose intent it has already resolved as aborted.',
    'decide',
    'base < decisions.watermark',
    'false',
    commands,
  ),
  mutant(
    'watermark-not-raised',
    'Home answers "abort" and does not keep the attempt from committing.',
    'DecisionTable.raiseWatermark',
    'to > value[of]',
    'false',
  ),
  mutant(
    'no-commit-record',
    'Home commits without a record, so a participant that asks is told to abort.',
    'decide',
    'decisions.commit(intent, revision, history.recorder.timeMs);',
    ';',
    commands,
  ),
  mutant(
    'commit-record-not-stored',
    'A commit record is lost in a restart or a state transfer.',
    'DecisionTable.constructor',
    'new Map(storedRecords(place, commitRecords))',
    'new Map()',
  ),
  mutant(
    'vote-against-ignored',
    'Home writes its branch although another branch was rejected.',
    'decide',
    "outcome.type === 'committed' &&",
    '',
    commands,
  ),
  mutant(
    'dropped-on-unknown-outcome',
    'A coordinator drops the intents although its `decide` may still be decided.',
    'Coordination.#decide',
    'if (!isUnknown)',
    'if (true)',
    inParts,
  ),
  mutant(
    'unlisted-intent-committed',
    "A retry commits its own intents when it gets the first attempt's stored verdict.",
    'Coordination.#finish',
    'isListed === true &&',
    '',
  ),
  mutant(
    'forgotten-before-finish',
    'Home deletes a commit record although the participant has not applied the intent.',
    'Finisher.#finishAll',
    "soleOutcome(reply).type === 'settled'",
    'true',
  ),

  // Locks.
  mutant(
    'intent-not-stored',
    'An intent is lost in a restart or a state transfer.',
    'IntentTable.constructor',
    'this.#index(intent);',
    ';',
  ),
  mutant(
    'shared-locks-ignored',
    'A write passes the lock on a key that an intent has checked or read.',
    'LockSet.blockerOf',
    'oldestOf(this.#shared, wanted.exclusive)',
    'Infinity',
    { bound: 'not serializable' },
  ),
  mutant(
    'check-passes-intent',
    'A transaction checks or reads a key that an intent will write.',
    'locksOfSteps',
    'lockKey(check.key, shared);',
    ';',
    { bound: 'not serializable' },
  ),
  mutant(
    'put-passes-intent',
    'The fast path of a plain put does not look at the locks.',
    'KeyValueMachine.apply',
    'intents.size === 0 ||',
    'true ||',
  ),
  mutant(
    'prefix-delete-passes-intent',
    'A prefix delete removes locked keys.',
    'onRange',
    'rangeLock({ start: key, end }, true)',
    'undefined',
  ),
  mutant(
    'guard-takes-no-lock',
    'A claim can end between the check of a guard and the commit.',
    'locksOfSteps',
    'lockLease(leases.locks.claimOf(bytesToMapKey(check.key), check.token)?.lease);',
    ';',
  ),
  mutant(
    'locked-key-expires',
    'A key expires while an intent has locked it.',
    'Keyspace.#onTimer',
    '!this.#intents.deferExpiry(keyLock(key))',
    'true',
  ),
  mutant(
    'locked-lease-expires',
    'A lease expires while an intent has locked it.',
    'LeaseTable.expire',
    'this.#intents.deferExpiry(leaseLock(first.id))',
    'false',
  ),
  mutant(
    'deferred-expiry-forgotten',
    'An expiry that has waited for an intent does not happen at its finish.',
    'finishIntent',
    'intent.overdue.map(lockedBy)',
    '[]',
  ),

  // Reads and watches.
  mutant(
    'read-passes-intent',
    'A read returns the value that a committed intent replaces.',
    'ReadQueue.#blockedReply',
    'coordination.intents.size === 0',
    'true',
    { bound: 'not serializable' },
  ),
  mutant(
    'follower-read-passes-intent',
    'Only the leader makes reads wait for intents.',
    'ReadQueue.#blockedReply',
    '&& request.floor === undefined',
    '',
  ),
  mutant(
    'session-lacks-intents',
    "The client does not add the revisions of a transaction's intents to its session.",
    'WritePath.#onResult',
    'of result.intents',
    'of []',
    atLateMembers,
  ),
  mutant(
    'watch-passes-intent',
    'A watch delivers the changes of an intent before its fate is known.',
    'ChangeRing.prepared',
    '| PENDING',
    '',
    { bound: 'watch of' },
  ),
  mutant(
    'aborted-change-delivered',
    'A watch delivers the changes of a dropped intent.',
    'ChangeRing.finished',
    'isCommitted ?',
    'true ?',
    { bound: 'watch of' },
  ),

  mutant(
    'scan-passes-intent',
    'A scan does not wait for the intents in its range.',
    'locksOfRead',
    'return rangeLock(',
    'return void (',
  ),

  // Snapshots of named keys.
  mutant(
    'revisions-of-two-groups-compared',
    'The client takes reads of different groups with equal revisions for a snapshot.',
    'isSnapshot',
    'group === first?.group && ',
    '',
    {
      scenario: undefined,
      test: {
        file: 'packages/client/test/core/snapshot-read.test.ts',
        title: 'retries a transaction with inconsistent reads, even if their groups have equal revisions',
      },
    },
  ),
  mutant(
    'changed-key-counts-as-steady',
    'A snapshot read does not notice that a key has changed between its rounds.',
    'steadyBetween',
    'a.found?.version === b.found?.version',
    'true',
    {
      scenario: 'slow-rounds',
      test: {
        file: 'packages/client/test/core/snapshot-read.test.ts',
        title: 'returns the new versions of two keys if both change between the first read of one and of the other',
      },
    },
  ),
  mutant(
    'absent-twice-counts-as-steady',
    'A key that is absent in both rounds is taken as absent in between.',
    'steadyBetween',
    '(b.removedVersionMax ?? boundOf.get(a) ?? Infinity) <= a.served.revision',
    'true',
    {
      scenario: undefined,
      test: {
        file: 'packages/client/test/core/snapshot-read.test.ts',
        title: 'does not report two keys as absent if they were never absent at the same time',
      },
    },
  ),
  mutant(
    'only-the-version-seen',
    "A client that has read a transaction's write has not seen the revision of its decision.",
    'revisionSeenBy',
    'Math.max(version, revision - 1)',
    'version',
    atLateMembers,
  ),

  // Cluster snapshots.
  mutant(
    'snapshot-lacks-intents',
    'A snapshot omits the committed intents.',
    'Pins.#confirm',
    'view.resolveIntents(commits)',
    'view',
  ),
  mutant(
    'snapshot-has-all-intents',
    'A snapshot counts every intent as committed.',
    'applyCommitted',
    'homes.get(revision) !== home',
    'false',
  ),
  mutant(
    'pin-outlives-pause',
    'A pin is confirmed although its leader has decided more before all groups were pinned.',
    'Pins.#confirm',
    'replica.decisions.readIndex !== readIndex',
    'false',
    { scenario: 'slow-barriers' },
  ),
  mutant(
    'pin-before-drain',
    'A leader pins its state before it has applied what it has decided.',
    'Pins.#viewOf',
    '|| applied.index !== readIndex',
    '',
    { scenario: 'lagging-barriers' },
  ),
  mutant(
    'pin-of-deposed-leader',
    'A pin counts although its leader could not confirm that it still leads.',
    'Pins.#confirm',
    "answer.type !== 'revision' || answer.served.ballot !== ballot || startIndexOf(replica) !== startIndex",
    'false',
    {
      scenario: undefined,
      test: {
        file: 'packages/server/test/core/features/snapshots/cluster-snapshots.ci.test.ts',
        title: 'discards the pin of a leader that was deposed without knowing it',
      },
    },
  ),
];
