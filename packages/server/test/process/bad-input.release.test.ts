/**
 * What no client of ours would send. Each time: the connection is closed or the request refused, with a reason; the
 * servers live, serve, and have not grown.
 */
import { randomBytes } from 'node:crypto';
import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { Command, GroupRequest, Problem } from '@kvorum/common';
import {
  defaultLimits,
  encodeCommands,
  encodeRequests,
  encodeUtf8,
  FRAME_BYTES_MAX,
  groupOfKey,
  REQUESTS_PER_FRAME_MAX,
} from '@kvorum/common';
import { sharedBench } from '@kvorum/test-support/servers/bench';
import { Cluster, expectServing } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { keyOfGroupOne, openSession, putTo, read } from '@kvorum/test-support/servers/group-requests';
import { canMeasureRss } from '@kvorum/test-support/servers/print';
import { openTcp, RawClient } from '@kvorum/test-support/servers/raw';
import type { TestClient } from '@kvorum/test-support/servers/test-client';

const RSS_BYTES_MAX = 400 * 1024 * 1024;
const POLICY_VIOLATION = 1008;

const bench = sharedBench();
let cluster: Cluster;
let normal: TestClient;

beforeAll(async () => {
  cluster = await Cluster.form(bench, 3);
  normal = cluster.client();
  await normal.layout();
}, WAIT_MS_MAX);

afterEach(async () => {
  await expectServing(cluster, normal);
  if (!canMeasureRss()) return;
  for (const server of cluster.servers) expect(server.rssBytes).toBeLessThan(RSS_BYTES_MAX);
});

const open = (): Promise<RawClient> => RawClient.open(bench, cluster.address(0));
const badFrames = async (): Promise<number> => (await cluster.server(0).status()).badFrames;

