/** The lease engine against real nodes on a manual clock: renewal, loss, parts, withdrawal and principals. */
import type { LeaseStatus } from '@kvorum/common';
import { defaultSettings, groupOfKey, homeOfLease, KvorumError, LEASES_PER_COMMAND_MAX, NO_KEY } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { create, formSecured, manage, token } from '@kvorum/test-support/core/secured-cluster';
import { b } from '@kvorum/test-support/core/values';
import type { HeldClaim, Holder, KeptLease } from '../../src/core/index.ts';
import { describeLease } from '../../src/core/leases/lease-protocol.ts';
import { EngineClient, TIMEOUT_MS, TTL_MS } from './engine-client.ts';

function setUp(partitions = 2) {
  const cluster = MemoryCluster.form(3, { partitions });
  return { cluster, ann: new EngineClient(cluster), ben: new EngineClient(cluster), cy: new EngineClient(cluster) };
}

const withCode = (code: string): Error => expect.objectContaining({ code }) as Error;
/** Of two groups, the one that is not the lease's home. */
const awayOf = ({ id }: KeptLease): number => 3 - homeOfLease(id);

function revokePart(client: EngineClient, lease: number, group: number): void {
  client.submit({ type: 'lease-revoke', key: NO_KEY, lease }, group);
}

/** 0 if the part is gone. */
function remainingMsAway(client: EngineClient, lease: KeptLease): number {
  const grant = { type: 'lease-grant', key: NO_KEY, lease: lease.id, ttlMs: lease.ttlMs, remainingMs: 0 } as const;
  return (client.submit(grant, awayOf(lease)) as { result: LeaseStatus }).result.remainingMs;
}

describe('renewal', () => {
  it('renews many leases with few commands, three times per TTL', { tags: 'release' }, () => {
    const { cluster, ann } = setUp(1);
    const grants = Array.from({ length: LEASES_PER_COMMAND_MAX + 1 }, () =>
      ann.start<KeptLease>((done) => ann.engine.grant(1200, true)(TIMEOUT_MS, done)),
    );
    const leases = grants.map((grant) => grant.wait());
    ann.submitted.length = 0;
    cluster.run(1200);
    expect(ann.types).toEqual(Array(2 * 3).fill('lease-renew'));
    expect(leases.filter(({ isHeld }) => !isHeld)).toEqual([]);
    expect(ann.list()).toHaveLength(leases.length);
  });

  it('keeps a lease across a leader kill', () => {
    const { cluster, ann } = setUp(1);
    const lease = ann.grant();
    cluster.kill(ann.core.leaderOf(1));
    cluster.run(2 * TTL_MS);
    expect([lease.isHeld, ann.list()]).toEqual([true, [lease.id]]);
  });

  it('expires a lease locally at 90 % of its TTL from sending, if no renewal is answered', () => {
    const { cluster, ann, ben } = setUp();
    const sentMs = cluster.clock.monotonicMs();
    const lease = ann.grant();
    expect(cluster.clock.monotonicMs()).toBeGreaterThan(sentMs);
    expect(lease.heldUntilMs).toBe(sentMs + 0.9 * TTL_MS);
    const ends: [string, number][] = [];
    lease.onEnd(({ code }) => ends.push([code, cluster.clock.monotonicMs()]));
    ann.loses = 'everything';
    cluster.until(() => ends.length > 0);
    expect(ends).toEqual([['lease-expired', sentMs + 0.9 * TTL_MS]]);
    expect(ben.list()).toEqual([lease.id]);
    cluster.run(TTL_MS / 2);
    expect(ben.list()).toEqual([]);
  });

  it.each(['everything', 'replies'] as const)('returns a fresh lease after a grant that lost %s for long', (loses) => {
    const { cluster, ann } = setUp(1);
    ann.grant();
    ann.loses = loses;
    const grant = ann.start<KeptLease>((done) => ann.engine.grant(TTL_MS, true)(Infinity, done));
    cluster.run(1.5 * TTL_MS);
    ann.loses = 'nothing';
    expect(grant.wait().heldUntilMs).toBeGreaterThan(cluster.clock.monotonicMs() + TTL_MS / 2);
  });

  it('lets another client keep a lease by its id, and does not revoke that on close', () => {
    const { cluster, ann, ben, cy } = setUp();
    const { id } = ann.grant(false);
    const owned = ann.grant();
    ann.call<void>((done) => ann.engine.close(done));
    const kept = ben.call<KeptLease>((done) => ben.engine.keep(id)(TIMEOUT_MS, done));
    cluster.run(2 * TTL_MS);
    ben.call<void>((done) => ben.engine.close(done));
    expect([owned.endReason?.code, kept.endReason?.code]).toEqual(['closed', 'closed']);
    expect(cy.list()).toEqual([id]);
  });
});

