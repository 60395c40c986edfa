import { expect, it } from 'vitest';
import { isLinux } from '@kvorum/test-support/servers/platform';
import { PATIENCE, startLocal } from './local-run.ts';

it.runIf(isLinux)('kvorum local waits for its servers after a signal during the start', async () => {
  const { child, servers, ended } = startLocal();
  await expect.poll(servers, PATIENCE).not.toEqual([]);
  child.kill('SIGTERM');
  expect(await ended).toEqual({ by: 'SIGTERM', left: [] });
});
