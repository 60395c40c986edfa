/** The registry of clients on fake sockets and a manual clock. A token's hash is its name. */
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import type { Credential } from '@kvorum/common';
import { MetricsRegistry, settingsWith } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { ClientRegistry } from '../../src/adapters/clients/client-registry.ts';
import type { ClientConnection } from '../../src/adapters/clients/connection-group.ts';
import type { Claim } from '../../src/adapters/clients/origin.ts';
import { SocketBudget } from '../../src/adapters/http/socket-budget.ts';

const credentialOf = (hash: string): Credential => (hash === '' ? { type: 'anonymous' } : { type: 'token', hash });
const isOpen = (connection: ClientConnection | undefined): boolean => connection?.sockets.accepted.destroyed === false;

function rig(clientConnectionsMax: number) {
  const clock = new ManualClock();
  const metrics = new MetricsRegistry();
  const lines: string[] = [];
  const log = (line: string): void => void lines.push(line);
  const settings = settingsWith({ limits: { clientConnectionsMax, pendingConnectionsMax: 3 } });
  const budget = new SocketBudget(Infinity, clock, metrics, settings);
  const tokenOf = (credential: Credential) =>
    credential.type === 'token'
      ? ({ name: credential.hash, role: credential.hash === 'admin' ? 'admin' : 'writer' } as const)
      : undefined;
  const logger = { debug: log, info: log, warn: log, error: log };
  const registry = new ClientRegistry({
    budget,
    clock,
    logger,
    metrics,
    onTraffic: () => undefined,
    tokens: () => ({ tokenOf }),
  });
  const accept = (remoteAddress = '::ffff:10.0.0.1') => {
    const socket = Object.assign(new PassThrough(), { bytesRead: 0, bytesWritten: 0, remoteAddress });
    budget.onAccepted(socket);
    return socket;
  };
  const open = (token: string, claim: Partial<Claim> = {}, isSilent = false) => {
    const socket = accept();
    const connection = registry.admit(
      { accepted: socket, stream: socket as unknown as Socket },
      { credential: credentialOf(token), protocol: 'websocket', name: '', forwardedFor: '', ...claim },
    );
    if (connection === undefined) socket.destroy();
    if (!isSilent) socket.bytesRead += 1;
    return connection;
  };
  const leak = (token: string, count: number) => Array.from({ length: count }, () => open(token));
  const list = (viewer = 'admin') => registry.serve(credentialOf(viewer), {}, false).groups;
  return { clock, metrics, lines, budget, registry, accept, open, leak, list };
}

describe('a node at its connection limit', () => {
  it('admits another token by closing the least used connection of the token with the most, and logs it', () => {
    const { clock, metrics, lines, budget, open, leak } = rig(4);
    const leaked = leak('shop', 5) as [ClientConnection, ClientConnection, ...(ClientConnection | undefined)[]];
    leaked[0].requests += 1;
    leaked[1].watches += 1;
    clock.advance(1000);
    expect([open('mail'), ...leaked].map(isOpen)).toEqual([true, true, true, false, true, false]);
    expect([open('shop'), budget.held]).toEqual([undefined, 4]);
    expect(metrics.value('client_refusals_total', { token: 'shop', resource: 'connections' })).toBe(3);
    expect(lines[0]).toContain('limit of connections, and refused some to token shop at 10.0.0.1');
  });

  it('protects the silent connection of a token with few connections only while it is new', () => {
    const { clock, open, leak } = rig(4);
    leak('shop', 4);
    const modest = open('mail', {}, true);
    expect([open('shop'), open('news'), modest].map(isOpen)).toEqual([false, true, true]);
    clock.advance(3000);
    expect([open('shop'), modest].map(isOpen)).toEqual([true, false]);
  });

  it("keeps a token's only, idle Redis connection, and counts refusals for a token that leaks silent ones", () => {
    const { clock, metrics, open } = rig(4);
    const pooled = open('mail', { protocol: 'redis' }, true);
    clock.advance(3000);
    for (let n = 0; n < 5; n += 1) open('shop', { protocol: 'redis' }, true);
    expect(isOpen(pooled)).toBe(true);
    expect(metrics.value('client_refusals_total', { token: 'shop', resource: 'connections' })).toBe(2);
  });

  it.each([
    ['another token', (n: number) => `token-${n}`, 'admin', ''],
    ['the admin token', () => 'admin', 'admin', 'kvorum-admin'],
    ['no token', () => '', '', 'kvorum-admin'],
  ])('admits the operator and a relay, though each connection has %s and its own name', (_, tokenOf, token, name) => {
    const { budget, open } = rig(32);
    const flood = () => Array.from({ length: 40 }, (_, n) => open(tokenOf(n), { name: `request-${n}` }));
    flood();
    const operator = [open(token, { name }), open(token, { name, protocol: 'relay' })];
    flood();
    expect(operator.map(isOpen)).toEqual([true, true]);
    expect(budget.held).toBeLessThanOrEqual(33);
  });

  it('gives no priority to a writer token that calls itself kvorum-admin', () => {
    const { open, leak } = rig(4);
    leak('mail', 4);
    const posing = Array.from({ length: 4 }, () => open('shop', { name: 'kvorum-admin' }));
    expect(posing.map(isOpen)).toEqual([true, true, false, false]);
  });

  it('admits an admin that holds every slot once one of its connections has been idle for a while', () => {
    const { clock, budget, open, leak } = rig(4);
    expect(leak('admin', 5).map(isOpen)).toEqual([true, true, true, true, false]);
    clock.advance(3000);
    expect([isOpen(open('admin')), budget.held]).toEqual([true, 4]);
  });

  it('counts no peer as a client, and ends the handshakes of the address that has the most', () => {
    const { budget, accept, open } = rig(1);
    budget.onPeer(accept());
    expect(isOpen(open('shop'))).toBe(true);
    const pending = ['10.0.0.9', '10.0.0.2', '10.0.0.2', '10.0.0.2'].map(accept);
    expect(pending.map(({ destroyed }) => destroyed)).toEqual([false, true, false, false]);
  });

  it('counts refusals under "(other)" once the metrics name too many tokens', () => {
    const { metrics, leak } = rig(1);
    for (let n = 0; n <= 70; n += 1) leak(`token-${n}`, 1);
    expect(metrics.value('client_refusals_total', { token: '(other)', resource: 'connections' })).toBe(6);
  });
});

