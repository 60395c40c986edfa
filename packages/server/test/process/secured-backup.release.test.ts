/**
 * Backup and restore of tokens on real servers, with the library and the command line.
 */
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import type { BackupTokenOptions, Client, RestoreOptions, TokenReport } from '@kvorum/client';
import { verifyBackup } from '@kvorum/client';
import { expect, it } from 'vitest';
import { start } from '@kvorum/test-support/cli/cluster-session';
import { testBench } from '@kvorum/test-support/servers/bench';
import type { Mode } from '@kvorum/test-support/servers/cluster-node';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST } from '@kvorum/test-support/servers/platform';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import { bearer } from '@kvorum/test-support/servers/security-directory';

const FIXTURE = fileURLToPath(new URL('../../../../fixtures/backup-3.kvorum', import.meta.url));
/** The first admin token of the fixture's cluster, which has revoked it. */
const LEAKED = `kvorum_${'fixture'.padEnd(43, '0')}`;

const form = (mode: Mode): Promise<Cluster> => Cluster.form(testBench(), 1, { partitions: 3, mode });

async function save(client: Client, options: BackupTokenOptions = {}) {
  const reports: TokenReport[] = [];
  const bytes = await buffer(client.backup({ ...options, onTokens: (report) => reports.push(report) }));
  return { bytes, reports, hasTokens: bytes.includes('kvorum backup\x03') };
}

async function restore(client: Client, bytes: Buffer, options: RestoreOptions = {}): Promise<TokenReport[]> {
  const reports: TokenReport[] = [];
  await client.restore(() => Readable.from([bytes]), { ...options, onTokens: (report) => reports.push(report) });
  return reports;
}

function runClient(cluster: Cluster, ...words: string[]): Promise<string> {
  return outputOf(
    Release.current.kvorum('client', '-s', cluster.node(0).endpoint, ...cluster.security.adminFlags, ...words),
  );
}

const omitted = (reason: string) => [{ status: 'omitted', reason }];

it('a token can restore a format 3 backup that revokes it, also after an interruption', async () => {
  const cluster = await Cluster.plan(testBench(), 1, { partitions: 3, mode: 'secured' });
  await cluster.security.init();
  writeFileSync(cluster.security.file('admin.token'), LEAKED);
  writeFileSync(cluster.security.file(HOST, 'admin.token.sha256'), createHash('sha256').update(LEAKED).digest('hex'));
  const { port } = cluster.address(0);
  cluster.startAll();
  await cluster.healthy();

  const stop = new AbortController();
  const interrupted = { restartTtls: true, signal: stop.signal, onProgress: () => stop.abort() };
  await expect(restore(await cluster.connectWith(LEAKED), readFileSync(FIXTURE), interrupted)).rejects.toThrow('again');
  const output = await runClient(cluster, 'restore', FIXTURE, '--restart-ttls');
  expect(output).toContain('OK 3 keys, 2 tokens, 2 revocations');
  expect(output).toContain('the token that ran this restore is revoked now');
  expect(output).toContain('delete admin.token.sha256 from every host folder');

  expect(await cluster.security.https(port, '/status', bearer(LEAKED))).toMatchObject({ status: 401 });
  const client = await cluster.connect({
    tls: {
      ca: cluster.security.read('ca.crt'),
      cert: cluster.security.read(HOST, 'node.crt'),
      key: cluster.security.read(HOST, 'node.key'),
    },
  });
  expect(await client.tokens.list()).toMatchObject([
    { name: 'shop', role: 'writer', prefixes: [new TextEncoder().encode('shop/')], expiresAtMs: Date.UTC(2100, 0) },
    { name: 'operator', role: 'admin' },
  ]);
  expect(await client.count()).toBe(3);
  expect((await client.inspect({ host: HOST, port })).groups.flatMap((group) => group.restore ?? [])).toEqual([]);
});

