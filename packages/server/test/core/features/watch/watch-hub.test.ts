import { defaultLimits, defaultTimings, WATCH_PROGRESS_MS } from '@kvorum/common';
import { unlistedAccount } from '@kvorum/common/internal';
import { describe, expect, it } from 'vitest';
import { b, keyIn, layoutOf } from '@kvorum/test-support/core/values';
import { HubRig, report } from './hub-rig.ts';
import { key, prefix } from './wire-client.ts';

const times = <T>(count: number, make: (place: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));

describe('the start of a watch', () => {
  it('is at the revision that the leader confirms, even on a member that lags', () => {
    const rig = new HubRig();
    rig.replica().leader = 2;
    const stream = rig.connect().watch(prefix(''), { 1: undefined });
    rig.clock.advance(10);
    expect(stream.of().start).toBeUndefined();
    for (const name of ['old', 'older', 'new']) rig.put(name);
    rig.clock.settle();
    expect([stream.of().start, stream.keys]).toEqual([2, ['new']]);
  });

  it('waits for a lagging member to reach the cursor', () => {
    const rig = new HubRig();
    rig.replica().leader = 2;
    const stream = rig.connect().watch(prefix(''), { 1: 1 });
    rig.clock.advance(10);
    for (const name of ['seen', 'unseen']) rig.put(name);
    rig.clock.settle();
    expect(stream.keys).toEqual(['unseen']);
  });

  it('is refused for a cursor above the confirmed revision', () => {
    const rig = new HubRig();
    rig.replica().leader = 7;
    const stream = rig.connect().watch(prefix(''), { 1: 8 });
    rig.clock.advance(10);
    expect(stream.of().end).toEqual({ type: 'future', revision: 7 });
  });

  it('does not check its cursor against a revision query sent before the request arrived', () => {
    const rig = new HubRig();
    const client = rig.connect();
    client.watch(prefix(''), { 1: undefined });
    rig.clock.settle();
    rig.replica().leader = 1;
    const stream = client.watch(prefix(''), { 1: 1 });
    rig.clock.advance(10);
    rig.advanceTo(1);
    rig.clock.settle();
    expect(stream.of()).toMatchObject({ start: 1, end: undefined });
  });

  it.each([9, 'unreachable'] as const)('times out if the member lags behind the cursor (leader: %s)', (leader) => {
    const rig = new HubRig();
    rig.replica().leader = leader;
    const stream = rig.connect().watch(prefix(''), { 1: 5 });
    rig.clock.advance(defaultTimings.watchStartMsMax - 1);
    expect(stream.isOver).toBe(false);
    rig.clock.advance(WATCH_PROGRESS_MS);
    expect(stream.of().end).toEqual({ type: 'unavailable' });
  });

  it('is possible at the floor of a restarted member, and not below', () => {
    const rig = new HubRig();
    rig.open(1, 10);
    rig.put('a');
    const [below, at] = [9, 10].map((from) => rig.connect().watch(prefix(''), { 1: from }));
    rig.clock.settle();
    expect(below?.of().end).toEqual({ type: 'compacted', floor: 10, reason: 'restarted' });
    expect(at?.keys).toEqual(['a']);
  });

  it('shares one query with the other watches of its turn', () => {
    const rig = new HubRig();
    const client = rig.connect();
    const streams = times(100, (place) => client.watch(key(`k${place}`), { 1: undefined }));
    rig.clock.advance(10);
    expect([rig.queries, streams.filter((stream) => stream.of().start === 0).length]).toEqual([1, 100]);
  });
});

