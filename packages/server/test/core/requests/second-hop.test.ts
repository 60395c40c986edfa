import { defaultSettings as settings, NO_KEY, Writer } from '@kvorum/common';
import { expect, it } from 'vitest';
import { decodePeerFrame, writePeerMessage } from '../../../src/core/messages/peer-codec.ts';
import { Forwarder } from '../../../src/core/requests/forwarder.ts';
import { PeerReadBudgets } from '../../../src/core/requests/peer-read-budgets.ts';

/** Returns the waiter of a forwarded request, and the request as the next node decodes it. */
function relay(request) {
  const [frame, budgets] = [new Writer(), new PeerReadBudgets({}, settings.limits, new Set())];
  const forwarder = new Forwarder({
    settings,
    incarnation: 1,
    incarnationOf: () => 1,
    readBudgetOf: (peer) => budgets.of(peer),
    send: (_, message) => writePeerMessage(frame, message),
  });
  const waiter = forwarder.accept(1, { id: 1, incarnation: 1, hops: 1, request });
  forwarder.forward(3, request, 1, waiter);
  return { waiter, received: decodePeerFrame(frame.finish())[0].request };
}

it('keeps the principal of a write on its second hop', () => {
  const request = { type: 'open-session', group: 1, principal: 77 };
  expect(relay(request).received).toEqual(request);
});

it("charges a peer's budget for a get, but not for its survey of the quotas", () => {
  const budgetOf = (query) => relay({ type: 'read', group: 1, query }).waiter.budget;
  expect(budgetOf({ type: 'get', key: Uint8Array.of(1) })).toBeDefined();
  expect(budgetOf({ type: 'quota-use', key: NO_KEY, epoch: 0, isExact: false })).toBeUndefined();
});
