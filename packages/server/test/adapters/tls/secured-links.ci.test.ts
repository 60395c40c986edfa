/** How a node with certificates dials its peers and the node that it joins through. */
import { once } from 'node:events';
import type { AddressInfo, Socket } from 'node:net';
import { createServer } from 'node:net';
import type { Address } from '@kvorum/common';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createWsDialer } from '../../../src/adapters/websocket/ws-dialer.ts';
import { End, HOST, sharedAuthority } from './secured-end.ts';

const ca = await sharedAuthority();
const otherCa = await sharedAuthority();
const [host, stranger, addressOnly] = await Promise.all([ca.host(), otherCa.host(), ca.host({ names: [HOST] })]);
const transitional = { isTransitional: true };
const eventually = <T>(read: () => T) => expect.poll(read, { interval: 5 });

/** "TLS", "plaintext", or why the connection failed. */
function join(from: End, address: Address): Promise<string> {
  return new Promise((resolve) => {
    const connection = createWsDialer(from.tls).dial(address, {
      onOpen: () => resolve(connection.isEncrypted === true ? 'TLS' : 'plaintext'),
      onFrame: () => undefined,
      onClose: resolve,
    });
    onTestFinished(() => connection.close('done'));
  });
}

async function link(one: End, two: End): Promise<void> {
  one.link(1, 2, two.address);
  two.link(2, 1, one.address);
  await eventually(() => {
    one.transport.send(2, Uint8Array.of(1));
    two.transport.send(1, Uint8Array.of(2));
    return Math.min(one.frames.length, two.frames.length);
  }).toBeGreaterThan(0);
}

describe('a joining node', () => {
  it('presents its certificate', async () => {
    const target = await End.start(host);
    expect(await join(await End.start(host, transitional), { ...target.address, host: 'localhost' })).toBe('TLS');
    expect(target.credentials).toMatchObject([{ type: 'node' }]);
  });

  it('falls back to plaintext only while it is transitional', async () => {
    const [from, { address }] = [await End.start(host, transitional), await End.start(undefined)];
    expect(await join(from, address)).toBe('plaintext');
    from.tls?.forbidPlaintext();
    expect(await join(from, address)).toContain('it does not speak TLS');
  });

  it('does not fall back after a certificate error', async () => {
    const from = await End.start(host, transitional);
    const [foreign, misnamed] = [await End.start(stranger, transitional), await End.start(addressOnly, transitional)];
    expect(await join(from, foreign.address)).toContain(
      `TLS handshake failed: its certificate is not signed by a CA in ${host.caFile}`,
    );
    expect(await join(from, { ...misnamed.address, host: 'localhost' })).toContain('127.0.0.1, not for localhost');
  });

  it('is told to use TLS if it has no certificates', async () => {
    expect(await join(await End.start(undefined), (await End.start(host)).address)).toContain('requires TLS');
  });

  it('closes the socket when it abandons a handshake', async () => {
    const silent = createServer().listen(0, HOST);
    onTestFinished(() => void silent.close());
    await once(silent, 'listening');
    const address = { host: HOST, port: (silent.address() as AddressInfo).port };
    const handlers = { onOpen: () => undefined, onFrame: () => undefined, onClose: () => undefined };
    const connection = createWsDialer((await End.start(host)).tls).dial(address, handlers);
    const [socket] = (await once(silent, 'connection')) as [Socket];
    await once(socket, 'data');
    connection.close('timed out');
    await eventually(() => socket.destroyed).toBe(true);
  });
});

describe('peers', () => {
  it('link over TLS, and notice the end of a process', async () => {
    const [one, two] = [await End.start(host), await End.start(host, transitional)];
    await link(one, two);
    await eventually(() => one.transport.isSecure(2) && two.transport.isSecure(1)).toBe(true);
    two.stop();
    await eventually(() => one.ended).toEqual([2]);
    expect(one.transport.isSecure(2)).toBe(false);
  });

  it('link in plaintext with a node that has no certificates, until TLS is enforced', async () => {
    const [one, two] = [await End.start(host, transitional), await End.start(undefined)];
    await link(one, two);
    expect(one.transport.isSecure(2)).toBe(false);
    one.tls?.forbidPlaintext();
    one.transport.closePlaintext();
    await eventually(() => one.log).toContain('it does not speak TLS');
    await eventually(() => two.log).toContain('requires TLS');
    expect(one.transport.linkedAddressOf(2)).toBeUndefined();
  });

  it('refuse a dialled node that --tls-peer-names does not list', async () => {
    const [one, two] = [await End.start({ ...host, peerNames: ['localhost'] }), await End.start(addressOnly)];
    two.link(2, 1, one.address);
    one.link(1, 2, two.address);
    await eventually(() => one.log).toMatch(/the address of n2.*--tls-peer-names/);
    expect(one.transport.linkedAddressOf(2)).toBeUndefined();
  });
});
