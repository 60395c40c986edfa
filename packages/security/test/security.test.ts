/** Runs `kvorum security` in this process, and checks its files with Node's own X.509 parser. */
import { createHash, createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { createAuthority, issueCertificate } from '../src/index.ts';
import { main } from '../src/main.ts';

let parent: string;
const at = (file = ''): string => path.join(parent, 'certs', file);
const read = (file: string): string => readFileSync(at(file), 'utf8');
const certificate = (file: string): X509Certificate => new X509Certificate(read(file));
const daysLeft = (file: string): number =>
  Math.round((Date.parse(certificate(file).validTo) - Date.now()) / 86_400_000);
const bundleSize = (file: string): number => read(file).split('BEGIN CERTIFICATE').length - 1;

beforeEach(() => {
  parent = mkdtempSync(path.join(tmpdir(), 'kvorum-security-'));
});
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(parent, { recursive: true });
});

/** Resolves to the output; rejects with it if the command fails. */
async function run(command: string, ...flags: string[]): Promise<string> {
  let output = '';
  for (const stream of [process.stdout, process.stderr]) {
    vi.spyOn(stream, 'write').mockImplementation((text) => {
      output += text.toString();
      return true;
    });
  }
  if ((await main([command, at(), ...flags])) !== 0) throw new Error(output);
  return output;
}

test('init writes a CA, a token, and host folders that hold neither secret', async () => {
  const output = await run('init', '--hosts', 'db-1, 10.0.0.1,DB-1,[fd00::1]', '--alt-names', '*.db.example');
  expect(readdirSync(at()).sort()).toEqual(['10.0.0.1', 'admin.token', 'ca.crt', 'ca.key', 'db-1', 'fd00::1']);
  expect(readdirSync(at('db-1')).sort()).toEqual(['admin.token.sha256', 'ca.crt', 'node.crt', 'node.key']);
  const mode = (file: string): number => statSync(at(file)).mode & 0o777;
  expect(['', 'db-1', 'ca.key', 'admin.token', 'db-1/node.key'].map(mode)).toEqual([0o700, 0o700, 0o600, 0o600, 0o600]);

  const token = read('admin.token').trim();
  expect(token).toMatch(/^kvorum_[\w-]{43}$/);
  expect(output).not.toContain(token);
  expect(read('db-1/admin.token.sha256')).toBe(`${createHash('sha256').update(token).digest('hex')}\n`);

  const node = certificate('db-1/node.crt');
  expect(node.verify(certificate('ca.crt').publicKey)).toBe(true);
  expect(node.checkPrivateKey(createPrivateKey(read('db-1/node.key')))).toBe(true);
  expect(node.ca).toBe(false);
  expect(node.subjectAltName).toBe('DNS:db-1, DNS:*.db.example');
  expect(node.keyUsage).toEqual(['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']);
  expect(certificate('10.0.0.1/node.crt').checkIP('10.0.0.1')).toBeDefined();
  expect(certificate('fd00::1/node.crt').checkIP('fd00::1')).toBeDefined();
  expect([daysLeft('db-1/node.crt'), daysLeft('ca.crt')]).toEqual([365, 3650]);
});

test.each([
  [['--hosts', 'db-1:45678'], 'has a port, but a certificate is valid for all ports of a host; write db-1'],
  [['--hosts', 'db-1,'], '"" is not a host name'],
  [['--hosts', '..'], '".." is not a host name'],
  [['--hosts', 'a/b'], '"a/b" is not a host name'],
  [['--hosts', '10.0.0.256'], 'is not a host name or an IP address'],
  [['--hosts', '0.0.0.0'], 'is a listen address'],
  [['--hosts', 'ca.key'], 'has the name of a file'],
  [['--hosts', '*.db.example'], 'list it in --alt-names'],
  [['--hosts', 'a', '--alt-names', '*.example'], 'is not a valid wildcard'],
  [['--hosts', 'a', '--days', '0'], 'from 1 to 3650'],
  [[], "required option '--hosts"],
])('init refuses %j and writes nothing', async (flags, message) => {
  await expect(run('init', ...flags)).rejects.toThrow(message);
  expect(existsSync(at())).toBe(false);
});

test('init and issue never replace a file', async () => {
  await run('init', '--hosts', 'a');
  const before = [read('ca.key'), read('a/node.key')];
  await expect(run('init', '--hosts', 'b')).rejects.toThrow('ca.key already exists');
  await expect(run('issue', '--hosts', 'b,a')).rejects.toThrow('already exists; use "kvorum security renew"');
  await expect(run('admin-token')).rejects.toThrow('admin.token already exists');
  expect([read('ca.key'), read('a/node.key')]).toEqual(before);
  expect(existsSync(at('b'))).toBe(false);
});

