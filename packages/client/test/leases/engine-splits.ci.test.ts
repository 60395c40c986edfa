/** The lease engine against real nodes on a manual clock, while their partitions split. */
import type { KeyLifetime, Layout } from '@kvorum/common';
import { groupOfKey, homeOfLease, keysWith } from '@kvorum/common';
import { addressOf } from '@kvorum/common/internal';
import { describe, expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { names, putWith } from '@kvorum/test-support/core/rig';
import { b, text } from '@kvorum/test-support/core/values';
import type { HeldClaim, Holder, KeptLease } from '../../src/core/index.ts';
import { OWN_WATCHES_MAX } from '../../src/core/leases/claim-waits.ts';
import { describeLease } from '../../src/core/leases/lease-protocol.ts';
import type { ListedLocks } from '../../src/core/leases/lock-listing.ts';
import { breakClaim, listLocks } from '../../src/core/leases/lock-listing.ts';
import { EngineClient, TIMEOUT_MS, TTL_MS } from './engine-client.ts';

const KEYS = names(16);
/** Outlasts a split, also as a timeout. */
const LONG_MS = 60_000;
const idempotency = { key: new Uint8Array(16).fill(1), fingerprint: new Uint8Array(16) };

/** A lock whose group is 2 once one partition has become two. */
const MOVING = KEYS.map(b).find(
  (name) => groupOfKey({ routing: 'tag', groups: [0, 1, 2], formerCounts: [1] } as unknown as Layout, name) === 2,
) as Uint8Array;

function setUp(partitions = 1) {
  const cluster = MemoryCluster.form(1, { partitions });
  const split = (count: number): void => cluster.split(count);
  return { cluster, split, ann: new EngineClient(cluster), ben: new EngineClient(cluster) };
}

function grantWithKeys(client: EngineClient, ttlMs: number, renews: boolean): KeptLease {
  const lease = client.call<KeptLease>((done) => client.engine.grant(ttlMs, renews)(TIMEOUT_MS, done));
  for (const key of KEYS) {
    client.attach(lease.id, groupOfKey(client.core.layout as Layout, b(key)));
    client.submit(putWith(key, { type: 'lease', lease: lease.id }));
  }
  return lease;
}

/** The time that each of the existing keys has left. */
function lifetimesMs(client: EngineClient): number[] {
  return KEYS.flatMap((key) => {
    const { found } = client.submit({ type: 'ttl', key: b(key) }) as { found: KeyLifetime | undefined };
    return found?.expiresInMs ?? [];
  });
}

describe('a lease', () => {
  it('keeps its keys through two splits, and takes them all with it', () => {
    const { cluster, split, ann, ben } = setUp(2);
    const lease = grantWithKeys(ann, TTL_MS, true);
    split(4);
    split(8);
    cluster.run(2 * TTL_MS);
    expect([lease.isHeld, ben.list()]).toEqual([true, [lease.id]]);
    const status = ben.call((done) => ben.engine.procedure(describeLease, lease.id)(TIMEOUT_MS, done));
    expect(status).toMatchObject({ keyCount: KEYS.length });
    expect([ben.revoke(lease.id), lifetimesMs(ben)]).toEqual([true, []]);
    cluster.until(() => !lease.isHeld);
  });

  it('is renewed in all heirs if the home has answered before the split', () => {
    const { cluster, split, ann, ben } = setUp(2);
    const { id } = grantWithKeys(ann, LONG_MS, false);
    cluster.run(LONG_MS / 4);
    ann.loses = 'replies';
    const sentMs = cluster.clock.monotonicMs();
    const renewal = ann.start((done) => ann.engine.renew(id)(LONG_MS, done));
    cluster.run(100);
    split(4);
    ann.loses = 'nothing';
    renewal.wait();
    const found = lifetimesMs(ben);
    expect(found).toHaveLength(KEYS.length);
    expect(Math.min(...found)).toBeGreaterThanOrEqual(sentMs + LONG_MS - cluster.clock.monotonicMs());
  });

  it('is revoked in all heirs if the home has ended before the split', () => {
    const { cluster, split, ann, ben } = setUp(2);
    const { id } = grantWithKeys(ann, LONG_MS, false);
    ann.loses = 'replies';
    const revocation = ann.start<boolean>((done) => ann.engine.revoke(id, LONG_MS, done));
    cluster.run(100);
    split(4);
    ann.loses = 'nothing';
    expect([revocation.wait(), lifetimesMs(ben)]).toEqual([true, []]);
  });

  it('whose home is a child is found by a client that has missed the split', () => {
    const { cluster, split, ann } = setUp();
    ann.loses = 'everything';
    split(2);
    const cy = new EngineClient(cluster);
    const { id } = cy.call<KeptLease>((done) => cy.engine.grant(LONG_MS, false, { home: 2 })(TIMEOUT_MS, done));
    const renewal = ann.start((done) => ann.engine.renew(id)(LONG_MS, done));
    ann.loses = 'nothing';
    expect(renewal.wait()).toBe(LONG_MS);
  });

  it('is granted once for an idempotency key', () => {
    const { split, ann } = setUp();
    const grant = () => ann.call<KeptLease>((done) => ann.engine.grantOnce(LONG_MS, idempotency)(TIMEOUT_MS, done)).id;
    const first = grant();
    split(2);
    expect([grant(), ann.list()]).toEqual([first, [first]]);
  });
});

describe('a lock that moves to a child', () => {
  it('keeps its holder and its queue, and its observers follow it', () => {
    const { cluster, split, ann, ben } = setUp();
    const seen: string[] = [];
    const onHolder = (holder: Holder | undefined): void => void seen.push(holder ? text(holder.value) : 'nobody');
    const claims = ['a', 'b', 'c'].map((value) => ann.claim({ name: MOVING, value: b(value) }));
    const first = claims[0]?.wait();
    ben.engine.observe(MOVING, onHolder, (error) => seen.push(error.code));
    split(2);
    claims.push(ben.claim({ name: MOVING, value: b('d') }));
    cluster.run(2 * TTL_MS);
    expect([first?.lease.isHeld, claims.map(({ isDone }) => isDone)]).toEqual([true, [true, false, false, false]]);
    const tokens = claims.map((claim) => {
      const { token, lease } = claim.wait();
      cluster.run(100);
      expect(ann.revoke(lease.id)).toBe(true);
      return token;
    });
    expect(tokens).toEqual([...new Set(tokens)].sort((one, other) => one - other));
    cluster.until(() => seen.length === 5);
    expect([seen, ann.list()]).toEqual([['a', 'b', 'c', 'd', 'nobody'], []]);
  });

  it('wakes a waiter that follows the lease feed', () => {
    const { cluster, split, ann, ben } = setUp();
    const [held] = [MOVING, b('other')].map((name) => ann.claim({ name, ttlMs: LONG_MS }).wait());
    for (let count = 0; count < OWN_WATCHES_MAX; count += 1) ben.claim({ name: b('other'), ttlMs: LONG_MS });
    cluster.run(100);
    const waiter = ben.claim({ name: MOVING, ttlMs: LONG_MS });
    cluster.run(100);
    split(2);
    ann.revoke((held as HeldClaim).lease.id);
    cluster.run(TTL_MS);
    expect(waiter.isDone).toBe(true);
  });

  it('tells a holder that got it after the split of a break, without a renewal', () => {
    const { cluster, split, ann, ben } = setUp();
    const held = ann.claim({ name: MOVING, ttlMs: LONG_MS }).wait();
    const waiter = ben.claim({ name: MOVING, ttlMs: LONG_MS });
    split(2);
    // The child's revisions get ahead of the home's.
    for (let count = 0; count < 50; count += 1) ann.submit({ type: 'put', key: MOVING, value: MOVING });
    ann.revoke(held.lease.id);
    const { lease } = waiter.wait();
    cluster.run(500);
    expect(ann.call((done) => ann.engine.procedure(breakClaim, lease.id)(TIMEOUT_MS, done))).toBe(true);
    cluster.run(500);
    expect(lease.isHeld).toBe(false);
  });

  it('can be broken after a release has ended only the home of its lease', () => {
    const { cluster, split, ann } = setUp();
    const { lease } = ann.claim({ name: MOVING, ttlMs: LONG_MS }).wait();
    ann.engine.handOver(lease.id);
    split(2);
    const cy = new EngineClient(cluster);
    const revoke = { type: 'lease-revoke', key: b(''), lease: lease.id } as const;
    cy.call((done) => cy.core.submit(revoke, TIMEOUT_MS, done, undefined, addressOf(cluster.layout, 1)));
    const list = () =>
      cy.call<ListedLocks>((done) => cy.engine.procedure(listLocks, keysWith(b('')), 9)(LONG_MS, done));
    expect(list().locks).toHaveLength(1);
    expect(cy.call((done) => cy.engine.procedure(breakClaim, lease.id)(TIMEOUT_MS, done))).toBe(true);
    expect(list().locks).toEqual([]);
  });

  it.each([undefined, idempotency])('gets a lease in the child from a client that missed the split (%#)', (key) => {
    const { split, ann } = setUp();
    ann.loses = 'everything';
    split(2);
    const claim = ann.claim({ name: MOVING, waits: false, idempotency: key });
    ann.loses = 'nothing';
    const { id } = claim.wait().lease;
    expect([homeOfLease(id), ann.list()]).toEqual([2, [id]]);
  });

  it('keeps the place and the whole lease of a waiter with an idempotency key', () => {
    const { cluster, split, ann, ben } = setUp();
    const held = ann.claim({ name: MOVING }).wait();
    const waiter = ben.claim({ name: MOVING, idempotency });
    cluster.run(100);
    const later = ann.claim({ name: MOVING });
    split(2);
    cluster.run(2 * TTL_MS);
    ann.revoke(held.lease.id);
    const { lease } = waiter.wait();
    cluster.run(lease.heldUntilMs - cluster.clock.monotonicMs());
    expect([homeOfLease(lease.id), later.isDone]).toEqual([1, false]);
    expect(ben.call((done) => ben.engine.renew(lease.id)(TIMEOUT_MS, done))).toBe(TTL_MS);
  });
});
