import { decodeUtf8, KvorumError } from '@kvorum/common';
import { describe, expect, it, vi } from 'vitest';
import type { Denial } from '../../src/core/routing/denial.ts';
import type { Cursor, Watcher, WatchItem, WatchSpec } from '../../src/core/index.ts';
import { Subscription } from '../../src/core/watch/subscription.ts';
import { Watches } from '../../src/core/watch/watches.ts';
import { GROUPS, ModelServers, NODES } from './model-servers.ts';

/** A watch of all keys. At first, node 1 serves every group. */
class Rig {
  readonly servers = new ModelServers(1, { watchBufferBytes: 4000, watchCreditBytes: 600 });
  readonly watches = new Watches(this.servers, () => this.denial);
  readonly watcher: Watcher;
  denial: Denial | undefined;
  error: KvorumError | undefined;
  isReady = false;

  constructor(start: WatchSpec['start'] = 'now') {
    this.watcher = this.watches.watch(
      { keys: { type: 'prefix', bytes: new Uint8Array(0) }, start },
      { onReady: () => (this.isReady = true), onItems: () => undefined, onError: (error) => (this.error = error) },
    );
  }

  /** Takes the items after some time; a change appears as its key. */
  after(ms: number): string[] {
    this.servers.run(ms);
    const items: WatchItem[] = [];
    for (let item = this.watcher.take(); item !== undefined; item = this.watcher.take()) items.push(item);
    return items.map((item) => {
      if (item.type === 'change') return decodeUtf8(item.change.key);
      if (item.type === 'stale') return `stale ${item.groups.join()}`;
      return item.type === 'reset' ? `reset ${item.reason} ${item.group}` : item.type;
    });
  }
}

function started(): Rig {
  const rig = new Rig();
  expect(rig.after(100)).toEqual([]);
  expect(rig.isReady).toBe(true);
  return rig;
}

function cursorAt(revisions: readonly (number | undefined)[], clusterId = 'model'): Cursor {
  const groups = revisions.map((revision, at) => ({ group: at + 1, revision, skip: 0, load: undefined }));
  return { clusterId, isLoading: false, groups };
}

