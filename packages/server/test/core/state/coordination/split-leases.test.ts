/** What the cuts of a split do to leases and locks, against a model that knows no groups. */
import type { Command, GroupId, LeaseId, Sublease, LeaseStatus, RenewedLease } from '@kvorum/common';
import { groupOfHash, homeOfLease, keyHash, LEASED_BYTES_PER_GROUP_MAX, NO_KEY, withIdempotency } from '@kvorum/common';
import type { Counts } from '@kvorum/common/internal';
import { Noise } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import {
  atomic,
  fence,
  grant,
  guard,
  leased,
  leaseId,
  lock,
  names,
  putAll,
  putWith,
  Rig,
  step,
  VERSION_5,
} from '@kvorum/test-support/core/rig';
import { b } from '@kvorum/test-support/core/values';
import { sampleOf, seedsUpTo } from '@kvorum/test-support/sample';
import { leasesAtCut } from '../../../../src/core/state/heirs/divide-lease.ts';
import { Division } from '../../../../src/core/state/splits/division.ts';
import { LINK_BYTES } from '../../../../src/core/state/leases/lease-table.ts';
import { fateOf } from '../../../../src/core/state/heirs/record-fates.ts';
import { spansOf } from '../../../../src/core/storage/record-span.ts';

const TTL_MS = 10_000;
const PERMITS = 2;

/** One replica of each group. Its methods send what a client would. */
class Groups {
  readonly rigs = new Map<GroupId, Rig>();
  counts: Counts;

  constructor(count: number) {
    this.counts = [count];
    for (let group = 1; group <= count; group += 1) this.#add(group);
  }

  at(group: GroupId): Rig {
    return this.rigs.get(group) as Rig;
  }

  of(key: string): Rig {
    const { counts } = this;
    const hash = keyHash({ routing: 'tag' }, b(key));
    return this.at(groupOfHash(hash, counts.at(-1) as number, counts.slice(0, -1)));
  }

  /** Cuts the parents in a random order, and calls `meanwhile` with each one before its cut. */
  split(factor: number, noise = new Noise(0), meanwhile?: (parent: Rig) => void): void {
    this.counts = [...this.counts, (this.counts.at(-1) as number) * factor];
    for (const parents = [...this.rigs.values()]; parents.length > 0;) {
      const [parent] = parents.splice(noise.below(parents.length), 1) as [Rig];
      meanwhile?.(parent);
      this.#cut(parent);
    }
  }

  put(key: string, lease: LeaseId): void {
    const rig = this.of(key);
    const home = this.at(homeOfLease(lease));
    if (rig !== home) {
      const { remainingMs } = home.run({ type: 'lease-link', key: NO_KEY, lease, part: undefined }) as LeaseStatus;
      const { grantedAt } = rig.run({ ...grant(0, TTL_MS, remainingMs), lease } as Command) as LeaseStatus;
      home.run({ type: 'lease-link', key: NO_KEY, lease, part: { group: rig.group, grantedAt } });
    }
    expect(rig.run(putWith(key, { type: 'lease', lease }))).toMatchObject({ type: 'committed' });
  }

  renew(lease: LeaseId): void {
    const renewIn = (group: GroupId) => {
      const reply = this.at(group).run({ type: 'lease-renew', key: NO_KEY, leases: [lease] });
      return (reply as { leases: readonly RenewedLease[] }).leases[0];
    };
    const { parts } = renewIn(homeOfLease(lease)) as RenewedLease;
    expect(new Set(parts.map(({ group }) => group)).size).toBe(parts.length);
    for (const { group, grantedAt } of parts) expect(renewIn(group)).toEqual({ grantedAt, parts: [] });
  }

  revoke(lease: LeaseId): void {
    const command = { type: 'lease-revoke', key: NO_KEY, lease } as const;
    const { parts } = this.at(homeOfLease(lease)).run(command) as { parts: readonly Sublease[] };
    for (const { group } of parts) this.at(group).run(command);
  }

  list(prefix: string): LeaseId[] {
    const pages = [...this.rigs.values()].map((rig) => rig.run({ type: 'lease-list', key: b(prefix), after: 0 }));
    return pages.flatMap((page) => (page?.type === 'leases' ? page.leases.map(({ lease }) => lease) : []));
  }

