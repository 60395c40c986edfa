import type { CommandOutcome, TransactionCheck, TransactionOperation } from '@kvorum/common';
import { TRANSACTION_BYTES_MAX } from '@kvorum/common';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { atomic, guard, lock, Rig, step } from '@kvorum/test-support/core/rig';
import { b, put, text } from '@kvorum/test-support/core/values';
import { runsOf } from '@kvorum/test-support/sample';
import { absent, distributed, exists, gist } from './commands.ts';
import { A, B, C, LoneGroups } from './lone-groups.ts';

const KEYS = [A, B, C].flatMap((tag) => [`${tag}x`, `${tag}y`]);

const key = fc.constantFrom(...KEYS);
const value = fc.constantFrom('1', '2', 'text');
const check = fc.oneof(
  key.map(exists),
  key.map(absent),
  fc.tuple(key, value).map(([name, each]): TransactionCheck => ({ type: 'value', key: b(name), value: b(each) })),
  fc.constant(guard(B, 9999)),
);
const operation = fc.oneof(
  fc.tuple(key, value).map(([name, each]) => step.put(name, each)),
  key.map((name) => step.add(name, 1n, { max: 2n })),
  key.map(step.get),
  key.map(step.delete),
);

/** Versions are those of a group, so they differ. */
function withoutVersions(outcome: CommandOutcome | undefined): unknown {
  const inner = outcome?.type === 'verdict' ? outcome.outcome : outcome;
  const json = JSON.stringify(inner, (name, each: unknown) => {
    if (name === 'version') return each !== 0;
    return typeof each === 'bigint' ? String(each) : each instanceof Uint8Array ? text(each) : each;
  });
  return JSON.parse(json);
}

function canFailInSeveralGroups(operations: readonly TransactionOperation[]): boolean {
  return new Set(operations.filter(({ type }) => type === 'add').map((each) => text(each.key).slice(0, -1))).size > 1;
}

it('dividing a transaction and merging the outcomes equals running it in one group', () => {
  const seen = new Set<string | undefined>();
  const property = fc.property(
    fc.array(fc.tuple(key, value), { maxLength: 8 }),
    fc.array(check, { maxLength: 3 }),
    fc.array(operation, { minLength: 1, maxLength: 8 }),
    (stored, checks, operations) => {
      const [one, three] = [new Rig(), new LoneGroups()];
      for (const command of [lock(B, 1), ...stored.map((entry) => put(...entry))]) {
        one.run(command);
        three.write(command);
      }
      const expected = one.run(atomic(operations, checks));
      const { outcome } = three.write(distributed(operations, checks));
      seen.add(gist(expected));
      // Of operations that fail in different groups, any may give its code.
      if (expected?.type === 'failed' && expected.code !== 'lock-lost' && canFailInSeveralGroups(operations))
        expect(['not-a-number', 'out-of-range']).toContain(gist(outcome));
      else expect(withoutVersions(outcome)).toEqual(withoutVersions(expected));
      expect([three.values(...KEYS), three.intents]).toEqual([KEYS.map((each) => one.get(each)), [0, 0, 0]]);
    },
  );
  fc.assert(property, { seed: 1, numRuns: runsOf(400) });
  expect(seen).toEqual(new Set(['committed', 'rejected', 'lock-lost', 'not-a-number', 'out-of-range']));
});

it('the values of all shares together must fit into one reply', () => {
  const groups = new LoneGroups();
  const keys = [A, B, C];
  for (const each of keys) groups.write(put(each, 'v'.repeat(Math.floor(0.4 * TRANSACTION_BYTES_MAX))));
  expect(groups.write(distributed([...keys.map(step.get), step.delete(C)])).state).toBe('too-large');
  const { outcome } = groups.write(distributed([], keys.map(absent)));
  const failed = outcome?.type === 'verdict' && outcome.outcome.type === 'rejected' ? outcome.outcome.failed : [];
  expect(failed.map((each) => each.value !== undefined)).toEqual([true, true, false]);
  expect([groups.values(C)[0] !== undefined, groups.intents]).toEqual([true, [0, 0, 0]]);
});
