import { cpSync, rmSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';

const PACKAGE = fileURLToPath(new URL('../..', import.meta.url));

test('a server whose program files are gone still serves its first API and dashboard requests', async () => {
  const bench = testBench();
  const installed = bench.directory('kvorum');
  for (const name of ['bin', 'bundle', 'package.json', 'dist/load-bundle.js'])
    cpSync(path.join(PACKAGE, name), path.join(installed, name), { recursive: true });
  const flags = ['-p', '0', '--cluster-size', '1', '--data-dir', bench.directory('node')];
  const server = bench.startScript(path.join(installed, 'bin/kvorum.js'), 'server', ...flags);
  await until('a healthy server', WAIT_MS_MAX, () => server.healthy());
  rmSync(installed, { recursive: true });

  expect((await server.http('/v1/kv/key', 'PUT')).ok).toBe(true);
  for (const route of ['/v1/kv/key', '/v1/openapi.json', '/ui/', '/ui/api/cluster', '/metrics'])
    expect((await server.http(route, 'GET')).status, route).toBe(200);
  expect(await server.end('SIGTERM')).toEqual({ code: 0, signal: null });
});
