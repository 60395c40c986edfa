import type { KvorumError } from '@kvorum/common';
import { decodeUtf8, encodeUtf8, groupOfKey } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import type { Cursor, KeySelection, WatchSpec } from '../../src/core/index.ts';
import { Watches } from '../../src/core/watch/watches.ts';
import { ModelServers } from './model-servers.ts';

const ALL: KeySelection = { type: 'prefix', bytes: new Uint8Array(0) };

class Rig {
  readonly servers = new ModelServers();
  readonly watches = new Watches(this.servers, () => undefined);

  constructor() {
    this.servers.onLayout = (layout) => this.watches.onLayout(layout);
  }

  /** Returns a function that lets time pass, and takes the items. A change appears as its key. */
  watch(start: WatchSpec['start'], keys = ALL): (ms: number) => string[] {
    let error: KvorumError | undefined;
    const listener = { onReady() {}, onItems() {}, onError: (each: KvorumError) => (error = each) };
    const watcher = this.watches.watch({ keys, start }, listener);
    return (ms) => {
      this.servers.run(ms);
      const lines: string[] = [];
      for (let item = watcher.take(); item !== undefined; item = watcher.take()) {
        if (item.type === 'change') lines.push(decodeUtf8(item.change.key));
        else lines.push(item.type === 'reset' ? `reset ${item.reason}` : item.type);
      }
      return error === undefined ? lines : [...lines, error.code];
    };
  }
}

/** A key that the split moves from group 1 to this group, or leaves in group 1. */
function keyOf(group: 1 | 4): string {
  const layout = { routing: 'tag', groups: new Array(7), formerCounts: [3] };
  return Array.from({ length: 100 }, (_, at) => `k${at}`).find((key) => groupOfKey(layout, encodeUtf8(key)) === group);
}

function cursorOf(partitions: number): Cursor {
  const groups = Array.from({ length: partitions }, (_, at) => ({
    group: at + 1,
    revision: 1,
    skip: 0,
    load: undefined,
  }));
  return { clusterId: 'model', isLoading: false, groups };
}

describe('a split', () => {
  it('resets each watcher of a shared subscription once, and then the children are followed too', () => {
    const rig = new Rig();
    const watchers = [rig.watch('now'), rig.watch('now')];
    expect(watchers.flatMap((after) => after(1000))).toEqual([]);
    rig.servers.split();
    rig.servers.group(5).commit({ a: '1' });
    for (const after of watchers) expect(after(1500)).toEqual(['reset split', 'a', 'synced']);
    rig.servers.group(6).commit({ b: '1' });
    for (const after of watchers) expect(after(100)).toEqual(['b']);
  });

  it.each([
    [1, []],
    [4, ['reset split']],
  ] as const)('resets the watch of a key only if the key moves: group %d', (group, resets) => {
    const [rig, key] = [new Rig(), keyOf(group)];
    const after = rig.watch('now', { type: 'key', bytes: encodeUtf8(key) });
    expect(after(1000)).toEqual([]);
    rig.servers.split();
    rig.servers.group(group).commit({ [key]: '1' });
    expect(after(1500).filter((line) => line !== 'synced')).toEqual([...resets, key]);
  });

  it('releases the writes that wait for a watch which has not started', () => {
    const rig = new Rig();
    rig.servers.split();
    const after = rig.watch('now', { type: 'key', bytes: encodeUtf8(keyOf(4)) });
    expect(rig.watches.gate.isOpen).toBe(false);
    expect(after(1500)).toEqual(['reset split', 'synced']);
    expect(rig.watches.gate.isOpen).toBe(true);
  });

  it('resets a subscription without a watcher, which stays on its group', () => {
    const [rig, calls] = [new Rig(), new Array<string>()];
    rig.watches.subscribe({ type: 'lock', name: new Uint8Array(0), token: undefined }, [{ group: 2, from: 1 }], {
      onProgress: (group) => calls.push(`progress ${group}`),
      onReset: (group, reason) => calls.push(`${reason} ${group}`),
      onError: ({ code }) => calls.push(code),
    });
    rig.servers.split();
    rig.servers.run(400);
    expect(calls).toEqual(['split 2', 'progress 2']);
  });
});

describe('a stored cursor', () => {
  it.each([3, 6])('of %d partitions resets after the split into 12', (partitions) => {
    const rig = new Rig();
    rig.servers.split();
    rig.servers.split();
    rig.servers.refreshLayout();
    expect(rig.watch(cursorOf(partitions))(1500)).toEqual(['reset split', 'synced']);
  });

  it('resumes at a client that has not learned of the split yet', () => {
    const rig = new Rig();
    rig.servers.split();
    rig.servers.group(5).commit({ a: '1' });
    expect(rig.watch(cursorOf(6))(1500)).toEqual(['a']);
  });

  it('is refused if the cluster never had its partitions', () => {
    expect(new Rig().watch(cursorOf(6))(1500)).toEqual(['bad-cursor']);
  });
});