describe('the server closes a connection on malformed input', () => {
  const request = encodeRequests([
    { id: 1, body: { type: 'group', forward: true, request: putTo(1, 'key', 'value') } },
  ]);
  it.each([
    ['an unknown request kind', Uint8Array.of(1, 0, 99), 'unknown kind 99'],
    ['an unknown group request', Uint8Array.of(1, 0, 2, 1, 9), 'unknown kind 9'],
    ['an unknown command', Uint8Array.of(1, 0, 2, 1, 1, 1, 1, 1, 1, 1, 1, 99), 'an operation of format 99'],
    ['a boolean that is none', Uint8Array.of(1, 0, 2, 7), '7 is not a boolean'],
    ['a request cut short', request.subarray(0, request.length - 1), 'unexpected end'],
    ['half a request', request.subarray(0, request.length / 2), 'unexpected end'],
    ['an id without an end', new Uint8Array(100).fill(0xff), 'number'],
    [
      'a key of more bytes than there are',
      Uint8Array.of(1, 0, 2, 1, 2, 1, 0, 0, 0xff, 0xff, 0xff, 1),
      'unexpected end',
    ],
    ['a length of 2 GiB', Uint8Array.of(1, 0, 2, 1, 2, 1, 0, 0, 0xff, 0xff, 0xff, 0xff, 7), 'over its limit'],
    ['a group beyond all groups', Uint8Array.of(1, 0, 2, 1, 2, 0xff, 0xff, 3, 0), 'over its limit'],
    ['text that is not UTF-8', Uint8Array.of(1, 0, 3, 2, 0xc3, 0x28), 'UTF-8'],
    ['bytes after a whole request', Uint8Array.of(1, 0, 0, 5), 'unexpected end'],
    ['more credit than can be granted', Uint8Array.of(1, 0xff, 0xff, 0xff, 0x7f, 0), 'over its limit'],
    ['an unknown query', Uint8Array.of(1, 0, 2, 1, 2, 1, 0, 99), 'an operation of format 99'],
    ['a block of fewer gets than it says', Uint8Array.of(1, 0, 2, 1, 2, 1, 2, 1, 0x6b), 'unexpected end'],
    ['a block of too many gets', Uint8Array.of(1, 0, 2, 1, 2, 1, 0x81, 8), 'over its limit of 1024'],
    [
      'too many requests',
      new Uint8Array(3 * (REQUESTS_PER_FRAME_MAX + 1)).map((_, i) => (i % 3 === 0 ? 1 : 0)),
      `more than ${REQUESTS_PER_FRAME_MAX} requests in a frame`,
    ],
  ])('%s', async (_what, frame, reason) => {
    const before = await badFrames();
    const client = await open();
    client.send(frame);
    const closed = await client.closing();
    expect(closed.code).toBe(POLICY_VIOLATION);
    expect(closed.reason).toContain('bad frame: ');
    expect(closed.reason).toContain(reason);
    expect(client.replies).toEqual([]);
    expect(await badFrames()).toBe(before + 1);
  });

  it('random bytes: 2,000 frames, each on one of a few connections', async () => {
    let client = await open();
    let closes = 0;
    for (let n = 0; n < 2000; n += 1) {
      client.send(randomBytes(1 + (n % 300)));
      if (n % 10 !== 9) continue;
      // Ten frames of this kind hold one that does not decode, almost surely; the few that do are answered or refused.
      await Promise.race([client.closing().then(() => (closes += 1)), client.request({ type: 'layout' })]).catch(
        () => undefined,
      );
      client.socket.terminate();
      client = await open();
    }
    expect(closes).toBeGreaterThan(190);
  });

  it('a text frame', async () => {
    const client = await open();
    client.send('get key');
    expect(await client.closing()).toEqual({ code: 1003, reason: 'binary frames only' });
  });

  it('a frame over the size limit', async () => {
    const client = await open();
    client.send(new Uint8Array(FRAME_BYTES_MAX + 1));
    expect((await client.closing()).code).toBe(1009);
  });

  it('a frame that announces more than the limit and never comes', async () => {
    const client = await open();
    const tcp = (client.socket as unknown as { _socket: { write(bytes: Uint8Array): void } })._socket;
    tcp.write(Buffer.from([0x82, 0xff, 0, 0, 0, 1, 0, 0, 0, 0, 1, 2, 3, 4]));
    expect((await client.closing()).code).toBe(1009);
  });

  it('a frame in a hundred thousand pieces', async () => {
    const client = await open();
    const tcp = (client.socket as unknown as { _socket: { write(bytes: Uint8Array): void } })._socket;
    const piece = [0x00, 0x81, 1, 2, 3, 4, 5];
    tcp.write(Buffer.from([0x02, ...piece.slice(1)]));
    tcp.write(Buffer.from(Array.from({ length: 100_000 }, () => piece).flat()));
    expect((await client.closing()).code).toBe(1008);
  });

  it('a repeated request id, whose request is not executed', async () => {
    const key = 'repeated';
    const group = groupOfKey(await normal.layout(), encodeUtf8(key));
    const client = await RawClient.open(bench, (await cluster.leaderOf(group)).address);
    const session = await openSession(client, group);
    const request: GroupRequest = { ...putTo(group, key, 'again'), session } as GroupRequest;
    client.send(encodeRequests([{ id: 1, body: { type: 'group', forward: false, request } }]));
    expect((await client.closing()).reason).toMatch(/ids must increase/);
    expect(await normal.get(key)).toBeUndefined();
  });

  it('bytes that are no websocket frame', async () => {
    const client = await open();
    const tcp = (client.socket as unknown as { _socket: { write(bytes: Uint8Array): void } })._socket;
    // Reserved bits, then an unmasked frame: RFC 6455, 5.2 and 5.1.
    tcp.write(Buffer.from([0xf2, 0x05, 1, 2, 3, 4, 5]));
    expect((await client.closing()).code).toBe(1002);
  });

  it('a bad frame, after which a valid request is not executed', async () => {
    const key = 'after a bad frame';
    const group = groupOfKey(await normal.layout(), encodeUtf8(key));
    const leader = await cluster.leaderOf(group);
    const client = await RawClient.open(bench, leader.address);
    const session = await openSession(client, group);
    client.send(Uint8Array.of(1, 9));
    const request: GroupRequest = { ...putTo(group, key, 'heeded'), session } as GroupRequest;
    client.send(encodeRequests([{ id: 9, body: { type: 'group', forward: false, request } }]));
    await client.closing();
    await normal.put('a write behind it', 'yes');
    expect(await normal.get(key)).toBeUndefined();
  });

  it('bytes that are not HTTP, which get a 400', async () => {
    const socket = await openTcp(cluster.address(0));
    bench.atEnd(() => void socket.destroy());
    let answer = '';
    socket.on('data', (chunk: Buffer) => (answer += chunk.toString()));
    socket.write(randomBytes(10_000));
    await until('close', WAIT_MS_MAX, () => socket.destroyed || socket.readableEnded);
    expect(answer).toMatch(/^HTTP\/1\.1 400 /);
  });
});

