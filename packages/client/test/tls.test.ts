/** The options for TLS and tokens, against a fake server. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { inspect } from 'node:util';
import type { CertificateOptions } from '@kvorum/security';
import { createAuthority, issueCertificate } from '@kvorum/security';
import { afterAll, afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { FakeServerOptions } from '@kvorum/test-support/fake-server';
import { FakeServer } from '@kvorum/test-support/fake-server';
import { ClientContext } from '../src/calls/context.ts';
import { generateToken } from '../src/calls/options/secret.ts';
import { resolveTarget } from '../src/calls/options/target.ts';
import { variableNotes } from '../src/client/variable-notes.ts';
import type { Client, ConnectOptions, TokenRequest } from '../src/index.ts';
import { connect, createClient } from '../src/index.ts';

const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-tls-'));
afterAll(() => rmSync(directory, { recursive: true }));
afterEach(() => vi.unstubAllEnvs());

function file(name: string, content: string | Uint8Array): string {
  writeFileSync(path.join(directory, name), content);
  return path.join(directory, name);
}

const ca = await createAuthority();
const otherCa = await createAuthority();
const caFile = file('ca.crt', ca.cert);
const { token } = generateToken();
const tokenFile = file('token', `${token}\n`);

async function start(options: FakeServerOptions): Promise<FakeServer> {
  const server = await FakeServer.start(options);
  onTestFinished(() => server.stop());
  return server;
}

async function secured(certificate: Partial<CertificateOptions> = {}, options: FakeServerOptions = {}) {
  return start({ ...options, tls: await issueCertificate(ca, { names: ['127.0.0.1'], ...certificate }) });
}

/** Without a timeout, so that only an immediate error ends the wait. */
async function open(options: ConnectOptions): Promise<Client> {
  const client = await connect({ timeoutMs: Infinity, ...options });
  onTestFinished(() => client.close());
  return client;
}

it('presents the token over TLS, and does not show it when inspected', async () => {
  const server = await secured();
  const client = await open({ servers: `wss://${server.name}`, tls: { ca: ca.cert }, token });
  expect(await client.put('a', '1')).toMatchObject({ version: 1 });
  expect(server.authorizations).toEqual([`Bearer ${token}`]);
  expect(inspect(client, { depth: Infinity, showHidden: true, getters: true })).not.toContain(token);
});

it('trusts an intermediate CA without its root, and no other CA of that root', async () => {
  const [issuing, sibling] = [await createAuthority({ issuer: ca }), await createAuthority({ issuer: ca })];
  const { cert, key } = await issueCertificate(issuing, { names: ['127.0.0.1'] });
  const { name: servers } = await start({ tls: { cert: cert + issuing.cert + ca.cert, key } });
  await open({ servers, tls: { ca: issuing.cert } });
  await expect(open({ servers, tls: { ca: sibling.cert } })).rejects.toThrow('not signed by a trusted CA');
});

it('reads KVORUM_CA_FILE and KVORUM_TOKEN_FILE, unless tls is false', async () => {
  vi.stubEnv('KVORUM_CA_FILE', caFile);
  vi.stubEnv('KVORUM_TOKEN_FILE', tokenFile);
  const [server, plain] = [await secured(), await start({})];
  await open({ servers: server.name });
  await open({ servers: plain.name, tls: false });
  expect([server.authorizations, plain.authorizations]).toEqual([[`Bearer ${token}`], [undefined]]);
});

it('reads the token file again for each connection, and keeps the last token while the file is invalid', async () => {
  const server = await secured();
  const rotated = file('rotated', 'first');
  const client = await open({ servers: server.name, tls: { caFile }, tokenFile: rotated });
  for (const content of [Buffer.from('\ufeffsecond\r\n', 'utf16le'), '']) {
    writeFileSync(rotated, content);
    for (const socket of server.sockets) socket.terminate();
    await client.get('a');
  }
  expect(server.authorizations).toEqual(['Bearer first', 'Bearer second', 'Bearer second']);
});

it('refuses a token file in UTF-16 without a byte order mark', async () => {
  const server = await secured();
  const tokenFile = file('unmarked', '');
  writeFileSync(tokenFile, token, 'utf16le');
  await expect(open({ servers: server.name, tokenFile })).rejects.toThrow('UTF-16 without a byte order mark');
});

