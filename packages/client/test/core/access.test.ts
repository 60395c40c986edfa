/** The client's behaviour when nodes refuse its token or an operation. */
import type { ConnectionHandlers, ErrorCode, GroupRequest, ReplyBody, RequestBody } from '@kvorum/common';
import { decodeCommands, decodeRequests, decodeUtf8, encodeReplies, encodeUtf8, KvorumError } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { expect, it } from 'vitest';
import type { Operation, Seen } from '../../src/core/index.ts';
import { ClientCore, defaultClientTimings } from '../../src/core/index.ts';
import { layout as twoPartitions, ModelGroup } from './model-cluster.ts';

const layout = { ...twoPartitions, groups: twoPartitions.groups.slice(0, 2) };
const LEADER = 1;
const put = (key: string): Operation => ({ type: 'put', key: encodeUtf8(key), value: encodeUtf8('v') });
const get: Operation = { type: 'get', key: encodeUtf8('k') };

/**
 * Three nodes and one partition. `stale` nodes keep connections and refuse requests; `denying` ones refuse connections.
 */
class World {
  readonly clock = new ManualClock();
  readonly group = new ModelGroup();
  readonly stale = new Set<number>();
  readonly denying = new Set<number>();
  readonly down = new Set<number>();
  readonly core: ClientCore;
  isForbidden: (request: GroupRequest) => boolean = () => false;
  isSilent = false;
  readonly #open = new Map<number, ConnectionHandlers>();

  constructor(after?: Seen) {
    const dialer = { dial: ({ port }: { port: number }, handlers: ConnectionHandlers) => this.#dial(port, handlers) };
    const ports = { clock: this.clock, random: { nextUint32: () => 0 }, dialer, timings: defaultClientTimings };
    this.core = new ClientCore(ports, [{ host: 'a', port: 2 }], undefined, after);
    this.core.whenReady(100, () => undefined);
    this.clock.advance(50);
  }

  /** The outcomes, each "ok" or an error's code and outcome, are filled in as the clock advances. */
  start(...operations: Operation[]): string[] {
    const outcomes = operations.map(() => 'pending');
    for (const [at, operation] of operations.entries())
      this.core.submit(operation, 5000, (outcome) => {
        outcomes[at] = outcome instanceof KvorumError ? `${outcome.code} ${outcome.outcome}` : 'ok';
      });
    return outcomes;
  }

  run(...operations: Operation[]): string[] {
    const outcomes = this.start(...operations);
    this.clock.advance(300);
    return outcomes;
  }

  deny(...nodes: number[]): void {
    for (const node of nodes) {
      this.denying.add(node);
      this.#open.get(node)?.onClose('the token was revoked');
      this.#open.delete(node);
    }
  }

  #dial(node: number, handlers: ConnectionHandlers) {
    this.clock.setTimer(node, () => {
      if (this.down.has(node)) return handlers.onClose('connection refused');
      if (this.denying.has(node)) return handlers.onClose('access denied', 'unauthenticated');
      this.#open.set(node, handlers);
      handlers.onOpen();
    });
    const send = (frame: Uint8Array): void => {
      const replies = decodeRequests(frame).map(({ id, body }) => ({ id, body: this.#answer(node, body) }));
      if (!this.isSilent) this.clock.setTimer(1, () => handlers.onFrame(encodeReplies(replies)));
    };
    return { remote: 'a', identity: { clusterId: 'c', node }, send, backlogBytes: () => 0, close: () => undefined };
  }

  #answer(node: number, body: RequestBody): ReplyBody {
    if (body.type !== 'group') return { type: 'layout', layout };
    const { request, forward } = body;
    const served = { node: LEADER, ballot: 1, revision: this.group.revision };
    if (this.stale.has(node)) return refused('unauthenticated');
    if (this.isForbidden(request)) return refused('forbidden');
    if (request.type === 'local-read') return { type: 'page', entries: [], count: 0, next: undefined, served };
    if (node !== LEADER && !forward) return refused('not-leader');
    if (request.type === 'open-session') return { type: 'session', session: this.group.openSession(), served };
    if (request.type === 'execute') return { type: 'results', results: this.group.execute(request, false), served };
    return { type: 'value', found: undefined, served };
  }
}

function refused(code: ErrorCode): ReplyBody {
  return { type: 'refused', code, message: code, leader: code === 'not-leader' ? LEADER : 0, epoch: 0 };
}

it('fails only the forbidden command of a batch', () => {
  const world = new World();
  world.isForbidden = (request) =>
    request.type === 'execute' &&
    decodeCommands(request.commands).some(({ command }) => decodeUtf8(command.key) === 'x');
  expect(world.run(put('a'), put('x'), put('b'))).toEqual(['ok', 'forbidden not-applied', 'ok']);
  expect(world.group.writes.map(({ key }) => key)).toEqual(['a', 'b']);
});

it('fails a write at once if it may not open a session, and asks again for the next one', () => {
  const world = new World();
  world.isForbidden = ({ type }) => type === 'open-session';
  expect(world.run(put('a'))).toEqual(['forbidden not-applied']);
  world.isForbidden = () => false;
  expect(world.run(put('a'))).toEqual(['ok']);
});

it('verifies a session token without reading a key', () => {
  const world = new World({ clusterId: 'c', revisions: new Map([[1, 1]]) });
  world.isForbidden = (request) =>
    request.type === 'revision' ||
    ('query' in request && request.query.type === 'scan' && request.query.end === undefined);
  expect(world.run(put('a'))).toEqual(['ok']);
});

it('fails a call if its role may not verify the session token', () => {
  const world = new World({ clusterId: 'c', revisions: new Map([[1, 1]]) });
  world.isForbidden = () => true;
  expect(world.run(put('a'))).toEqual(['forbidden not-applied']);
  world.isForbidden = () => false;
  expect(world.run(put('a'))).toEqual(['ok']);
});

it.each(['stale', 'denying'] as const)('reaches a leader that is %s through another node', (fault) => {
  const world = new World();
  world[fault].add(LEADER);
  expect([world.run(put('a')), world.run(get)]).toEqual([['ok'], ['ok']]);
});

it('fails calls promptly after a revocation, also with a node down; a write in flight has an unknown outcome', () => {
  const world = new World();
  world.down.add(3);
  expect(world.run(put('a'))).toEqual(['ok']);
  world.isSilent = true;
  const inFlight = world.start(put('b'));
  world.clock.advance(10);
  world.deny(1, 2);
  expect([world.run(put('c')), world.run(get)]).toEqual([
    ['unauthenticated not-applied'],
    ['unauthenticated not-applied'],
  ]);
  expect(inFlight).toEqual(['unauthenticated unknown']);
});

it('a new call succeeds once the nodes accept the token again', () => {
  const world = new World();
  world.deny(1, 2, 3);
  expect(world.run(get)).toEqual(['unauthenticated not-applied']);
  world.denying.clear();
  expect(world.run(get)).toEqual(['ok']);
});
