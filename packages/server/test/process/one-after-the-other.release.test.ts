/**
 * Real servers are killed, or stand still, one after the other, the next one once all are well again, while many
 * clients read and write: what they saw is linearizable, nothing acknowledged is lost, and no operation fails.
 * `npm run soak:one` does it for as long as it is told.
 */
import { Noise } from '@kvorum/testing';
import { it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { pause, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Load, sharedKeys } from '@kvorum/test-support/servers/load';
import { isPosix } from '@kvorum/test-support/servers/platform';
import { print } from '@kvorum/test-support/servers/print';

const minutes = Number(process.env['SOAK_MINUTES'] ?? 0);
/** At least so many. */
const FAULTS = 3;
const CLIENTS = minutes > 0 ? 64 : 16;
const PAUSE_MS = 20;
/** At most one fault in this time. */
const PERIOD_MS = 1000;
const STANDSTILL_MS: readonly [min: number, max: number] = minutes > 0 ? [3000, 10_000] : [1000, 2000];

const cases = [
  { name: 'SIGKILL', signal: 'SIGKILL', waits: true },
  { name: 'SIGSTOP', signal: 'SIGSTOP', waits: true },
  { name: 'kills that wait for nobody', signal: 'SIGKILL', waits: false },
] as const;

it.runIf(isPosix).each(cases)(
  'the history stays linearizable under $name',
  { timeout: (minutes + 2) * 60_000 },
  async ({ name, signal, waits }) => {
    const bench = testBench();
    const cluster = await Cluster.form(bench, 3);
    const noise = new Noise(1);
    const load = new Load(
      bench,
      Array.from({ length: CLIENTS }, () => cluster.client()),
      { pauseMs: PAUSE_MS, keyOf: sharedKeys(CLIENTS), timeoutMs: waits ? WAIT_MS_MAX : 5000 },
    );
    await load.progress(12 * CLIENTS);
    let faults = 0;
    for (
      const endMs = performance.now() + minutes * 60_000;
      faults < FAULTS || performance.now() < endMs;
      faults += 1
    ) {
      const nextMs = performance.now() + PERIOD_MS;
      const place = faults < FAULTS ? faults : noise.below(3);
      const server = cluster.server(place);
      server.signal(signal);
      if (signal === 'SIGKILL') {
        await server.exited;
        cluster.start(place);
      } else {
        await pause(STANDSTILL_MS[0] + noise.below(STANDSTILL_MS[1] - STANDSTILL_MS[0]));
        server.signal('SIGCONT');
      }
      if (!waits) {
        await pause(noise.below(2 * PERIOD_MS));
        continue;
      }
      await cluster.healthy();
      await pause(Math.max(0, nextMs - performance.now()));
    }
    await cluster.healthy();
    await load.progress(4 * CLIENTS);
    await load.stop();
    print(`${name}, ${faults} times: ${load.calls.length} operations, ${load.failures.length} without an answer`);
    if (waits) await load.check(cluster.client());
    else load.expectLinearizable();
    await cluster.caughtUp();
  },
);
