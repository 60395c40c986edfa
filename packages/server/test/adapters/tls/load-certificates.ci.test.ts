/** A node's certificate files: which are accepted, how the others are reported, and what a reload does. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { appendFileSync, cpSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { rootCertificates } from 'node:tls';
import { MetricsRegistry } from '@kvorum/common';
import { createAuthority } from '@kvorum/security';
import { ListLogger } from '@kvorum/testing';
import fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { hasPeerName, isValidFor } from '../../../src/adapters/tls/certificate-names.ts';
import { CertificateStore } from '../../../src/adapters/tls/certificate-store.ts';
import type { CertificateFiles } from '../../../src/adapters/tls/load-certificates.ts';
import { loadCertificates } from '../../../src/adapters/tls/load-certificates.ts';
import { readAdminHash } from '../../../src/adapters/tls/security-file.ts';
import { describeFailure } from '../../../src/process/start-failure.ts';
import type { TestHost } from '../../support/certificates.ts';
import { inDays } from '../../support/certificates.ts';
import { HOST, sharedAuthority } from './secured-end.ts';

const ca = await sharedAuthority();
type File = 'certFile' | 'keyFile' | 'caFile';

async function hostWith(file: File, text: (host: TestHost) => string | Buffer): Promise<TestHost> {
  const host = await ca.host();
  writeFileSync(host[file], text(host));
  return host;
}

const encrypted = (type: 'pkcs8' | 'sec1') => (host: TestHost) =>
  createPrivateKey(host.key).export({ type, format: 'pem', cipher: 'aes-128-cbc', passphrase: 'test' });

async function underIntermediate(notAfter: Date): Promise<TestHost> {
  const intermediate = await createAuthority({ issuer: ca.identity, notBefore: inDays(-5), notAfter });
  const host = await ca.host({}, intermediate);
  appendFileSync(host.certFile, intermediate.cert);
  return host;
}

describe('at start', () => {
  it.each<[string, File, () => Promise<CertificateFiles>]>([
    ['expired at', 'certFile', () => ca.expiredHost()],
    ['is not valid before', 'certFile', () => ca.host({ notBefore: inDays(1) })],
    ['is valid for elsewhere.test, but this node advertises 127.0.0.1', 'certFile', () => ca.misnamedHost()],
    ['cannot be verified', 'caFile', () => ca.foreignHost()],
    ['certificate has expired', 'certFile', () => underIntermediate(inDays(-1))],
    ['lacks the extended key usage clientAuth', 'certFile', () => ca.host({ usages: ['serverAuth'] })],
    ['lacks the extended key usage serverAuth', 'certFile', () => ca.host({ usages: ['clientAuth'] })],
    ['does not match', 'keyFile', () => hostWith('keyFile', () => ca.identity.key)],
    ['is encrypted', 'keyFile', () => hostWith('keyFile', encrypted('pkcs8'))],
    ['remove its passphrase', 'keyFile', () => hostWith('keyFile', encrypted('sec1'))],
    ['holds no private key', 'keyFile', () => hostWith('keyFile', ({ cert }) => cert)],
    ['holds no certificate', 'caFile', () => hostWith('caFile', () => '')],
    ['in PEM format', 'certFile', () => hostWith('certFile', ({ cert }) => new X509Certificate(cert).raw)],
    ['entry 2 of the CA bundle', 'caFile', () => hostWith('caFile', (host) => host.ca + host.ca.slice(0, 200))],
    ['does not exist', 'caFile', () => ca.host().then((host) => ({ ...host, caFile: `${host.caFile}.gone` }))],
    ['not a regular file', 'keyFile', () => ca.host().then((host) => ({ ...host, keyFile: host.directory }))],
    ['--tls-peer-names', 'certFile', () => ca.host().then((host) => ({ ...host, peerNames: ['other.test'] }))],
  ])('the error says "%s" and names the %s', async (cause, file, make) => {
    const files = await make();
    const error = await loadCertificates(files, HOST).catch((thrown: unknown) => thrown);
    const { message, fields } = describeFailure(error, { host: HOST, port: 1, dataDir: 'data' });
    expect(message).toContain(cause);
    expect(message).toContain(files[file]);
    expect(fields).toBeUndefined();
  });

  it('a chain and a bundle are accepted, and the CA expiry is that of the first issuer to expire', async () => {
    const notAfter = inDays(100);
    const host = await underIntermediate(notAfter);
    writeFileSync(host.caFile, `# Another CA\n${(await createAuthority()).cert}${host.ca}`.replaceAll('\n', '\r\n'));
    const { expiresAtMs } = await loadCertificates(host, HOST);
    expect(expiresAtMs.ca).toBe(notAfter.setMilliseconds(0));
  });

  it('an intermediate CA alone is accepted, unless it has expired', async () => {
    const load = async (notAfter: Date) => {
      const intermediate = await createAuthority({ issuer: ca.identity, notBefore: inDays(-5), notAfter });
      const host = await ca.host({}, intermediate);
      writeFileSync(host.caFile, intermediate.cert);
      return loadCertificates(host, HOST);
    };
    const notAfter = inDays(100);
    expect((await load(notAfter)).expiresAtMs.ca).toBe(notAfter.setMilliseconds(0));
    await expect(load(inDays(-1))).rejects.toThrow('certificate has expired');
  });

  it('the admin hash may come from sha256sum or Windows, and a token in its place is not echoed', async () => {
    const file = path.join((await ca.host()).directory, 'hash');
    const read = (text: string | Buffer): string => {
      writeFileSync(file, text);
      return readAdminHash(file);
    };
    const hash = 'ab'.repeat(32);
    for (const text of [hash, `${hash}  -\n`, `\ufeff${hash.toUpperCase()}\r\n`]) expect(read(text)).toBe(hash);
    expect(read(Buffer.from(`\ufeff${hash}\r\n`, 'utf16le'))).toBe(hash);
    expect(() => read(Buffer.from(hash, 'utf16le'))).toThrow('UTF-16 without a byte order mark');
    for (const text of ['', `${hash}0`, ca.adminToken]) expect(() => read(text)).toThrow(`${file} is not 64`);
    expect(() => read(ca.adminToken)).not.toThrow(ca.adminToken);
  });
});

describe('a CA that is not from "kvorum security"', () => {
  const [shared = ''] = rootCertificates;
  const refusal = /entry 2 of the CA bundle .* --tls-peer-names/;

  it("needs peer names, even beside the cluster's own CA", async () => {
    const host = await hostWith('caFile', (own) => own.ca + shared);
    await expect(loadCertificates(host, HOST)).rejects.toThrow(refusal);
    expect((await loadCertificates({ ...host, peerNames: [HOST] }, HOST)).authorities).toHaveLength(2);
  });

  it('is not added by a reload without peer names', async () => {
    const host = await ca.host();
    const logger = new ListLogger();
    const store = await CertificateStore.open(host, HOST, { logger, metrics: new MetricsRegistry() });
    appendFileSync(host.caFile, shared);
    await store.reload();
    expect(store.current.authorities).toHaveLength(1);
    expect(logger.lines).toEqual([expect.stringMatching(refusal)]);
  });
});

describe('names', async () => {
  const certificate = new X509Certificate((await ca.host({ names: ['db.test', '*.peers.db.test', '::1'] })).cert);

  it('match by subject alternative name, with a wildcard for one label', () => {
    const valid = ['db.test', 'DB.test', 'db.test.', 'a.peers.db.test', '::1', '0:0:0:0:0:0:0:1'];
    const others = ['', '.test', 'test', 'peers.db.test', 'a.b.peers.db.test', '*.peers.db.test', 'db.test\0', HOST];
    expect([...valid, ...others].filter((host) => isValidFor(certificate, host))).toEqual(valid);
  });

  it('match no arbitrary text', () => {
    const property = fc.property(fc.string({ unit: 'binary-ascii' }), (host) => !isValidFor(certificate, host));
    expect(fc.check(property, { seed: 41 }).failed).toBe(false);
  });

  it('of peers may have a wildcard too', () => {
    const names = ['db.test', '*.test', '*.peers.db.test', 'a.peers.db.test'];
    expect([...names, '*.db.test', 'app.test'].filter((name) => hasPeerName(certificate, [name]))).toEqual(names);
  });
});

describe('the store', () => {
  async function open(host: TestHost) {
    const ports = { logger: new ListLogger(), metrics: new MetricsRegistry() };
    return { ...ports, store: await CertificateStore.open(host, HOST, ports) };
  }

  it('warns of a near expiry, and reports the new expiry after a reload', async () => {
    const [soon, late] = [inDays(3), inDays(90)];
    const host = await ca.host({ notBefore: inDays(-300), notAfter: soon });
    const { store, logger, metrics } = await open(host);
    const expiry = () => metrics.value('tls_certificate_expiry_time_seconds', { certificate: 'node' });
    expect(expiry()).toBe(Math.floor(soon.getTime() / 1000));
    cpSync((await ca.host({ notAfter: late })).directory, host.directory, { recursive: true });
    await store.reload();
    expect(expiry()).toBe(Math.floor(late.getTime() / 1000));
    expect(logger.lines).toEqual([
      expect.stringContaining(`${host.certFile} expires at`),
      expect.stringMatching(/reloaded the certificates.*trusted CAs: 1/),
    ]);
  });

  it('warns of a short-lived certificate only in the last quarter of its lifetime', async () => {
    const host = await ca.host({ notBefore: inDays(-0.7), notAfter: inDays(0.3) });
    vi.useFakeTimers({ toFake: ['Date', 'setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const { store, logger } = await open(host);
    expect([logger.lines, store.warnings]).toEqual([[], []]);
    vi.advanceTimersByTime(0.06 * 86_400_000);
    const warning = expect.stringContaining(`${host.certFile} expires at`) as string;
    expect([logger.lines, store.warnings]).toEqual([[warning], [warning]]);
  });

  async function poll(store: CertificateStore, times: number): Promise<string> {
    for (let count = 0; count < times; count += 1) await store.poll();
    return store.current.certificate.toString().trim();
  }

  it('follows a swapped symbolic link to its folder, every time', async () => {
    const first = await ca.host();
    const link = `${first.directory}-link`;
    symlinkSync(first.directory, link);
    const linked = (file: File): string => path.join(link, path.basename(first[file]));
    const files = { certFile: linked('certFile'), keyFile: linked('keyFile'), caFile: linked('caFile') };
    const { store, logger } = await open({ ...first, ...files });
    for (const next of [await ca.host(), first]) {
      symlinkSync(next.directory, `${link}.new`);
      renameSync(`${link}.new`, link);
      expect(await poll(store, 4)).toBe(next.cert.trim());
    }
    expect(logger.lines).toHaveLength(2);
  });

  it('waits for the second file of a pair, and reports a lasting mismatch once', async () => {
    const [host, next] = [await ca.host(), await ca.host()];
    const { store, logger } = await open(host);
    writeFileSync(host.certFile, next.cert);
    await poll(store, 1);
    expect(logger.lines).toEqual([]);
    expect(await poll(store, 3)).toBe(host.cert.trim());
    expect(logger.lines).toEqual([expect.stringContaining('does not match')]);
    writeFileSync(host.keyFile, next.key);
    expect(await poll(store, 2)).toBe(next.cert.trim());
  });

  it('notices a change of the CA bundle alone', async () => {
    const host = await ca.host();
    const { store } = await open(host);
    appendFileSync(host.caFile, (await createAuthority()).cert);
    await poll(store, 2);
    expect(store.current.authorities).toHaveLength(2);
  });

  it('loads a certificate once it has become valid', async () => {
    const [host, next] = [await ca.host(), await ca.host()];
    const { store } = await open(host);
    cpSync(next.directory, host.directory, { recursive: true });
    const now = vi.spyOn(Date, 'now').mockReturnValue(inDays(-1).getTime());
    onTestFinished(() => now.mockRestore());
    expect(await poll(store, 2)).toBe(host.cert.trim());
    now.mockRestore();
    expect(await poll(store, 1)).toBe(next.cert.trim());
  });

  it('keeps its certificates if a reload fails', async () => {
    const host = await ca.host();
    const { store, logger, metrics } = await open(host);
    const before = store.current;
    rmSync(host.keyFile);
    await store.reload();
    expect(store.current).toBe(before);
    expect(logger.lines).toEqual([expect.stringContaining(`stay in use: cannot read the key ${host.keyFile}`)]);
    expect(metrics.value('tls_reloads_total', { outcome: 'failed' })).toBe(1);
  });
});
