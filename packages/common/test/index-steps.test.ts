/** A server deletes listed keys and returns named records, so a request must keep to the index that it names. */
import { describe, expect, it } from 'vitest';
import { b } from '@kvorum/test-support/core/values';
import { defaultLimits, mapKeyToBytes, NO_EXPIRY, operationProblem } from '../src/index.ts';
import { definitionOf, hiddenKinds, scopeOf } from '../src/internal.ts';

const MARKER = 'users#index#umail,';
const marker = b(MARKER);
const problemOf = (operation): string | undefined => operationProblem(operation, defaultLimits)?.message;
const atomic = (step) => ({ type: 'atomic', key: step.key, checks: [], operations: [step] });
const covering = (key: string, entries: string[]) =>
  atomic({
    type: 'put',
    key: b(key),
    value: b(''),
    expiry: NO_EXPIRY,
    covers: [{ marker, entries: entries.map((entry) => b(entry)) }],
  });

describe('a covering put', () => {
  it('needs the rights to the marker and the bucket', () => {
    const command = covering('users/ann', [`${MARKER}a`]);
    expect(problemOf(command)).toBeUndefined();
    expect(scopeOf(command)).toEqual(expect.arrayContaining([marker, b('users/')]));
  });

  it.each(['secrets/1', 'users/bob', MARKER, `${MARKER}a/1`, `${MARKER}a#index#ub,`, 'users#index#uname,a'])(
    'cannot list %s',
    (entry) => {
      expect(problemOf(covering('users/ann', [entry]))).toBe('a listed key is not an entry of the index');
    },
  );

  it.each(['users', 'other/ann', 'users/old#index#ua,b'])('is refused for %s', (key) => {
    expect(problemOf(covering(key, []))).toBe('the key is not a record of the bucket that has the index');
  });

  it('has a bounded number of entries of bounded length', () => {
    expect(problemOf(covering('users/ann', Array(1001).fill(`${MARKER}a`)))).toContain('the limit is 1000');
    expect(problemOf(covering('users/ann', [MARKER + 'a'.repeat(1024)]))).toContain('the limit is 1024');
  });
});

it.each(['users/', 'users#index#umail', `${MARKER}a`, 'users#index#xmail,', `${hiddenKinds.named}0${MARKER}`])(
  '%j cannot be registered',
  (key) => {
    expect(problemOf({ type: 'index-register', key: mapKeyToBytes(key) })).toBe(
      'the key is not the marker of an index',
    );
  },
);

it('a query reads only entries of its index', () => {
  const range = { type: 'index-entries', key: marker, end: b('users0'), marker, detail: 'records', keysMax: 1 };
  expect(problemOf(range)).toBe('both bounds of the range must begin with the marker of the index');
  expect(problemOf({ type: 'index-entry', key: b('secrets/1'), marker })).toBe('the key is not an entry of the index');
});

it('the disk guard holds back the steps that add a list or a mark, but not those of the sweep', () => {
  const [key, entry] = [b('users/ann'), b(`${MARKER}a`)];
  const grows = (step) => definitionOf('atomic').grows(atomic({ key, marker, entry, entries: [], ...step }));
  const adding = [{ type: 'mark' }, { type: 'cover', entries: [entry] }, { type: 'cover', isPartial: true }];
  const sweeping = ['cover', 'unmark', 'delete-entry', 'drop-orphan', 'relist-orphan'].map((type) => ({ type }));
  expect([adding.every(grows), sweeping.some(grows)]).toEqual([true, false]);
});
