import type { Change, GroupId, Version } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { formatCursor, parseCursor } from '../../src/coordination/watch/cursor-text.ts';
import type { Cursor, Watcher, WatchItem, WatchSpec } from '../../src/core/index.ts';
import { Watches } from '../../src/core/watch/watches.ts';
import { applyChange, GROUPS, ModelServers, NODES } from './model-servers.ts';

const ALL = { type: 'prefix', bytes: new Uint8Array(0) } as const;
const SEEDS = 60;
const reached = { resets: 0, stale: 0, synced: 0, resumedInRevision: 0, resumedInState: 0, changesDuringState: 0 };

/** Checks every item against the logs, across restarts from a stored cursor. */
class Consumer {
  readonly #servers: ModelServers;
  readonly #watches: Watches;
  readonly #states = new Map(GROUPS.map((group) => [group, new Map<string, Change>()]));
  /** The index in each group's log of the next change. */
  readonly #next = new Map<GroupId, number>();
  #watcher: Watcher;
  #last: WatchItem | undefined;
  isEager = false;
  isLoading = true;
  isStale = false;

  constructor(servers: ModelServers, watches: Watches) {
    this.#servers = servers;
    this.#watches = watches;
    this.#watcher = this.#open('state');
  }

  take(count: number): void {
    for (let left = count; left > 0; left -= 1) {
      const item = this.#watcher.take();
      if (item === undefined) return;
      this.#check(item);
      this.#last = item;
    }
  }

  restart(fromLastItem: boolean): void {
    const cursor = (fromLastItem ? this.#last?.trail.cursor : this.#watcher.cursor) ?? this.#watcher.cursor;
    if (cursor === undefined) return;
    if (cursor.groups.some(({ skip }) => skip > 0)) reached.resumedInRevision += 1;
    if (cursor.groups.some(({ load }) => (load?.next?.length ?? 0) > 0)) reached.resumedInState += 1;
    this.#watcher.close();
    this.#last = undefined;
    this.isStale = false;
    this.#watcher = this.#open(parseCursor(formatCursor(cursor, ALL), ALL));
  }

  expectStateAt(revisionOf: (group: GroupId) => Version): void {
    for (const [group, state] of this.#states)
      expect(state).toEqual(this.#servers.group(group).stateAt(revisionOf(group)));
  }

  close(): void {
    this.#watcher.close();
  }

  #open(start: WatchSpec['start']): Watcher {
    const onItems = (): void => this.take(this.isEager ? Infinity : 0);
    const onError = (error: Error): void => {
      throw error;
    };
    return this.#watches.watch({ keys: ALL, start }, { onReady: () => undefined, onItems, onError });
  }

  #check(item: WatchItem): void {
    if (this.#last?.type === 'change' && this.#last.hasMore)
      expect(item).toMatchObject({ group: this.#last.group, change: { revision: this.#last.change.revision } });
    const { cursor } = item.trail;
    switch (item.type) {
      case 'change':
        return item.isState
          ? this.#checkEntry(item.group, item.change)
          : this.#checkChange(item.group, item.change, cursor);
      case 'reset':
        reached.resets += 1;
        this.isLoading = true;
        this.#next.clear();
        for (const state of this.#states.values()) state.clear();
        return;
      case 'synced':
        reached.synced += 1;
        expect(this.isLoading).toBe(true);
        this.isLoading = false;
        this.expectStateAt((group) => cursor.groups[group - 1]?.revision ?? NaN);
        for (const { group, revision = NaN } of cursor.groups)
          this.#next.set(group, this.#servers.group(group).between(0, revision).length);
        return;
      default:
        if (item.type === 'stale') reached.stale += 1;
        expect(this.isStale).toBe(item.type === 'resumed');
        this.isStale = item.type === 'stale';
    }
  }

  #checkEntry(group: GroupId, change: Change): void {
    const state = this.#states.get(group) ?? new Map<string, Change>();
    const { size } = state;
    applyChange(state, change);
    expect([this.isLoading, state.size]).toEqual([true, size + 1]);
  }

  #checkChange(group: GroupId, change: Change, cursor: Cursor): void {
    const model = this.#servers.group(group);
    const index = this.#next.get(group) ?? model.between(0, cursor.groups[group - 1]?.load?.base ?? NaN).length;
    expect(change).toEqual(model.log[index]);
    if (this.isLoading) reached.changesDuringState += 1;
    this.#next.set(group, index + 1);
    applyChange(this.#states.get(group) ?? new Map<string, Change>(), change);
  }
}

function write(servers: ModelServers): void {
  const keys = Array.from({ length: servers.draw(4) }, () => `k${servers.draw(9)}`);
  const writes = keys.map((key) => [key, servers.draw(4) === 0 ? undefined : `v${servers.draw(1000)}`] as const);
  servers.group(1 + servers.draw(GROUPS.length)).commit(Object.fromEntries(writes));
}

function disturb(servers: ModelServers, consumer: Consumer): void {
  const node = 1 + servers.draw(NODES.length);
  const group = servers.group(1 + servers.draw(GROUPS.length));
  const choice = servers.draw(100);
  if (choice < 6)
    servers.setFault(node, (['down', 'silent', 'isolated', undefined, undefined] as const)[servers.draw(5)]);
  else if (choice < 9) group.compact([node]);
  else if (choice < 10) group.compact(NODES, servers.draw(2) === 0 ? 'restarted' : 'fenced');
  else if (choice < 11) group.members = NODES.filter((each) => each !== node);
  else if (choice < 13) consumer.isEager = !consumer.isEager;
  else if (choice < 17) consumer.restart(servers.draw(2) === 0);
}

describe('the watch engine against a model of the servers', () => {
  it.each([1, 3])('delivers exact logs and states to %i watchers under faults, backpressure and restarts', (count) => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const servers = new ModelServers(seed, { watchBufferBytes: 4000, watchCreditBytes: 600, watchReadsMax: 2 });
      for (let written = 0; written < 30; written += 1) write(servers);
      const watches = new Watches(servers, () => undefined);
      const consumers = Array.from({ length: count }, () => new Consumer(servers, watches));
      servers.lossPercent = 3;
      try {
        servers.run(15_000, () => {
          write(servers);
          disturb(servers, consumers[servers.draw(count)] as Consumer);
          for (const consumer of consumers) consumer.take(servers.draw(5));
        });
        servers.lossPercent = 0;
        for (const node of NODES) servers.setFault(node, undefined);
        servers.run(10_000, () => consumers.forEach((consumer) => consumer.take(Infinity)));
        // The watchers have caught up, so they share one subscription.
        expect([...servers.streams].flatMap(({ groups }) => [...groups.keys()]).sort()).toEqual(GROUPS);
        for (const consumer of consumers) {
          expect([consumer.isLoading, consumer.isStale]).toEqual([false, false]);
          consumer.expectStateAt((group) => servers.group(group).revision);
          consumer.close();
        }
        expect([servers.clock.timers, servers.streams.size]).toEqual([0, 0]);
      } catch (error) {
        throw new Error(`seed ${seed} failed`, { cause: error });
      }
    }
    for (const [name, times] of Object.entries(reached)) expect(times, name).toBeGreaterThan(20);
  });
});
