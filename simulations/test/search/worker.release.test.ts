/** The compiled worker of a search performs each kind of trial. */
import { expect, it, onTestFinished } from 'vitest';
import { WorkerProcess } from '../../src/cli/worker-process.ts';
import { CRASHES } from '../../src/search/trial.ts';

it('passes sound trials of each kind, and survives a trial that ends its process', async () => {
  const worker = new WorkerProcess({ entry: new URL('../../dist/search/worker.js', import.meta.url) });
  onTestFinished(() => worker.close());
  const run = (trial: object) => worker.run({ seed: 1, repeat: false, ...trial });

  const unknown = await run({ kind: 'scenario', name: 'absent' });
  expect(unknown?.complaints.join()).toMatch(/died.*there is no scenario absent/s);
  const scenario = await run({ kind: 'scenario', name: 'older-copy' });
  expect(scenario?.complaints).toEqual([]);
  expect(scenario?.checkedOperations).toBeGreaterThan(0);
  const crash = await run({ kind: 'crash', name: 'crash-in-failover', crash: 0 });
  expect(crash?.complaints).toEqual([]);
  expect(crash?.counts[CRASHES]).toBeGreaterThan(1000);
  expect(await run({ kind: 'litmus', name: 'litmus' })).toMatchObject({ complaints: [] });
  const mutant = await run({ kind: 'mutant', name: 'absent' });
  expect(mutant?.complaints.join()).toContain('unknown mutant absent');
});
