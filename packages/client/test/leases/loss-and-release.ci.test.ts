/** The lease engine on a manual clock: pushed losses, releases that outlast an outage, and bursts. */
import { defaultSettings, KvorumError } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { describe, expect, it, vi } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { create, formSecured, manage, token } from '@kvorum/test-support/core/secured-cluster';
import { b } from '@kvorum/test-support/core/values';
import type { Holder, KeptLease } from '../../src/core/index.ts';
import { OWN_WATCHES_MAX } from '../../src/core/leases/claim-waits.ts';
import { SHARING } from '../../src/core/leases/lease-feed.ts';
import { Pacer } from '../../src/core/steps/pacer.ts';
import { REQUESTS_PER_GROUP_MAX } from '../../src/core/procedures/requests.ts';
import { EngineClient, TIMEOUT_MS, TTL_MS } from './engine-client.ts';

/** No renewal falls within a test. */
const LONG_MS = 86_400_000;
const AT_ONCE_MS = 200;

function setUp(options: Parameters<typeof MemoryCluster.form>[1] = {}) {
  const cluster = MemoryCluster.form(1, { partitions: 1, ...options });
  return { cluster, ann: new EngineClient(cluster), ben: new EngineClient(cluster) };
}

function withWatchLimit(limit: 'watchesPerConnectionMax' | 'watchesPerNodeMax', value: number) {
  return { settings: { ...defaultSettings, limits: { ...defaultSettings.limits, [limit]: value } } };
}

function startGrants(client: EngineClient, count: number) {
  return Array.from({ length: count }, () =>
    client.start<KeptLease>((done) => client.engine.grant(LONG_MS, true)(TIMEOUT_MS, done)),
  );
}

const grantMany = (client: EngineClient, count: number) => startGrants(client, count).map((each) => each.wait());
const grantOne = (client: EngineClient) => grantMany(client, 1)[0] as KeptLease;
const ended = (leases: KeptLease[]) => leases.filter(({ isHeld }) => !isHeld);

describe('a holder', () => {
  it.each([
    ['a lease', grantOne],
    ['a mutex', (client: EngineClient) => client.claim({ ttlMs: LONG_MS }).wait().lease],
    ['a semaphore', (client: EngineClient) => client.claim({ ttlMs: LONG_MS, permits: 3 }).wait().lease],
  ])('learns at once that %s was revoked, even before it has subscribed', (_what, hold) => {
    const { cluster, ann, ben } = setUp();
    for (const afterMs of [0, 1000]) {
      const lease = hold(ann);
      cluster.run(afterMs);
      ben.revoke(lease.id);
      cluster.run(AT_ONCE_MS);
      expect(lease.endReason?.code).toBe('lease-expired');
    }
    expect(ann.types).not.toContain('lease-renew');
  });

  it('learns at once of the revocation of a lease that it keeps by id', () => {
    const { cluster, ann, ben } = setUp();
    const { id } = grantOne(ben);
    const kept = ann.call<KeptLease>((done) => ann.engine.keep(id)(TIMEOUT_MS, done));
    ben.revoke(id);
    cluster.run(AT_ONCE_MS);
    expect(kept.isHeld).toBe(false);
  });

  it('needs one watch for many leases, and loses only the revoked ones as their number falls', () => {
    const { cluster, ann, ben } = setUp(withWatchLimit('watchesPerNodeMax', SHARING.until));
    const leases = grantMany(ann, SHARING.above + 1);
    for (const [place, { id }] of leases.entries()) {
      ben.revoke(id);
      cluster.run(AT_ONCE_MS);
      expect(ended(leases)).toEqual(leases.slice(0, place + 1));
    }
  });

  it.each([2, SHARING.above + 1])('of %i leases learns of a revocation that no replica remembers', (count) => {
    const { cluster, ann, ben } = setUp();
    const leases = grantMany(ann, count);
    cluster.run(AT_ONCE_MS);
    ann.loses = 'everything';
    ben.revoke((leases[0] as KeptLease).id);
    cluster.run(TIMEOUT_MS);
    cluster.kill(1);
    cluster.start(1);
    ann.loses = 'nothing';
    cluster.run(2 * TIMEOUT_MS);
    expect(ended(leases)).toEqual(leases.slice(0, 1));
  });

  it('learns at once of a revocation with a token that is limited to a prefix', () => {
    const cluster = formSecured();
    manage(cluster, 1, create('ann', 'writer', { prefixes: [b('ann/')] }));
    cluster.run(1000);
    const [ann, twin] = [new EngineClient(cluster, token('ann')), new EngineClient(cluster, token('ann'))];
    const lease = grantOne(ann);
    twin.revoke(lease.id);
    cluster.run(AT_ONCE_MS);
    expect(lease.isHeld).toBe(false);
  });

  it("leaves the connection's whole limit of watches to the application", () => {
    const { cluster, ann } = setUp(withWatchLimit('watchesPerConnectionMax', 1));
    grantOne(ann);
    cluster.run(AT_ONCE_MS);
    const onEnd = vi.fn();
    ann.engine.observe(b('job'), () => undefined, onEnd);
    cluster.run(AT_ONCE_MS);
    expect(onEnd).not.toHaveBeenCalled();
  });
});