  #add(group: GroupId): Rig {
    const rig = Object.assign(new Rig(group), { header: VERSION_5 });
    this.rigs.set(group, rig);
    return rig;
  }

  #cut(parent: Rig): void {
    const division = new Division(parent.group, 'tag', this.counts);
    const stored = parent.flush().storage.snapshot(parent.group).next(Infinity);
    const fates = Array.from(spansOf(stored), (record) => fateOf(record, division));
    for (const group of division.heirs) {
      const heir = this.#add(group);
      const shadow = stored.filter((_, at) => fates[at] === group || fates[at] === 'copied');
      const written = leasesAtCut(parent.state.coordination.tables, { group, division, tallies: new Map() });
      heir.storage.write(group, [...shadow, ...written]);
      heir.restart();
    }
  }
}

interface ModelLease {
  deadlineMs: number;
  /** The namespace, or the name of the lock. */
  readonly name: string;
  readonly token?: number;
}

it.each(sampleOf(seedsUpTo(40), 5))('keeps every lease, key and queue through two splits (seed %i)', (seed) => {
  const noise = new Noise(seed);
  const pick = <Item>(items: readonly Item[]): Item => items[noise.below(items.length)] as Item;
  const groups = new Groups(1 + noise.below(3));
  const [keys, locks] = [names(24), names(4, 'lock/')];
  const leases = new Map<LeaseId, ModelLease>();
  const leaseByKey = new Map<string, LeaseId>();
  const lastTokens = new Map<string, number>();
  let nowMs = 0;
  let drawn = 0;

  const draw = ({ group }: Rig): LeaseId => leaseId((drawn += 1)) + group - 1;
  const create = (): void => {
    const rig = pick([...groups.rigs.values()]);
    const lease = draw(rig);
    const name = pick(['', 'app/']);
    rig.run({ ...grant(0, TTL_MS), key: b(name), lease } as Command);
    leases.set(lease, { deadlineMs: nowMs + TTL_MS, name });
  };
  const claim = (): void => {
    const name = pick(locks);
    const rig = groups.of(name);
    const lease = draw(rig);
    const command = { ...lock(name, 0, { ttlMs: TTL_MS, permits: PERMITS }), lease } as Command;
    const { token } = rig.run(command) as { token: number };
    expect(token).toBeGreaterThan(lastTokens.get(name) ?? 0);
    lastTokens.set(name, token);
    leases.set(lease, { deadlineMs: nowMs + TTL_MS, name, token });
  };
  const put = (lease: LeaseId): void => {
    const key = pick(keys);
    groups.put(key, lease);
    leaseByKey.set(key, lease);
  };
  const renew = (lease: LeaseId): void => {
    groups.renew(lease);
    (leases.get(lease) as ModelLease).deadlineMs = nowMs + TTL_MS;
  };
  const revoke = (lease: LeaseId): void => {
    groups.revoke(lease);
    leases.delete(lease);
  };
  const pass = (elapsedMs: number): void => {
    nowMs += elapsedMs;
    for (const rig of groups.rigs.values()) rig.tick(elapsedMs);
    for (const [id, { deadlineMs }] of leases) if (deadlineMs <= nowMs) leases.delete(id);
  };
  const act = (): void => {
    if (leases.size === 0 || noise.below(3) === 0) pick([create, claim])();
    else pick([put, put, put, renew, renew, revoke, () => pass(noise.below(3000))])(pick([...leases.keys()]));
  };
  const compare = (): void => {
    for (const key of keys) {
      const lease = leaseByKey.get(key);
      const deadlineMs = leases.get(lease ?? 0)?.deadlineMs;
      const found = groups.of(key).ttl(key);
      expect(found && [found.lease, found.expiresInMs]).toEqual(deadlineMs && [lease, deadlineMs - nowMs]);
    }
    for (const name of locks) {
      const tokens = [...leases.values()].flatMap((each) => (each.name === name ? [each.token] : []));
      const holders = tokens.slice(0, PERMITS).map((token) => ({ token }));
      expect(groups.of(name).lock(name)).toMatchObject({ holders, waiting: tokens.length - holders.length });
      for (const rig of groups.rigs.values()) if (rig !== groups.of(name)) expect(rig.lock(name)?.holders).toEqual([]);
    }
    for (const prefix of ['', 'app/', 'lock/']) {
      const expected = [...leases].filter(([, { name }]) => name.startsWith(prefix)).map(([id]) => id);
      expect(groups.list(prefix).sort()).toEqual(expected.sort());
    }
  };

  for (let splits = 0; splits <= 2; splits += 1) {
    if (splits > 0) groups.split(2 + noise.below(2), noise, () => pass(noise.below(500)));
    compare();
    for (let steps = 0; steps < 60; steps += 1) act();
    compare();
  }
  for (const lease of [...leases.keys()]) revoke(lease);
  expect([...groups.rigs.values()].filter((rig) => rig.state.coordination?.leases.size !== 0)).toEqual([]);
});

