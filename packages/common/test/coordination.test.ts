/** Lease ids, the tag rule, and the argument checks of transactions, leases and locks. */
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { command, fixed } from '@kvorum/test-support/core/arbitraries';
import type { AtomicCommand, Command, Layout, Routing, TransactionOperation } from '../src/index.ts';
import {
  commandBytes,
  crossPartition,
  defaultLimits,
  drawLeaseId,
  encodeCommands,
  encodeUtf8 as b,
  formatLeaseId,
  groupOfKey,
  groupsOfPrefix,
  homeOfLease,
  NO_EXPIRY,
  NO_KEY,
  operationProblem,
  parseLeaseId,
  PARTITIONS_MAX,
  sharePartition,
  tagProblem,
} from '../src/index.ts';
import { dataGroups, definitionOf } from '../src/internal.ts';

const layoutOf = (partitions: number, routing: Routing = 'tag') => ({
  routing,
  groups: Array.from({ length: partitions + 1 }, (_, id) => ({ id, members: [1], protocol: 'raft' })),
});
const key = b('k');
const atomic = (...operations: TransactionOperation[]): AtomicCommand => ({
  type: 'atomic',
  key,
  checks: [],
  operations,
});

describe('a lease id', () => {
  it('encodes its home partition and round-trips through text', () => {
    const word = fc.oneof(fc.nat(2 ** 32 - 1), fc.constantFrom(0, 2 ** 32 - 1));
    const property = fc.property(word, fc.integer({ min: 1, max: PARTITIONS_MAX }), (bits, home) => {
      const lease = drawLeaseId({ nextUint32: () => bits }, home);
      expect(homeOfLease(lease)).toBe(home);
      expect(parseLeaseId(formatLeaseId(lease))).toBe(lease);
    });
    fc.assert(property, fixed);
  });

  it.each(['', '400', '00000000000000', 'ffffffffffffff', '0x000000000400', '0000000000400 ', '000000000000400'])(
    'cannot be parsed from "%s"',
    (text) => expect(parseLeaseId(text)).toBeUndefined(),
  );
});

describe('the tag rule', () => {
  const name = fc.string({ unit: fc.constantFrom('{', '}', 'a', 'b'), maxLength: 6 }).map(b);
  const routing = fc.constantFrom<Routing>('tag', 'key');

  it('accepts only keys of one group, and finds every key of a prefix', () => {
    const property = fc.property(routing, name, name, (mode, one, other) => {
      const layout = layoutOf(64, mode);
      expect(sharePartition(layout, one, other) && groupOfKey(layout, one) !== groupOfKey(layout, other)).toBe(false);
      expect(groupsOfPrefix(layout, one)).toContain(groupOfKey(layout, Uint8Array.of(...one, ...other)));
    });
    fc.assert(property, { ...fixed, numRuns: runsOf(2000) });
    expect(groupsOfPrefix(layoutOf(64), b('a{b}'))).toHaveLength(1);
  });

  it('refuses untagged keys that share a partition by chance, unless there is only one partition', () => {
    const layout = layoutOf(2);
    const lucky = ['a', 'b', 'c', 'd', 'e', 'f']
      .map(b)
      .find((each) => groupOfKey(layout, each) === groupOfKey(layout, key));
    const transaction = atomic({ type: 'get', key: lucky as Uint8Array });
    expect(tagProblem(layout, transaction)?.code).toBe('cross-partition');
    expect(tagProblem(layoutOf(1), transaction)).toBeUndefined();
  });

  it('accepts the keys k and {k}/n together, unless the cluster routes by whole keys', () => {
    const transaction = atomic({ type: 'get', key: b('{k}/n') });
    expect(tagProblem(layoutOf(3), transaction)).toBeUndefined();
    expect(tagProblem(layoutOf(3, 'key'), transaction)?.message).toMatch(/"k" and "\{k\}\/n".*routes by whole keys/);
  });

  it('keeps its error message within 1,024 bytes for long keys, and escapes control characters', () => {
    const long = new Uint8Array(1024).fill(0xff);
    for (const mode of ['tag', 'key'] as const)
      expect(b(crossPartition(layoutOf(3, mode), long, long).message).length).toBeLessThanOrEqual(1024);
    expect(crossPartition(layoutOf(3), b('é'), b('\u001b')).message).toContain('"é" and "\\x1b"');
  });
});

