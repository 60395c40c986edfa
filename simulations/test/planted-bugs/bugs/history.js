/** Mutants of the durable history. Each names, in `bound`, the checker that must catch it. */

const common = { area: 'history', scenario: 'chaos-coordination', breaks: 'safety' };
const ofSplit = (file, title) => ({ area: 'history', breaks: 'safety', test: { file, title } });
const STATE_TEST = 'packages/server/test/core/state/coordination/history-split.test.ts';

export const historyBugs = [
  {
    ...common,
    name: 'aborted-intent-in-history',
    wrong: 'The changes of an aborted intent stay in the history.',
    scenario: 'chaos-transactions',
    bound: 'history of',
    edits: [{ at: 'HistoryRecorder.finished', find: 'isCommitted || number === undefined', replace: 'true' }],
  },
  {
    ...common,
    name: 'catch-up-skips-segment',
    wrong: 'A watch that catches up goes on to the next segment after a batch that ended within a segment.',
    bound: 'watch of',
    edits: [{ at: 'HistoryReader.read', find: 'batch.to >= segment.through && ', replace: '' }],
  },
  {
    ...common,
    name: 'history-floor-not-raised',
    wrong: 'The history drops its oldest span, and still serves cursors from before it.',
    bound: 'watch of',
    edits: [{ at: 'HistoryTrimmer.#onDropped', find: 'through > floor', replace: 'false' }],
  },
  {
    ...common,
    name: 'history-page-repeats-change',
    wrong: 'A page of the history begins with the last change of the page before it.',
    bound: 'history of',
    edits: [{ at: 'matchesBefore', find: 'change.start < offset', replace: 'change.start <= offset' }],
  },
  {
    ...common,
    name: 'author-leaks-to-next-command',
    wrong: "An anonymous command is recorded under the token of the entry's previous command.",
    scenario: 'chaos-transactions',
    bound: 'author "admin"',
    edits: [
      {
        at: 'GroupState.#applyLogged',
        find: "logged.author ?? ''",
        replace: 'logged.author || this.#context.author',
      },
    ],
  },
  {
    ...common,
    name: 'previous-value-skips-overlay',
    wrong: 'A change takes the stored record as its previous value, although an unflushed change has replaced that.',
    bound: 'history of',
    edits: [{ at: 'Overlay.#index', find: 'if (isNew) this.#replaced.add(', replace: 'if (true) this.#replaced.add(' }],
  },
  {
    ...common,
    name: 'flush-drops-previous-values',
    wrong: 'A flush overwrites keys without storing their previous values.',
    bound: 'history of',
    edits: [{ at: 'PreviousValues.startFlush', find: 'steps: flush.steps(),', replace: '' }],
  },
  {
    ...common,
    name: 'deferred-count-lost-at-restart',
    wrong: 'After a restart, the open segment numbers its deferred changes from zero again.',
    bound: 'history of',
    edits: [{ at: 'HistoryRecorder.constructor', find: 'deferredCountIn(table.summary.open.written)', replace: '0' }],
  },
  {
    ...common,
    name: 'intent-keeps-no-previous-value',
    wrong: 'A prepare defers its previous values, and the overlay does not keep them.',
    scenario: 'chaos-transactions',
    bound: 'history of',
    edits: [{ at: 'Overlay.keepPresent', find: 'change >= 0', replace: 'false' }],
  },
  {
    ...common,
    name: 'purge-hides-after-sweep',
    wrong: 'Reads show purged changes until the sweep has erased them.',
    bound: 'which is purged',
    edits: [{ at: 'matchesBefore', find: '!history.isPurged(change)', replace: '!change.isErased' }],
  },
  {
    ...common,
    name: 'purge-ignores-range',
    wrong: 'A purge of a key or a prefix drops the changes of all keys.',
    bound: 'history of',
    edits: [{ at: 'HistoryTable.isInPurgedRange', find: ' && change.isIn(purge)', replace: '' }],
  },
  {
    ...common,
    name: 'sweep-keeps-previous-values',
    wrong: 'The sweep erases a change, but not the previous value that it has deferred.',
    bound: 'purged value',
    test: {
      file: 'packages/server/test/core/state/coordination/history.ci.test.ts',
      title: 'flushes in one write, without the previous value, if that value was purged before the flush',
    },
    edits: [{ at: 'eraseValues', find: 'change.ordinal >= 0', replace: 'false' }],
  },
  {
    ...common,
    name: 'erasure-misses-same-flush',
    wrong: 'A flush erases only the purged values that earlier flushes have stored.',
    bound: 'purged value',
    edits: [{ at: 'PreviousFlush.#read', find: 'held !== undefined', replace: 'false' }],
  },
  {
    ...common,
    name: 'trim-keeps-previous-values',
    wrong: 'The previous values of a trimmed segment stay stored, where no purge finds them.',
    bound: 'purged value',
    edits: [{ at: 'HistoryTable.removeTrimmed', find: 'this.defersIn(summary.firstStored)', replace: 'false' }],
  },
  {
    ...ofSplit(STATE_TEST, "gives each heir its own keys, and a watch only the parent's"),
    name: 'parent-lists-children',
    wrong: "After a split, a parent's history also has the changes of its children's keys.",
    edits: [{ at: 'HistoryView.belongsTo', find: 'this.#table.groupOf(change) === group', replace: 'true' }],
  },
  {
    ...ofSplit(STATE_TEST, 'keeps its share of the budget until the changes from before the cut are dropped'),
    name: 'cut-trims-history',
    wrong: "A parent's share of the history's budget shrinks at the cut.",
    edits: [
      { at: 'sharesOf', module: 'history/retention', find: 'spans[0]?.first ?? openNumber', replace: 'Infinity' },
    ],
  },
  {
    ...ofSplit(
      'packages/server/test/core/features/watch/watch-hub.test.ts',
      'ends the watches of the earlier count before they get a later change',
    ),
    name: 'watch-outlives-cut',
    wrong: 'A watch of a parent goes on after the cut, and so misses the changes of the children.',
    edits: [{ at: 'WatchedGroup.endOutdated', find: 'watch.splits === this.#applied.splits', replace: 'true' }],
  },
];