test('issue needs the CA key, but not the admin token', async () => {
  await expect(run('issue', '--hosts', 'b')).rejects.toThrow('ca.key does not exist');
  await run('init', '--hosts', 'a');
  rmSync(at('admin.token'));
  await run('issue', '--hosts', 'b', '--days', '7');
  expect(read('b/admin.token.sha256')).toBe(read('a/admin.token.sha256'));
  expect(daysLeft('b/node.crt')).toBe(7);

  writeFileSync(at('ca.key'), (await createAuthority()).key);
  await expect(run('issue', '--hosts', 'c')).rejects.toThrow('is not the key of any certificate in ca.crt');
});

test('renew replaces the key, and keeps the names unless it is given others', async () => {
  await run('init', '--hosts', 'a,b', '--alt-names', 'lb,::1,::ffff:10.0.0.1');
  const [a, b, { subjectAltName }] = [read('a/node.key'), read('b/node.key'), certificate('a/node.crt')];
  await run('renew', '--hosts', 'a');
  expect([read('a/node.key') === a, read('b/node.key') === b]).toEqual([false, true]);
  expect(certificate('a/node.crt').subjectAltName).toBe(subjectAltName);
  expect(certificate('a/node.crt').checkIP('::ffff:10.0.0.1')).toBeDefined();
  await run('renew', '--alt-names', 'proxy');
  expect(certificate('b/node.crt').subjectAltName).toBe('DNS:b, DNS:proxy');
  await expect(run('renew', '--hosts', 'c')).rejects.toThrow('holds no certificate to renew');
});

test('a CA rotation trusts both CAs until every host is renewed', async () => {
  await run('init', '--hosts', 'a,b');
  const old = read('ca.crt');
  await expect(run('rotate-ca', '--finish')).rejects.toThrow('no CA rotation is in progress');
  await run('rotate-ca');
  expect(read('b/ca.crt')).toContain(old);
  expect(['ca.crt', 'a/ca.crt', 'b/ca.crt'].map(bundleSize)).toEqual([2, 2, 2]);
  await expect(run('rotate-ca')).rejects.toThrow('a CA rotation is in progress');

  await run('renew', '--hosts', 'a');
  expect(read('a/ca.crt')).toBe(read('ca.crt'));
  await expect(run('rotate-ca', '--finish')).rejects.toThrow(`the old CA signed the certificates in ${at('b')};`);
  await run('renew');
  await run('rotate-ca', '--finish');
  expect(['ca.crt', 'a/ca.crt', 'b/ca.crt'].map(bundleSize)).toEqual([1, 1, 1]);
  expect(read('ca.crt')).not.toBe(old);
  expect(certificate('b/node.crt').verify(certificate('a/ca.crt').publicKey)).toBe(true);
});

test('admin-token writes a token and its hash', async () => {
  await run('admin-token');
  expect(read('admin.token.sha256').trim()).toBe(createHash('sha256').update(read('admin.token').trim()).digest('hex'));
});

test('an intermediate CA issues a certificate with the given dates', async () => {
  const root = await createAuthority();
  const intermediate = await createAuthority({ issuer: root });
  const [notBefore, notAfter] = [new Date('2020-01-01'), new Date('2021-01-01')];
  const leaf = new X509Certificate((await issueCertificate(intermediate, { names: ['a'], notBefore, notAfter })).cert);
  expect([new Date(leaf.validFrom), new Date(leaf.validTo)]).toEqual([notBefore, notAfter]);
  expect(leaf.checkIssued(new X509Certificate(intermediate.cert))).toBe(true);
  expect(new X509Certificate(intermediate.cert).checkIssued(new X509Certificate(root.cert))).toBe(true);
});

test.each(['a', 'a,b'])('issue keeps the alternative names of init --hosts %s', async (hosts) => {
  await run('init', '--hosts', hosts, '--alt-names', '*.db.example,127.0.0.1');
  await run('issue', '--hosts', '0-first', '--alt-names', 'own.example');
  await run('issue', '--hosts', 'd');
  const shared = 'DNS:*.db.example, IP Address:127.0.0.1';
  expect(certificate('0-first/node.crt').subjectAltName).toBe(`DNS:0-first, ${shared}, DNS:own.example`);
  expect(certificate('d/node.crt').subjectAltName).toBe(`DNS:d, ${shared}`);
});
