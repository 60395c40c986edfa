/**
 * More connections than a server has use for: those above the limit are refused, and whoever behaves is served all the
 * while. Those that say nothing: silent-connections.release.test.ts.
 */
import { afterEach, beforeAll, expect, it } from 'vitest';
import { CLIENT_PATH, CLIENT_SUBPROTOCOL, encodeRequests, defaultLimits, REQUESTS_PER_FRAME_MAX } from '@kvorum/common';
import { WebSocket } from 'ws';
import { sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster, expectServing } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Load } from '@kvorum/test-support/servers/load';
import { print, printRss } from '@kvorum/test-support/servers/print';
import { openAll, RawClient } from '@kvorum/test-support/servers/raw';
import type { TestClient } from '@kvorum/test-support/servers/test-client';
import { keyInGroup } from '@kvorum/test-support/servers/test-client';

const bench = sharedBench();
let cluster: Cluster;
let normal: TestClient;

beforeAll(async () => {
  cluster = await Cluster.form(bench, 3);
  normal = cluster.client();
  await normal.layout();
}, WAIT_MS_MAX);

afterEach(() => expectServing(cluster, normal));

it('clients above the limit are refused with 503 and the limit; the others are served', async () => {
  const own = testBench();
  const sockets: WebSocket[] = [];
  own.atEnd(() => sockets.forEach((socket) => socket.terminate()));
  const reasons: string[] = [];
  const url = `ws://${cluster.node(0).endpoint}${CLIENT_PATH}`;
  const open = (): Promise<void> => {
    const socket = new WebSocket(url, CLIENT_SUBPROTOCOL, { perMessageDeflate: false });
    sockets.push(socket);
    socket.on('error', () => undefined);
    return new Promise<void>((resolve) => {
      // A silent client would be evicted for a new one.
      socket.on('open', () => socket.send(encodeRequests([{ id: 1, body: { type: 'layout' } }])));
      socket.on('message', () => resolve());
      socket.on('close', () => resolve());
      socket.on('unexpected-response', (_request, response) => {
        let body = '';
        response.on('data', (chunk: Buffer) => (body += chunk.toString()));
        response.on('end', () => {
          reasons.push(`${response.statusCode} ${body.trim()}`);
          socket.terminate();
        });
      });
    });
  };
  await openAll(defaultLimits.clientConnectionsMax, 200, open);
  await openAll(20, 1, open);
  print(`${defaultLimits.clientConnectionsMax + 20} websocket clients at once: ${reasons.length} were refused`);
  printRss(cluster.server(0), 'with them');
  expect(reasons.length).toBeGreaterThan(0);
  expect(new Set(reasons)).toEqual(
    new Set([`503 this server has its limit of ${defaultLimits.clientConnectionsMax} connections`]),
  );
  await expectServing(cluster, normal);
});

it('a server whose connection slots are full of silent clients admits its peers and new clients', async () => {
  const own = testBench();
  const sockets: WebSocket[] = [];
  own.atEnd(() => sockets.forEach((socket) => socket.terminate()));
  const url = `ws://${cluster.node(0).endpoint}${CLIENT_PATH}`;
  await openAll(defaultLimits.clientConnectionsMax, 200, () => {
    const socket = new WebSocket(url, CLIENT_SUBPROTOCOL, { perMessageDeflate: false });
    sockets.push(socket);
    return new Promise<void>((resolve) => socket.on('open', resolve).on('error', () => resolve()));
  });
  await cluster.server(1).end('SIGKILL');
  cluster.start(1);
  await cluster.healthy();
  const late = await RawClient.open(own, cluster.address(0));
  expect((await late.request({ type: 'layout' })).type).toBe('layout');
});

it('a flood of status requests from one client does not stop the cluster', async () => {
  const own = testBench();
  const load = await Load.onEveryGroup(own, normal, 24, 'flooded');
  await load.progressOfEach();
  const flooder = await RawClient.open(own, cluster.address(0));
  flooder.socket.removeAllListeners('message');
  for (let n = 0; n < 10; n += 1) flooder.send(statusRequests(1 + n * REQUESTS_PER_FRAME_MAX));
  await load.progressOfEach(50);
  flooder.socket.terminate();
  await load.check(normal);
  printRss(cluster.server(0), 'after 40,960 status requests in ten frames');
});

/** A full frame of them: some 12 KB that ask for as many megabytes. */
function statusRequests(firstId: number): Uint8Array {
  const requests = Array.from({ length: REQUESTS_PER_FRAME_MAX }, (_, n) => firstId + n);
  return encodeRequests(requests.map((id) => ({ id, body: { type: 'status' } })));
}

it('a client that opens sessions without end does not lock the others out', async () => {
  const own = testBench();
  const group = 1;
  const key = keyInGroup(await normal.layout(), group, 'besieged');
  await normal.put(key, 'before');
  const leader = await cluster.leaderOf(group);
  const opener = await RawClient.open(own, leader.address);
  const body = { type: 'group', forward: true, request: { type: 'open-session', group } } as const;
  const opened = 3 * REQUESTS_PER_FRAME_MAX;
  expect(opened).toBeGreaterThan(defaultLimits.sessionsPerGroupMax);
  for (let first = 1; first < opened; first += REQUESTS_PER_FRAME_MAX) {
    const ids = Array.from({ length: REQUESTS_PER_FRAME_MAX }, (_, n) => first + n);
    opener.send(encodeRequests(ids.map((id) => ({ id, body }))));
    // In use meanwhile: not the least recently used, or else opened again.
    await normal.put(key, `${first}`);
  }
  await until('all sessions', WAIT_MS_MAX, () => opener.replies.length === opened);
  const { groups } = await leader.server.status();
  expect(groups.find((entry) => entry.group === group)?.sessions).toBeLessThanOrEqual(
    defaultLimits.sessionsPerGroupMax,
  );
  await normal.put(key, 'after');
  expect((await normal.get(key))?.value).toBe('after');
  printRss(cluster.server(0), `${opened} sessions`);
});