describe('a running watch', () => {
  it('reports progress whose age grows while the leader is unreachable', () => {
    const rig = new HubRig();
    const stream = rig.connect().watch(key('quiet'), { 1: 0 });
    rig.put('other');
    rig.clock.advance(3000);
    expect(stream.of()).toMatchObject({ cursor: 1, changes: [] });
    expect(stream.of().ageMs).toBeLessThan(WATCH_PROGRESS_MS);
    rig.replica().leader = 'unreachable';
    rig.clock.advance(3000);
    expect(stream.of().ageMs).toBeGreaterThan(3000 - WATCH_PROGRESS_MS);
  });

  it('claims no freshness for a revision below the confirmed one', () => {
    const rig = new HubRig();
    rig.replica().leader = 5;
    const stream = rig.connect().watch(prefix(''), { 1: 0 });
    rig.clock.advance(3000);
    expect(stream.of()).toMatchObject({ start: 0, ageMs: undefined });
  });

  it.each(['snapshot', 'fenced', 'recovered'] as const)('ends when the state jumps: %s', (reason) => {
    const rig = new HubRig();
    const stream = rig.connect().watch(key('quiet'), { 1: 0 });
    rig.clock.settle();
    rig.replica().sink.reset(50, reason);
    rig.advanceTo(50);
    rig.clock.settle();
    expect(stream.of().end).toEqual({ type: 'compacted', floor: 50, reason });
  });

  it('goes on in its other groups when one moves away', () => {
    const rig = new HubRig({}, 2);
    const stream = rig.connect().watch(prefix(''), { 1: 0, 2: 0 });
    const groups = rig.layout.groups.map((group) => (group.id === 2 ? { ...group, members: [2, 3, 4] } : group));
    rig.layout = { ...rig.layout, epoch: 2, groups };
    rig.hub.onReplicaClosed(2);
    rig.put('a');
    rig.clock.settle();
    expect([stream.of(2).end, stream.keys]).toEqual([{ type: 'moved', epoch: 2 }, ['a']]);
  });

  it("of a lock claim gets only that claim's events, and one of a key gets no lock events", () => {
    const rig = new HubRig();
    const client = rig.connect();
    const streams = [1, 2, undefined].map((token) => client.watch({ type: 'lock', name: b('l'), token }, { 1: 0 }));
    const ofKey = client.watch(key('l'), { 1: 0 });
    report(rig.replica().sink, { type: 'granted', revision: 3, key: b('l'), token: 2, value: b('') });
    rig.advanceTo(3);
    rig.clock.settle();
    expect([...streams, ofKey].map(({ keys }) => keys.length)).toEqual([0, 1, 1, 0]);
  });
});

describe('a slow watcher', () => {
  it('is overtaken by the ring, while another on its connection and a quiet one are not', () => {
    const rig = new HubRig({ watchHistoryBytesPerGroupMax: 5000 });
    const client = rig.connect();
    const slow = client.watch(prefix('k'), { 1: 0 }, 1);
    const quiet = client.watch(key('last'), { 1: 0 }, 1);
    const fast = client.watch(prefix('k'), { 1: 0 });
    for (let place = 0; place < 100; place += 1) {
      rig.clock.settle();
      rig.put('k', 100);
    }
    rig.put('last');
    for (const stream of [slow, quiet]) client.grant(stream);
    rig.clock.settle();
    expect([slow.of().end, slow.keys]).toMatchObject([{ type: 'compacted', reason: 'overtaken' }, []]);
    expect([fast.keys.length, quiet.keys]).toEqual([100, ['last']]);
  });

  it('with one byte of credit gets one whole revision, and then nothing', () => {
    const rig = new HubRig();
    const stream = rig.connect().watch(prefix(''), { 1: 0 }, 1);
    for (const name of ['a', 'b'])
      report(rig.replica().sink, { type: 'put', revision: 1, key: b(name), value: new Uint8Array(200_000) });
    rig.advanceTo(1);
    rig.put('c');
    rig.clock.advance(2000);
    expect(stream.keys).toEqual(['a', 'b']);
  });

  it('that grants credit and reads nothing keeps its connection, with a small backlog', () => {
    const rig = new HubRig();
    const [stalled, other] = [rig.connect(), rig.connect()];
    const streams = times(40, () => stalled.watch(prefix(''), { 1: 0 }));
    const unaffected = other.watch(prefix(''), { 1: 0 });
    stalled.isStalled = true;
    times(50, () => rig.put('k', 10_000));
    rig.clock.advance(2 * defaultTimings.clientStallMsMax);
    stalled.request({ type: 'status' });
    rig.clock.settle();
    expect([stalled.closedWith, stalled.replies.length, unaffected.keys.length]).toEqual([undefined, 1, 50]);
    expect(stalled.backlog).toBeLessThan(2 * defaultLimits.watchBacklogBytesMax);
    stalled.drain();
    rig.clock.advance(100);
    expect(streams.map(({ keys }) => keys.length)).toEqual(times(40, () => 50));
  });
});

describe('the cost of watches', () => {
  it('is spread over turns', () => {
    const rig = new HubRig({ watchBytesPerTurnMax: 10_000 });
    const streams = times(100, () => rig.connect().watch(prefix(''), { 1: 0 }));
    rig.clock.settle();
    const served = [0];
    rig.onTurn = () => served.push(streams.filter(({ keys }) => keys.length > 0).length);
    rig.put('k', 1000);
    rig.clock.settle();
    expect(served.at(-1)).toBe(100);
    expect(Math.max(...served.map((count, turn) => count - (served[turn - 1] ?? 0)))).toBeLessThan(10);
  });

  it('ends with the last watch, which leaves no timer and frees its slot', () => {
    const rig = new HubRig({ watchesPerNodeMax: 2 });
    const [first, second] = [rig.connect(), rig.connect()];
    const stream = first.watch(prefix(''), { 1: 0 });
    second.watch(prefix(''), { 1: undefined });
    first.cancel(stream);
    rig.disconnect(second);
    rig.clock.advance(WATCH_PROGRESS_MS);
    expect(rig.clock.timers).toBe(0);
    const again = times(2, () => first.watch(prefix(''), { 1: 0 }));
    rig.clock.settle();
    expect(again.map((each) => each.of().start)).toEqual([0, 0]);
  });

  it('is bounded per node by trimming the history of the busiest group', () => {
    const rig = new HubRig({ watchHistoryBytesPerNodeMax: 50_000 }, 2);
    rig.put('rare', 100, 1);
    times(100, () => rig.put('frequent', 1000, 2));
    rig.clock.settle();
    const stream = rig.connect().watch(prefix(''), { 1: 0, 2: 0 });
    rig.clock.settle();
    expect([stream.keys, stream.of(2).end?.type]).toEqual([['rare'], 'compacted']);
  });
});

