/** Entries that limit their tombstones. */
import type { Command } from '@kvorum/common';
import { expect, it } from 'vitest';
import { execute, grant, leased, lock, names, putAll, renew, revoke, Rig, ttl } from '@kvorum/test-support/core/rig';
import { encodeBatch } from '../../../../src/core/index.ts';
import { FEW_TOMBSTONE_BYTES } from '../../../../src/core/state/tombstone-limit.ts';

function apply(rig: Rig, tombstoneBytesMax: number, elapsedMs: number, ...commands: Command[]) {
  rig.takeEvents();
  const batch = { elapsedMs, outageMs: 0, commands: [execute(commands)], tombstoneBytesMax };
  const [reply] = rig.state.apply(rig.state.applied.index, encodeBatch(batch));
  return { results: reply?.type === 'results' ? reply.results : [], events: rig.takeEvents() };
}

it('expires keys up to the limit, and leaves the others to later entries', () => {
  const rig = new Rig();
  rig.runAll([grant(1, 60_000), putAll(names(50), ttl(100))]);
  const expired = (limit: number): number => apply(rig, limit, 100, renew(1)).events.length;
  expect([0, 1, 4000].map(expired)).toEqual([0, 1, 10]);
  expect(rig.reopen().tick(0)).toHaveLength(39);
});

it('expires a lock at any tombstone limit, a small lease above 0, and a large lease only at a high limit', () => {
  const rig = new Rig();
  rig.runAll([lock('l', 1), grant(2), putAll(names(2, 'a'), leased(2)), grant(3), putAll(names(50), leased(3))]);
  const limits = [0, FEW_TOMBSTONE_BYTES, FEW_TOMBSTONE_BYTES, 2 * FEW_TOMBSTONE_BYTES];
  expect(limits.map((limit) => apply(rig, limit, 1000, renew(9)).events.length)).toEqual([1, 2, 0, 50]);
});

it('answers busy to the revocation of a large lease that the limit does not cover', () => {
  const rig = new Rig();
  rig.runAll([1, 2, 3].flatMap((id) => [grant(id), putAll(names(id === 3 ? 2 : 50, `${id}/`), leased(id))]));
  const [revoked, busy] = [{ type: 'revoked', existed: true }, { code: 'busy' }];
  const { results } = apply(rig, 2 * FEW_TOMBSTONE_BYTES, 0, revoke(1), revoke(2), revoke(3));
  expect(results).toMatchObject([revoked, busy, revoked]);
  expect(rig.run(revoke(2))).toMatchObject(revoked);
});
