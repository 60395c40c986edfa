import { defaultLimits, operationProblem, TRANSACTION_BYTES_MAX } from '@kvorum/common';
import { keyOfId } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { formOf } from '../../src/core/procedures/transaction-form.ts';

const key = new Uint8Array(8);
const checks = (count: number) => Array.from({ length: count }, () => ({ type: 'version', key, version: 0 }) as const);
const deletes = (count: number) => Array.from({ length: count }, () => ({ type: 'delete', key }) as const);

function puts(count: number, valueBytes = 1) {
  const put = { type: 'put', key, value: new Uint8Array(valueBytes), expiry: { type: 'none' } } as const;
  return Array.from({ length: count }, () => put);
}

const HALF = TRANSACTION_BYTES_MAX / 2 - key.length;

it.each([
  ['1,000 checks and 1,000 puts', 'ordinary', checks(1000), puts(1000)],
  ['1,088 KiB', 'ordinary', [], puts(2, HALF)],
  ['more than 1,088 KiB', 'extended', [], puts(2, HALF + 1)],
  ['1,001 checks', 'extended', checks(1001), puts(1)],
  ['1,001 puts', 'extended', [], puts(1001)],
  ['16,000 puts', 'extended', [], puts(16_000)],
  ['16,001 puts', 'multi-part', [], puts(16_001)],
  ['16,001 checks', 'multi-part', checks(16_001), puts(1)],
  ['3 MB in few values', 'extended', [], puts(3, 1_000_000)],
  ['3 MB in many values', 'multi-part', [], puts(3000, 1000)],
])('%s take the %s form, the smallest that a server accepts', (_, form, checks, operations) => {
  const accepts = (...marks) =>
    operationProblem({ type: 'atomic', key, checks: [...checks, ...marks], operations }, defaultLimits) === undefined;
  expect(formOf(checks, operations)).toBe(form);
  expect(accepts()).toBe(form === 'ordinary');
  expect(accepts({ type: 'version', key: keyOfId('attachment', '{id}'), version: 0 })).toBe(form !== 'multi-part');
});

it('divides more than 8,000 deletes only if the transaction does nothing else', () => {
  expect(formOf([], deletes(8000))).toBe('extended');
  expect(formOf([], deletes(8001))).toBe('multi-part');
  expect(formOf(checks(1), deletes(8001))).toBe('extended');
  expect(formOf([], [...deletes(8001), ...puts(1)])).toBe('extended');
});
