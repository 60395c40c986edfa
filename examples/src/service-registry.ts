/**
 * Service discovery. Each copy registers its address under a lease and follows the addresses of all copies. An address
 * disappears at once when its process stops, and within the lease's TTL when the process crashes.
 *
 *     node examples/dist/service-registry.js HOST:PORT ADDRESS
 */
import { once } from 'node:events';
import { connect, KvorumError } from 'kvorum';

const [servers = '127.0.0.1:45678', address = `instance-${process.pid}:8080`] = process.argv.slice(2);
const stop = new AbortController();
process.once('SIGINT', () => stop.abort());

await using client = await connect({ servers });
await using instances = await client.mirror('services/api/');

function printInstances(): void {
  console.log(`instances: ${[...instances.entries()].map(([, { text }]) => text).join(', ')}`);
}
instances.onChange(printInstances);

// A lease is lost if this process is paused or cut off for too long. The process then registers again.
while (!stop.signal.aborted) {
  try {
    await using lease = await client.lease({ ttlMs: 3000, signal: stop.signal });
    const ended = AbortSignal.any([lease.signal, stop.signal]);
    await client.put(`services/api/${address}`, address, { lease, signal: ended });
    if (!ended.aborted) await once(ended, 'abort');
  } catch (error) {
    if (!(error instanceof KvorumError && (error.code === 'lease-expired' || error.retryable))) throw error;
  }
}
