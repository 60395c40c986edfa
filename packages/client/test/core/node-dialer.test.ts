import type { Address, ConnectionHandlers, Layout, NodeIdentity } from '@kvorum/common';
import { decodeRequests, encodeReplies } from '@kvorum/common';
import { FakeConnection, ManualClock } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { NodeDialer } from '../../src/core/links/node-dialer.ts';
import { defaultClientTimings as timings } from '../../src/core/timings.ts';

const seed = { host: 'tunnel', port: 1 };
const advertised = { host: 'db-2', port: 1 };
const n2 = { clusterId: 'ours', node: 2 };
const layout: Layout = {
  clusterId: 'ours',
  epoch: 1,
  routing: 'tag',
  nodes: [{ id: 2, instance: 'i', address: advertised }],
  groups: [],
};

class Dialled extends FakeConnection {
  readonly protocolVersion = 17;
  readonly handlers: ConnectionHandlers;
  identity: NodeIdentity | undefined;

  constructor(handlers: ConnectionHandlers) {
    super();
    this.handlers = handlers;
  }

  answerAs(identity: NodeIdentity | undefined): void {
    this.identity = identity;
    this.handlers.onOpen();
  }
}

/** A client whose seed has answered, and that dials n2. */
function rig() {
  const clock = new ManualClock();
  const direct: Dialled[] = [];
  const relayed: Dialled[] = [];
  const events: string[] = [];
  const add = (list: Dialled[], handlers: ConnectionHandlers): Dialled => list[list.push(new Dialled(handlers)) - 1]!;
  const dialer = {
    dial: (_: Address, handlers: ConnectionHandlers) => add(direct, handlers),
    dialVia: (_: Address, _target: NodeIdentity, handlers: ConnectionHandlers) => add(relayed, handlers),
  };
  const host = { layout: () => layout, onDirectPath: () => void events.push('direct path') };
  const nodes = new NodeDialer({ clock, dialer, timings }, [seed], host);
  const handlers = {
    onOpen: () => events.push('open'),
    onFrame: () => events.push('frame'),
    onClose: (reason: string) => events.push(reason),
  };
  nodes.dial(seed, handlers);
  direct.pop()?.answerAs({ clusterId: 'ours', node: 1 });
  events.length = 0;
  const dial = () => nodes.dial(advertised, handlers);
  return { clock, direct, relayed, events, host, nodes, handlers, dial, connection: dial() };
}

it('uses no relay when the address works', () => {
  const { clock, direct, relayed, events } = rig();
  direct[0]?.answerAs(n2);
  clock.advance(10_000);
  expect([events, relayed]).toEqual([['open'], []]);
});

it.each([
  [{ clusterId: 'theirs', node: 2 }, 'expected n2 of cluster ours, but reached cluster theirs'],
  [{ clusterId: 'ours', node: 3 }, 'expected n2 of cluster ours, but reached n3'],
  [{ clusterId: '', node: 0 }, 'expected n2 of cluster ours, but reached a server that is not a member'],
])('never opens a connection to %o, on either path', (identity, reason) => {
  const { direct, relayed, events } = rig();
  direct[0]?.answerAs(identity);
  for (const attempt of relayed) attempt.answerAs(identity);
  expect(events).toEqual([reason]);
  expect([...direct, ...relayed].map(({ closedWith }) => closedWith)).toEqual(Array(5).fill(reason));
});

it('opens no connection to another cluster if a new layout drops the address during the dial', () => {
  const { direct, relayed, events, host } = rig();
  host.layout = () => ({ ...layout, epoch: 2, nodes: [] });
  const stranger = { clusterId: 'theirs', node: 2 };
  direct[0]?.answerAs(stranger);
  for (const attempt of relayed) attempt.answerAs(stranger);
  expect(events).toEqual(['expected a node of cluster ours, but reached cluster theirs']);
});

it.each([
  [{ clusterId: 'theirs', node: 2 }, 'expected a node of cluster ours, but reached cluster theirs'],
  [{ clusterId: '', node: 0 }, 'expected a node of cluster ours, but reached a server that is not a member'],
  [{ clusterId: 'ours', node: 3 }, 'open'],
])('requires the cluster at an address that has left the layout: %o', (identity, event) => {
  const { direct, events, host, dial } = rig();
  host.layout = () => ({ ...layout, epoch: 2, nodes: [] });
  dial();
  direct[1]?.answerAs(identity);
  expect(events).toEqual([event]);
});

it('finds a connection outdated that reached another cluster before the first layout', () => {
  const { direct, host, nodes, handlers } = rig();
  host.layout = () => undefined;
  nodes.dial(seed, handlers);
  direct[1]?.answerAs({ clusterId: 'theirs', node: 1 });
  host.layout = () => layout;
  expect(nodes.isOutdated(seed)).toBe(true);
});

it('asks a server for its identity if the handshake has none', () => {
  const { direct, events } = rig();
  direct[0]?.answerAs(undefined);
  expect(direct[0]?.sent.flatMap(decodeRequests)).toEqual([{ id: 0, body: { type: 'status' } }]);
  expect(events).toEqual([]);
  direct[0]?.handlers.onFrame(encodeReplies([{ id: 0, body: { type: 'status', json: JSON.stringify(n2) } }]));
  expect(events).toEqual(['open']);
});

it('relays while the address is silent, and reports it when the address answers after all', () => {
  const { clock, direct, relayed, events, connection } = rig();
  clock.advance(timings.relayAfterMs);
  relayed[0]?.answerAs(n2);
  direct[0]?.answerAs(n2);
  connection.send(Uint8Array.of(1));
  expect(events).toEqual(['open', 'direct path']);
  expect([direct[0]?.sent.length, relayed[0]?.sent.length]).toEqual([0, 1]);
});

it('finds the direct path if the node starts between the direct and the relayed dial', () => {
  const { direct, relayed, events } = rig();
  direct[0]?.handlers.onClose('connection refused');
  relayed[0]?.answerAs(n2);
  direct[1]?.answerAs(n2);
  expect(events).toEqual(['open', 'direct path']);
});

it('tries the relay again when a load balancer picks a backend that is dead or hangs', () => {
  const { clock, direct, relayed, events } = rig();
  direct[0]?.handlers.onClose('its host name is not known');
  relayed[0]?.handlers.onClose('connection reset');
  clock.advance(timings.relayAfterMs);
  relayed[2]?.answerAs(n2);
  expect([events, relayed[1]?.closedWith]).toEqual([['open'], 'the relayed connection is not needed']);
});

it('gives up without another relay if the relay reports the node as unavailable', () => {
  const { clock, direct, relayed, events } = rig();
  direct[0]?.handlers.onClose('connection refused');
  relayed[0]?.handlers.onClose('cannot relay', 'unavailable');
  clock.advance(10_000);
  expect([events, relayed.length]).toEqual([['connection refused'], 1]);
});

it('closing ends both dials, and the next dial to a silent address relays at once', () => {
  const { clock, direct, relayed, connection, dial } = rig();
  clock.advance(timings.relayAfterMs);
  connection.close('too slow');
  expect([direct[0]?.closedWith, relayed[0]?.closedWith]).toEqual(['too slow', 'too slow']);
  dial();
  clock.advance(0);
  expect(relayed).toHaveLength(2);
});
