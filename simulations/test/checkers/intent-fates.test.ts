import { describe, expect, it } from 'vitest';
import type { GroupIntents, IntentFate } from '../../src/checkers/index.ts';
import { intentComplaints } from '../../src/checkers/index.ts';

const intent = { group: 2, revision: 7 };

function check(fate: IntentFate, home: Partial<GroupIntents>): string[] {
  const none: GroupIntents = { fates: new Map(), commits: [], records: [] };
  const groups = new Map([
    [1, { ...none, ...home }],
    [2, { ...none, fates: new Map([[intent.revision, fate]]) }],
  ]);
  return intentComplaints(groups).map((complaint) => complaint.replace(/:.*/, ''));
}

describe('the checker of intents', () => {
  it('accepts intents that are applied or dropped as their home partition decided', () => {
    expect(check('applied', { commits: [intent] })).toEqual([]);
    expect(check('dropped', {})).toEqual([]);
  });

  it("rejects intents whose outcome contradicts their home partition's decision", () => {
    expect(check('dropped', { commits: [intent] })).toEqual(['not atomic']);
    expect(check('applied', { commits: [{ ...intent, revision: 6 }] })).toEqual(['not atomic']);
  });

  it('rejects an intent or a commit record that remains', () => {
    expect(check('open', {})).toEqual(['left behind']);
    expect(check('applied', { commits: [intent], records: [intent] })).toEqual(['left behind']);
  });
});
