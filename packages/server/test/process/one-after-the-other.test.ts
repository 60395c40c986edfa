/**
 * Real servers are killed, or stand still, one after the other, the next one once all are well again, while many clients read and write: what
 * they saw is linearizable, nothing acknowledged is lost, and nobody waits long. `npm run soak:one` does it for as long as it is told.
 */
import { checkHistory } from '@kvorum/linearizability';
import { Noise } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { testBench } from './support/bench.ts';
import { Cluster } from './support/cluster.ts';
import { pause } from './support/deadline.ts';
import { isPosix } from './support/platform.ts';
import { print } from './support/print.ts';
import { RecordedLoad } from './support/recorded-load.ts';

const minutes = Number(process.env['SOAK_MINUTES'] ?? 0);
const SECONDS = minutes > 0 ? minutes * 60 : 6;
const CLIENTS = 64;
const PAUSE_MS = 20;
/** At most one fault in this time. */
const PERIOD_MS = 1000;
const STANDSTILL_MS: readonly [min: number, max: number] = minutes > 0 ? [3000, 10_000] : [1000, 2000];
/** A soak has the machine for itself. Beside other tests it may take several times as long. */
const waitMsMax = (alone: number): number => (minutes > 0 ? alone : 4000);

const cases = [
  { name: 'SIGKILL', signal: 'SIGKILL', longestMsMax: waitMsMax(500) },
  { name: 'SIGSTOP', signal: 'SIGSTOP', longestMsMax: waitMsMax(600) },
  { name: 'kills that wait for nobody', signal: 'SIGKILL', longestMsMax: undefined },
] as const;

it.runIf(isPosix).each(cases)('$name', { timeout: (SECONDS + 120) * 1000 }, async ({ name, signal, longestMsMax }) => {
  const bench = testBench();
  const cluster = await Cluster.form(bench, 3);
  const noise = new Noise(1);
  const load = new RecordedLoad(
    Array.from({ length: CLIENTS }, () => cluster.client()),
    { pauseMs: PAUSE_MS, keys: CLIENTS },
  );
  await load.progress(24 * CLIENTS);
  let faults = 0;
  for (const endMs = performance.now() + SECONDS * 1000; performance.now() < endMs; faults += 1) {
    const nextMs = performance.now() + PERIOD_MS;
    const place = noise.below(3);
    const server = cluster.server(place);
    server.signal(signal);
    if (signal === 'SIGKILL') {
      await server.exited;
      cluster.start(place);
    } else {
      await pause(STANDSTILL_MS[0] + noise.below(STANDSTILL_MS[1] - STANDSTILL_MS[0]));
      server.signal('SIGCONT');
    }
    if (longestMsMax === undefined) {
      await pause(noise.below(2 * PERIOD_MS));
      continue;
    }
    await cluster.healthy();
    await pause(Math.max(0, nextMs - performance.now()));
  }
  await cluster.healthy();
  await load.progress(4 * CLIENTS);
  await load.stop();
  const { verdict, findings } = checkHistory(load.calls);
  expect(verdict, findings.map(({ explanation }) => explanation).join('\n')).toBe('linearizable');
  const longestMs = Math.round(load.longestMs);
  print(
    `${name}, ${faults} times: ${load.calls.length} operations, ${load.unanswered} without an answer, the longest took ${longestMs} ms`,
  );
  if (longestMsMax !== undefined) {
    expect(load.unanswered).toBe(0);
    expect(longestMs).toBeLessThanOrEqual(longestMsMax);
  }
  await cluster.caughtUp();
});