describe('requests that are refused', () => {
  const value = new Uint8Array(10);

  async function refused(request: GroupRequest, forward = true): Promise<Problem & { readonly epoch?: number }> {
    const client = await open();
    const reply = await client.request({ type: 'group', forward, request });
    const answer = reply.type === 'results' ? reply.results[0] : reply;
    if (answer?.type !== 'refused') throw new Error(`it was not refused: ${answer?.type}`);
    // The connection stays: it was only this request.
    expect((await client.request({ type: 'layout' })).type).toBe('layout');
    client.socket.terminate();
    return answer;
  }

  const execute = (command: Command, session = 1): GroupRequest => ({
    ...{ type: 'execute', group: 1, session, floor: 1, after: 0 },
    commands: encodeCommands([{ sequence: 1, command }]),
  });

  it.each<[string, GroupRequest, string, RegExp]>([
    ['a get of too long a key', read(1, 1025), 'too-large', /key has 1025 bytes, the limit is 1024/],
    [
      'a put of too long a key',
      execute({ type: 'put', key: new Uint8Array(1025), value }),
      'too-large',
      /key has 1025 bytes, the limit is 1024/,
    ],
    ['a key of 7 MiB', read(1, 7 << 20), 'too-large', /key has 7340032 bytes, the limit is 1024/],
    ['an empty key in a get', read(1, 0), 'bad-request', /key is empty/],
    ['an empty key in a put', execute({ type: 'put', key: new Uint8Array(), value }), 'bad-request', /key is empty/],
    ['group 0', read(0, 3), 'bad-request', /group 0 holds the layout/],
    ['a session in group 0', { type: 'open-session', group: 0 }, 'bad-request', /group 0 holds the layout/],
    ['a group that does not exist', read(13, 3), 'wrong-group', /there is no group 13/],
    ['a session there', { type: 'open-session', group: 1024 }, 'wrong-group', /there is no group 1024/],
    ['session 0', execute({ type: 'delete', key: keyOfGroupOne() }, 0), 'bad-request', /session 0 is reserved/],
    [
      'an unknown session',
      execute({ type: 'delete', key: keyOfGroupOne() }, 987654321),
      'session-expired',
      /open a new/,
    ],
    [
      'a session beyond all numbers',
      execute({ type: 'delete', key: keyOfGroupOne() }, Number.MAX_SAFE_INTEGER),
      'session-expired',
      /open a new/,
    ],
    [
      'a key of another group',
      { type: 'read', group: 2, query: { type: 'get', key: keyOfGroupOne() } },
      'wrong-group',
      /not in group 2/,
    ],
  ])('%s', async (_what, request, code, message) => {
    const reply = await refused(request);
    expect(reply.code).toBe(code);
    expect(reply.message).toMatch(message);
    if (code === 'wrong-group') expect(reply.epoch).toBe(1);
  });

  const tooLarge = new Uint8Array(defaultLimits.valueBytesMax + 1);
  const key = keyOfGroupOne();
  it.each<[string, Command]>([
    ['put', { type: 'put', key, value: tooLarge }],
    ['cas', { type: 'cas', key, expected: undefined, next: tooLarge }],
    ['cas of an expected one', { type: 'cas', key, expected: tooLarge, next: value }],
    ['cas-version', { type: 'cas-version', key, expectedVersion: 0, next: tooLarge }],
  ])('a value over the limit in a %s', async (_what, command) => {
    const reply = await refused(execute(command));
    expect(reply.code).toBe('too-large');
    expect(reply.message).toBe('the value has 1048577 bytes, the limit is 1048576');
  });

  it('do not include a key and a value exactly at their size limits', async () => {
    const [longKey, longValue] = ['k'.repeat(defaultLimits.keyBytesMax), 'v'.repeat(defaultLimits.valueBytesMax)];
    await normal.put(longKey, longValue);
    expect((await normal.get(longKey))?.value).toBe(longValue);
  });

  it('the client passes the refusal on as it is', async () => {
    await expect(normal.put('k'.repeat(1025), 'v')).rejects.toMatchObject({
      ...{ code: 'too-large', outcome: 'not-applied', retryable: false },
      message: 'the key has 1025 bytes, the limit is 1024',
    });
    await expect(normal.get('')).rejects.toMatchObject({ code: 'bad-request' });
  });

  it('a session whose sequence runs far beyond its floor', async () => {
    const client = await RawClient.open(bench, (await cluster.leaderOf(1)).address);
    const session = await openSession(client, 1);
    const command = { type: 'put', key: keyOfGroupOne(), value } as const;
    const commands = [{ sequence: defaultLimits.sessionWindowMax + 1, command }];
    const reply = await client.request({
      ...{ type: 'group', forward: true },
      request: { type: 'execute', group: 1, session, floor: 1, after: 0, commands: encodeCommands(commands) },
    });
    expect(reply).toMatchObject({ type: 'results', results: [{ type: 'refused', code: 'busy' }] });
  });
});
