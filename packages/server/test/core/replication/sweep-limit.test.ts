/** How a leader sizes the entries of a sweep, on a clock that each step advances. */
import { encodeCommands } from '@kvorum/common';
import { expect, it, onTestFinished, vi } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { toGroup } from '@kvorum/test-support/core/secured-cluster';
import { b, put } from '@kvorum/test-support/core/values';
import { SweepPace, withSweepLimit } from '../../../src/core/state/sweep-pace.ts';

const STEP_COST_MS = 5;

it('does not let the time of slow steps earn the next entry more of them', () => {
  const cluster = MemoryCluster.form(1, { partitions: 1 });
  const opened = cluster.ask(1, toGroup({ type: 'open-session', group: 1 }));
  let sequence = 0;
  const execute = (command): void => {
    sequence += 1;
    const commands = encodeCommands([{ sequence, command }]);
    cluster.ask(
      1,
      toGroup({ type: 'execute', group: 1, session: opened.session, floor: sequence, after: 0, commands }),
    );
  };
  for (let key = 0; key < 16; key += 1) execute({ type: 'put', key: b(`k${key}`), value: new Uint8Array(512 * 1024) });

  const stepsOfEntries: number[] = [];
  let sweptMs = 0;
  vi.spyOn(cluster.server(1).clock, 'monotonicMs').mockImplementation(() => cluster.clock.monotonicMs() + sweptMs);
  const { advance } = SweepPace.prototype;
  const spy = vi.spyOn(SweepPace.prototype, 'advance').mockImplementation(function (lastLogMs, context, sweep) {
    advance.call(this, lastLogMs, context, (steps) => {
      stepsOfEntries.push(steps);
      sweptMs += steps * STEP_COST_MS;
      sweep(steps);
    });
  });
  onTestFinished(() => spy.mockRestore());

  execute({ type: 'purge', key: b('k'), end: b('l') });
  // The node counts as idle a quarter of a second after its last request.
  for (let write = 0; write < 10; write += 1) execute(put('other', ''));
  expect(stepsOfEntries.length).toBeGreaterThan(3);
  expect(Math.max(...stepsOfEntries)).toBeLessThan(3);
});

it.each([
  ['with requests', 1, 8, 2, false, 3],
  ['without requests', 1, 8, 2, true, 11],
  ['without requests, on a long link', 1, 8, 20, true, undefined],
  ['of twelve partitions', 12, 8, 0, false, undefined],
  ['before cluster version 8', 1, 7, 0, false, undefined],
])('limits the entry of a leader %s', (_, shares, clusterVersion, freeMs, isIdle, sweepMsMax) => {
  const header = { wallMs: 0, shares, spareBytes: undefined, clusterVersion };
  expect(withSweepLimit(header, freeMs, isIdle).sweepMsMax).toBe(sweepMsMax);
});
