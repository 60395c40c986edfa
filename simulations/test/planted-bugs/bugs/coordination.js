/** Mutants of watches, expiry, locks and transactions. Each names, in `bound`, the checker that must catch it. */

const common = { area: 'coordination', scenario: 'chaos-coordination', breaks: 'safety' };

export const coordinationBugs = [
  {
    ...common,
    name: 'ring-floor-not-raised',
    wrong: 'A ring drops its oldest change, and still serves cursors from before it.',
    bound: 'watch of',
    edits: [{ at: 'ChangeRing.#dropOldest', find: 'this.#floor = this.#field(this.#head, REVISION);', replace: '' }],
  },
  {
    ...common,
    name: 'empty-ring-serves-old-cursors',
    wrong: 'After a restart or a snapshot, a replica serves cursors from before it.',
    bound: 'watch of',
    edits: [{ at: 'ChangeRing.reset', find: 'this.#floor = revision;', replace: '' }],
  },
  {
    ...common,
    name: 'transaction-delivered-again',
    wrong: "A watch that resumes between a transaction's events repeats the earlier ones.",
    bound: 'watch of',
    edits: [{ at: 'Watcher.#pushChanges', find: 'next < skip', replace: 'false' }],
  },
  {
    ...common,
    name: 'old-timer-expires-key',
    wrong: 'A timer is not validated when it is due, so it removes a key that has been overwritten since.',
    bound: 'watch of',
    edits: [{ at: 'Keyspace.#onTimer', find: 'found?.deadlineMs === timer.atMs', replace: 'found !== undefined' }],
  },
  {
    ...common,
    name: 'time-counted-twice',
    wrong: 'A new leader measures log time from its own last entry, not from the last one that it received.',
    bound: 'early expiry: key',
    edits: [{ at: 'LogClock.onReceived', find: 'this.#lastEntryMs = nowMs;', replace: '' }],
  },
  {
    ...common,
    name: 'no-tick-at-a-deadline',
    breaks: 'liveness',
    wrong: 'The leader of an idle group ticks only at its interval, even if a deadline has passed.',
    bound: 'late expiry',
    edits: [{ at: 'tickInMs', find: 'Math.max(dueInMs + ROUNDING_MS, PAUSE_MS_MIN - elapsedMs)', replace: 'Infinity' }],
  },
  {
    ...common,
    name: 'lease-held-without-margin',
    wrong: 'A holder relies on the whole TTL, although its clock may be slow.',
    bound: 'was held until',
    edits: [{ at: 'KeptLease.extend', find: 'HELD_SHARE * this.ttlMs', replace: 'this.ttlMs' }],
  },
  {
    ...common,
    name: 'outdated-token-accepted',
    wrong: 'A guard passes if a later claim holds the lock.',
    bound: 'token was outdated',
    edits: [{ at: 'LockTable.stateOf', find: 'claim?.token !== token', replace: 'claim === undefined' }],
  },
  {
    ...common,
    name: 'one-holder-too-many',
    wrong: 'The first waiter counts as a holder.',
    bound: 'was granted',
    edits: [{ at: 'LockTable.stateOf', find: 'place < claim.permits', replace: 'place <= claim.permits' }],
  },
  {
    ...common,
    name: 'newer-version-passes-check',
    wrong: "A transaction's version check passes for a key that has been written since.",
    bound: 'not serializable',
    edits: [
      {
        at: 'passesCheck',
        find: '(found?.version ?? 0) === check.version',
        replace: '(found?.version ?? 0) >= check.version',
      },
    ],
  },
  {
    ...common,
    name: 'transaction-checks-one-read',
    wrong: "The client's commit checks only the first key that the body has read.",
    bound: 'not serializable',
    edits: [{ at: 'commit', module: 'procedures/transaction', find: 'reads.map(', replace: 'reads.slice(0, 1).map(' }],
  },
  {
    ...common,
    name: 'read-only-transaction-not-validated',
    wrong: 'The client returns the result of a body that only reads, although its reads have different revisions.',
    bound: 'not serializable',
    edits: [{ at: 'areConsistent', find: 'isSnapshot(reads)', replace: 'true' }],
  },
];