describe('parts', () => {
  it('renews and revokes a part that another client has added', { tags: 'release' }, () => {
    const { cluster, ann, ben } = setUp();
    const lease = ann.grant();
    ben.attach(lease.id, awayOf(lease));
    cluster.run(2 * TTL_MS);
    expect(remainingMsAway(ben, lease)).toBeGreaterThan(TTL_MS / 2);
    expect(ben.revoke(lease.id)).toBe(true);
    expect(remainingMsAway(ben, lease)).toBe(0);
    cluster.run(TTL_MS / 2);
    expect(lease.endReason?.code).toBe('lease-expired');
  });

  it('extends a new part by a renewal that arrived just before it was linked', () => {
    const { cluster, ann, ben } = setUp();
    const lease = ann.grant(false);
    cluster.run(TTL_MS / 2);
    const renewal = { type: 'lease-renew', key: NO_KEY, leases: [lease.id] } as const;
    ben.beforeSubmit = (operation) => {
      if (operation.type !== 'lease-link' || operation.part === undefined) return;
      ben.core.submit(renewal, TIMEOUT_MS, () => undefined, undefined, { group: homeOfLease(lease.id), splits: 0 });
    };
    ben.attach(lease.id, awayOf(lease));
    expect(remainingMsAway(ben, lease)).toBeGreaterThan(0.9 * TTL_MS);
  });

  it('extends a part by an earlier renewal even if the client that linked it has died', () => {
    const { cluster, ann, ben, cy } = setUp();
    const lease = ann.grant(false);
    const { id, ttlMs } = lease;
    const [home, group] = [homeOfLease(id), awayOf(lease)];
    const grant = { type: 'lease-grant', key: NO_KEY, lease: id, ttlMs, remainingMs: ttlMs } as const;
    const { grantedAt } = (ben.submit(grant, group) as { result: LeaseStatus }).result;
    cluster.run(TTL_MS / 2);
    ann.submit({ type: 'lease-renew', key: NO_KEY, leases: [id] }, home);
    ben.submit({ type: 'lease-link', key: NO_KEY, lease: id, part: { group, grantedAt } }, home);
    cy.attach(id, group);
    expect(remainingMsAway(cy, lease)).toBeGreaterThan(0.9 * TTL_MS);
  });

  it.each(['is gone', 'was created again'])('loses the whole lease if a part %s', (how) => {
    const { cluster, ann, ben } = setUp();
    const lease = ann.grant();
    const { id, ttlMs } = lease;
    ann.attach(id, awayOf(lease));
    revokePart(ben, id, awayOf(lease));
    if (how !== 'is gone')
      ben.submit({ type: 'lease-grant', key: NO_KEY, lease: id, ttlMs, remainingMs: ttlMs }, awayOf(lease));
    cluster.run(TTL_MS / 2);
    expect(lease.endReason?.code).toBe('lease-expired');
    expect(ben.list()).toEqual([]);
  });
});

