/**
 * Backup and restore of tokens on real servers, with the library and the command line.
 */
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import type { BackupTokenOptions, Client, TokenReport } from '@kvorum/client';
import { connect } from '@kvorum/client';
import { expect, it } from 'vitest';
import { freePort, testBench } from './support/bench.ts';
import { Release } from './support/release.ts';
import type { Mode } from './support/secured-cluster.ts';
import { bearer, HOST, SecuredCluster } from './support/secured-cluster.ts';

const FIXTURE = fileURLToPath(new URL('../../../../fixtures/backup-3.kvorum', import.meta.url));
/** The first admin token of the fixture's cluster, which has revoked it. */
const LEAKED = `kvorum_${'fixture'.padEnd(43, '0')}`;

async function form(mode: Mode): Promise<SecuredCluster> {
  const cluster = new SecuredCluster(testBench());
  await cluster.form(1, mode);
  return cluster;
}

async function save(client: Client, options: BackupTokenOptions = {}) {
  const reports: TokenReport[] = [];
  const bytes = await buffer(client.backup({ ...options, onTokens: (report) => reports.push(report) }));
  return { bytes, reports, hasTokens: bytes.includes('kvorum backup\x03') };
}

async function restore(client: Client, bytes: Buffer, options: BackupTokenOptions = {}): Promise<TokenReport[]> {
  const reports: TokenReport[] = [];
  await client.restore(() => Readable.from([bytes]), { ...options, onTokens: (report) => reports.push(report) });
  return reports;
}

async function runClient(cluster: SecuredCluster, ...words: string[]): Promise<string> {
  const files = ['--ca-file', cluster.file('ca.crt'), '--token-file', cluster.file('admin.token')];
  const { status, output } = await Release.current.kvorum('client', '-s', cluster.addresses.join(), ...files, ...words);
  expect(status, output).toBe(0);
  return output;
}

const omitted = (reason: string) => [{ status: 'omitted', reason }];

it('restores format 3 with the very token that it revokes, also after an interruption', async () => {
  const cluster = new SecuredCluster(testBench());
  await cluster.security('init', '--hosts', HOST);
  writeFileSync(cluster.file('admin.token'), LEAKED);
  writeFileSync(cluster.file(HOST, 'admin.token.sha256'), createHash('sha256').update(LEAKED).digest('hex'));
  const port = await freePort();
  cluster.ports.push(port);
  cluster.start(port, 'secured', '--cluster-size', '1');
  await cluster.healthy();

  const stop = new AbortController();
  const interrupted = { signal: stop.signal, onProgress: () => stop.abort() };
  await expect(restore(await cluster.connect(LEAKED), readFileSync(FIXTURE), interrupted)).rejects.toThrow('again');
  const output = await runClient(cluster, 'restore', FIXTURE);
  expect(output).toContain('OK 3 keys, 2 tokens, 2 revocations');
  expect(output).toContain('the token that ran this restore is revoked now');
  expect(output).toContain('delete admin.token.sha256 from every host folder');

  expect(await cluster.https(port, '/status', bearer(LEAKED))).toMatchObject({ status: 401 });
  const client = await connect({
    servers: cluster.addresses,
    tls: { ca: cluster.read('ca.crt'), cert: cluster.read(HOST, 'node.crt'), key: cluster.read(HOST, 'node.key') },
  });
  cluster.bench.atEnd(() => client.close());
  expect(await client.tokens.list()).toMatchObject([
    { name: 'shop', role: 'writer', prefixes: [new TextEncoder().encode('shop/')], expiresAtMs: Date.UTC(2100, 0) },
    { name: 'operator', role: 'admin' },
  ]);
  expect(await client.count()).toBe(3);
  expect((await client.inspect({ host: HOST, port })).groups.flatMap((group) => group.restore ?? [])).toEqual([]);
});

it('moves tokens only for an admin who wants them, and tells everyone else', async () => {
  const [source, target] = await Promise.all([form('secured'), form('transitional')]);
  const [from, to] = [await source.connect(source.adminToken), await target.connect(target.adminToken)];
  const app = (await from.tokens.create({ name: 'app', role: 'writer' })).token;
  const { bytes, ...saved } = await save(from);
  expect(saved).toEqual({ hasTokens: true, reports: [{ status: 'saved', tokens: 2, revocations: 0 }] });
  expect(await save(from, { tokens: false })).toMatchObject({ hasTokens: false, reports: omitted('not-requested') });
  const keysOnly = await save(await source.connect(app));
  expect(keysOnly).toMatchObject({ hasTokens: false, reports: omitted('not-admin') });

  // Without keys, the target stays empty and takes one restore after another.
  const writer = await target.connect((await to.tokens.create({ name: 'writer', role: 'writer' })).token);
  for (const client of [writer, await target.connectPlain()])
    expect(await restore(client, bytes)).toMatchObject(omitted('not-admin'));
  expect(await restore(to, keysOnly.bytes)).toMatchObject(omitted('not-in-backup'));
  const file = target.file('backup');
  writeFileSync(file, bytes);
  const declined = await runClient(target, '--json', 'restore', file, '--no-tokens');
  expect(JSON.parse(declined)).toMatchObject({ keys: 0, tokens: { status: 'omitted', reason: 'not-requested' } });
  expect(await to.tokens.list()).toHaveLength(2);

  const clash = { name: 'admin', reason: 'name-taken' };
  expect(await restore(to, bytes)).toEqual([
    { status: 'restored', tokens: 1, revocations: 0, revoked: [], skipped: [clash], ownTokenRevoked: false },
  ]);
  expect(await (await target.connect(app)).count()).toBe(0);
  await to.tokens.revoke('app');
  expect(await restore(to, bytes)).toMatchObject([{ tokens: 0, skipped: [clash, { name: 'app', reason: 'revoked' }] }]);
  expect(await target.admin('token', 'revoke', 'admin')).toContain('delete admin.token.sha256');
});

it('restores only the keys into an open cluster, whose own backups keep their format', async () => {
  const client = await (await form('open')).connectPlain();
  expect(await restore(client, readFileSync(FIXTURE))).toMatchObject(omitted('not-secured'));
  expect(await client.count()).toBe(3);
  expect(await save(client)).toMatchObject({ hasTokens: false, reports: [] });
});