describe('a watcher', () => {
  it('is checked only when it could be overdue', () => {
    const rig = started();
    const check = vi.spyOn(Subscription.prototype, 'check');
    expect(rig.after(10_000)).toEqual([]);
    const checks = check.mock.calls.length;
    check.mockRestore();
    expect(checks).toBeLessThan(15);
  });

  it.each(['down', 'silent', 'isolated'] as const)('leaves a member that is %s before it turns stale', (fault) => {
    const rig = started();
    rig.servers.setFault(1, fault);
    rig.servers.group(2).commit({ a: '1' });
    expect(rig.after(5000)).toEqual(['a']);
  });

  it('asks every other member before it resets', () => {
    const rig = started();
    rig.servers.group(1).commit({ a: '1' });
    rig.servers.group(1).compact([1, 2]);
    expect(rig.after(5000)).toEqual(['a']);
  });

  it('waits for a restarting member that may have the history', () => {
    const rig = started();
    rig.servers.setFault(3, 'down');
    rig.servers.group(1).commit({ a: '1' });
    rig.servers.group(1).compact([1, 2]);
    expect(rig.after(400)).toEqual([]);
    rig.servers.setFault(3, undefined);
    expect(rig.after(5000)).toEqual(['a']);
  });

  it.each(['down', 'silent', 'isolated'] as const)('resets if the only member with the history stays %s', (fault) => {
    const rig = started();
    rig.servers.setFault(3, fault);
    rig.servers.group(1).commit({ a: '1' });
    rig.servers.group(1).compact([1, 2]);
    const items = rig.after(8000).filter((item) => !/^(stale|resumed)/.test(item));
    expect(items).toEqual(['reset compacted 1', 'a', 'synced']);
  });

  it('follows the reset of one group with the state of all groups', () => {
    const rig = started();
    rig.servers.group(1).commit({ a: '1' });
    expect(rig.after(100)).toEqual(['a']);
    rig.servers.group(2).commit({ b: '1' });
    rig.servers.group(2).compact(NODES, 'fenced');
    const items = rig.after(1000);
    expect([items[0], items.slice(1, -1).sort(), items.at(-1)]).toEqual(['reset recovered 2', ['a', 'b'], 'synced']);
  });

  it('follows a group to new members', () => {
    const rig = started();
    rig.servers.group(1).members = [4];
    rig.servers.group(1).commit({ a: '1' });
    expect(rig.after(5000)).toEqual(['a']);
  });

  it('names a dead group as stale, and goes on with the others', () => {
    const rig = started();
    rig.servers.group(2).members = [4];
    rig.servers.setFault(4, 'down');
    rig.servers.group(2).commit({ late: '1' });
    expect(rig.after(3000)).toEqual(['stale 2']);
    rig.servers.group(1).commit({ a: '1' });
    expect(rig.after(100)).toEqual(['a']);
    rig.servers.setFault(4, undefined);
    expect(rig.after(1000)).toEqual(['late', 'resumed']);
  });

  it('backs off with jitter while no member answers', () => {
    const rig = started();
    for (const node of NODES) rig.servers.setFault(node, 'down');
    expect(rig.after(20_000)).toEqual([`stale ${GROUPS.join()}`]);
    const times = new Set(rig.servers.openedMs);
    expect(times.size).toBeLessThan(200);
    expect([...times].filter((ms) => ms % 50 !== 0).length).toBeGreaterThan(30);
  });

  it('receives a bounded amount while the consumer takes nothing, even across failures', () => {
    const rig = started();
    let written = 0;
    rig.servers.run(30_000, () => {
      rig.servers.group(1).commit({ [`k${(written += 1)}`]: 'x'.repeat(20) });
      rig.servers.setFault(1, written % 40 === 39 ? 'down' : undefined);
    });
    expect(rig.servers.pushedBytes).toBeLessThan(1500);
    const items = Array.from({ length: 400 }, () => rig.after(50)).flat();
    const keys = items.filter((item) => item.startsWith('k'));
    expect(keys).toEqual(Array.from({ length: written }, (_, at) => `k${at + 1}`));
    expect(items.filter((item) => !keys.includes(item))).toEqual(['stale 1', 'resumed']);
  });

  it('is synced as soon as the state is read, although other keys keep the revision moving', () => {
    const rig = new Rig('state');
    rig.servers.run(50);
    for (const group of GROUPS) rig.servers.group(group).commit({});
    expect(rig.after(400)).toEqual(['synced']);
  });

  it('holds one timer while open, and no timer or stream after close', () => {
    const rig = started();
    expect(rig.servers.clock.timers).toBe(1);
    rig.watcher.close();
    expect([rig.servers.clock.timers, rig.servers.streams.size]).toEqual([0, 0]);
  });

  it('holds the writes that start after it until their group has a starting point', () => {
    const rig = new Rig();
    const released: string[] = [];
    expect(rig.watches.gate.wait(1, -1, () => released.push('earlier'))).toBeUndefined();
    for (const name of ['first', 'second']) rig.watches.gate.wait(1, 0, () => released.push(name));
    expect(released).toEqual([]);
    rig.servers.run(50);
    expect([released, rig.watches.gate.isOpen]).toEqual([['first', 'second'], true]);
  });

  it('does not block writes while its subscription is unanswered, and delivers them later', () => {
    const rig = new Rig();
    const read = vi.spyOn(rig.servers, 'read');
    rig.servers.choose = () => [];
    rig.watches.gate.wait(1, 0, () => rig.servers.group(1).commit({ a: '1' }));
    rig.servers.run(1000);
    expect([rig.servers.group(1).log.length, rig.isReady]).toEqual([1, false]);
    // A read of any key would wait for the intent that keeps the members from starting.
    expect(read.mock.calls.map(([, { key, end }]) => [key, end])).toEqual([[new Uint8Array(0), new Uint8Array(0)]]);
    rig.servers.choose = (streams) => streams;
    expect(rig.after(1000)).toEqual(['a']);
  });

  it('resets when it resumes from a cursor that lacks a starting point', () => {
    expect(new Rig(cursorAt([1, undefined, 1])).after(1000)).toEqual(['reset compacted 2', 'synced']);
  });

  it.each([
    ['the future', cursorAt([1, 99, 1]), /revision 99 of group 2/],
    ['another cluster', cursorAt([1, 1, 1], 'other'), /cluster other/],
    ['other partitions', cursorAt([1, 1]), /other partitions/],
  ])('refuses a cursor of %s', (_, cursor, message) => {
    const rig = new Rig(cursor);
    rig.after(1000);
    expect([rig.error?.code, rig.isReady]).toEqual(['bad-cursor', false]);
    expect(rig.error?.message).toMatch(message);
  });

  it.each(['forbidden', 'unsupported', 'busy'] as const)('ends with %s, and releases everything', (code) => {
    const rig = new Rig();
    rig.servers.refusal = new KvorumError(code, 'no');
    rig.after(code === 'busy' ? 500 : 100);
    const { servers, watches, error } = rig;
    expect([error?.code, servers.clock.timers, servers.streams.size, watches.gate.isOpen]).toEqual([code, 0, 0, true]);
  });

  it('turns stale and resumes if members refuse it as busy after its start', () => {
    const rig = started();
    rig.servers.refusal = new KvorumError('busy', 'too many watches');
    rig.servers.group(1).commit({ a: '1' });
    expect(rig.after(3000)).toEqual([`stale ${GROUPS.join()}`]);
    rig.servers.refusal = undefined;
    expect(rig.after(1000).sort()).toEqual(['a', 'resumed']);
  });

  it('ends with unauthenticated only once the whole cluster refuses the credentials', () => {
    const rig = started();
    rig.servers.refusal = new KvorumError('unauthenticated', 'the token table is stale');
    rig.after(1000);
    expect(rig.error).toBeUndefined();
    rig.denial = { message: 'the token has been revoked', sinceMs: rig.servers.clock.monotonicMs() };
    rig.after(200);
    expect(rig.error).toMatchObject({ code: 'unauthenticated', message: 'the token has been revoked' });
  });
});

