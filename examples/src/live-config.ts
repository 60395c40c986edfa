/**
 * Configuration that changes while the program runs. Reads are local, and an invalid value counts as absent.
 *
 *     node examples/dist/live-config.js HOST:PORT
 *     npx kvorum client put config/limits '{"requestsPerSecond": 50}'
 */
import { once } from 'node:events';
import { connect } from 'kvorum';
import { z } from 'zod';

const [servers = '127.0.0.1:45678'] = process.argv.slice(2);
const interrupted = once(process, 'SIGINT');

const Limits = z.object({ requestsPerSecond: z.number().int().positive() });
const DEFAULT_LIMITS = { requestsPerSecond: 10 };

await using client = await connect({ servers });
await using config = await client.bucket('config', { schema: Limits }).mirror();

function printLimit(): void {
  const { requestsPerSecond } = config.get('limits')?.value ?? DEFAULT_LIMITS;
  console.log(`the limit is ${requestsPerSecond} requests per second`);
}

printLimit();
config.onChange(printLimit);
// Outages do not end a mirror, but a permanent error does, such as a revoked token.
const ended = await Promise.race([interrupted, config.closed]);
if (ended instanceof Error) throw ended;
