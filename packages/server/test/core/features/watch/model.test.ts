/** Seeded runs of the ring, the range tree and the hub against plain lists. */
import type { Change, GroupId, KeyRange, WatchTarget } from '@kvorum/common';
import { encodeChanges, groupOfKey, keysWith, Writer } from '@kvorum/common';
import { Noise } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { ChangeRing } from '../../../../src/core/features/watch/change-ring.ts';
import { RangeTree } from '../../../../src/core/features/watch/range-tree.ts';
import { HubRig, report } from './hub-rig.ts';
import type { Stream, WireClient } from './wire-client.ts';

const SEEDS = Array.from({ length: runsOf(40) }, (_, seed) => seed);

const pick = <T>(noise: Noise, items: readonly T[]): T => items[noise.below(items.length)] as T;
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** Few distinct keys, many of which are prefixes of others. */
function anyKey(noise: Noise, lengthMin = 1): Uint8Array {
  return Uint8Array.from({ length: lengthMin + noise.below(2) }, () => pick(noise, [0, 1, 255]));
}

function anyRange(noise: Noise): KeyRange {
  return noise.below(2) === 0 ? keysWith(anyKey(noise, 0)) : { start: anyKey(noise, 0), end: anyKey(noise) };
}

function anyTarget(noise: Noise): WatchTarget {
  const kind = noise.below(4);
  if (kind === 0) return { type: 'key', key: anyKey(noise) };
  if (kind === 1) return { type: 'lock', name: anyKey(noise), token: pick(noise, [undefined, 1, 2]) };
  return { type: 'range', ...anyRange(noise) };
}

function anyChange(noise: Noise, revision: number): Change {
  const [key, value, token] = [anyKey(noise), noise.bytes(noise.below(60)), 1 + noise.below(2)];
  return pick<Change>(noise, [
    { type: 'put', revision, key, value },
    { type: 'put', revision, key, value },
    { type: 'delete', revision, key },
    { type: 'expired', revision, key },
    { type: 'granted', revision, key, token, value },
    { type: 'released', revision, key, token },
  ]);
}

function contains({ start, end }: KeyRange, key: Uint8Array): boolean {
  return Buffer.compare(start, key) <= 0 && (end === undefined || Buffer.compare(key, end) < 0);
}

function isOf(target: WatchTarget, change: Change): boolean {
  if (target.type === 'lock')
    return 'token' in change && hex(change.key) === hex(target.name) && change.token === (target.token ?? change.token);
  if ('token' in change) return false;
  return target.type === 'key' ? hex(change.key) === hex(target.key) : contains(target, change.key);
}

describe('a change ring', () => {
  it('has every change above its floor, through growing, wrapping and trimming', () => {
    for (const seed of SEEDS) {
      const noise = new Noise(seed);
      const ring = new ChangeRing(() => undefined);
      const model: Change[] = [];
      for (let round = 0, revision = 1; round < 12; round += 1) {
        for (let left = noise.below(80); left > 0; left -= 1, revision += noise.below(3)) {
          const change = anyChange(noise, revision);
          model.push(change);
          report(ring, change, noise.below(2) === 0);
        }
        revision += 1;
        const bytesMax = noise.below(20_000);
        ring.trim(bytesMax);
        const writer = new Writer();
        for (let at = ring.positionAfter(ring.floor); at < ring.end; at += 1) ring.write(at, writer);
        const kept = model.filter((change) => change.revision > ring.floor);
        expect(hex(writer.finish()), `seed ${seed}`).toBe(hex(encodeChanges(kept)));
        expect(ring.bytes).toBeLessThanOrEqual(bytesMax);
      }
      ring.trim(0);
      expect([ring.bytes, ring.floor]).toEqual([0, model.at(-1)?.revision]);
    }
  });

  it('is charged once for the whole buffer that its puts keep alive', () => {
    const ring = new ChangeRing(() => undefined);
    const buffer = new ArrayBuffer(1_000_000);
    for (let revision = 1; revision <= 10; revision += 1) {
      const entry = new Uint8Array(buffer, revision, 2);
      ring.put(entry, 0, 1, revision, entry, 1, 2);
    }
    expect(Math.floor(ring.bytes / 10_000)).toBe(100);
  });
});

describe('a range tree', () => {
  it('finds exactly the ranges that contain a key', () => {
    for (const seed of SEEDS) {
      const noise = new Noise(seed);
      const tree = new RangeTree<string>();
      const model = new Map<string, KeyRange>();
      for (let step = 0; step < 100; step += 1) {
        const range = anyRange(noise);
        const name = `${hex(range.start)}-${range.end && hex(range.end)}`;
        if (model.delete(name)) tree.delete(range);
        else {
          model.set(name, range);
          tree.add(range, name);
        }
        const key = anyKey(noise);
        const found: string[] = [];
        tree.eachContaining(Uint8Array.of(9, ...key, 9), 1, key.length + 1, (each) => found.push(each));
        const expected = [...model].filter(([, each]) => contains(each, key)).map(([each]) => each);
        expect(found.sort().join(), `seed ${seed}`).toBe(expected.sort().join());
      }
    }
  });
});

/**
 * Writes, intents, watches, credits, stalls and resets in random order, under limits so small that every path is taken.
 */
class Run {
  readonly rig: HubRig;
  readonly logs = new Map<GroupId, Change[]>([1, 2].map((group) => [group, []]));
  /** The revisions that each group jumped to. */
  readonly resets = new Map<GroupId, number[]>([1, 2].map((group) => [group, []]));
  readonly watches: { client: WireClient; stream: Stream; isCancelled: boolean }[] = [];
  /** The finish of each open intent. */
  readonly #intents: (() => void)[] = [];
  readonly #noise: Noise;
  readonly #clients: readonly WireClient[];

