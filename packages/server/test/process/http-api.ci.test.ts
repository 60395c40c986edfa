/**
 * The HTTP API of real servers, while their cluster is secured. Each group has one replica, so most keys live on
 * another node than the one that is asked. The tests run in order.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Client, TokenRequest } from '@kvorum/client';
import { beforeAll, expect, it } from 'vitest';
import { sharedBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST } from '@kvorum/test-support/servers/platform';
import { outputOf } from '@kvorum/test-support/servers/release';
import type { Caller } from '@kvorum/test-support/servers/security-directory';
import { bearer } from '@kvorum/test-support/servers/security-directory';

const KEYS = Array.from({ length: 8 }, (_, place) => `app/${place}`);
const bench = sharedBench();
const tokens: string[] = [];
let cluster: Cluster;
let admin: Client;
let port: number;

beforeAll(async () => {
  cluster = await Cluster.plan(bench, 2, { partitions: 3, mode: 'transitional', flags: ['--replication', '1'] });
  await cluster.security.init();
  ({ port } = cluster.address(0));
  cluster.start(0);
  cluster.start(1, { flags: ['--no-http-api'] });
  await cluster.healthy();
  admin = await cluster.connectWith(cluster.security.adminToken);
  const written = await Promise.all(KEYS.map((key) => admin.put(key, 'first')));
  expect(new Set(written.map(({ served }) => served.node)).size).toBe(2);
}, 2 * WAIT_MS_MAX);

async function create(request: TokenRequest): Promise<Caller> {
  const { token } = await admin.tokens.create(request);
  tokens.push(token);
  return bearer(token);
}

/** The distinct statuses of one request per key. */
async function statuses(method: string, caller: Caller, query = ''): Promise<number[]> {
  const answers = await Promise.all(
    KEYS.map((key) => cluster.security.https(port, `/v1/kv/${key}${query}`, { ...caller, method })),
  );
  return [...new Set(answers.map(({ status }) => status))];
}

async function curl(path: string, ...args: string[]): Promise<string> {
  const url = `http://${HOST}:${port}${path}`;
  return (await promisify(execFile)('curl', ['-sS', '--noproxy', '*', ...args, url], { timeout: WAIT_MS_MAX })).stdout;
}

it('serves anonymous callers during the transition, with and without TLS', async () => {
  expect(await statuses('PUT', {})).toEqual([200]);
  for (const key of KEYS) await fetch(`http://${HOST}:${port}/v1/kv/${key}`, { method: 'PUT', body: key });
  expect((await admin.getMany(KEYS)).map((found) => found?.text)).toEqual(KEYS);
});

it.each([
  ['-d', 'a=1&b'],
  ['--data-binary', 'expected', '-H', 'Expect: 100-continue'],
  ['-d', 'offers an upgrade', '-H', 'Connection: Upgrade', '-H', 'Upgrade: h2c'],
])('takes the value of curl %s %j', async (...args) => {
  expect(await curl('/v1/kv/curl', '-X', 'PUT', ...args)).toMatch(/^\{"version":\d+\}/);
  expect(await curl('/v1/kv/curl', ...args.slice(2))).toBe(args[1]);
});

it('applies the Host and Origin rules', async () => {
  const foreign = await cluster.security.https(port, '/v1/add/n', {
    method: 'POST',
    headers: { origin: 'https://a.example' },
  });
  expect([foreign.status, JSON.parse(foreign.body)]).toMatchObject([
    403,
    { code: 'forbidden', outcome: 'not-applied' },
  ]);
  expect(await curl('/v1/kv/curl', '-H', 'Host: a.example')).toContain('--allowed-host');
  expect(await admin.get('n')).toBeUndefined();
});

it('answers 404 for the HTTP API and the dashboard with --no-http-api', async () => {
  for (const path of ['/v1/kv/curl', '/ui/']) {
    const { status, body } = await cluster.security.https(cluster.address(1).port, path);
    expect([status, body]).toEqual([404, expect.stringContaining('--no-http-api')]);
  }
});

it("runs each request with its caller's rights, on every node", async () => {
  const reader = await create({ name: 'reader', role: 'reader' });
  const app = await create({ name: 'app', role: 'writer', prefixes: ['app/'] });
  const stranger = await create({ name: 'stranger', role: 'writer', prefixes: ['other/'] });
  for (const each of cluster.ports)
    await until(
      'the new tokens',
      WAIT_MS_MAX,
      async () => (await cluster.security.https(each, '/status', stranger)).status === 200,
    );
  const rights = async (caller: Caller) => [
    await statuses('GET', caller),
    await statuses('GET', caller, '?level=eventual'),
    await statuses('PUT', caller),
  ];
  expect(await rights(reader)).toEqual([[200], [200], [403]]);
  expect(await rights(app)).toEqual([[200], [200], [200]]);
  expect(await rights(stranger)).toEqual([[403], [403], [403]]);
  expect(await rights(cluster.security.nodeCertificate)).toEqual([[200], [200], [200]]);
  expect(await rights(bearer('unknown'))).toEqual([[401], [401], [401]]);
  expect(await cluster.security.https(port, '/v1/kv?prefix=app/', app)).toMatchObject({ status: 200 });
  expect(await cluster.security.https(port, '/v1/kv', app)).toMatchObject({ status: 403 });
});

it('refuses anonymous callers and plaintext once security is enforced', async () => {
  await outputOf(cluster.node(0).kvorum('security', 'enforce'));
  expect(await statuses('GET', {})).toEqual([401]);
  expect(await curl('/v1/kv/curl')).toContain('requires TLS');
  expect(await statuses('GET', bearer(cluster.security.adminToken))).toEqual([200]);
  expect(await cluster.security.https(port, '/v1/openapi.json')).toMatchObject({ status: 200 });
});

it('refuses a token once it is revoked', async () => {
  const app = bearer(tokens[1] ?? '');
  await admin.tokens.revoke('app');
  await until('the revocation', WAIT_MS_MAX, async () => (await statuses('GET', app)).includes(401));
  expect(await statuses('PUT', app)).toEqual([401]);
});

it('counts requests, logs no token, and shuts down cleanly', async () => {
  const { body } = await cluster.security.https(port, '/metrics', bearer(cluster.security.adminToken));
  expect(body).toMatch(/kvorum_http_requests_total\{route="putKey",status="403"\} 16\n/);
  const server = cluster.server(0);
  expect(await server.end('SIGTERM')).toMatchObject({ code: 0 });
  for (const token of tokens) expect(server.raw.join()).not.toContain(token);
  expect(server.raw.join()).not.toContain('http.failed');
});
