/** Mutants of the quotas. */

const common = { area: 'quotas', scenario: 'chaos-quotas', breaks: 'safety', bound: 'the quota' };

export const quotaBugs = [
  {
    ...common,
    name: 'quota-allowance-ignored',
    wrong: 'Each node admits all the room that its last survey has found.',
    edits: [{ at: 'QuotaAccount.#spentShare', find: '/ allowances', replace: '/ Infinity' }],
  },
  {
    ...common,
    name: 'quota-survey-omits-unflushed',
    wrong: 'A quick survey counts only the stored keys.',
    scenario: 'full-quotas',
    test: {
      file: 'packages/server/test/core/state/coordination/usage.ci.test.ts',
      title: 'a quick survey reports a key as pending if it is not flushed yet',
    },
    edits: [{ at: 'UsageTable.report', find: ': bound', replace: ': noUse()' }],
  },
  {
    ...common,
    name: 'quota-tally-stored-stale',
    wrong: 'A flush stores the tally from before its changes, which a restart or a replica snapshot then uses.',
    edits: [{ at: 'UsageTable.startFlush', find: 'flush.changes.get(tally) ?? ', replace: '' }],
  },
];
