/** The port of a node with certificates: who gets in as whom, what the others are told, and the relay. */
import { once } from 'node:events';
import { cpSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import http from 'node:http';
import https from 'node:https';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import tls from 'node:tls';
import { CLIENT_PATH, CLIENT_SUBPROTOCOL, identityHeaders, MetricsRegistry, settingsWith } from '@kvorum/common';
import { createAuthority } from '@kvorum/security';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { PEER_SUBPROTOCOL } from '@kvorum/test-support/servers/peer-subprotocol';
import { SocketBudget } from '../../../src/adapters/http/socket-budget.ts';
import { systemClock } from '../../../src/adapters/process/system-clock.ts';
import { PEER_PATH, peerHeaders } from '../../../src/adapters/websocket/peer-handshake.ts';
import { CLUSTER, End, HOST, sharedAuthority, TOKEN, TOKEN_HASH } from './secured-end.ts';
import { admission } from '../web-handlers.ts';

const ca = await sharedAuthority();
const otherCa = await sharedAuthority();
const [host, foreign, expired, misnamed] = await Promise.all([
  ca.host(),
  ca.foreignHost(),
  ca.expiredHost(),
  ca.misnamedHost(),
]);

/** Without `ca`, the caller speaks plaintext. */
interface Caller {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly headers?: Record<string, string>;
}
const anonymous = { ca: host.ca };
const bearer = (token: string) => ({ ...anonymous, headers: { authorization: `Bearer ${token}` } });

async function summary(response: IncomingMessage): Promise<string> {
  const challenge = response.headers['www-authenticate'];
  return [response.statusCode, ...(challenge ? [`(${challenge})`] : []), (await text(response)).trim()].join(' ');
}

async function get({ address }: End, path: string, caller: Caller): Promise<string> {
  const request = (caller.ca === undefined ? http : https).get({ ...address, ...caller, path, agent: false });
  return summary(((await once(request, 'response')) as [IncomingMessage])[0]);
}

/** The open websocket, or the refusal. */
function open({ address }: End, caller: Caller, path = CLIENT_PATH): Promise<WebSocket | string> {
  const url = `${caller.ca === undefined ? 'ws' : 'wss'}://${HOST}:${address.port}${path}`;
  const socket = new WebSocket(url, path === CLIENT_PATH ? CLIENT_SUBPROTOCOL : PEER_SUBPROTOCOL, { ...caller });
  onTestFinished(() => socket.terminate());
  return new Promise((resolve, reject) => {
    socket.on('open', () => resolve(socket)).on('error', reject);
    socket.on('unexpected-response', (_request, response) => resolve(summary(response)));
  });
}

async function opened(end: End, caller: Caller): Promise<WebSocket> {
  const socket = await open(end, caller);
  if (typeof socket === 'string') throw new Error(socket);
  return socket;
}

async function expectEcho(socket: WebSocket): Promise<void> {
  const sent = Buffer.alloc(100_000, 'echo');
  socket.send(sent);
  expect(sent.equals(((await once(socket, 'message')) as [Buffer])[0])).toBe(true);
}

describe('a secured port', () => {
  it.each<[string, Caller, RegExp]>([
    ['no credential', anonymous, /^401 \(Bearer\) .*token is required/],
    ['an unknown token', bearer('other'), /^401 \(Bearer\) .*token is required/],
    ['an unknown token and a node certificate', { ...host, ...bearer('other') }, /^401/],
    ['another scheme', { ...anonymous, headers: { authorization: `Basic ${TOKEN}` } }, /^401 \(Bearer\) .*malformed/],
    ['a foreign certificate', foreign, /^401 \(Bearer\) .*not a valid one of this cluster's CA/],
    ['an expired certificate', expired, /^401 \(Bearer\) .*CERT_HAS_EXPIRED/],
    ['a token in plaintext', { headers: bearer(TOKEN).headers }, /^403 .*requires TLS/],
  ])('refuses %s', async (_name, caller, refusal) => {
    const end = await End.start(host);
    expect(await open(end, caller)).toMatch(refusal);
    for (const path of ['/status', '/metrics?verbose']) expect(await get(end, path, caller)).toMatch(refusal);
    expect(end.credentials).toEqual([]);
    expect(end.log).not.toContain(TOKEN);
  });

  it('answers probes without a credential, and pages with one', async () => {
    const end = await End.start(host);
    for (const path of ['/livez', '/readyz', '/healthz']) expect(await get(end, path, anonymous)).toMatch(/^200/);
    for (const caller of [bearer(TOKEN), host]) expect(await get(end, '/status', caller)).toMatch(/^200 .*member/);
  });

  it('answers 403 to a role that may not monitor, and 503 while there is no node to ask', async () => {
    const forbidding = { authenticate: () => ({ code: 'forbidden', message: 'not this role' }) };
    expect(await get(await End.start(host, { node: () => forbidding }), '/status', host)).toMatch(/^403 .*this role/);
    expect(await get(await End.start(host, { node: () => undefined }), '/status', host)).toMatch(/^503/);
  });

  it('passes the node the hash of a token, or the hosts of a node certificate', async () => {
    const end = await End.start(host);
    await expectEcho(await opened(end, bearer(TOKEN)));
    await opened(end, misnamed);
    const [token, node] = end.credentials;
    expect(token).toEqual({ type: 'token', hash: TOKEN_HASH });
    expect(node).toMatchObject({ host: 'elsewhere.test' });
    expect([HOST, 'elsewhere.test'].map((name) => node?.type === 'node' && node.mayClaim(name))).toEqual([false, true]);
  });

  it('accepts a node certificate only if it matches --tls-peer-names, when that is set', async () => {
    const end = await End.start({ ...host, peerNames: ['localhost'] });
    expect(await open(end, misnamed)).toMatch(/^401 .*--tls-peer-names/);
    expect(await open(end, host)).toBeInstanceOf(WebSocket);
  });

  it.each<[string, Caller, string]>([
    ['plaintext', {}, 'requires TLS'],
    ['no certificate', anonymous, 'must present a node certificate'],
    ['a token', bearer(TOKEN), 'must present a node certificate'],
    ['a foreign certificate', foreign, "this cluster's CA"],
    ['an expired certificate', expired, 'CERT_HAS_EXPIRED'],
    ['the certificate of another host', misnamed, 'valid for elsewhere.test, but the peer advertises 127.0.0.1'],
  ])('refuses a peer with %s', async (_name, caller, reason) => {
    const end = await End.start(host, { handlers: { checkPeer: () => undefined } });
    const headers = {
      ...caller.headers,
      ...peerHeaders({ clusterId: CLUSTER, node: 2, address: end.address, run: 'run' }),
    };
    expect(await open(end, { ...caller, headers }, PEER_PATH)).toMatch(new RegExp(`^403 .*${reason}`));
  });

  it('uses reloaded certificates for new connections, and keeps the established ones', async () => {
    const [files, next] = [await ca.host(), await otherCa.host()];
    const end = await End.start(files);
    const established = await opened(end, host);
    cpSync(next.directory, files.directory, { recursive: true });
    await end.certificates?.reload();
    await expectEcho(await opened(end, next));
    expect(await open(end, { ...host, ca: next.ca })).toMatch(/^401/);
    await expectEcho(established);
  });

  it('resumes no session, so every certificate is verified against the current bundle', async () => {
    const { address } = await End.start(host);
    const first = tls.connect({ ...address, ...host });
    const [session] = (await once(first, 'session')) as [Buffer];
    const second = tls.connect({ ...address, ...anonymous, session });
    await once(second, 'secureConnect');
    expect(second.isSessionReused()).toBe(false);
    for (const socket of [first, second]) socket.destroy();
  });
});

describe('a connection that has not finished its handshake', () => {
  async function closedAfterSending({ address }: End, bytes: string): Promise<void> {
    const socket = connect(address).on('error', () => undefined);
    socket.resume().write(bytes, 'latin1');
    await new Promise((closed) => socket.on('close', closed));
  }

  it.each(['', '\x16', '\x16\x03\x01\x02\x00', 'GET / HT'])('is closed at the deadline after %j', async (bytes) => {
    const settings = settingsWith({ timings: { headersTimeoutMs: 50 } });
    const metrics = new MetricsRegistry();
    const budget = new SocketBudget(Infinity, systemClock, metrics, settings);
    await closedAfterSending(await End.start(host, { handlers: { budget } }), bytes);
    expect(metrics.value('connections_evicted_total', { reason: 'handshake-timeout' })).toBe(1);
  });

  it('is closed and counted if it sends garbage', async () => {
    const end = await End.start(host);
    await closedAfterSending(end, `\x16${'garbage'.repeat(10)}`);
    await expect.poll(() => end.metrics.value('tls_refusals_total', { cause: 'handshake' })).toBe(1);
    expect(end.log).toMatch(/TLS handshake failed: [a-z ]+$/);
  });

  it('is evicted when slots run out, so a client can connect and holds a slot until it closes', async () => {
    const { budget, registry } = admission(settingsWith(), 0);
    const end = await End.start(host, { handlers: { budget, registry } });
    const idle = Array.from({ length: 20 }, () => closedAfterSending(end, '\x16'));
    await Promise.race(idle);
    const socket = await opened(end, bearer(TOKEN));
    expect(budget.held).toBe(1);
    socket.terminate();
    await expect.poll(() => budget.held).toBe(0);
  });
});

describe('a transitional port', () => {
  it('serves plaintext as anonymous, and still checks what is presented over TLS', async () => {
    const end = await End.start(host, { isTransitional: true });
    await expectEcho(await opened(end, { headers: bearer(TOKEN).headers }));
    expect(end.credentials).toEqual([{ type: 'anonymous' }]);
    expect(await get(end, '/status', {})).toMatch(/^200/);
    for (const caller of [bearer('other'), foreign]) expect(await open(end, caller)).toMatch(/^401/);
  });

  it('closes and refuses plaintext connections once TLS is enforced', async () => {
    const end = await End.start(host, { isTransitional: true });
    const [plain, encrypted] = [await opened(end, {}), await opened(end, bearer(TOKEN))];
    end.tls?.forbidPlaintext();
    end.web.closePlaintext();
    await once(plain, 'close');
    expect(await open(end, {})).toMatch(/^403 .*requires TLS/);
    await expectEcho(encrypted);
  });
});

it('a node that trusts an intermediate CA admits its certificates, and no others of the root', async () => {
  const underIntermediate = async () => {
    const issuer = await createAuthority({ issuer: ca.identity });
    const files = await ca.host({}, issuer);
    writeFileSync(files.caFile, issuer.cert);
    return { ...files, ca: issuer.cert, cert: files.cert + issuer.cert };
  };
  const [own, sibling] = [await underIntermediate(), await underIntermediate()];
  const end = await End.start(own);
  const trusting = (caller: Caller) => ({ ...caller, ca: own.ca, allowPartialTrustChain: true });
  await expectEcho(await opened(end, trusting(own)));
  for (const other of [sibling, host]) expect(await open(end, trusting(other))).toMatch(/^401/);
});

describe('the relay', () => {
  async function via(target: End, caller: Caller): Promise<WebSocket | string> {
    const handlers = { identity: () => ({ clusterId: CLUSTER, node: 1 }), addressOf: () => target.address };
    const headers = { ...caller.headers, ...identityHeaders({ clusterId: CLUSTER, node: 2 }) };
    return open(await End.start(host, { isTransitional: true, handlers }), { ...caller, headers });
  }

  it("passes the client's token on", async () => {
    const target = await End.start(host);
    await expectEcho((await via(target, bearer(TOKEN))) as WebSocket);
    expect(target.credentials).toEqual([{ type: 'token', hash: TOKEN_HASH }]);
  });

  it("does not lend the client this node's certificate", async () => {
    const target = await End.start(host);
    expect(await via(target, anonymous)).toMatch(/^401/);
    expect(await via(target, { ...host, ...bearer('other') })).toMatch(/^401/);
    expect(await via(target, foreign)).toMatch(/^401/);
    expect(await via(target, { ...anonymous, headers: { 'x-kvorum-relayed-for': HOST } })).toMatch(/^401/);
    expect(target.credentials).toEqual([]);
  });

  it("forwards the identity of a node certificate, without the right to claim the relay's host", async () => {
    const target = await End.start(host);
    await expectEcho((await via(target, misnamed)) as WebSocket);
    const [credential] = target.credentials;
    expect(credential).toMatchObject({ type: 'node', host: `elsewhere.test, relayed by ${HOST}` });
    expect(credential?.type === 'node' && credential.mayClaim(HOST)).toBe(false);
  });

  it('relays plaintext to an open node, but never a client that came over TLS', async () => {
    const target = await End.start(undefined);
    expect(await via(target, bearer(TOKEN))).toMatch(/^502/);
    expect(await via(target, {})).toBeInstanceOf(WebSocket);
    expect(target.credentials).toHaveLength(1);
  });

  it("answers 502 if the target's certificate is from another CA", async () => {
    expect(await via(await End.start(await otherCa.host()), bearer(TOKEN))).toMatch(/^502 .*certificate/);
  });
});
