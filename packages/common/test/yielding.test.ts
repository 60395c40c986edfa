import { expect, it } from 'vitest';
import { defaultLimits, withIdempotency } from '../src/index.ts';
import { definitionOf } from '../src/internal.ts';
import { IDEMPOTENCY_DIGEST_BYTES } from '../src/key-value/idempotency.ts';

const key = new Uint8Array(IDEMPOTENCY_DIGEST_BYTES);
const plain = { type: 'distributed', key, checks: [], operations: [{ type: 'delete', key }] };
const commands = [plain, { ...plain, yields: true }];

it('a transaction that yields cannot have an idempotency key', () => {
  const problemOf = (command) =>
    definitionOf('idempotent').problem(withIdempotency(command, { key, fingerprint: key }), defaultLimits)?.code;
  expect(commands.map(problemOf)).toEqual([undefined, 'bad-request']);
});
