/**
 * Usage: opener.js PREFIX [DIRECTORY]. Opens the directory, and writes numbered keys until its input ends or it gets
 * SIGINT. It prints "open", each key once it is acknowledged, and "closing".
 */
import { open } from 'kvorum/local';

const [prefix, directory] = process.argv.slice(2);
const print = (line) => process.stdout.write(`${line}\n`);
let isStopping = false;
process.on('SIGINT', () => (isStopping = true));
process.stdin.on('end', () => (isStopping = true)).resume();

const options = { redis: true, timeoutMs: 60_000 };
const db = await (directory === undefined ? open(options) : open(directory, options));
print('open');
for (let count = 0; !isStopping; count += 1) await write(`${prefix}${count}`);
await write(`${prefix}last`);
print('closing');
await db.close();
process.stdin.destroy();

async function write(key) {
  await db.put(key, key);
  print(key);
}