it(
  'backs up and restores tokens only for an admin who does not opt out, and reports why it omits them',
  { tags: 'release' },
  async () => {
    const [source, target] = await Promise.all([form('secured'), form('transitional')]);
    const [from, to] = [
      await source.connectWith(source.security.adminToken),
      await target.connectWith(target.security.adminToken),
    ];
    const app = (await from.tokens.create({ name: 'app', role: 'writer' })).token;
    const { bytes, ...saved } = await save(from);
    expect(saved).toEqual({ hasTokens: true, reports: [{ status: 'saved', tokens: 2, revocations: 0 }] });
    expect(await save(from, { tokens: false })).toMatchObject({ hasTokens: false, reports: omitted('not-requested') });
    const keysOnly = await save(await source.connectWith(app));
    expect(keysOnly).toMatchObject({ hasTokens: false, reports: omitted('not-admin') });

    // Without keys, the target stays empty and takes one restore after another.
    const writer = await target.connectWith((await to.tokens.create({ name: 'writer', role: 'writer' })).token);
    for (const client of [writer, await target.connect({ timeoutMs: WAIT_MS_MAX / 2 })])
      expect(await restore(client, bytes)).toMatchObject(omitted('not-admin'));
    expect(await restore(to, keysOnly.bytes)).toMatchObject(omitted('not-in-backup'));
    const file = target.security.file('backup');
    writeFileSync(file, bytes);
    const declined = await runClient(target, '--json', 'restore', file, '--no-tokens');
    expect(JSON.parse(declined)).toMatchObject({ keys: 0, tokens: { status: 'omitted', reason: 'not-requested' } });
    expect(await to.tokens.list()).toHaveLength(2);

    const clash = { name: 'admin', reason: 'name-taken' };
    expect(await restore(to, bytes)).toEqual([
      { status: 'restored', tokens: 1, revocations: 0, revoked: [], skipped: [clash], ownTokenRevoked: false },
    ]);
    expect(await runClient(target, 'restore', file)).toContain('OK 0 keys');
    expect(await (await target.connectWith(app)).count()).toBe(0);
    await to.tokens.revoke('app');
    expect(await restore(to, bytes)).toMatchObject([
      { tokens: 0, skipped: [clash, { name: 'app', reason: 'revoked' }] },
    ]);
    await from.tokens.create({ name: 'writer', role: 'writer' });
    const clashing = (await save(from)).bytes;
    await expect(to.restore(() => Readable.from([clashing]))).rejects.toThrow('tokens writer were not restored');
    expect(await outputOf(target.node(0).kvorum('token', 'revoke', 'admin'))).toContain('delete admin.token.sha256');
  },
);

it('backs up and restores the settings, and restores the quotas, only for an admin', { tags: 'release' }, async () => {
  const [source, target] = await Promise.all([form('secured'), form('secured')]);
  const [from, to] = await Promise.all([source, target].map((each) => each.connectWith(each.security.adminToken)));
  await from.cluster.setHistory({ exclude: ['secrets/'] });
  const reader = await source.connectWith((await from.tokens.create({ name: 'reader', role: 'reader' })).token);
  const writerToken = (await to.tokens.create({ name: 'writer', role: 'writer' })).token;
  const writer = await target.connectWith(writerToken);
  await from.cluster.setQuota('shop/', { keys: 5 });
  const { bytes } = await save(from, { tokens: false });

  // Without keys, the target stays empty and takes one restore after another.
  await restore(to, (await save(reader)).bytes, { quotas: false });
  const message = expect.stringContaining('history --exclude were not restored: only an admin');
  await expect(restore(writer, bytes)).rejects.toMatchObject({
    code: 'forbidden',
    omissions: [{ part: 'quotas' }, { part: 'settings', message }],
  });
  const [file, tokenFile] = ['backup', 'writer.token'].map((name) => target.security.file(name));
  writeFileSync(file, bytes);
  writeFileSync(tokenFile, writerToken);
  const flags = ['-s', target.node(0).endpoint, '--ca-file', target.security.file('ca.crt'), '--token-file', tokenFile];
  const asWriter = (...words: string[]) => Release.current.kvorum('client', ...flags, 'restore', file, ...words);
  expect(await asWriter()).toMatchObject({
    status: 3,
    output: expect.stringContaining('incomplete (quotas, settings)'),
  });
  expect(await asWriter('--no-quotas', '--no-settings')).toMatchObject({ status: 0 });
  expect(await to.cluster.setHistory({})).toMatchObject({ exclude: [] });
  await restore(to, bytes);
  expect(await to.cluster.setHistory({})).toMatchObject({ exclude: ['secrets/'] });
});

