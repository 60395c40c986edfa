/** The client's routing while replicas move and nodes leave. */
import type { ConnectionHandlers, Dialer, Layout, ReplyBody, RequestBody } from '@kvorum/common';
import { decodeRequests, encodeReplies, encodeUtf8 } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { expect, it } from 'vitest';
import type { ConnectionEvent } from '../../src/core/index.ts';
import { ClientCore, defaultClientTimings } from '../../src/core/index.ts';
import { layoutOf } from '../cluster/scripted-cluster.ts';

/** A client with the seed a:1. The first member of group 1 leads it, and other nodes refuse without a hint. */
class World {
  readonly clock = new ManualClock();
  readonly open = new Set<number>();
  readonly dialled: number[] = [];
  readonly events: ConnectionEvent[] = [];
  readonly core: ClientCore;
  layout: Layout;

  constructor(layout: Layout) {
    this.layout = layout;
    const dialer: Dialer = { dial: ({ port }, handlers) => this.#dial(port, handlers) };
    const ports = { clock: this.clock, random: { nextUint32: () => 0 }, dialer, timings: defaultClientTimings };
    this.core = new ClientCore(ports, [{ host: 'a', port: 1 }], (event) => this.events.push(event));
  }

  get(): unknown {
    let result: unknown;
    this.core.submit({ type: 'get', key: encodeUtf8('k') }, 500, (outcome) => (result = outcome));
    this.clock.advance(600);
    return result;
  }

  #dial(port: number, handlers: ConnectionHandlers) {
    const node = this.layout.nodes.findLast(({ address }) => address.port === port)?.id ?? port;
    this.dialled.push(port);
    this.open.add(port);
    this.clock.setTimer(1, () => handlers.onOpen());
    const send = (frame: Uint8Array): void => {
      const replies = decodeRequests(frame).map(({ id, body }) => ({ id, body: this.#answer(node, body) }));
      this.clock.setTimer(1, () => handlers.onFrame(encodeReplies(replies)));
    };
    const close = (): void => void this.open.delete(port);
    return { remote: 'a', identity: { clusterId: 'c', node }, send, backlogBytes: () => 0, close };
  }

  #answer(node: number, body: RequestBody): ReplyBody {
    const { layout } = this;
    if (body.type === 'layout') return { type: 'layout', layout };
    if (layout.groups[1]?.members[0] === node)
      return { type: 'value', found: undefined, served: { node, ballot: 1, revision: 1 } };
    return { type: 'refused', code: 'unavailable', message: 'not a member', leader: 0, epoch: layout.epoch };
  }
}

const before = layoutOf(1, [1], [[1], [1]]);
const after = layoutOf(2, [2], [[2], [2]]);

it('fetches the layout when a refusal names a newer epoch, and closes the link to a removed node', () => {
  const world = new World(before);
  expect(world.get()).toMatchObject({ served: { node: 1 } });
  world.layout = after;
  expect(world.get()).toMatchObject({ served: { node: 2 } });
  expect([...world.open]).toEqual([2]);
  expect(world.events).toContainEqual(
    expect.objectContaining({ type: 'disconnected', address: { host: 'a', port: 1 } }),
  );
  world.clock.advance(60_000);
  expect(world.dialled).toEqual([1, 2]);
});

it('polls the layout over an open connection', () => {
  const world = new World(before);
  world.get();
  for (const epoch of [2, 3, 4]) {
    world.layout = layoutOf(epoch, [1, 2, 3], [[1], [1]]);
    world.clock.advance(defaultClientTimings.layoutPollMs);
    world.core.pollLayout();
    world.clock.advance(10);
    expect(world.core.layout?.epoch).toBe(epoch);
  }
  expect(world.dialled).toEqual([1]);
});

it('reaches the successor of a lost node at their common address', () => {
  const layout = layoutOf(1, [1, 2, 3], [[1], [3, 2]]);
  const nodes = layout.nodes.map((node) => (node.id === 3 ? { ...node, address: { host: 'a', port: 2 } } : node));
  expect(new World({ ...layout, nodes }).get()).toMatchObject({ served: { node: 3 } });
});
