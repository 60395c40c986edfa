/** A client that outlives many nodes keeps nothing of those that have left. */
import type { ConnectionHandlers, Layout, NodeId } from '@kvorum/common';
import { decodeRequests, encodeReplies } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { expect, it, onTestFinished } from 'vitest';
import { defaultClientTimings } from '../../src/core/index.ts';
import { PageBacklog } from '../../src/core/routing/page-backlog.ts';
import { Routes } from '../../src/core/routing/routes.ts';
import { layoutOf } from '../cluster/scripted-cluster.ts';

const addressOf = (node: NodeId) => ({ host: 'a', port: node });
const doNothing = (): void => undefined;

/** Every map and set that gains an item from now on, whichever class it is private to. */
function watchCollections(): Set<Map<unknown, unknown> | Set<unknown>> {
  const found = new Set<Map<unknown, unknown> | Set<unknown>>();
  const [{ add }, { set }] = [Set.prototype, Map.prototype];
  Set.prototype.add = function (item) {
    add.call(found, this);
    return add.call(this, item);
  };
  Map.prototype.set = function (key, value) {
    add.call(found, this);
    return set.call(this, key, value);
  };
  onTestFinished(() => {
    Set.prototype.add = add;
    Map.prototype.set = set;
  });
  return found;
}

it('keeps nothing of the nodes that have left the layout', () => {
  const NODES = 100;
  const clock = new ManualClock();
  const open = new Set<NodeId>();
  let layout: Layout;
  /** Each third node is down. */
  const dial = ({ port: node }, handlers: ConnectionHandlers) => {
    if (node % 3 !== 0) open.add(node);
    clock.setTimer(1, () => (node % 3 === 0 ? handlers.onClose('connection refused') : handlers.onOpen()));
    const send = (frame: Uint8Array): void => {
      const replies = decodeRequests(frame).map(({ id }) => ({ id, body: { type: 'layout', layout } }));
      clock.setTimer(1, () => handlers.onFrame(encodeReplies(replies)));
    };
    return { remote: 'a', identity: { clusterId: 'c', node }, send, close: () => open.delete(node) };
  };
  const forgotten: NodeId[] = [];
  const dialer = { dial, forget: ({ port }) => forgotten.push(port) };
  const host = {
    atEndOfTurn: (flush) => clock.defer(flush),
    onEvent: doNothing,
    onTrouble: doNothing,
    onLayout: doNothing,
    onForeign: doNothing,
    isAwaited: () => false,
  };
  const ports = { clock, dialer, timings: defaultClientTimings, random: { nextUint32: () => 0 } };
  const collections = watchCollections();
  const routes = new Routes(ports, [addressOf(1)], host);
  const pages = new PageBacklog(clock, routes.nodes);

  // Node 1 stays, and each layout replaces the other node.
  for (let node = 2; node <= NODES; node += 1) {
    layout = layoutOf(node, [1, node], [[1], [1, node]]);
    routes.layouts.adopt(addressOf(1), { type: 'layout', layout });
    routes.links.ask(addressOf(node), { type: 'layout' }, 100, doNothing);
    // An administrator also asks servers that never join.
    routes.links.ask(addressOf(1000 + node), { type: 'layout' }, 100, doNothing);
    clock.advance(100);
    // The last replies of a node arrive after it has left.
    for (const each of [node - 1, node]) {
      routes.latencies.note(each, 1, clock.monotonicMs());
      routes.detours.race(routes.reader(each), routes.reader(1))();
      routes.checkConnection(each);
      pages.onPage(each);
    }
    clock.advance(100);
  }

  const largest = Math.max(...Array.from(collections, ({ size }) => size));
  expect(largest).toBeLessThanOrEqual(3);
  expect(Array.from(routes.nodes.values(), ({ id }) => id)).toEqual([1, NODES]);
  expect([...open]).toEqual([1, NODES, 1000 + NODES]);
  expect(new Set(forgotten).size).toBe(2 * (NODES - 2));
});
