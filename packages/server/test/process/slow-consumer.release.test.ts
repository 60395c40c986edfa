/**
 * A client that asks and does not read the answers: its connection is closed, and the memory it cost is bounded.
 */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { beforeAll, expect, it } from 'vitest';
import type { Layout } from '@kvorum/common';
import { encodeRequests, encodeUtf8, defaultLimits, defaultTimings, FRAME_BYTES_MAX, groupOfKey } from '@kvorum/common';
import { sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster, expectServing } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX, within } from '@kvorum/test-support/servers/deadline';
import { isLinux } from '@kvorum/test-support/servers/platform';
import { print } from '@kvorum/test-support/servers/print';
import { RawClient } from '@kvorum/test-support/servers/raw';

const MIB = 1024 * 1024;
/** What a server takes by itself, and the backlog of one connection, and a turn's replies above it. */
const RSS_BYTES_MAX = 500 * MIB;
const READS_PER_FRAME = 64;
const FRAMES = 40;

const bench = sharedBench();
let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.form(bench, 1);
}, WAIT_MS_MAX);

it.runIf(isLinux)(
  'a client that reads no replies is disconnected with a reason, and memory stays bounded',
  async () => {
    const own = testBench();
    const normal = cluster.client();
    const layout = await normal.layout();
    await normal.put('large', 'v'.repeat(defaultLimits.valueBytesMax));
    const server = cluster.server(0);
    const before = server.rssBytes;

    const slow = await RawClient.open(own, cluster.address(0));
    const { _socket: tcp } = slow.socket as unknown as { _socket: Socket };
    let received = 0;
    slow.socket.removeAllListeners('message').on('message', (data: Buffer) => (received += data.length));
    tcp.pause();
    // 2.5 GiB of answers, were they all given.
    for (let n = 0; n < FRAMES; n += 1) slow.send(readsOf(layout, 'large', READS_PER_FRAME, 1 + n * READS_PER_FRAME));

    // It is served in between, and after.
    await expectServing(cluster, normal);
    const piled = server.rssBytesMax;
    print(
      `a client that reads nothing of ${FRAMES * READS_PER_FRAME} MiB: rss ${Math.round(before / MIB)} MiB before, ` +
        `at most ${Math.round(piled / MIB)} MiB`,
    );
    expect(piled).toBeLessThan(RSS_BYTES_MAX);

    await until('its eviction', 4 * defaultTimings.clientStallMsMax, async () =>
      /^kvorum_connections_evicted_total\{reason="slow-reader"\} 1$/m.test(
        await (await server.http('/metrics')).text(),
      ),
    );
    tcp.resume();
    expect(await slow.closing()).toEqual({ code: 1008, reason: 'replies are not being read' });
    expect(received).toBeLessThan(3 * defaultLimits.clientBacklogBytesMax);
    await until('no such client', WAIT_MS_MAX, async () => (await server.status()).clients === 1);
    await expectServing(cluster, normal);
  },
);

it.runIf(isLinux)('eight clients that read no replies cost the server a bounded amount of memory', async () => {
  const own = testBench();
  const normal = cluster.client();
  await normal.put('medium', 'v'.repeat(64 * 1024));
  const frame = readsOf(await normal.layout(), 'medium', 1024);
  const slow = await Promise.all(Array.from({ length: 8 }, () => RawClient.open(own, cluster.address(0))));
  for (const client of slow) {
    (client.socket as unknown as { _socket: Socket })._socket.pause();
    client.send(frame);
  }
  await expectServing(cluster, normal);
  const { rssBytesMax } = cluster.server(0);
  print(`eight clients that read nothing of 64 MiB each: rss at most ${Math.round(rssBytesMax / MIB)} MiB`);
  expect(rssBytesMax).toBeLessThan(
    RSS_BYTES_MAX + slow.length * (defaultLimits.clientBacklogBytesMax + FRAME_BYTES_MAX),
  );
});

it('a frame of many gets of a large value does not keep the others waiting', async () => {
  const own = testBench();
  const normal = cluster.client();
  await normal.put('large', 'v'.repeat(defaultLimits.valueBytesMax));
  // Read from the disk from then on, not from what was applied a moment ago.
  await cluster.restart(0);
  await normal.put('reconnected', 'yes');
  const greedy = await RawClient.open(own, cluster.address(0));
  const reads = 256;
  const { _socket: tcp } = greedy.socket as unknown as { _socket: Socket };
  greedy.send(readsOf(await normal.layout(), 'large', reads));
  await within('first answer', WAIT_MS_MAX, once(greedy.socket, 'message'));
  // A write in the middle of the frame is served, and the rest of the frame sees it.
  tcp.pause();
  await normal.put('large', 'small');
  tcp.resume();
  await until('every answer', WAIT_MS_MAX, () => greedy.replies.length === reads);
  expect(greedy.replies.at(-1)?.body).toMatchObject({ type: 'value', found: { value: { length: 'small'.length } } });
});

/** So many gets of the key in one frame, with ids from `firstId` on: a node heeds growing ids only. */
function readsOf(layout: Layout, name: string, count: number, firstId = 1): Uint8Array {
  const key = encodeUtf8(name);
  const request = { type: 'read', group: groupOfKey(layout, key), query: { type: 'get', key } } as const;
  const body = { type: 'group', forward: false, request } as const;
  return encodeRequests(Array.from({ length: count }, (_, n) => ({ id: firstId + n, body })));
}
