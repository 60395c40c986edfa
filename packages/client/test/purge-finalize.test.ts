/** A purge that races with the finalize of an upgrade. */
import { KvorumError } from '@kvorum/common';
import { expect, it } from 'vitest';
import type { ClientContext } from '../src/calls/context.ts';
import { currentLayout } from '../src/calls/current-layout.ts';
import { historyAdministration } from '../src/history/administer-history.ts';
import { layout } from './core/model-cluster.ts';

it('does not wait for the erasure of a purge that was sent before cluster version 4', async () => {
  const core = {
    layout: { ...layout, clusterVersion: 3 },
    patienceMs: () => 1000,
    ask: (_address: unknown, _body: unknown, _timeoutMs: number, done: (reply: KvorumError) => void) =>
      queueMicrotask(() => done(new KvorumError('unavailable', 'no answer'))),
  };
  const submit = () => {
    core.layout = { ...layout, clusterVersion: 4 };
    return Promise.resolve({ group: 1, reply: { type: 'result', result: { type: 'history-policy', prefixes: [] } } });
  };
  const context = { core, submit, timeoutOf: () => 1000, dataGroups: () => [1] } as unknown as ClientContext;
  const cluster = historyAdministration(context, () => expect.fail('polled the nodes'));
  const { holders } = await cluster.purgeHistory({ wait: true });
  expect(holders).toMatchObject(layout.nodes.map(({ id }) => ({ node: id, kind: 'unsupported' })));
});

it.each([
  [[3, 4], 4],
  [[4], 4],
  [[3, 3], 3],
])('takes the answers %j of three nodes for cluster version %i, while the others hang', async (answers, expected) => {
  const core = {
    layout: { ...layout, clusterVersion: 3 },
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
  expect(await currentLayout(context, core.layout, {}, 'undo')).toMatchObject({ clusterVersion: expected });
});