describe('the cursor of a stale event before the first layout', () => {
  function cursorWithoutLayout(start: WatchSpec['start']): Cursor | undefined {
    const servers = Object.assign(new ModelServers(1, {}), { layout: () => undefined });
    const ignore = (): void => undefined;
    const watcher = new Watches(servers, () => undefined).watch(
      { keys: { type: 'prefix', bytes: new Uint8Array(0) }, start },
      { onReady: ignore, onItems: ignore, onError: ignore },
    );
    servers.run(3000);
    const item = watcher.take();
    expect(item?.type).toBe('stale');
    return item?.trail.cursor;
  }

  it('is the cursor that the watch started from', () => {
    expect(cursorWithoutLayout(cursorAt([1, 1, 1]))).toEqual(cursorAt([1, 1, 1]));
  });

  it.each([
    ['now', ['reset compacted 1', 'synced']],
    ['state', ['synced']],
  ] as const)('resumes a watch that started with %s', (start, expected) => {
    const rig = new Rig(cursorWithoutLayout(start));
    expect([rig.after(1000), rig.error]).toEqual([expected, undefined]);
  });
});

describe('a watcher that has received some parts of a large transaction', () => {
  const keys = Array.from({ length: 20 }, (_, at) => `k${10 + at}`);

  function halfway(value = '1'): Rig {
    const rig = started();
    const group = rig.servers.group(1);
    group.commit({ before: '1' });
    group.largeCommits.push({ first: group.revision + 1, last: group.revision + keys.length });
    for (const key of keys) group.commit({ [key]: value });
    expect(rig.after(100)).toEqual(['before']);
    return rig;
  }

  it('delivers other groups meanwhile, and gets the rest from another member', () => {
    const rig = halfway();
    rig.servers.group(2).commit({ other: '1' });
    expect([rig.after(50), rig.watcher.cursor?.groups[0]?.revision]).toEqual([['other'], 2]);
    rig.servers.setFault(1, 'down');
    expect(rig.after(2000)).toEqual(keys);
  });

  it('drops them at a reset', () => {
    const rig = halfway();
    rig.servers.group(1).compact(NODES, 'fenced');
    const items = [1, 2, 3, 4].flatMap(() => rig.after(2000));
    expect(items).toEqual(['reset recovered 1', 'before', ...keys, 'synced']);
  });

  it('delivers an oversized transaction in pieces, without losing a change', () => {
    const rig = halfway('v'.repeat(50_000));
    const first = rig.after(2000);
    expect(first.length).toBeLessThan(keys.length);
    expect([...first, ...rig.after(2000)]).toEqual(keys);
  });

  it('ends only the last piece without hasMore', () => {
    const rig = halfway('v'.repeat(50_000));
    const flags: boolean[] = [];
    for (let round = 0; round < keys.length; round += 1) {
      rig.servers.run(500);
      for (let item = rig.watcher.take(); item !== undefined; item = rig.watcher.take())
        if (item.type === 'change') flags.push(item.hasMore);
    }
    expect(flags).toEqual(keys.map((key) => key !== keys.at(-1)));
  });
});
