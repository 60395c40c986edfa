import { expect, it, vi } from 'vitest';
import { explainingLimits } from '../../../src/core/node/outdated-clients.ts';

const EXCEEDED = { type: 'failed', code: 'limit-exceeded' };
const RESULTS = [EXCEEDED, { type: 'verdict', outcome: EXCEEDED }, { type: 'failed', code: 'lease-expired' }];

function sentTo(partitions: number) {
  const reply = vi.fn();
  const layout = { clusterVersion: 8, groups: new Array(partitions + 1) };
  const body = { type: 'group', request: { type: 'execute' } };
  explainingLimits({ reply }, body, layout).reply({ type: 'results', results: RESULTS });
  return reply.mock.lastCall[0].results;
}

it('a client of the previous release is told the limits on leases, unless it knows them', () => {
  const refused = { type: 'refused', code: 'limit-exceeded', message: expect.stringContaining('240000 leases') };
  expect(sentTo(1)).toEqual([refused, refused, RESULTS[2]]);
  expect(sentTo(12)).toEqual(RESULTS);
});