  constructor(seed: number) {
    const noise = new Noise(seed);
    const limits = {
      watchHistoryBytesPerGroupMax: pick(noise, [4000, 1_000_000]),
      watchHistoryBytesPerNodeMax: pick(noise, [30_000, 1_000_000]),
      watchBytesPerTurnMax: pick(noise, [200, 5000, 1_000_000]),
      watchBacklogBytesMax: pick(noise, [100, 100_000]),
    };
    this.#noise = noise;
    this.rig = new HubRig(limits, 2);
    this.#clients = [this.rig.connect(), this.rig.connect()];
  }

  step(): void {
    const noise = this.#noise;
    const group = 1 + noise.below(2);
    const client = pick(noise, this.#clients);
    const watch = this.watches[noise.below(this.watches.length + 1)];
    const dice = noise.below(100);
    if (dice < 8) this.#prepare(group);
    else if (dice < 16) this.#intents.splice(noise.below(this.#intents.length + 1), 1)[0]?.();
    else if (dice < 35) this.#write(group, noise.below(30) === 0 ? 600 : 1 + noise.below(5));
    else if (dice < 50) this.#watch(client);
    else if (dice < 65) watch?.client.grant(watch.stream, 1 + noise.below(2000));
    else if (dice < 68) client.isStalled = true;
    else if (dice < 74) client.drain();
    else if (dice < 75) this.#reset(group);
    else if (dice < 78 && watch !== undefined) {
      watch.client.cancel(watch.stream);
      watch.isCancelled = true;
    } else this.rig.clock.advance(pick(noise, [0, 1, 300]));
  }

  finish(): void {
    for (const finish of this.#intents) finish();
    for (const client of this.#clients) client.drain();
    for (const { client, stream } of this.watches) client.grant(stream);
    this.rig.clock.advance(1100);
  }

  #write(group: GroupId, revisions: number): void {
    const noise = this.#noise;
    const { sink, applied } = this.rig.replica(group);
    let { revision } = applied;
    for (let left = revisions; left > 0; left -= 1) {
      revision += 1 + noise.below(2);
      for (let changes = noise.below(4); changes > 0; changes -= 1) {
        const change = anyChange(noise, revision);
        this.logs.get(group)?.push(change);
        report(sink, change);
      }
    }
    this.rig.advanceTo(revision, group);
  }

  #prepare(group: GroupId): void {
    const noise = this.#noise;
    const revision = this.rig.replica(group).applied.revision + 1;
    const changes = Array.from({ length: noise.below(4) }, () => ({
      key: anyKey(noise),
      value: pick(noise, [undefined, noise.bytes(3)]),
    }));
    const finish = this.rig.prepare(changes, group);
    const isCommitted = noise.below(2) === 0;
    this.#intents.push(() => finish(isCommitted));
    for (const { key, value } of isCommitted ? changes : [])
      this.logs.get(group)?.push(value ? { type: 'put', revision, key, value } : { type: 'delete', revision, key });
  }

  #reset(group: GroupId): void {
    const { sink, applied } = this.rig.replica(group);
    const revision = applied.revision + 10;
    this.resets.get(group)?.push(revision);
    sink.reset(revision, 'snapshot');
    this.rig.advanceTo(revision, group);
  }

  #watch(client: WireClient): void {
    const noise = this.#noise;
    const target = anyTarget(noise);
    const key = target.type === 'key' ? target.key : target.type === 'lock' ? target.name : undefined;
    const groups = key === undefined ? [1, 2] : [groupOfKey(this.rig.layout, key)];
    const from = groups.map((group) => {
      const { revision } = this.rig.replica(group).applied;
      return [group, pick(noise, [undefined, revision, Math.max(0, revision - noise.below(40))])] as const;
    });
    const stream = client.watch(target, Object.fromEntries(from), pick(noise, [1, 500, 100_000]));
    this.watches.push({ client, stream, isCancelled: false });
  }
}

describe('a watch hub', () => {
  it('delivers exactly the changes between the cursors, and reaches the head or ends with a reason', () => {
    const seen = { changes: 0, compacted: 0, atHead: 0 };
    for (const seed of SEEDS) {
      const run = new Run(seed);
      for (let step = 0; step < 150; step += 1) run.step();
      run.finish();
      for (const { stream, isCancelled } of run.watches) {
        for (const [group, { start, cursor = 0, changes, end, ageMs }] of stream.groups) {
          const isCovered = (revision: number): boolean => revision > (start ?? Infinity) && revision <= cursor;
          const expected = run.logs.get(group)?.filter((each) => isCovered(each.revision) && isOf(stream.target, each));
          expect(hex(encodeChanges(changes)), `seed ${seed}`).toBe(hex(encodeChanges(expected ?? [])));
          expect(run.resets.get(group)?.filter(isCovered), `seed ${seed}`).toEqual([]);
          seen.changes += changes.length;
          // An intent can delay a start until it times out.
          if (end?.type === 'unavailable') expect(start, `seed ${seed}`).toBeUndefined();
          else if (end !== undefined) {
            expect(end.type === 'compacted' && end.floor > cursor, `seed ${seed}`).toBe(true);
            seen.compacted += 1;
          } else if (!isCancelled) {
            expect(cursor, `seed ${seed}`).toBe(run.rig.replica(group).applied.revision);
            expect(ageMs).toBeLessThan(600);
            seen.atHead += 1;
          }
        }
      }
    }
    expect(seen.changes).toBeGreaterThan(runsOf(10_000));
    expect(Math.min(seen.compacted, seen.atHead)).toBeGreaterThan(runsOf(100));
  });
});