it.each<ConnectOptions>([{ token }, { tls: true }, { tls: { caFile } }])(
  'never falls back to plaintext (%#)',
  async (options) => {
    const server = await start({});
    await expect(open({ servers: server.name, ...options })).rejects.toThrow('the server does not speak TLS');
    expect(server.authorizations).toEqual([]);
  },
);

it.each<[string, Partial<CertificateOptions>, string]>([
  ['not signed by a trusted CA', {}, otherCa.cert],
  ['is valid for db1, not for 127.0.0.1', { names: ['db1'] }, ca.cert],
  ['has expired', { notBefore: new Date(1000), notAfter: new Date(2000) }, ca.cert],
])('fails at once for a certificate that %s', async (reason, certificate, trusted) => {
  vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0');
  const server = await secured(certificate);
  await expect(open({ servers: server.name, tls: { ca: trusted }, token })).rejects.toThrow(reason);
  expect(server.authorizations).toEqual([]);
});

it('fails at once when every seed that is up refuses the token, but not while one accepts it', async () => {
  const denying = await secured({}, { httpStatus: '401 Unauthorized', refusal: 'unknown token' });
  const down = await FakeServer.start();
  await down.stop();
  const options = { tls: { caFile }, token };
  await expect(open({ servers: [down.name, denying.name], ...options })).rejects.toMatchObject({
    code: 'unauthenticated',
    outcome: 'not-applied',
    message: `${down.name}: connection refused; ${denying.name}: access denied: unknown token`,
  });
  expect((await open({ servers: [denying.name, (await secured()).name], ...options })).layout).toBeDefined();
});

it.each<[ConnectOptions, string]>([
  [{ servers: 'ws://a:1', token }, 'a ws:// address means plaintext, but a token requires TLS'],
  [{ servers: 'ws://a:1,wss://b:1' }, 'but a wss:// address requires TLS'],
  [{ tls: false, tokenFile }, 'tls: false means plaintext'],
  [{ servers: `wss://${token}@a` }, 'kvorum_[hidden]'],
  [{ token, tokenFile }, 'either token or tokenFile'],
  [{ token: `${token}\r\nHost: a` }, 'it is not a token'],
  [{ tokenFile: token }, 'the token file kvorum_[hidden]: there is no such file'],
  [{ tokenFile: file('empty', '\n') }, 'it is empty'],
  [{ tokenFile: file('ca.key', ca.key) }, 'it is not a token'],
  [{ tokenFile: directory }, 'it is a directory'],
  [{ tls: { caFile: tokenFile } }, 'it contains no certificate'],
  [{ tls: { ca: caFile } }, 'use tls.caFile'],
  [{ tls: { ca: ca.cert.slice(0, 200) } }, 'a damaged certificate'],
  [{ tls: { cert: ca.cert } }, 'must be given together'],
  [{ tls: { cert: ca.cert, key: otherCa.key } }, 'cannot use the certificate with its key'],
  [{ tls: { rejectUnauthorized: false } as object }, 'tls of connect() has no option "rejectUnauthorized"'],
])('refuses invalid options (%#)', async (options, message) => {
  const error: unknown = await connect(options).catch((reason: unknown) => reason);
  expect(error).toMatchObject({ code: 'bad-request', message: expect.stringContaining(message) as unknown });
  expect(inspect(error)).not.toContain(token);
});

it.each<[object, string]>([
  [{ prefix: 'a/' }, 'has no option "prefix"'],
  [{ prefixes: 'a/' }, 'prefixes must be an array'],
  [{ prefixes: [] }, 'the list of prefixes is empty'],
  [{ prefixes: [''] }, 'a prefix is empty'],
  [{ prefixes: ['shop/', 'user1'] }, 'end it with a separator'],
  [{ prefixes: [Buffer.from('blå')] }, 'end it with a separator'],
  [{ prefixes: ['user1'], allowOverlap: true, expiresAtMs: 1000 }, 'is in the past'],
  [{ role: 'root' }, 'the role must be one of'],
  [{ expiresAtMs: 1000 }, 'is in the past'],
  [{ name: token }, 'not its secret'],
])('refuses an invalid token request before connecting (%#)', async (fields, message) => {
  const server = await start({});
  const client = createClient({ servers: server.name });
  onTestFinished(() => client.close());
  const request: TokenRequest = { name: 'app', role: 'reader', ...fields };
  await expect(client.tokens.create(request)).rejects.toThrow(message);
  expect(server.authorizations).toEqual([]);
});

