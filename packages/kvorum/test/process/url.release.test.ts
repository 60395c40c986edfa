/** The URL that `token create` prints, against real secured servers. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { inspect } from 'node:util';
import { connect } from '@kvorum/client';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Bench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';

const kvorum = fileURLToPath(new URL('../../bin/kvorum.js', import.meta.url));
const bench = new Bench();
let cluster: Cluster;
let url: string;
let token: string;

interface Ran {
  readonly status: unknown;
  readonly out: string;
  readonly err: string;
}

function run(variables: NodeJS.ProcessEnv, args: readonly string[], cwd?: string): Promise<Ran> {
  const options = { env: { ...process.env, ...variables }, cwd };
  return new Promise((resolve) => {
    execFile(process.execPath, [kvorum, ...args], options, (error, out, err) =>
      resolve({ status: error?.code ?? 0, out, err }),
    );
  });
}

function createToken(...args: string[]): Promise<Ran> {
  const admin = { KVORUM_CA_FILE: 'ca.crt', KVORUM_TOKEN_FILE: 'admin.token' };
  const words = ['token', 'create', ...args, '--url', '-s', cluster.node(0).endpoint, '--timeout', '20s'];
  return run(admin, words, path.dirname(cluster.security.file('ca.crt')));
}

beforeAll(async () => {
  cluster = await Cluster.form(bench, 3, { mode: 'secured', partitions: 2 });
  const { out } = await createToken('shop', '--role', 'writer', '--prefix', 'shop/', '--json');
  ({ url, token } = JSON.parse(out) as { url: string; token: string });
}, 60_000);
afterAll(() => bench.close());

it('confines the library and the command line to the prefix of the token', async () => {
  await using shop = await connect(url, { timeoutMs: 20_000 });
  await shop.put('a', '1');
  expect(await run({ KVORUM_URL: `${url}\n` }, ['client', 'get', 'a'])).toMatchObject({ status: 0, out: '1\n' });
  expect(await run({}, ['client', '-s', url, 'keys'])).toMatchObject({ status: 0, out: 'a\n' });
  const locked = [kvorum, 'client', 'put', 'b', '2', '--lock', 'job', '--fencing-token'];
  const script = `require('child_process').execFileSync(process.execPath, [...${JSON.stringify(locked)}, process.env.KVORUM_FENCING_TOKEN])`;
  const locking = ['client', 'lock', 'job', '--', process.execPath, '-e', script];
  expect(await run({ KVORUM_URL: url }, locking)).toMatchObject({ status: 0 });
  const admin = await cluster.connectWith(readFileSync(cluster.security.file('admin.token'), 'utf8'));
  expect(await admin.getMany(['shop/a', 'shop/b'])).toMatchObject([{ text: '1' }, { text: '2' }]);
});

it('administers the cluster only without a namespace', async () => {
  const file = path.join(path.dirname(cluster.security.file('ca.crt')), 'ops.url');
  expect(await createToken('ops', '--role', 'admin', '--output', file)).toMatchObject({ status: 0 });
  const listed = await run({ KVORUM_URL: readFileSync(file, 'utf8') }, ['token', 'list']);
  expect(listed).toMatchObject({ status: 0, out: expect.stringContaining('shop/') });
  const refused = await run({ KVORUM_URL: url }, ['cluster', 'status']);
  expect(refused).toMatchObject({ status: 1, err: expect.stringContaining('the URL has the namespace "shop/"') });
});

it('names options in the errors of the library, and flags in those of the command line', async () => {
  const servers = cluster.node(0).endpoint;
  const caFile = cluster.security.file('ca.crt');
  for (const options of [{}, { tls: true }, { tls: { caFile } }]) {
    const error = await connect(servers, options).catch((reason: unknown) => reason);
    expect(inspect(error)).toMatch(/tls\.caFile|tokenFile/);
    expect(inspect(error)).not.toMatch(/--[a-z]/);
  }
  for (const flags of [[servers], [`kvorums://${servers}`], [servers, '--ca-file', caFile]]) {
    const { err } = await run({}, ['client', '-s', ...flags, 'get', 'a']);
    expect(err).toContain('--ca-file');
    expect(err).not.toMatch(/tls\.caFile|tokenFile/);
  }
});

it('shows no token of a URL that is malformed or misplaced', async () => {
  const plaintext = url.replace('kvorums:', 'kvorum:');
  for (const args of [
    ['client', '-s', plaintext, 'get', 'a'],
    ['client', '-s', url, url],
    ['client', `--url=${url}`],
    ['cluster', 'status', '--json', '-s', `${url}&token=${token}`],
    ['cluster', 'add', url, '-s', url],
    ['server', '-s', url],
    ['local', url],
    [url],
  ]) {
    const { status, out, err } = await run({}, args);
    expect(status).toBe(1);
    expect(out + err).not.toContain(token.slice(-12));
  }
});

it('works while the node that created the token is down', async () => {
  await cluster.server(0).end('SIGKILL');
  const ran = await run({ KVORUM_URL: `${url}&timeout=20s` }, ['client', 'put', 'c', '3']);
  expect(ran).toMatchObject({ status: 0 });
});
