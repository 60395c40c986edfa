/**
 * Who may reach what on the port of a secured server: every HTTP route and WebSocket path against every kind of caller,
 * and standard tools.
 */
import { execFile } from 'node:child_process';
import type { Client } from '@kvorum/client';
import { CLIENT_PATH, CLIENT_SUBPROTOCOL, identityHeaders } from '@kvorum/common';
import { createAuthority, issueCertificate } from '@kvorum/security';
import { beforeAll, describe, expect, it } from 'vitest';
import { sharedBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST, isPosix } from '@kvorum/test-support/servers/platform';
import { peerHandshake, refusedUpgrade } from '@kvorum/test-support/servers/raw';
import { outputOf } from '@kvorum/test-support/servers/release';
import type { Caller } from '@kvorum/test-support/servers/security-directory';
import { bearer } from '@kvorum/test-support/servers/security-directory';
import { PEER_SUBPROTOCOL } from '@kvorum/test-support/servers/peer-subprotocol';
import { PEER_PATH } from '../../src/adapters/websocket/peer-handshake.ts';

const ROLES = ['admin', 'writer', 'reader', 'monitor'] as const;
const PROBES = ['/livez', '/readyz', '/servingz', '/healthz'];
const DAY_MS = 24 * 60 * 60 * 1000;

/**
 * The status of `/status` and `/metrics`, of the client WebSocket, of the same relayed to another node, and of the peer
 * WebSocket.
 */
const EXPECTED = {
  admin: [200, 101, 101, 403],
  writer: [200, 101, 101, 403],
  reader: [200, 101, 101, 403],
  monitor: [200, 101, 101, 403],
  'no token': [401, 401, 401, 403],
  'an unknown token': [401, 401, 401, 403],
  'an expired token': [401, 401, 401, 403],
  'a revoked token': [401, 401, 401, 403],
  'a node certificate': [200, 101, 101, 101],
  "another host's certificate": [200, 101, 101, 403],
  'an expired certificate': [401, 401, 401, 403],
  'a foreign certificate': [401, 401, 401, 403],
} as const;

const bench = sharedBench();
const tokens = new Map<string, string>();
let callers: Record<keyof typeof EXPECTED, Caller>;
let cluster: Cluster;
let admin: Client;
let port: number;

beforeAll(async () => {
  cluster = await Cluster.form(bench, 3, { partitions: 3, mode: 'secured' });
  ({ port } = cluster.address(0));
  admin = await cluster.connectWith(cluster.security.adminToken);
  const expiresAtMs = Date.now() + 5000;
  tokens.set('expired', (await admin.tokens.create({ name: 'expired', role: 'admin', expiresAtMs })).token);
  tokens.set('revoked', (await admin.tokens.create({ name: 'revoked', role: 'admin' })).token);
  await admin.tokens.revoke('revoked');
  for (const role of ROLES) tokens.set(role, (await admin.tokens.create({ name: `${role}-1`, role })).token);
  const token = (name: string): Caller => bearer(tokens.get(name) ?? '');
  const authority = { cert: cluster.security.read('ca.crt'), key: cluster.security.read('ca.key') };
  const past = { notBefore: new Date(Date.now() - 2 * DAY_MS), notAfter: new Date(Date.now() - DAY_MS) };
  callers = {
    admin: token('admin'),
    writer: token('writer'),
    reader: token('reader'),
    monitor: token('monitor'),
    'no token': {},
    'an unknown token': bearer(`kvorum_${'A'.repeat(43)}`),
    'an expired token': token('expired'),
    'a revoked token': token('revoked'),
    'a node certificate': cluster.security.nodeCertificate,
    "another host's certificate": await issueCertificate(authority, { names: ['other.example'] }),
    'an expired certificate': await issueCertificate(authority, { names: [HOST], ...past }),
    'a foreign certificate': await issueCertificate(await createAuthority(), { names: [HOST] }),
  };
  await until('expiry of the token', WAIT_MS_MAX, () => Date.now() > expiresAtMs);
}, 2 * WAIT_MS_MAX);

