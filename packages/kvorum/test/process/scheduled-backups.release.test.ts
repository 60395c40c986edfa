/** The bundled program against a real S3 server and the program `age`. */
import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { beforeAll, expect, it } from 'vitest';
import { freePort, sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import type { Seaweed } from '@kvorum/test-support/servers/seaweed';
import { startSeaweed } from '@kvorum/test-support/servers/seaweed';
import { until } from '@kvorum/test-support/until';

const kvorum = fileURLToPath(new URL('../../bin/kvorum.js', import.meta.url));
const bench = sharedBench();
let seaweed: Seaweed;
let port: number;

beforeAll(async () => {
  port = await freePort();
  seaweed = await startSeaweed();
  bench.atEnd(() => seaweed.stop());
}, 90_000);

function start(words: string[], env = {}) {
  const child = spawn(process.execPath, [kvorum, 'client', '-s', `127.0.0.1:${port}`, ...words], {
    env: { ...seaweed.env, ...env },
  });
  bench.atEnd(() => void child.kill('SIGKILL'));
  const seen = { out: '', err: '' };
  child.stdout.on('data', (chunk) => (seen.out += chunk));
  child.stderr.on('data', (chunk) => (seen.err += chunk));
  return { child, seen, done: once(child, 'close').then(([status]) => ({ status, ...seen })) };
}

async function run(...words: string[]): Promise<string> {
  const { status, out, err } = await start(words).done;
  expect(status, err).toBe(0);
  return out;
}

/** Starts the one-node cluster of this name, and returns the function that kills it. */
async function serve(name: string): Promise<() => Promise<unknown>> {
  const server = testBench().start(
    '-p',
    String(port),
    '--data-dir',
    bench.directory(name),
    '--cluster-size=1',
    '--partitions=2',
  );
  await expect.poll(async () => (await start(['get', 'absent']).done).status, { timeout: 60_000 }).toBe(3);
  return () => {
    server.signal('SIGKILL');
    return server.exited;
  };
}

const urlPathOf = (file: string) => `/${file.split('/').slice(3).map(encodeURIComponent).join('/')}`;
const textAt = async (target: string) => (await seaweed.fetch(target)).text();

it('an encrypted backup in several parts is opened by age, and restored from the bucket', async () => {
  const [key, data, sealed, plain] = ['key', 'data.jsonl', 'sealed', 'plain'].map((name) => bench.directory(name));
  execFileSync('age-keygen', ['-o', key], { stdio: 'ignore' });
  const recipient = execFileSync('age-keygen', ['-y', key], { encoding: 'utf8' }).trim();
  const entries = Array.from({ length: 900 }, (_, n) => ({
    key: `k${n}`,
    value: `-${randomBytes(30_000).toString('hex')}`,
  }));
  writeFileSync(data, entries.map((entry) => JSON.stringify(entry)).join('\n'));
  const kill = await serve('original');
  await run('import', data);
  const place = `s3://${seaweed.bucket}/a b+c&d@e/100% (é)'=`;
  const { file } = JSON.parse(await run('backup', place, '--recipient', recipient, '--json'));
  expect(await start(['backup', place, '--every', '1h'], { AWS_SECRET_ACCESS_KEY: 'hunter2' }).done).toEqual({
    status: 5,
    out: '',
    err: expect.not.stringContaining('hunter2'),
  });
  await kill();

  writeFileSync(sealed, Buffer.from(await (await seaweed.fetch(urlPathOf(file))).arrayBuffer()));
  execFileSync('age', ['--decrypt', '-i', key, '-o', plain, sealed]);
  execFileSync('age', ['-r', recipient, '-o', sealed, plain]);
  expect(await run('verify', plain)).toMatch(/^OK 900 keys/);
  for (const source of [sealed, file]) expect(await run('verify', source, '--identity', key)).toMatch(/^OK 900 keys/);
  await serve('restored');
  expect(await run('restore', place, '--identity', key)).toMatch(/^OK 900 keys/);
  expect(await run('get', 'k899')).toBe(`${entries[899].value}\n`);
}, 120_000);

it('the agent prunes, survives an outage, and exits if the cluster is replaced or on SIGTERM', async () => {
  const place = `s3://${seaweed.bucket}/agent`;
  const words = ['backup', place, '--every', '1s', '--keep', '1s', '--timeout', '1s', '--json'];
  let agent = start(words);
  async function logs(text: string): Promise<void> {
    const from = agent.seen.out.length;
    await until(
      () => agent.seen.out.includes(text, from),
      () => JSON.stringify(agent.seen),
    );
  }
  await logs('"error"');
  let kill = await serve('first');
  await logs('"file"');
  const killedUpload = /"file":"(.*?)"/.exec(agent.seen.out)![1].replace(/\w{8}\.backup/, '00000000.backup');
  expect((await seaweed.fetch(`${urlPathOf(killedUpload)}?uploads`, { method: 'POST' })).status).toBe(200);
  await logs('"pruned":1');
  await kill();
  await logs('"error"');
  kill = await serve('first');
  await logs('"pruned":1');
  expect(await textAt('?uploads')).not.toContain('00000000.backup');
  await kill();

  await serve('replacement');
  expect(await agent.done).toMatchObject({ status: 2, out: expect.stringContaining('has replaced cluster') });
  agent = start(words);
  await logs('"pruned":1');
  agent.child.kill('SIGTERM');
  expect((await agent.done).status).toBe(143);
  expect((await start(['verify', place]).done).err).toMatch(/2 clusters.*\n.* [34] backups.*\n.* [34] backups/);
}, 150_000);
