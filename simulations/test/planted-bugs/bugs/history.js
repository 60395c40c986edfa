/** Mutants of the durable history. Each names, in `bound`, the checker that must catch it. */

const common = { area: 'history', scenario: 'chaos-coordination', breaks: 'safety' };

export const historyBugs = [
  {
    ...common,
    name: 'aborted-intent-in-history',
    wrong: 'The changes of an aborted intent stay in the history.',
    scenario: 'chaos-transactions',
    bound: 'history of',
    edits: [{ at: 'HistoryTable.finished', find: 'isCommitted || number === undefined', replace: 'true' }],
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
    edits: [{ at: 'HistoryTable.#dropOldest', find: 'through > floor', replace: 'false' }],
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
        at: 'CoordinationMachine.apply',
        find: 'history.author = context.author;',
        replace: 'history.author = context.author || history.author;',
      },
    ],
  },
];