function upgrade(path: string, protocol: string, caller: Caller, headers: Record<string, string> = {}) {
  const handshake = {
    connection: 'upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': Buffer.alloc(16).toString('base64'),
    'sec-websocket-protocol': protocol,
  };
  return cluster.security.https(port, path, { ...caller, headers: { ...handshake, ...headers, ...caller.headers } });
}

/** The first answer other than 503. On a busy machine, a node that answers its peers late fails a probe for a while. */
async function settledProbe(path: string, caller: Caller) {
  const deadlineMs = performance.now() + WAIT_MS_MAX;
  for (;;) {
    const answer = await cluster.security.https(port, path, caller);
    if (answer.status !== 503 || performance.now() >= deadlineMs) return answer;
    await until(
      `recovery of ${path}`,
      WAIT_MS_MAX,
      async () => (await cluster.security.https(port, path)).status === 200,
    );
  }
}

it('the 404 page lists only the routes whose access rules are tested', async () => {
  const { status, body } = await cluster.security.https(port, '/other', callers.admin);
  expect(status).toBe(404);
  // The tests of the HTTP API cover who may use these.
  const api = ['/ui/', '/v1/openapi.json'];
  expect(body.match(/\/[\w/.]+/g)).toEqual(['/other', ...PROBES, '/status', '/metrics', ...api]);
});

it.each(Object.keys(EXPECTED) as (keyof typeof EXPECTED)[])(
  'answers every route for a caller with %s',
  async (name) => {
    const caller = callers[name];
    const [page, client, relayed, peer] = EXPECTED[name];
    const { clusterId, node, address } = await cluster.server(1).status();
    for (const probe of PROBES) expect(await settledProbe(probe, caller), probe).toMatchObject({ status: 200 });
    const answers = [
      await cluster.security.https(port, '/status', caller),
      await cluster.security.https(port, '/metrics', caller),
      await upgrade(CLIENT_PATH, CLIENT_SUBPROTOCOL, caller),
      await upgrade(CLIENT_PATH, CLIENT_SUBPROTOCOL, caller, identityHeaders({ clusterId, node })),
      await upgrade(PEER_PATH, PEER_SUBPROTOCOL, caller, peerHandshake(clusterId, node, address).headers),
    ];
    expect(answers.map(({ status }) => status)).toEqual([page, page, client, relayed, peer]);
    for (const { status, headers, body } of answers) {
      if (status === 401) expect(headers['www-authenticate']).toBe('Bearer');
      if (status === 401 || status === 403) expect(JSON.stringify(headers) + body).not.toContain(clusterId);
    }
    await cluster.healthy();
  },
);

it('takes no token from the URL', async () => {
  for (const parameter of ['token', 'access_token']) {
    expect(await cluster.security.https(port, `/status?${parameter}=${cluster.security.adminToken}`)).toMatchObject({
      status: 401,
    });
  }
});

it('refuses plaintext on every route, and names the cause', async () => {
  for (const route of [...PROBES, '/status', '/metrics']) {
    const response = await fetch(`http://${HOST}:${port}${route}`, { headers: { ...callers.admin.headers } });
    expect([response.status, await response.text()], route).toEqual([403, expect.stringContaining('requires TLS')]);
  }
  const { clusterId, node, address } = await cluster.server(1).status();
  for (const handshake of [{}, peerHandshake(clusterId, node, address)]) {
    const { status, body } = await refusedUpgrade({ host: HOST, port }, handshake);
    expect([status, body]).toEqual([403, expect.stringContaining('requires TLS')]);
  }
});

