/**
 * Bulk transfers between a real client and an in-process node, in virtual time, over a link on which one value takes
 * ten timeouts.
 */
import { performance } from 'node:perf_hooks';
import { Readable } from 'node:stream';
import type { Client } from '@kvorum/client';
import { createClientOver, SystemClock } from '@kvorum/client';
import type { Connection, ConnectionHandlers, Dialer } from '@kvorum/common';
import { copyBytes } from '@kvorum/common';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { PeerNetwork } from '../src/cluster/peer-network.ts';
import { openSocket } from '../src/cluster/socket.ts';
import { addressOf, TestNode } from '../src/cluster/test-node.ts';
import { Topology } from '../src/cluster/topology.ts';

const TIMEOUT_MS = 1000;
const PACKET_MS = 100;
const PACKET_BYTES = 1000;
/** Large enough that the statuses which a backup fetches are a small share of the packets. */
const VALUE = new Uint8Array(200 * PACKET_BYTES).fill(7);
const TEST_MS_MAX = 60_000;

/** Carries a frame of several packets slowly, and reports each packet as a receipt or a partial read does. */
class SlowLink implements Dialer {
  packets = 0;
  /** Large frames stop moving after this many packets. */
  packetsMax = Infinity;
  readonly #fast: Dialer;

  constructor(fast: Dialer) {
    this.#fast = fast;
  }

  dial: Dialer['dial'] = (address, handlers) => {
    const onFrame = this.#direction(handlers, (frame) => handlers.onFrame(frame));
    const inner: Connection = this.#fast.dial(address, { ...handlers, onFrame });
    const send = this.#direction(handlers, (frame) => inner.send(frame));
    return { remote: inner.remote, send, backlogBytes: () => 0, close: (reason) => inner.close(reason) };
  };

  #direction(handlers: ConnectionHandlers, deliver: (frame: Uint8Array) => void): (frame: Uint8Array) => void {
    let previous = Promise.resolve();
    const carry = async (frame: Uint8Array): Promise<void> => {
      for (let left = frame.length; left > PACKET_BYTES; left -= PACKET_BYTES) {
        await new Promise((resolve) => this.packets < this.packetsMax && setTimeout(resolve, PACKET_MS));
        this.packets += 1;
        handlers.onProgress?.(false);
      }
      deliver(frame);
    };
    return (frame) => {
      const copy = copyBytes(frame);
      previous = previous.then(() => carry(copy));
    };
  }
}

/** Advances virtual time until `work` has settled. */
async function run<Result>(work: Promise<Result>): Promise<Result> {
  const state = { isSettled: false };
  void Promise.allSettled([work]).then(() => (state.isSettled = true));
  for (let ms = 0; ms < TEST_MS_MAX && !state.isSettled; ms += PACKET_MS) await vi.advanceTimersByTimeAsync(PACKET_MS);
  expect(state.isSettled, 'the call has ended').toBe(true);
  return work;
}

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

async function firstPut(watch: ReturnType<Client['watch']>): Promise<Uint8Array | undefined> {
  for await (const event of watch) if (event.type === 'put') return event.value;
  return undefined;
}

let node: TestNode;
let link: SlowLink;
let near: Client;
let far: Client;

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'setImmediate', 'Date'] });
  // The client's clock ignores fake timers by design.
  vi.spyOn(SystemClock.prototype, 'defer').mockImplementation((callback) => void setImmediate(callback));
  vi.spyOn(SystemClock.prototype, 'setTimer').mockImplementation((delayMs, callback) => {
    const timer = setTimeout(callback, Math.min(delayMs, 2 ** 31 - 1));
    return () => clearTimeout(timer);
  });
  const startMs = Date.now();
  vi.spyOn(performance, 'now').mockImplementation(() => Date.now() - startMs);
  const topology = new Topology();
  const fast: Dialer = { dial: (_address, handlers) => openSocket(topology, 1, node, handlers) };
  node = new TestNode(1, { clusterSize: 1, partitions: 1, replication: 1 }, new PeerNetwork(topology), fast);
  node.start();
  link = new SlowLink(fast);
  near = createClientOver(fast, [addressOf(1)]);
  far = createClientOver(link, [addressOf(1)], { timeoutMs: TIMEOUT_MS });
  await run(near.put('key', VALUE));
  await run(far.ready());
});

afterEach(async () => {
  try {
    await run(Promise.all([near.close(), far.close()]));
    node.kill();
  } finally {
    vi.restoreAllMocks();
    vi.useRealTimers();
  }
});

async function restore(): Promise<Uint8Array | undefined> {
  const backup = await collect(near.backup());
  await near.delete('key');
  await far.restore(() => Readable.from(backup));
  return (await near.get('key'))?.value;
}

async function watchChange(): Promise<Uint8Array | undefined> {
  const watch = far.watch({ prefix: 'key' });
  await watch.ready;
  await near.put('key', VALUE);
  return firstPut(watch);
}

const scan = async () => (await collect(far.scan()))[0]?.value;
const mirror = async () => (await far.mirror('')).get('key')?.value;

describe('a transfer that keeps moving outlasts its timeout, and crosses the link once', () => {
  it.each<[string, () => Promise<Uint8Array | undefined>]>([
    ['scan', scan],
    ['backup', async () => Buffer.concat(await collect(far.backup()))],
    ['restore', restore],
    ['the state of a watch', () => firstPut(far.watch({ prefix: '', start: 'state' }))],
    ['a change in a watch', watchChange],
    ['mirror', mirror],
  ])('%s', async (_name, transfer) => {
    expect(Buffer.from((await run(transfer())) ?? []).includes(Buffer.from(VALUE))).toBe(true);
    expect((link.packets * PACKET_BYTES) / VALUE.length).toBeCloseTo(1, 1);
  });
});

describe('a transfer that stops moving fails one timeout later', () => {
  it.each<[string, () => Promise<unknown>]>([
    ['scan', scan],
    ['restore', restore],
    ['mirror', mirror],
  ])('%s', async (_name, transfer) => {
    link.packetsMax = 30;
    const dueMs = Date.now() + link.packetsMax * PACKET_MS + TIMEOUT_MS;
    await expect(run(transfer())).rejects.toThrow(/deadline passed|no progress/);
    expect(Math.abs(Date.now() - dueMs)).toBeLessThan(TIMEOUT_MS / 2);
  });
});
