import { expect, it } from 'vitest';
import { changedQuotas } from '../src/key-value/quota-rules.ts';

it('refuses a 257th quota, but lets the 256 change', () => {
  const quotas = Array.from({ length: 256 }, (_, at) => ({ prefix: `${at}/`, keysMax: 1 }));
  expect(changedQuotas(quotas, [{ prefix: 'more/', keysMax: 1 }]).message).toMatch(/256.*remove one/);
  expect(changedQuotas(quotas, [{ prefix: '0/', keysMax: 2 }])).toHaveLength(256);
  expect(changedQuotas(quotas, [{ prefix: '0/' }])).toHaveLength(255);
});