it('lets a token neither preview nor revert keys outside its prefixes', async () => {
  const connectAs = async (role: 'reader' | 'writer') =>
    cluster.connectWith((await admin.tokens.create({ name: `app-${role}`, role, prefixes: ['app/'] })).token);
  const [reader, writer] = [await connectAs('reader'), await connectAs('writer')];
  await admin.cluster.setHistory({ exclude: ['hidden/'] });
  const keys = ['app/k', 'app', 'other/k'];
  await Promise.all(keys.map((key) => admin.put(key, 'old')));
  const to = new Date();
  await until('a later millisecond', WAIT_MS_MAX, () => Date.now() > to.getTime());
  await Promise.all(keys.map((key) => admin.put(key, 'new')));
  const forbidden = { code: 'forbidden', outcome: 'not-applied' };
  for (const prefix of ['', 'app', 'other/']) {
    const { plan } = await admin.revertPrefix(prefix, { to, all: true, dryRun: true });
    for (const options of [{ to }, { to, dryRun: true }, { plan }])
      await expect(writer.revertPrefix(prefix, { ...options, all: true })).rejects.toMatchObject(forbidden);
  }
  const { plan } = await reader.revertPrefix('app/', { to, dryRun: true });
  await expect(reader.revertPrefix('app/', { plan })).rejects.toMatchObject(forbidden);
  expect(await writer.revertPrefix('app/', { plan })).toMatchObject({ restored: 1, excluded: [] });
  expect((await admin.getMany(keys)).map((found) => found?.text)).toEqual(['old', 'new', 'new']);
});

it('ends the access of an open connection when its token is revoked', async () => {
  const { token } = await admin.tokens.create({ name: 'leaked', role: 'writer' });
  tokens.set('leaked', token);
  const client = await cluster.connectWith(token);
  await client.put('key', 'before');
  const connections = async () => {
    const statuses = await cluster.statuses();
    return statuses.reduce((sum, { clients }) => sum + clients, 0);
  };
  const before = await connections();
  await outputOf(cluster.node(0).kvorum('token', 'revoke', 'leaked'));
  await until('close of an idle connection', WAIT_MS_MAX, async () => (await connections()) < before);
  await expect(client.put('key', 'after')).rejects.toMatchObject({ code: 'unauthenticated' });
  await expect(client.get('key')).rejects.toMatchObject({ code: 'unauthenticated' });
  expect(await admin.get('key')).toMatchObject({ text: 'before' });
});

describe.runIf(isPosix)('standard tools', () => {
  function run(program: string, args: readonly string[], input = ''): Promise<{ status: unknown; output: string }> {
    return new Promise((resolve) => {
      execFile(program, args, { timeout: WAIT_MS_MAX }, (error, output) =>
        resolve({ status: error === null ? 0 : error.code, output }),
      ).stdin?.end(input);
    });
  }

  it('curl reads the metrics with the CA and a token', async () => {
    const curl = (...args: string[]) =>
      run('curl', ['-sS', '--fail', '--noproxy', '*', ...args, `https://${HOST}:${port}/metrics`]);
    const trust = ['--cacert', cluster.security.file('ca.crt')];
    const { status, output } = await curl(...trust, '-H', `Authorization: Bearer ${tokens.get('monitor')}`);
    expect([status, output]).toEqual([0, expect.stringContaining('kvorum_tls_certificate_expiry_time_seconds')]);
    // The exit statuses for an HTTP error, and for a certificate that does not verify.
    expect(await curl(...trust)).toMatchObject({ status: 22 });
    expect(await curl()).toMatchObject({ status: 60 });
  });

  it.each(['-tls1_2', '-tls1_3'])('openssl s_client %s verifies the server and presents a certificate', async (tls) => {
    const server = ['-connect', `${HOST}:${port}`, '-CAfile', cluster.security.file('ca.crt'), '-verify_ip', HOST];
    const identity = [
      '-cert',
      cluster.security.file(HOST, 'node.crt'),
      '-key',
      cluster.security.file(HOST, 'node.key'),
    ];
    const strict = ['-verify_return_error', '-x509_strict', '-ign_eof'];
    const request = `GET /status HTTP/1.1\r\nHost: ${HOST}\r\nConnection: close\r\n\r\n`;
    const { output } = await run('openssl', ['s_client', tls, ...server, ...identity, ...strict], request);
    expect(output).toContain('Verification: OK');
    expect(output).toContain('HTTP/1.1 200 OK');
  });
});

it('has logged no token', () => {
  const log = cluster.servers.flatMap(({ raw }) => raw).join('\n');
  expect(log).toContain('leaked');
  for (const token of [cluster.security.adminToken, ...tokens.values()]) expect(log).not.toContain(token);
});