describe('a connection URL', () => {
  const otherToken = generateToken().token;
  const urlOf = ({ name }: FakeServer): string => `kvorums://${token}@${name}?ca=${encodeURIComponent(caFile)}`;

  it('overrides the variables, is overridden by an option, and does not show when inspected', async () => {
    const server = await secured();
    vi.stubEnv('KVORUM_CA_FILE', file('other-ca.crt', otherCa.cert));
    vi.stubEnv('KVORUM_TOKEN_FILE', 'missing');
    const client = await open({ servers: new URL(urlOf(server)) });
    await open({ servers: urlOf(server), token: otherToken });
    expect(server.authorizations).toEqual([`Bearer ${token}`, `Bearer ${otherToken}`]);
    expect(inspect(client, { depth: Infinity, showHidden: true, getters: true })).not.toContain(token);
  });

  it('comes from KVORUM_URL only if no server is named, so that its token goes nowhere else', async () => {
    const [server, named] = [await secured(), await secured()];
    vi.stubEnv('KVORUM_URL', urlOf(server));
    await open({ servers: undefined });
    await open({ servers: named.name, tls: { caFile } });
    expect(server.authorizations).toEqual([`Bearer ${token}`]);
    expect(named.authorizations.join()).not.toContain(token);
  });

  it.each([
    ['kvorum://db', undefined, 'db'],
    ['kvorum://db', '', 'db'],
    ['kvorum://db', 'localhost', 'localhost'],
    ['kvorum://db', 'other', 'other'],
    ['db:7', 'other', 'other'],
    ['', undefined, '127.0.0.1'],
  ])('KVORUM_URL=%s and the argument %j mean the host %s', async (variable, servers, host) => {
    vi.stubEnv('KVORUM_URL', variable);
    await using unconnected = createClient(servers);
    expect(unconnected.servers).toEqual([{ host, port: 45678 }]);
  });

  it.each(['db:7', '10.0.0.1', 'wss://db:7', 'redis://db:7', 'kvorum//db'])(
    'KVORUM_URL=%s is refused, so that no call goes to the default address',
    (variable) => {
      vi.stubEnv('KVORUM_URL', variable);
      expect(() => createClient()).toThrow(/^KVORUM_URL holds neither .* write kvorum:\/\/HOST:PORT/);
    },
  );

  it('decides between TLS and plaintext by its scheme alone', async () => {
    const server = await start({});
    vi.stubEnv('KVORUM_TOKEN_FILE', tokenFile);
    await open({ servers: `kvorum://${server.name}` });
    expect(() => createClient(`kvorum://${server.name}`, { token })).toThrow('write kvorums:// for TLS');
    expect(() => createClient(urlOf(server), { tls: false })).toThrow('but kvorums:// in the URL requires TLS');
  });

  it('sets the timeout, unless an option does', async () => {
    const server = await start({});
    await server.stop();
    const failure = { code: 'unavailable' };
    await expect(connect(`kvorum://${server.name}?timeout=1d`, { timeoutMs: 20 })).rejects.toMatchObject(failure);
    const timers = vi.spyOn(ClientContext.prototype, 'timeoutOf');
    onTestFinished(() => timers.mockRestore());
    await expect(connect(`kvorum://${server.name}?timeout=20ms`)).rejects.toMatchObject(failure);
    expect(timers).toHaveReturnedWith(20);
  });

  it('is suggested for the variables that a failed connection has ignored', async () => {
    const server = await secured({}, { httpStatus: '401 Unauthorized', refusal: 'unknown token' });
    vi.stubEnv('KVORUM_TOKEN', token);
    const connecting = open({ servers: server.name, tls: { caFile } });
    await expect(connecting).rejects.toThrow(/does not read KVORUM_TOKEN: .*kvorums:\/\/TOKEN@HOST/);
    await expect(open({ servers: urlOf(server) })).rejects.toThrow(/unknown token$/);
  });

  it.each([
    [{ KVORUM_SERVERS: 'db:7' }, 'does not read KVORUM_SERVERS'],
    [{ KVORUM_CA: 'ca.crt' }, 'does not read KVORUM_CA'],
    [{ KVORUM_URL: '' }, 'KVORUM_URL is ignored, because it is empty'],
    [{ KVORUM_URL: 'kvorum://db' }, 'the servers come from KVORUM_URL'],
  ])('a failure with the variables %j says: %s', (variables, note) => {
    expect(variableNotes(resolveTarget(undefined, variables), {}, variables)).toEqual([expect.stringContaining(note)]);
  });
});