it("stores a reader's backup with status 3, unless the tokens and settings are left out on purpose", async () => {
  const cluster = await form('secured');
  const { security } = cluster;
  const admin = await cluster.connectWith(security.adminToken);
  writeFileSync(security.file('reader.token'), (await admin.tokens.create({ name: 'reader', role: 'reader' })).token);
  const access = ['--ca-file', security.file('ca.crt'), '--token-file', security.file('reader.token')];
  const backUp = (name: string, ...flags: string[]) =>
    Release.current.kvorum(
      'client',
      '-s',
      cluster.node(0).endpoint,
      ...access,
      'backup',
      security.file(name),
      ...flags,
    );

  expect(await Promise.all([backUp('a', '--no-tokens'), backUp('b', '--no-settings')])).toMatchObject([
    { status: 3, output: expect.stringContaining('--no-settings') },
    { status: 3, output: expect.stringContaining('--no-tokens') },
  ]);
  expect(await verifyBackup(security.file('a'))).toMatchObject({ keys: 0 });
  expect(await backUp('c', '--no-tokens', '--no-settings')).toMatchObject({ status: 0 });
});

it("a reader's agent warns of what its backups lack, and keeps running", async () => {
  const cluster = await form('secured');
  const admin = await cluster.connectWith(cluster.security.adminToken);
  const client = await cluster.connectWith((await admin.tokens.create({ name: 'reader', role: 'reader' })).token);
  const agent = start(['backup', `${cluster.security.file('series')}/`, '--every', '1s'], { client });
  await expect
    .poll(() => agent.streams.err.split('--no-tokens').length - 1, { timeout: WAIT_MS_MAX })
    .toBeGreaterThan(1);
  expect(await agent.stop()).toMatchObject({ err: expect.stringContaining('--no-settings') });
});

it("a restore or its abandonment removes the tokens of an earlier restore, and keeps the cluster's own", async () => {
  const cluster = await form('secured');
  const admin = await cluster.connectWith(cluster.security.adminToken);
  const names = async () => (await admin.tokens.list()).map(({ name }) => name).sort();
  await admin.tokens.create({ name: 'own', role: 'reader' });
  const [right, keysOnly] = [await save(admin), await save(admin, { tokens: false })];
  for (const { bytes } of [right, keysOnly]) {
    await restore(admin, readFileSync(FIXTURE));
    expect(await names()).toEqual(['admin', 'operator', 'own', 'shop']);
    await admin.deletePrefix('', { all: true });
    await restore(admin, bytes);
    expect(await names()).toEqual(['admin', 'own']);
  }

  await restore(admin, readFileSync(FIXTURE));
  await admin.deletePrefix('', { all: true });
  const stop = new AbortController();
  const interrupted = { restartTtls: true, signal: stop.signal, onProgress: () => stop.abort() };
  await expect(restore(admin, readFileSync(FIXTURE), interrupted)).rejects.toThrow('again');
  await admin.cluster.abandonRestore();
  expect(await names()).toEqual(['admin', 'own']);
});

it('restores only the keys into an open cluster, whose own backups keep their format', async () => {
  const client = await (await form('open')).connect({ timeoutMs: WAIT_MS_MAX / 2 });
  expect(await restore(client, readFileSync(FIXTURE), { restartTtls: true })).toMatchObject(omitted('not-secured'));
  expect(await client.count()).toBe(3);
  expect(await save(client)).toMatchObject({ hasTokens: false, reports: [] });
});
