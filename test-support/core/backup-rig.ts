/** Whole clients on a cluster in memory, all in virtual time, with faults of links and disks. */
import { Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import type { Client, TakeBackupOptions } from '@kvorum/client';
import { createClientOver, SystemClock, SystemRandom } from '@kvorum/client';
import { checkBackup } from '@kvorum/client/internal';
import type { Connection, ConnectionHandlers, Dialer } from '@kvorum/common';
import { countingRandom } from '@kvorum/testing';
import { onTestFinished, vi } from 'vitest';
import { at, MemoryCluster } from './memory-cluster.ts';

/** The end of a link that all clients share. */
export const CLIENT = 0;
export const KEYS = Array.from({ length: 12 }, (_, place) => `key/${place}`);
const STEP_MS = 10;
const WAIT_MS_MAX = 120_000;

export class BackupRig {
  readonly cluster: MemoryCluster;
  readonly client: Client;
  /** The delay of a frame. Frames on one link keep their order. */
  delayMs: (from: number, to: number) => number = () => 0;
  /** Whether a link carries nothing, without closing its connections. */
  isCut: (one: number, other: number) => boolean = () => false;
  /** Whether a frame between a client and a node is dropped. */
  isLost: (from: number, to: number) => boolean = () => false;
  readonly #links = new Map<string, { from: number; to: number; dueMs: number; deliver(): void }[]>();
  readonly #connections = new Map<() => void, number>();

  static async start(partitions = 3): Promise<BackupRig> {
    const rig = new BackupRig(partitions);
    await rig.wait(Promise.all(KEYS.map((key) => rig.client.put(key, 'old'))));
    return rig;
  }

  constructor(partitions: number) {
    this.cluster = MemoryCluster.form(3, { partitions });
    this.cluster.run(3000);
    this.#takeOverClocks();
    this.cluster.tamper = (from, to, frame) => {
      const delayMs = this.delayMs(from, to);
      if (delayMs === 0) return frame;
      const copy = frame.slice();
      this.#carry(from, to, () => this.cluster.inject(from, to, copy), delayMs - STEP_MS);
      return new Uint8Array();
    };
    this.client = this.connect();
  }

  get nowMs(): number {
    return this.cluster.clock.monotonicMs();
  }

  get openViews(): number {
    return this.cluster.ids.reduce((sum, id) => sum + this.cluster.server(id).stateStorage.openViews, 0);
  }

  connect(options: Parameters<typeof createClientOver>[2] = {}): Client {
    const dialer: Dialer = { dial: ({ port }, handlers) => this.#dial(port, handlers) };
    return createClientOver(dialer, [at(1), at(2), at(3)], options);
  }

  /** Completes a split, while no frame of a client moves. Each client thus keeps its old layout. */
  split(count: number): void {
    this.cluster.split(count);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.cluster.clock.setTimer(ms, resolve));
  }

  /** Runs the cluster until the promise settles. */
  async wait<Result>(pending: Promise<Result>): Promise<Result> {
    let isSettled = false;
    void Promise.allSettled([pending]).then(() => (isSettled = true));
    const endMs = this.nowMs + WAIT_MS_MAX;
    while (!isSettled) {
      if (this.nowMs > endMs) throw new Error('the promise never settled');
      for (const one of [1, 2, 3]) this.cluster.cut(one, (one % 3) + 1, this.#isCut(one, (one % 3) + 1));
      for (const frames of this.#links.values())
        while (frames[0]?.dueMs <= this.nowMs && !this.#isCut(frames[0].from, frames[0].to)) frames.shift()?.deliver();
      this.cluster.run(STEP_MS);
      await setImmediate();
    }
    return pending;
  }

  /** Takes a backup and checks it. `midway` runs after the first page. */
  async backUp(midway: () => unknown = () => undefined, options: TakeBackupOptions = {}) {
    const startMs = this.nowMs;
    const chunks: Uint8Array[] = [];
    let pages = 0;
    const read = async (): Promise<void> => {
      for await (const chunk of this.client.backup({ onWait: () => undefined, ...options })) {
        chunks.push(chunk);
        if (!Buffer.from(chunk).includes('key/')) continue;
        pages += 1;
        if (pages === 1) await midway();
      }
    };
    await this.wait(read());
    const tookMs = this.nowMs - startMs;
    const { kind, keys, sections } = await checkBackup(Readable.from(chunks));
    return { kind, keys, attempts: Math.max(...sections), tookMs };
  }

  /** Writes 20 keys a second for the rest of the test. */
  startWriting(): void {
    const writer = this.connect();
    const write = (count: number): void => {
      writer.put(KEYS[count % KEYS.length], 'new').catch(() => undefined);
      this.cluster.clock.setTimer(50, () => write(count + 1));
    };
    write(0);
  }

  slowDisk(node: number, syncMs: number): void {
    const server = this.cluster.server(node);
    const { running } = server;
    for (const commits of server.commits)
      commits.later = (finish) =>
        void this.cluster.clock.setTimer(syncMs, () => server.running === running && finish());
  }

  kill(node: number): void {
    this.cluster.kill(node);
    this.resetConnections([node]);
  }

  resetConnections(nodes = [1, 2, 3]): void {
    for (const [reset, node] of [...this.#connections]) if (nodes.includes(node)) reset();
  }

  #takeOverClocks(): void {
    const { clock } = this.cluster;
    const { prototype } = SystemClock;
    const { monotonicMs, setTimer, defer } = prototype;
    prototype.monotonicMs = () => clock.monotonicMs();
    prototype.setTimer = (delayMs, callback) => clock.setTimer(delayMs, callback);
    prototype.defer = (callback) => clock.defer(callback);
    const random = countingRandom();
    const draw = vi.spyOn(SystemRandom.prototype, 'nextUint32').mockImplementation(() => random.nextUint32());
    onTestFinished(() => {
      this.cluster.run(0);
      draw.mockRestore();
      Object.assign(prototype, { monotonicMs, setTimer, defer });
    });
  }

  #isCut(one: number, other: number): boolean {
    return this.isCut(one, other) || this.isCut(other, one);
  }

  #carry(from: number, to: number, deliver: () => void, delayMs = this.delayMs(from, to)): void {
    if (this.isLost(from, to)) return;
    const frames = this.#links.get(`${from} ${to}`) ?? [];
    this.#links.set(`${from} ${to}`, frames);
    frames.push({ from, to, dueMs: this.nowMs + delayMs, deliver });
  }

  #dial(port: number, handlers: ConnectionHandlers): Connection {
    const server = this.cluster.server(port);
    const node = server.running;
    const toClient = (deliver: () => void): void => this.#carry(port, CLIENT, deliver);
    const toNode = (deliver: () => void): void => this.#carry(CLIENT, port, () => server.running === node && deliver());
    const reset = (): void => {
      this.#connections.delete(reset);
      toClient(() => handlers.onClose('connection reset'));
      toNode(() => node?.onClientClose(link!));
    };
    const end = (send: Connection['send']): Connection => ({
      remote: 'h',
      send: (frame) => send(frame.slice()),
      close: () => this.#connections.has(reset) && reset(),
      backlogBytes: () => 0,
    });
    const link = node?.openClient(end((frame) => toClient(() => handlers.onFrame(frame))));
    this.#connections.set(reset, port);
    toClient(() => (node === undefined ? handlers.onClose('connection refused') : handlers.onOpen()));
    return end((frame) => toNode(() => node?.onClientFrame(link!, frame)));
  }
}
