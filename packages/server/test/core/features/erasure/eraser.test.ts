/** When a node erases its files, and what it reports meanwhile. */
import type { GroupId, Layout, Logger } from '@kvorum/common';
import { expect, it } from 'vitest';
import { Eraser } from '../../../../src/core/features/erasure/eraser.ts';
import type { GroupReplica } from '../../../../src/core/replication/group-replica.ts';
import type { NodeRecords } from '../../../../src/core/storage/storage-ports.ts';

/** In heartbeat rounds. */
const SECOND = 10;
const MINUTE = 60 * SECOND;
const INDEX = 5;

/** A node with mock replicas and files. */
class Node {
  readonly replicas = new Map<GroupId, GroupReplica>();
  leftovers: GroupId[] = [];
  isChanging = false;
  setAside: string[] = [];
  follower = { acceptedIndex: INDEX, isAlive: true };
  readers: string[] = [];
  isBlocked = false;
  hasSpace = true;
  rewrites = 0;
  retries = 0;
  /** Whether a rewrite lasts until `endRewrite`. */
  isSlow = false;
  endRewrite = (): void => undefined;
  eraser: Eraser;
  readonly #records = new Map<string, Uint8Array | undefined>();

  /** Each group has completed a purge. */
  constructor(...groups: GroupId[]) {
    for (const group of groups) this.open(group, 10);
    this.eraser = this.restart();
  }

  open(group: GroupId, purge: number, ageMs = 0): void {
    const purges = { latest: purge, completed: purge, isSweeping: false, logMs: 0 };
    const applied = { index: INDEX, revision: 50, logMs: ageMs, coordination: { purges } };
    const log = { compactedIndex: 0, acceptedIndexOf: () => this.follower.acceptedIndex };
    this.replicas.set(group, { group, healthy: true, hosts: [2], log, applied } as unknown as GroupReplica);
  }

