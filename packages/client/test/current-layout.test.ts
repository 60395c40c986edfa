/** A client whose cached layout is stale. */
import { expect, it } from 'vitest';
import type { ClientContext } from '../src/calls/context.ts';
import { refreshLayout } from '../src/calls/current-layout.ts';
import { layout } from './core/model-cluster.ts';

it.each([
  [[8, 9], 9],
  [[8, 8], 8],
])('takes the answers %j of three nodes for cluster version %i, while the others hang', async (answers, expected) => {
  const core = {
    layout: { ...layout, clusterVersion: 8 },
    patienceMs: () => 1000,
    ask: ({ port }: { port: number }, _body: unknown, _timeoutMs: number, done: (version: number) => void) => {
      const version = answers[port - 1];
      if (version !== undefined) setImmediate(done, version);
    },
    adoptLayout: (_address: unknown, clusterVersion: number) => {
      core.layout = { ...layout, clusterVersion };
    },
  };
  const context = { core, timeoutOf: () => 1000 } as unknown as ClientContext;
  expect(await refreshLayout(context, core.layout, {})).toMatchObject({ clusterVersion: expected });
});
