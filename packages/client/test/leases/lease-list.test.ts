import { drawLeaseId, LEASES_PER_COMMAND_MAX } from '@kvorum/common';
import { expect, it } from 'vitest';
import { listLeases } from '../../src/core/leases/lease-protocol.ts';
import { run } from '../../src/core/steps/steps.ts';

/** Lists this many leases of one partition. Returns the round trips. Each answers all open requests. */
function roundTripsOf(count: number): number {
  let state = 1;
  const random = { nextUint32: () => (state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0) };
  const ids = Array.from({ length: count }, () => drawLeaseId(random, 1)).sort((a, b) => a - b);
  const open: (() => void)[] = [];
  const requests = {
    *layout() {
      return yield (_, done) => (open.push(() => done({ groups: [{ id: 0 }, { id: 1 }] })), () => undefined);
    },
    send:
      ({ after }) =>
      (_, done) => {
        const rest = ids.filter((id) => id > after);
        const page = rest.slice(0, LEASES_PER_COMMAND_MAX);
        const next = page.length < rest.length ? page.at(-1) : undefined;
        open.push(() => done({ leases: page.map((lease) => ({ lease })), next }));
        return () => undefined;
      },
  };
  let listed: { lease: number }[] = [];
  run(
    listLeases(requests),
    () => 0,
    Infinity,
    (leases) => (listed = leases),
  );
  // The first answer is the layout.
  open.pop()();
  let roundTrips = 0;
  for (; open.length > 0; roundTrips += 1) for (const answer of open.splice(0)) answer();
  expect(listed.map(({ lease }) => lease).sort((a, b) => a - b)).toEqual(ids);
  return roundTrips;
}

it('lists the leases of one partition in twelve spans at once, after a full first page', () => {
  expect([10, 1001, 20_000].map((count) => roundTripsOf(count))).toEqual([1, 2, 3]);
});