  restart(): Eraser {
    const nodeRecords: NodeRecords = {
      read: (name) => this.#records.get(name),
      write: (records) => records.forEach(({ name, value }) => this.#records.set(name, value)),
    };
    const erase = (done: (isErased: boolean) => void, isRetry: boolean): void => {
      this.rewrites += 1;
      this.retries += Number(isRetry);
      this.endRewrite = () => done(this.hasSpace);
      if (!this.isSlow) this.endRewrite();
    };
    const purgedFiles = { erase, awaitsReaders: () => this.isBlocked, setAsideFolders: () => this.setAside };
    const logger = { info: () => undefined, warn: () => undefined } as unknown as Logger;
    const trimLogs = (dropsBelow?: (group: GroupId) => number): void => {
      for (const { group, log = {} } of this.replicas.values())
        Object.assign(log, { compactedIndex: dropsBelow?.(group) });
    };
    const layout = () => ({ clusterVersion: 8, nodes: [{ id: 1 }], goal: this.isChanging ? {} : undefined });
    this.eraser = new Eraser(
      {
        logger,
        purgedFiles,
        nodeRecords,
        self: 1,
        replicas: this.replicas,
        flusher: { flushAll: () => undefined, trimLogs },
        layout: layout as unknown as () => Layout,
        leftovers: () => this.leftovers,
        isFetching: () => false,
        isAlive: () => this.follower.isAlive,
        loop: { whenCommitted: (done) => done() },
        transferNames: () => [],
      },
      () => this.readers,
    );
    return this.eraser;
  }

  /** Returns the number of rewrites so far. */
  run(rounds: number): number {
    for (let round = 0; round < rounds; round += 1) this.eraser.onHeartbeatRound();
    return this.rewrites;
  }
}

it('erases again after it has deleted a replica that awaited deletion, also across a restart', () => {
  const node = new Node(1);
  node.leftovers = [2];
  expect(node.run(5 * MINUTE)).toBe(1);
  node.leftovers = [];
  expect(node.restart().status?.hasFormerReplicas).toBe(true);
  expect(node.run(SECOND)).toBe(2);
  expect(node.eraser.status?.hasFormerReplicas).toBe(false);
});

it('reports former replicas on a drained node until it has erased them, even during a change', () => {
  const node = new Node();
  Object.assign(node, { isChanging: true, isSlow: true, setAside: ['removed-1'] });
  expect(node.run(MINUTE)).toBe(1);
  expect(node.eraser.status).toMatchObject({ hasFormerReplicas: true });
  node.endRewrite();
  expect(node.eraser.status).toMatchObject({ hasFormerReplicas: false, setAside: ['removed-1'] });
  node.setAside = [];
  expect([node.run(5 * MINUTE), node.eraser.status?.setAside]).toEqual([1, []]);
});

it.each([
  ['it has caught up', { acceptedIndex: INDEX }, SECOND],
  ['it is suspected', { isAlive: false }, SECOND],
  ['30 s have passed', {}, 11 * SECOND],
])('keeps its log for a follower that is behind until %s', (_, change, rounds) => {
  const node = new Node(1);
  node.follower.acceptedIndex = INDEX - 1;
  expect([node.run(20 * SECOND), node.replicas.get(1)?.log?.compactedIndex]).toEqual([0, 0]);
  Object.assign(node.follower, change);
  expect(node.run(rounds)).toBe(1);
});

it('skips the rewrite for moves long after a purge, until the last of its original replicas leaves', () => {
  const node = new Node(1, 2);
  node.run(2 * MINUTE);
  node.restart();
  node.replicas.delete(2);
  node.open(3, 10, 7_200_000);
  expect(node.run(MINUTE)).toBe(1);
  const groups = [1, 3].map((group) => ({ group, erasedThrough: 50 }));
  expect(node.eraser.status).toMatchObject({ groups, hasFormerReplicas: false });
  node.replicas.delete(1);
  expect(node.run(SECOND)).toBe(2);
});

it('erases after the deletion of a replica that may have missed the last purge', () => {
  const node = new Node(1, 2);
  Object.assign(node.replicas.get(2) ?? {}, { healthy: false });
  node.run(5 * MINUTE);
  node.replicas.delete(2);
  expect(node.run(SECOND)).toBe(2);
});

it('erases a received replica whose purge is recent', () => {
  const node = new Node(1);
  node.run(2 * MINUTE);
  node.open(2, 10);
  expect(node.run(SECOND)).toBe(2);
});

it('doubles the pause after a lack of space up to ten minutes, and starts over for a new purge', () => {
  const node = new Node(1);
  node.hasSpace = false;
  expect([node.run(11 * MINUTE), node.run(60 * MINUTE), node.retries]).toEqual([7, 13, 12]);
  expect(node.eraser.status?.lacksSpace).toBe(true);
  node.hasSpace = true;
  Object.assign(node.replicas.get(1)?.applied.coordination?.purges ?? {}, { latest: 20, completed: 20 });
  expect([node.run(SECOND), node.retries, node.eraser.status?.lacksSpace]).toEqual([14, 12, false]);
});

it('reports a rewrite that waits for a reader', () => {
  const node = new Node(1);
  Object.assign(node, { isSlow: true, readers: ['snapshot 1'] }).run(SECOND);
  expect(node.eraser.status).toMatchObject({ isBlocked: false, readers: ['snapshot 1'] });
  node.isBlocked = true;
  expect(node.eraser.status).toMatchObject({ isBlocked: true });
});

it('batches the purges that closely follow a rewrite into one later rewrite', () => {
  const node = new Node(1);
  node.isSlow = true;
  expect(node.run(10 * SECOND)).toBe(1);
  node.isBlocked = true;
  node.run(MINUTE);
  Object.assign(node, { isSlow: false, isBlocked: false }).endRewrite();
  for (let purge = 11; purge < 30; purge += 1) {
    node.open(1, purge);
    expect(node.run(SECOND)).toBe(1);
  }
  expect(node.run(15 * SECOND)).toBe(2);
});