describe('a watch request', () => {
  it.each([
    [{ watchesPerConnectionMax: 2 }, 'limit-exceeded', undefined],
    [{ watchesPerNodeMax: 2 }, 'busy', 'busy'],
    [{ subscriptionsPerNodeMax: 5 }, 'busy', 'busy'],
  ])('is refused beyond %o', (limits, onSame, onOther) => {
    const rig = new HubRig(limits, 2);
    const client = rig.connect();
    const streams = [client, client, client, rig.connect()].map((each) => each.watch(prefix(''), { 1: 0, 2: 0 }));
    rig.clock.settle();
    expect(streams.map(({ refusal }) => refusal?.code)).toEqual([undefined, undefined, onSame, onOther]);
  });

  it.each([{ watchesPerNodeMax: 4 }, { subscriptionsPerNodeMax: 8 }])(
    'takes the place of the largest holder’s oldest watch at %o',
    (limits) => {
      const rig = new HubRig(limits, 2);
      const accounts = [unlistedAccount(['greedy']), unlistedAccount(['modest'])];
      const [greedy, modest] = accounts.map((account) => rig.connect(account));
      const clients = [greedy, greedy, greedy, greedy, modest, greedy, modest, modest];
      const streams = clients.map((each) => each?.watch(prefix(''), { 1: 0, 2: 0 }));
      rig.clock.settle();
      const refused = streams.flatMap((stream, place) => (stream?.refusal?.code === 'busy' ? [place] : []));
      expect([refused, accounts.map(({ watches }) => watches)]).toEqual([
        [0, 1, 5, 7],
        [2, 2],
      ]);
    },
  );

  it('does not count as a request in flight', () => {
    const rig = new HubRig({ requestsPerConnectionMax: 2 });
    const client = rig.connect();
    const streams = times(5, () => client.watch(prefix(''), { 1: 0 }));
    client.request({ type: 'status' });
    rig.clock.settle();
    expect([streams.at(-1)?.of().start, client.replies[0]?.type]).toEqual([0, 'status']);
  });

  it.each([
    ['no credit', prefix(''), [1], 0, 'bad-request'],
    ['no group', prefix(''), [], 1, 'bad-request'],
    ['a group twice', prefix(''), [1, 1], 1, 'bad-request'],
    ['the metadata group', prefix(''), [0], 1, 'bad-request'],
    ['an unknown group', prefix(''), [3], 1, 'wrong-group'],
    ['a key of another group', { type: 'key', key: keyIn(layoutOf(2), 2) } as const, [1], 1, 'wrong-group'],
    ['an empty key', key(''), [1], 1, 'bad-request'],
    ['a long prefix', prefix('x'.repeat(1025)), [1], 1, 'too-large'],
  ])('is refused for %s', (_, target, groups, credit, code) => {
    const rig = new HubRig({}, 2);
    const client = rig.connect();
    client.request({ type: 'watch', target, groups: groups.map((group) => ({ group, from: 0 })) }, credit);
    rig.clock.settle();
    expect(client.replies).toMatchObject([{ type: 'refused', code }]);
  });
});

describe('a cut', () => {
  it('ends the watches of the earlier count before they get a later change', () => {
    const rig = new HubRig();
    const client = rig.connect();
    const [live, starting] = [client.watch(prefix(''), { 1: 0 }), client.watch(prefix(''), { 1: 1 })];
    rig.clock.settle();
    rig.replica().applied.splits = 1;
    rig.put('later');
    const late = client.watch(prefix(''), { 1: 0 });
    rig.clock.advance(10);
    for (const stream of [live, starting, late]) expect([stream.keys, stream.of().end?.type]).toEqual([[], 'moved']);
  });

  it('must precede the watches of the new count', () => {
    const rig = new HubRig();
    const client = rig.connect();
    const early = client.watch(prefix(''), { 1: 0 }, undefined, 1);
    rig.clock.settle();
    rig.replica().applied.splits = 1;
    const served = client.watch(prefix(''), { 1: 0 }, undefined, 1);
    rig.put('later');
    rig.clock.settle();
    expect([early.of().end, served.keys]).toEqual([{ type: 'unavailable' }, ['later']]);
  });
});
