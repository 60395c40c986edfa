/**
 * A job that runs in one process at a time. Start several copies, and stop or pause the one that works: another takes
 * over, and continues from the last step that was recorded.
 *
 *     node examples/dist/singleton-job.js HOST:PORT NAME
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { HeldLock } from 'kvorum';
import { connect, KvorumError } from 'kvorum';

const [servers = '127.0.0.1:45678', name = `worker-${process.pid}`] = process.argv.slice(2);
const stop = new AbortController();
process.once('SIGINT', () => stop.abort());

await using client = await connect({ servers });
const election = client.election('billing', { ttlMs: 3000 });

while (!stop.signal.aborted) {
  try {
    console.log(`${name} waits`);
    await using leadership = await election.campaign(name, { signal: stop.signal });
    console.log(`${name} leads with fencing token ${leadership.token}`);
    await work(leadership);
  } catch (error) {
    if (stop.signal.aborted) break;
    if (!(error instanceof KvorumError && (error.code === 'lock-lost' || error.retryable))) throw error;
    console.log(`${name} stops working: ${error.message}`);
  }
}

async function work(leadership: HeldLock): Promise<void> {
  while (!stop.signal.aborted) {
    // The guard makes a former leader's write fail with lock-lost.
    const step = await client.add('billing/step', 1, { guard: leadership });
    console.log(`${name} runs step ${step.value}`);
    await sleep(500);
  }
}
