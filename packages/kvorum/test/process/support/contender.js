/**
 * Increments a counter under a mutex until its parent says `stop`, then reports how many increments were acknowledged.
 * After `pause` it stops itself between its next read and write, and reports what became of that write.
 */
import { connect } from '@kvorum/client';

const client = await connect({ servers: process.argv[2], timeoutMs: 60_000 });
const mutex = client.mutex('counter', { ttlMs: 1000 });
const orders = new Set();
process.on('message', (order) => orders.add(order));
process.on('disconnect', () => process.exit());

const report = (message) => new Promise((resolve) => process.send(message, resolve));

/** The guard is a plain object, so that only the server can refuse the write. */
async function write(count, { name, token }) {
  try {
    await client.put('{counter}/value', `${count}`, { guard: { name, token } });
    return 'applied';
  } catch (error) {
    if (error.code === 'lock-lost') return 'refused';
    throw error;
  }
}

let increments = 0;
while (!orders.has('stop')) {
  const held = await mutex.acquire();
  const count = Number((await client.get('{counter}/value'))?.text ?? 0);
  const pauses = orders.delete('pause');
  if (pauses) {
    await report({ token: held.token });
    process.kill(process.pid, 'SIGSTOP');
  }
  const { aborted } = held.signal;
  const outcome = await write(count + 1, held);
  if (outcome === 'applied') increments += 1;
  if (pauses) await report({ aborted, outcome });
  await held.release();
}
await client.close();
await report({ increments });
