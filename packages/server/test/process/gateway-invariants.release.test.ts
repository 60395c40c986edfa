/** A client inside a real server, here that of the HTTP API, violates an invariant. */
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { callsEndTwice, outsideStrictMode } from '@kvorum/test-support/servers/planted';
import { takeViolations } from '@kvorum/test-support/violations';
import { expect, it } from 'vitest';

it('logs the violation once, counts each, and keeps serving', async () => {
  const server = (await Cluster.form(testBench(), 1, outsideStrictMode(callsEndTwice))).server(0);
  for (const key of ['a', 'b']) expect((await server.http(`/v1/kv/${key}`)).status).toBe(404);
  expect(await (await server.http('/metrics')).text()).toMatch(/^kvorum_invariant_violations_total 2$/m);
  await server.end('SIGTERM');
  expect(server.output.match(/violates an invariant: [^;]+/g)).toEqual(['violates an invariant: a call ends once']);
});

it("records the violation for the test in strict mode, whatever becomes of the server's error", async () => {
  const server = (await Cluster.form(testBench(), 1, callsEndTwice)).server(0);
  await server.http('/v1/kv/a').catch(() => undefined);
  await server.end('SIGTERM');
  expect(takeViolations()).toContain('InvariantViolation: a call ends once');
});
