import { defaultTimings, encodeReplies } from '@kvorum/common';
import { FakeDialer, ListLogger, ManualClock } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { layoutOf } from '@kvorum/test-support/core/values';
import { AddressClaim } from '../../../../src/core/node/lifecycle/address-claim.ts';
import { moveNode } from '../../../../src/core/cluster/membership/formation.ts';

const layout = layoutOf(2);
const own = { host: 'new', port: 1 };

function rig() {
  const clock = new ManualClock();
  const dialer = new FakeDialer();
  const events: string[] = [];
  const ports = { clock, dialer, logger: new ListLogger() };
  const claim = new AddressClaim(ports, defaultTimings, { address: own }, () => events.push('duplicate'));
  claim.check(layout, 1, () => events.push('vacant'));
  const refuseFor = (ms: number, code?: 'busy'): void => {
    const endMs = clock.monotonicMs() + ms;
    while (clock.monotonicMs() <= endMs) {
      dialer.last.handlers.onClose('refused', code);
      clock.advance(200);
    }
  };
  const answer = (): void => {
    const json = JSON.stringify({ clusterId: layout.clusterId, node: 1 });
    dialer.last.handlers.onFrame(encodeReplies([{ id: 0, body: { type: 'status', json } }]));
  };
  return { claim, events, refuseFor, answer };
}

it.each([
  ['starts a moment later', 1000, undefined],
  ['is at its connection limit', 60_000, 'busy'],
] as const)('reports a duplicate if the node at the old address %s', (_, ms, code) => {
  const { events, refuseFor, answer } = rig();
  refuseFor(ms, code);
  answer();
  expect(events).toEqual(['duplicate']);
});

it('counts as moved once the layout has its address, and probes again if the layout names another', () => {
  const { claim, events, refuseFor, answer } = rig();
  refuseFor(defaultTimings.claimRefusedMsMax);
  expect([events, claim.hasMoved]).toEqual([['vacant'], false]);
  claim.check(moveNode(layout, 1, own)!, 1, () => events.push('vacant'));
  expect(claim.hasMoved).toBe(true);
  claim.check(layout, 1, () => events.push('vacant'));
  answer();
  expect([events, claim.hasMoved]).toEqual([['vacant', 'duplicate'], false]);
});