describe('claims', () => {
  it('waits without polling, and hands over with one command', () => {
    const { cluster, ann, ben } = setUp();
    const held = ann.claim().wait();
    const next = ben.claim();
    cluster.run(3 * TTL_MS);
    expect(next.isDone).toBe(false);
    ann.revoke(held.lease.id);
    expect(next.wait().token).toBeGreaterThan(held.token);
    expect(ann.types.filter((type) => type !== 'lease-renew')).toEqual(['lock', 'lease-revoke']);
    expect(ben.types.filter((type) => type !== 'lease-renew')).toEqual(['lock']);
  });

  it.each(['times out', 'is stopped'])('withdraws a claim that %s while its reply is lost', (how) => {
    const { cluster, ann, ben } = setUp(1);
    ann.revoke(ann.grant().id);
    ann.loses = 'replies';
    const spec = { name: b('job'), ttlMs: 600_000, permits: 1, value: b(''), waits: true };
    let stop = (_reason: KvorumError): void => undefined;
    const claim = ann.start<HeldClaim | undefined>((done) => (stop = ann.engine.claim(spec)(500, done)));
    cluster.run(200);
    expect(ben.list()).toHaveLength(1);
    ann.loses = 'everything';
    if (how === 'is stopped') stop(new KvorumError('cancelled', 'stopped'));
    expect(() => claim.wait()).toThrow(withCode(how === 'is stopped' ? 'cancelled' : 'timeout'));
    cluster.run(2000);
    ann.loses = 'nothing';
    cluster.run(3000);
    expect(ben.list()).toEqual([]);
  });

  it('queues again after its claim has expired, and never returns the expired one', () => {
    const { cluster, ann, ben, cy } = setUp();
    const held = ann.claim().wait();
    const second = ben.claim();
    cluster.run(100);
    const third = cy.claim();
    cluster.run(100);
    ben.loses = 'everything';
    ann.revoke(held.lease.id);
    const overtaker = third.wait();
    ben.loses = 'nothing';
    cluster.run(TTL_MS);
    expect(second.isDone).toBe(false);
    cy.revoke(overtaker.lease.id);
    expect(second.wait().token).toBeGreaterThan(overtaker.token);
    expect(second.wait().lease.isHeld).toBe(true);
  });

  it('keeps its place through an outage that is longer than its TTL', () => {
    const { cluster, ann, ben } = setUp(1);
    const held = ann.claim({ ttlMs: 600_000 }).wait();
    const next = ben.claim();
    cluster.run(500);
    cluster.kill(1, 2, 3);
    cluster.run(2 * TTL_MS);
    for (const port of [1, 2, 3]) cluster.start(port);
    cluster.run(2 * TTL_MS);
    ann.revoke(held.lease.id);
    expect(next.wait().lease.isHeld).toBe(true);
    expect(ben.types.filter((type) => type === 'lock')).toHaveLength(1);
  });

  it('reads the state if no replica has the change that granted the lock', () => {
    const { cluster, ann, ben, cy } = setUp(1);
    const held = ann.claim().wait();
    const next = ben.claim({ ttlMs: 600_000 });
    const holders: (Holder | undefined)[] = [];
    cy.engine.observe(
      b('job'),
      (holder) => holders.push(holder),
      () => undefined,
    );
    cluster.run(200);
    ben.loses = cy.loses = 'everything';
    ann.revoke(held.lease.id);
    cluster.run(TIMEOUT_MS);
    cluster.kill(1, 2, 3);
    for (const port of [1, 2, 3]) cluster.start(port);
    ben.loses = cy.loses = 'nothing';
    const { token } = next.wait();
    expect(ben.types).toEqual(['lock', 'lock-state']);
    cluster.until(() => holders.length === 2);
    expect(holders).toMatchObject([{ token: held.token }, { token }]);
  });

  it('gets the lock although no replica has room for its watch', () => {
    const settings = { ...defaultSettings, limits: { ...defaultSettings.limits, watchesPerNodeMax: 1 } };
    const cluster = MemoryCluster.form(1, { partitions: 1, settings });
    const [ann, ben] = [new EngineClient(cluster), new EngineClient(cluster)];
    const held = ann.claim().wait();
    ann.engine.observe(
      b('other'),
      () => undefined,
      () => undefined,
    );
    cluster.run(200);
    const next = ben.claim();
    cluster.run(200);
    ann.revoke(held.lease.id);
    expect(next.wait().token).toBeGreaterThan(held.token);
  });

  it('queues again after a fence, with a higher token', () => {
    const { cluster, ann, ben } = setUp();
    const held = ann.claim().wait();
    const next = ben.claim();
    cluster.run(200);
    ann.submit({ type: 'fence', key: NO_KEY, after: 0, force: true }, groupOfKey(cluster.layout, b('job')));
    expect(next.wait().token).toBeGreaterThan(2 ** 32);
    cluster.run(TTL_MS / 2);
    expect(held.lease.isHeld).toBe(false);
  });
});

it('confines leases to their principal, and locks to its prefixes', () => {
  const cluster = formSecured();
  manage(cluster, 1, create('ann', 'writer', { prefixes: [b('ann/')] }), create('ben', 'writer'));
  cluster.run(1000);
  const [ann, ben] = [new EngineClient(cluster, token('ann')), new EngineClient(cluster, token('ben'))];
  const { id } = ann.claim({ name: b('ann/job') }).wait().lease;
  expect(() => ann.claim({ name: b('ben/job') }).wait()).toThrow(withCode('forbidden'));
  expect(() => ben.revoke(id)).toThrow(withCode('forbidden'));
  expect(() => ben.call((done) => ben.engine.renew(id)(TIMEOUT_MS, done))).toThrow(withCode('forbidden'));
  expect(() => ben.call((done) => ben.engine.procedure(describeLease, id)(TIMEOUT_MS, done))).toThrow(
    withCode('forbidden'),
  );
  cluster.run(2 * TTL_MS);
  expect([ann.list(), ben.list()]).toEqual([[id], []]);
});
