import { defaultSettings } from '@kvorum/common';
import { b, layoutOf, text } from '@kvorum/test-support/core/values';
import { expect, it } from 'vitest';
import { Forwarder } from '../../../src/core/requests/forwarder.ts';

const LEADER = 2;

/** Starts an incarnation of a node, which forwards one get. Returns the leader's reply without delivering it. */
function forwardGet(incarnation: number, key: string) {
  const ids: number[] = [];
  const valuesRead: string[] = [];
  const forwarder = new Forwarder({
    settings: defaultSettings,
    incarnation,
    incarnationOf: () => 1,
    layout: () => layoutOf(1),
    send: (_to, { id }) => ids.push(id),
  });
  const waiter = { reply: ({ found }) => valuesRead.push(text(found.value)) };
  forwarder.forward(LEADER, { type: 'read', group: 1, query: { type: 'get', key: b(key) } }, 0, waiter);
  const found = { version: 1, value: b(`value of ${key}`) };
  const served = { node: LEADER, ballot: 1, revision: 1 };
  return { forwarder, valuesRead, reply: { type: 'forwarded', id: ids[0], reply: { type: 'value', found, served } } };
}

it('a restarted node does not answer a get with the late reply to one that it forwarded before', () => {
  const before = forwardGet(1, 'a');
  const after = forwardGet(2, 'b');
  after.forwarder.onReply(LEADER, before.reply);
  after.forwarder.onReply(LEADER, after.reply);
  expect(after.valuesRead).toEqual(['value of b']);
});