describe('the client list', () => {
  it('shows other tokens only to an admin', () => {
    const { open, list } = rig(10);
    for (const token of ['shop', 'mail', '']) open(token);
    const tokens = (viewer: string) => list(viewer).map(({ token }) => token);
    expect(['admin', 'shop', ''].map(tokens)).toEqual([['shop', 'mail', ''], ['shop'], ['']]);
  });

  it('keeps the rates of closed connections for a while, and then forgets the group', async () => {
    const { clock, open, list } = rig(10);
    const connection = open('shop', { protocol: 'http', forwardedFor: '192.0.2.7' }) as ClientConnection;
    connection.requests += 30;
    clock.advance(2000);
    await new Promise((closed) => connection.sockets.accepted.destroy().once('close', closed));
    expect(list()).toMatchObject([{ address: '192.0.2.7', via: '10.0.0.1', connections: 0, requestsPerSecond: 15 }]);
    clock.advance(6000);
    expect([list(), clock.timers]).toEqual([[], 0]);
  });

  it("moves a connection to another token when it presents one, as a proxy's connection does", () => {
    const { budget, registry, open, list } = rig(1);
    const { sockets, claim } = open('shop', { protocol: 'http' }) as ClientConnection;
    registry.admit(sockets, { ...claim, credential: credentialOf('mail') });
    expect([list()[0]?.token, list('shop')[0]?.connections, budget.held]).toEqual(['mail', 0, 1]);
  });
});

it('disconnects the largest buffer of the token that buffers the most', () => {
  const { registry, lines, open } = rig(10);
  const connections = Object.entries({ 'mail 1': 50, 'shop 1': 30, 'shop 2': 40, 'idle 1': 0 }).map(
    ([key, heldBytes]) => Object.assign(open(key.slice(0, 4)) as ClientConnection, { heldBytes }),
  );
  expect(registry.disconnectLargest('memory is short', 51)).toBe(0);
  expect(registry.disconnectLargest('memory is short')).toBe(40);
  expect(connections.map(isOpen)).toEqual([true, true, false, true]);
  expect(lines).toEqual(['disconnected token shop at 10.0.0.1, which held 40 bytes: memory is short']);
  expect([1, 2, 3].map(() => registry.disconnectLargest('memory is short'))).toEqual([50, 30, 0]);
});

it("includes a connection's meters in the bytes that disconnecting it frees", () => {
  const { registry, open } = rig(10);
  Object.assign(open('shop') as ClientConnection, { heldBytes: 1, meters: new Set([() => 20, () => 300]) });
  expect(registry.disconnectLargest('memory is short')).toBe(321);
});
