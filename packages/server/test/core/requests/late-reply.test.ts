import { defaultSettings } from '@kvorum/common';
import { b, layoutOf, put, text } from '@kvorum/test-support/core/values';
import { describe, expect, it } from 'vitest';
import { Forwarder } from '../../../src/core/requests/forwarder.ts';
import { nodeRequest } from '../../../src/core/messages/sole-command.ts';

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

describe("a node's own write that is forwarded over two hops", () => {
  const [SENDER, RELAY] = [1, 3];
  const { forwardRoundsMax, forwardMemoryRounds } = defaultSettings.timings;

  function forwardWrite() {
    const heard: string[] = [];
    const leaderIds: number[] = [];
    const host = {
      settings: defaultSettings,
      incarnation: 1,
      incarnationOf: () => 1,
      isAlive: () => true,
      isDelayed: () => false,
      readBudgetOf: () => undefined,
    };
    const sender = new Forwarder({
      ...host,
      send: (_to, message) => relay.forward(LEADER, message.request, message.hops, relay.accept(SENDER, message)),
    });
    const relay = new Forwarder({
      ...host,
      send: (to, message) => (to === LEADER ? leaderIds.push(message.id) : sender.onReply(RELAY, message)),
    });
    sender.forward(RELAY, nodeRequest(1, put('k', 'v')), 0, {
      reply: ({ code, type }) => heard.push(code ?? type),
      onLateReply: ({ code, type }) => heard.push(`late ${code ?? type}`),
    });
    const reply = { type: 'forwarded', id: leaderIds[0], reply: { type: 'results', results: [] } };
    /** The leader answers, and the network duplicates the reply on its last hop. Both hops use the same id. */
    const answer = () => {
      relay.onReply(LEADER, reply);
      const heardOnce = [...heard];
      sender.onReply(RELAY, reply);
      expect(heard).toEqual(heardOnce);
    };
    return { sender, relay, heard, answer };
  }

  function passRounds(forwarder: Forwarder, count: number): void {
    for (let round = 0; round < count; round += 1) forwarder.onHeartbeatRound();
  }

  it.each(['sender', 'relay', 'sender and relay'])('gets one late reply after a timeout at the %s', (where) => {
    const write = forwardWrite();
    for (const node of where.split(' and ')) passRounds(write[node], forwardRoundsMax);
    write.answer();
    expect(write.heard).toEqual(['outcome-unknown', 'late results']);
  });

  it('gets no late reply if it was answered in time', () => {
    const { heard, answer } = forwardWrite();
    answer();
    expect(heard).toEqual(['results']);
  });

  it('is forgotten if its late reply takes too long', () => {
    const { sender, heard, answer } = forwardWrite();
    passRounds(sender, forwardRoundsMax + forwardMemoryRounds);
    answer();
    expect(heard).toEqual(['outcome-unknown']);
  });
});