describe('after an outage of several TTLs', () => {
  function outage(cluster: MemoryCluster, during: () => void): void {
    cluster.kill(1);
    cluster.run(TTL_MS);
    during();
    cluster.run(3 * TTL_MS);
    cluster.start(1);
  }

  it('a leader that has resigned is not reported, and the next one leads at once', () => {
    const { cluster, ann, ben } = setUp();
    const first = ann.claim().wait();
    const observed: (number | undefined)[] = [];
    const state = ann.start<{ holders: readonly Holder[] }>((done) =>
      outage(cluster, () => {
        // The reads are sent ahead of the release.
        ann.engine.lockState(b('job'))(Infinity, done);
        ann.engine.observe(b('job'), (holder) => observed.push(holder?.token), vi.fn());
        ann.call<void>((discarded) => ann.engine.discard(first.lease, discarded));
      }),
    );
    expect(state.wait().holders).toEqual([]);
    expect(ben.claim({ waits: false }).wait().token).toBeGreaterThan(first.token);
    expect(observed).not.toContain(first.token);
  });

  it('a revocation by id that has timed out takes effect', () => {
    const { cluster, ann, ben } = setUp();
    const { id } = grantOne(ann);
    outage(cluster, () => expect(() => ben.revoke(id)).toThrow(expect.objectContaining({ outcome: 'unknown' })));
    cluster.run(TTL_MS);
    expect(ann.list()).toEqual([]);
  });
});

it('renews a claim that gets the lock just before it would lapse', () => {
  const { cluster, ann, ben } = setUp();
  const held = ann.claim().wait();
  const submit = ben.core.submit.bind(ben.core);
  const delaysRenewals = vi
    .spyOn(ben.core, 'submit')
    .mockImplementation((operation, timeoutMs, done, ...rest) =>
      submit(operation, timeoutMs, operation.type === 'lease-renew' ? vi.fn() : done, ...rest),
    );
  const next = ben.claim();
  cluster.run(0.7 * TTL_MS);
  delaysRenewals.mockRestore();
  ann.revoke(held.lease.id);
  expect(next.wait().lease.heldUntilMs).toBeGreaterThan(cluster.clock.monotonicMs() + TTL_MS / 2);
});

describe('a burst', () => {
  it('has as many requests in flight as with twelve partitions, and no more', () => {
    const { ann } = setUp();
    const grants = startGrants(ann, 12 * REQUESTS_PER_GROUP_MAX + 10);
    expect(ann.submitted).toHaveLength(12 * REQUESTS_PER_GROUP_MAX);
    expect(ended(grants.map((each) => each.wait()))).toEqual([]);
  });

  it.each([
    ['share a watch', {}, false],
    ['share a watch across a restart', {}, true],
    ['poll if their watches are refused', withWatchLimit('watchesPerConnectionMax', 8), false],
  ])('of waiters %s, and each gets the lock in turn', (_how, options, restarts) => {
    const { cluster, ann, ben } = setUp(options);
    const hasFeed = !('settings' in options);
    const spec = { ttlMs: LONG_MS, permits: 50 };
    const holders = Array.from({ length: spec.permits }, () => ben.claim(spec)).map((each) => each.wait());
    const subscribe = vi.spyOn(ann.core.watches, 'subscribe');
    const waiters = Array.from({ length: OWN_WATCHES_MAX + 2 * SHARING.above }, () => ann.claim(spec));
    cluster.run(AT_ONCE_MS);
    if (hasFeed) expect(subscribe).toHaveBeenCalledTimes(OWN_WATCHES_MAX + 1);
    if (restarts) {
      cluster.kill(1);
      cluster.start(1);
    }
    for (const { lease } of holders) ben.revoke(lease.id);
    for (const [place, waiter] of waiters.entries()) {
      const { lease } = waiter.wait();
      expect(waiters[place + spec.permits]?.isDone).not.toBe(true);
      ann.revoke(lease.id);
    }
    expect(ann.types.filter((type) => type === 'lock')).toHaveLength(waiters.length);
  });

  it.each([
    ['strict', 'succeed', ['done', 'done', 'timeout', 'timeout']],
    ['patient', 'succeed', ['done', 'done', 'done', 'done']],
    ['patient', 'fail', ['unavailable', 'unavailable', 'timeout', 'timeout']],
  ] as const)('behind a %s pacer whose actions %s ends as %j', (timing, result, expected) => {
    const clock = new ManualClock();
    const action = new Pacer(clock, 1).pace<string>(
      (_timeoutMs, done) =>
        clock.setTimer(60, () => done(result === 'succeed' ? 'done' : new KvorumError('unavailable', ''))),
      timing,
    );
    const outcomes: string[] = [];
    for (const place of expected.keys())
      action(100, (outcome) => (outcomes[place] = typeof outcome === 'string' ? outcome : outcome.code));
    for (let step = 0; step < 30; step += 1) clock.advance(10);
    expect(outcomes).toEqual(expected);
  });
});