it("a command's weight covers its encoding", () => {
  const property = fc.property(command, (each) => {
    expect(encodeCommands([{ sequence: 0, command: each }]).bytes.length).toBeLessThanOrEqual(commandBytes(each));
  });
  fc.assert(property, fixed);
});

describe('the arguments of a command', () => {
  const withTtl = (ttlMs: number): Command => atomic({ type: 'touch', key, expiry: { type: 'ttl', ttlMs } });
  const puts = (count: number, bytes: number): Command =>
    atomic(
      ...Array<TransactionOperation>(count).fill({ type: 'put', key, value: new Uint8Array(bytes), expiry: NO_EXPIRY }),
    );
  const lock = {
    type: 'lock',
    key,
    lease: 1024,
    ttlMs: 1000,
    permits: 1000,
    value: new Uint8Array(1024),
    waits: true,
  } as const;
  const grant = { type: 'lease-grant', key: NO_KEY, lease: 1024, ttlMs: 1000, remainingMs: 1000 } as const;

  it('may reach their limits', () => {
    for (const each of [withTtl(1), puts(1000, 1000), puts(1, 2 ** 20), lock, grant])
      expect(operationProblem(each, defaultLimits)).toBeUndefined();
  });

  it.each([0, -1, 100.5, NaN, Infinity, 2 ** 50])('are refused with a TTL of %d', (ttlMs) => {
    expect(operationProblem(withTtl(ttlMs), defaultLimits)?.code).toBe('bad-request');
  });

  it.each<[RegExp, Command]>([
    [/1001 operations/, puts(1001, 0)],
    [/1001 checks/, { ...atomic(), checks: Array(1001).fill({ type: 'exists', key }) }],
    [/transaction has 2097154 bytes/, puts(2, 2 ** 20)],
    [/value has 1048577 bytes/, puts(1, 2 ** 20 + 1)],
    [/key is empty/, atomic({ type: 'get', key }, { type: 'get', key: NO_KEY })],
    [/min 2 is above max 1/, atomic({ type: 'add', key, delta: 1n, min: 2n, max: 1n, expiry: NO_EXPIRY })],
    [/64-bit/, atomic({ type: 'add', key, delta: 1n, max: 2n ** 63n, expiry: NO_EXPIRY })],
    [/fencing token/, { ...atomic(), checks: [{ type: 'lock', key, token: 0 }] }],
    [/name is empty/, { ...lock, key: NO_KEY }],
    [/permits/, { ...lock, permits: 0 }],
    [/lock's value has 1025/, { ...lock, value: new Uint8Array(1025) }],
    [/lease's TTL/, { ...lock, ttlMs: 999 }],
    [/remaining time/, { ...grant, remainingMs: 1001 }],
    [/not a lease id/, { ...grant, lease: 0 }],
    [/takes no key/, { type: 'lease-revoke', key, lease: 1024 }],
    [/1001 leases/, { type: 'lease-renew', key: NO_KEY, leases: Array<number>(1001).fill(1024) }],
    [/revision of a fence/, { type: 'fence', key: NO_KEY, after: 2 ** 52 + 1, force: true }],
  ])('are refused with %s', (message, each) => {
    expect(operationProblem(each, defaultLimits)?.message).toMatch(message);
  });

  it("allow a claim only in its lease's home, or in a group that splits have made of that home", () => {
    const layout = { ...layoutOf(8), formerCounts: [2, 4] } as Layout;
    const groupsFor = (home: number): number[] => {
      const claim = { ...lock, lease: drawLeaseId({ nextUint32: () => 1 }, home) };
      const problemIn = (group: number) =>
        definitionOf('lock').targetProblem?.(claim, { group, layout, revisionMax: 0 });
      return dataGroups(layout).filter((group) => problemIn(group) === undefined);
    };
    expect([2, 3, 5, 9].map(groupsFor)).toEqual([[2, 4, 6, 8], [3, 7], [5], []]);
  });
});