describe('a cut', () => {
  /** A name that the split of one group into two moves to this group. */
  const nameIn = (group: GroupId): string => {
    const groups = new Groups(2);
    return names(20).find((name) => groups.of(name).group === group) as string;
  };
  const [staying, moving] = [nameIn(1), nameIn(2)];

  it('copies a lease only to the new partitions that get its keys or locks', () => {
    const groups = new Groups(1);
    groups.at(1).runAll([grant(1), putWith(staying, leased(1)), grant(2), putWith(moving, leased(2)), lock(moving, 3)]);
    groups.split(2);
    const idsIn = (group: GroupId) =>
      Array.from(groups.at(group).state.coordination.tables.leases.after(0), ({ id }) => id);
    expect([idsIn(1), idsIn(2)]).toEqual([[1, 2, 3].map(leaseId), [2, 3].map(leaseId)]);
  });

  it('lets a moved claim guard writes, and keep its place when its command is repeated', () => {
    const groups = new Groups(1);
    const claims = groups.at(1).runAll([lock(moving, 1), lock(moving, 2)]) as { token: number }[];
    groups.split(2);
    const child = groups.at(2);
    expect(child.runAll([lock(moving, 1), lock(moving, 2)])).toEqual(claims);
    const guarded = claims.map(({ token }) => atomic([step.put(moving, 'v')], [guard(moving, token)]));
    expect(child.runAll(guarded)).toMatchObject([{ type: 'committed' }, { code: 'lock-lost' }]);
  });

  it('lets no child create a claim for a lease of the parent, and stores no result for the attempt', () => {
    const groups = new Groups(1);
    groups.at(1).runAll([grant(2), putWith(moving, leased(2))]);
    groups.split(2);
    const idempotency = { key: new Uint8Array(16), fingerprint: new Uint8Array(16) };
    const claim = (lease: LeaseId) => groups.at(2).run(withIdempotency({ ...lock(moving, 0), lease }, idempotency));
    expect([leaseId(1), leaseId(2), leaseId(3) + 1].map(claim)).toMatchObject([
      { type: 'refused', code: 'lease-expired' },
      { type: 'refused', code: 'lease-expired' },
      { type: 'acquired', lease: leaseId(3) + 1 },
    ]);
  });

  it('takes no room from leased keys for the parts that it adds to a list', () => {
    const groups = new Groups(2);
    groups.at(1).run(grant(1, TTL_MS));
    for (const key of names(8)) groups.put(key, leaseId(1));
    const hasFormerRoom = (): boolean => {
      const { leases, keys } = groups.at(1).state.coordination.tables;
      return leases.hasRoomFor(LEASED_BYTES_PER_GROUP_MAX - keys.leased.bytes - LINK_BYTES, VERSION_5);
    };
    expect(hasFormerRoom()).toBe(true);
    for (const factor of [16, 2]) {
      groups.split(factor);
      groups.renew(leaseId(1));
      expect(hasFormerRoom()).toBe(true);
    }
    groups.revoke(leaseId(1));
    const { leases } = groups.at(1).state.coordination;
    expect([0, 1].map((excess) => leases.hasRoomFor(LEASED_BYTES_PER_GROUP_MAX + excess, VERSION_5))).toEqual([
      true,
      false,
    ]);
  });

  it('gives every heir the stored result of a grant', () => {
    const groups = new Groups(1);
    const idempotency = { key: new Uint8Array(16), fingerprint: new Uint8Array(16) };
    groups.at(1).run(withIdempotency(grant(1), idempotency));
    groups.split(2);
    const repeat = withIdempotency({ ...grant(0), lease: leaseId(2) + 1 }, idempotency);
    expect(groups.at(2).run(repeat)).toMatchObject({ type: 'lease', lease: leaseId(1) });
  });

  it('revives no key of a lease that a fence has ended ahead of its keys', () => {
    const groups = new Groups(1);
    const leases = [1, 2, 3];
    for (const id of leases) groups.at(1).runAll([grant(id), putAll(names(600, `${id}`), leased(id))]);
    groups.at(1).run(fence());
    groups.split(2);
    const sizes = () => [1, 2].map((group) => groups.at(group).state.coordination?.leases.size);
    expect(sizes()).toEqual([2, 2]);
    expect(names(600, '3').filter((key) => groups.of(key).get(key) !== undefined)).toEqual([]);
    expect([1, 2].flatMap((group) => groups.at(group).tick(0))).toEqual([]);
    expect(sizes()).toEqual([0, 0]);
  });
});
