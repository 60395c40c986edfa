/** The engine of the client against nodes that do not answer, or know less than they will in a moment. */
import type {
  CommandOutcome,
  ConnectionHandlers,
  Dialer,
  ErrorCode,
  GroupRequest,
  Layout,
  Query,
  ReplyBody,
} from '@kvorum/common';
import {
  decodeCommands,
  decodeRequests,
  decodeUtf8,
  encodeReplies,
  encodeUtf8,
  getBytes,
  KvorumError,
  operationsIn,
} from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { describe, expect, it, vi } from 'vitest';
import { expectMark } from '@kvorum/test-support/core/expect-mark';
import { submitting } from '../../src/core/procedures/requests.ts';
import type { Freshness, Seen } from '../../src/core/index.ts';
import { ClientCore, defaultClientTimings } from '../../src/core/index.ts';

it('stops dialling once every operation has timed out', () => {
  const clock = new ManualClock();
  let dialled = 0;
  const dialer: Dialer = {
    dial: (address, handlers: ConnectionHandlers) => {
      dialled += 1;
      clock.setTimer(1, () => handlers.onClose('connection refused'));
      return { remote: address.host, send: () => undefined, backlogBytes: () => 0, close: () => undefined };
    },
  };
  const core = new ClientCore({ clock, random: { nextUint32: () => 1 }, dialer, timings: defaultClientTimings }, [
    { host: 'a', port: 1 },
  ]);
  const failed: unknown[] = [];
  for (let i = 0; i < 10; i += 1) {
    core.submit({ type: 'put', key: encodeUtf8(`k${i}`), value: new Uint8Array(10) }, 200, (outcome) =>
      failed.push(outcome),
    );
  }
  clock.advance(1000);
  expect(failed).toHaveLength(10);
  for (const outcome of failed) expect(outcome).toMatchObject({ code: 'unavailable', outcome: 'not-applied' });
  const before = dialled;
  expect(before).toBeGreaterThan(3);
  clock.advance(60_000);
  expect(dialled).toBe(before);
});

/** Nodes 1 and 2, at ports 1 and 2, which answer after `delayMs` or never; groups have the members given. */
function answering(
  clock: ManualClock,
  members: readonly number[],
  answer: (node: number, request: GroupRequest) => ReplyBody | undefined,
  {
    protocol = 'sequence-paxos',
    random = 2 ** 31,
    delayMs = (_node: number): number => 0,
    after = undefined as Seen | undefined,
    localNode = 0,
  } = {},
): {
  readonly core: ClientCore;
  readonly close: (node: number, reason: string) => void;
  /** Delivers some more bytes of a frame from the node. */
  readonly trickle: (node: number) => void;
  /**
   * Nodes that refuse connections from now on, those they have too, and nodes that leave whoever dials them waiting.
   */
  readonly refuse: (nodes: readonly number[], hung?: readonly number[]) => void;
} {
  const addresses = [1, 2].map((port) => ({ host: 'a', port }));
  const layout: Layout = {
    clusterId: 'c',
    epoch: 1,
    clusterVersion: 8,
    routing: 'tag',
    nodes: addresses.map((address, i) => ({ id: i + 1, address, instance: `i${i}` })),
    groups: [0, 1].map((id) => ({ id, members, protocol })),
  };
  const open = new Map<number, ConnectionHandlers>();
  let refusing: readonly number[] = [];
  let hanging: readonly number[] = [];
  const dialer: Dialer = {
    ...(localNode > 0 && { localAddress: { host: 'a', port: localNode } }),
    dial: (address, handlers: ConnectionHandlers) => {
      open.set(address.port, handlers);
      if (refusing.includes(address.port)) clock.defer(() => handlers.onClose('connection refused'));
      else if (!hanging.includes(address.port)) clock.defer(() => handlers.onOpen());
      const send = (frame: Uint8Array): void => {
        const replies = decodeRequests(frame).flatMap(({ id, body }) => {
          const reply =
            body.type === 'group' ? answer(address.port, body.request) : ({ type: 'layout', layout } as const);
          return reply === undefined ? [] : [{ id, body: reply }];
        });
        if (replies.length > 0) clock.setTimer(delayMs(address.port), () => handlers.onFrame(encodeReplies(replies)));
      };
      return { remote: address.host, send, backlogBytes: () => 0, close: () => undefined };
    },
  };
  const core = new ClientCore(
    { clock, random: { nextUint32: () => random }, dialer, timings: defaultClientTimings },
    addresses,
    undefined,
    after,
  );
  return {
    core,
    close: (node, reason) => open.get(node)?.onClose(reason),
    trickle: (node) => open.get(node)?.onProgress?.(false),
    refuse: (nodes, hung = []) => {
      refusing = nodes;
      hanging = hung;
      for (const node of nodes) open.get(node)?.onClose('connection reset');
    },
  };
}

it('explains a timeout with the refusal of its session, also after a new layout', () => {
  const clock = new ManualClock();
  let refusals = 0;
  const { core } = answering(clock, [1], () =>
    refusals++ === 0 ? { type: 'refused', code: 'unavailable', message: 'disk full', leader: 0, epoch: 0 } : undefined,
  );
  const done = vi.fn();
  core.submit({ type: 'put', key: encodeUtf8('k'), value: new Uint8Array(1) }, 200, done);
  clock.advance(100);
  core.adoptLayout({ host: 'a', port: 1 }, { type: 'layout', layout: { ...core.layout!, epoch: 2 } });
  clock.advance(1000);
  expect(done.mock.lastCall?.[0]).toMatchObject({ code: 'unavailable', message: expect.stringContaining('disk full') });
});

it('ends a write in time and never sends it, if the first layout arrives between its deadline and the sweep', () => {
  const clock = new ManualClock();
  const onRequest = vi.fn();
  const { core } = answering(clock, [1], onRequest, { delayMs: () => 20 });
  const done = vi.fn();
  core.submit({ type: 'put', key: encodeUtf8('k'), value: new Uint8Array(1) }, 10, done);
  clock.advance(defaultClientTimings.sweepMs);
  expect(core.layout).toBeDefined();
  expect(done.mock.calls).toMatchObject([[{ code: 'unavailable', outcome: 'not-applied' }, 0]]);
  expect(onRequest).not.toHaveBeenCalled();
});

it('does not blame a timeout on an earlier connection failure that has ended', () => {
  const clock = new ManualClock();
  const { core, refuse } = answering(clock, [1, 2], () => undefined);
  refuse([1, 2]);
  core.whenReady(5000, () => undefined);
  clock.advance(100);
  refuse([]);
  clock.advance(2000);
  const done = vi.fn();
  core.submit({ type: 'get', key: encodeUtf8('k') }, 20, done);
  clock.advance(200);
  expect(done.mock.calls[0]?.[0]).toHaveProperty('message', expect.stringMatching(/no node has answered yet$/));
});

function refused(code: 'unavailable' | 'not-leader', leader: number): ReplyBody {
  return { type: 'refused', code, message: 'an election', leader, epoch: 0 };
}

function served(node: number, gets = 1): ReplyBody {
  const by = { node, ballot: 1, revision: 1 };
  if (gets === 1) return { type: 'value', found: undefined, served: by };
  return { type: 'values', found: Array.from({ length: gets }, () => undefined), served: by };
}

it('follows a hint to a new leader at once, also after it has paused', () => {
  const clock = new ManualClock();
  let isLed = false;
  const asked: { readonly node: number; readonly atMs: number }[] = [];
  const { core } = answering(clock, [1, 2], (node) => {
    asked.push({ node, atMs: clock.monotonicMs() });
    if (!isLed) return refused('unavailable', 0);
    return node === 1 ? refused('not-leader', 2) : served(2);
  });
  let done = false;
  core.submit({ type: 'get', key: encodeUtf8('k') }, 5000, () => (done = true));
  clock.advance(300);
  // It goes from one to the other, and pauses in between.
  expect(new Set(asked.map(({ node }) => node))).toEqual(new Set([1, 2]));
  expect(asked.length).toBeGreaterThan(4);
  while (asked.at(-1)?.node !== 2) clock.advance(1);
  isLed = true;
  asked.length = 0;
  clock.advance(1000);
  expect(done).toBe(true);
  expect(asked.map(({ node }) => node)).toEqual([1, 2]);
  expect(asked[1]?.atMs).toBe(asked[0]?.atMs);
});

// More clients than a node keeps sessions for: each pushed another one's out, which opened its own again at once.
it('backs off when each new session expires at once', () => {
  const clock = new ManualClock();
  let opened = 0;
  const { core } = answering(clock, [1], () => {
    opened += 1;
    // It asks for a session and uses it, in turn.
    const isUsed = opened % 2 === 0;
    return isUsed
      ? { type: 'refused', code: 'session-expired', message: 'it is unknown', leader: 0, epoch: 0 }
      : { type: 'session', session: opened, served: { node: 1, ballot: 1, revision: 1 } };
  });
  core.submit({ type: 'put', key: encodeUtf8('k'), value: encodeUtf8('v') }, 1000, () => undefined);
  clock.advance(1000);
  expect(opened).toBeGreaterThan(10);
  expect(opened).toBeLessThan(300);
});

// It took the node for out of reach, and asked the one that is no member until it had rested for half a second.
it('redials a node at once after it closes an established connection', () => {
  const clock = new ManualClock();
  const { core, close } = answering(clock, [1], (node) => (node === 1 ? served(1) : refused('unavailable', 0)));
  const get = (timeoutMs: number): unknown => {
    let outcome: unknown;
    core.submit({ type: 'get', key: encodeUtf8('k') }, timeoutMs, (result) => (outcome = result));
    clock.advance(timeoutMs);
    return outcome;
  };
  core.ask({ host: 'a', port: 2 }, { type: 'status' }, 100, () => undefined);
  expect(get(100)).toMatchObject({ type: 'value' });
  close(1, 'request id 7 after 7');
  expect(get(100)).toMatchObject({ type: 'value' });
});

// Two requests were given up just before the node had been silent for a second, and went to the same node again.
it('retries pending reads on another node after one second of silence', () => {
  const clock = new ManualClock();
  let left = 2;
  const { core } = answering(clock, [1, 2], (node, request) => {
    if (node === 2) return served(2, operationsIn(request));
    // It answers the first and the last.
    const isLast = request.type === 'read' && request.query.type === 'get' && request.query.key.length === 4;
    left -= 1;
    return left === 1 || isLast ? served(1) : undefined;
  });
  const doneMs = new Map<string, number>();
  const get = (key: string): void => {
    core.submit({ type: 'get', key: encodeUtf8(key) }, 5000, () => doneMs.set(key, clock.monotonicMs()));
  };
  get('first');
  clock.advance(100);
  get('a');
  get('b');
  clock.advance(2);
  get('last');
  clock.advance(3000);
  expect(doneMs.get('last')).toBe(102);
  for (const key of ['a', 'b']) {
    expect(doneMs.get(key)).toBeGreaterThanOrEqual(1100);
    expect(doneMs.get(key)).toBeLessThan(1200);
  }
});

describe('a leader that falls silent', () => {
  /**
   * Node 1 takes `tookMs` for each put, on either path, and says nothing to the fourth; `leader` says who answers a
   * question for the revision, 0 for nobody.
   */
  function silentLeader(
    leader: (atMs: number) => number,
    { tookMs = 0, answered = 3, protocol = 'sequence-paxos' } = {},
  ) {
    const clock = new ManualClock();
    const asked: { readonly node: number; readonly atMs: number; readonly request: GroupRequest }[] = [];
    const answer = (node: number, request: GroupRequest): ReplyBody | undefined => {
      asked.push({ node, atMs: clock.monotonicMs(), request });
      const by = { node, ballot: 1, revision: 1 };
      if (request.type === 'open-session') return { type: 'session', session: 7, served: by };
      if (request.type === 'revision') {
        const found = leader(clock.monotonicMs());
        return found === 0 ? refused('unavailable', 0) : { type: 'revision', served: { ...by, node: found } };
      }
      const isUnanswered =
        request.type === 'execute' && decodeCommands(request.commands).some(({ sequence }) => sequence > answered);
      if (isUnanswered && node === 1) return undefined;
      return { type: 'results', results: [{ type: 'written', version: 1 }], served: by };
    };
    const { core } = answering(clock, [1, 2], answer, { protocol, delayMs: () => tookMs });
    const put = (): number => {
      const startMs = clock.monotonicMs();
      let doneMs = Infinity;
      const key = encodeUtf8('k');
      core.submit({ type: 'put', key, value: key }, 900, () => (doneMs = clock.monotonicMs()));
      clock.advance(900);
      return doneMs - startMs;
    };
    for (let i = 0; i < 3; i += 1) put();
    asked.length = 0;
    return { asked, put };
  }

  const questions = (asked: readonly { readonly request: GroupRequest }[]): number =>
    asked.filter(({ request }) => request.type === 'revision').length;

  it('has its pending write retried at its successor, with the same session and sequence', () => {
    const { asked, put } = silentLeader((atMs) => (atMs < 2900 ? 0 : 2));
    const tookMs = put();
    expect(tookMs).toBeGreaterThanOrEqual(200);
    expect(tookMs).toBeLessThan(250);
    const copies = asked.filter(({ request }) => request.type === 'execute');
    expect(copies.map(({ node }) => node)).toEqual([1, 2]);
    expect(copies[1]?.request).toEqual(copies[0]?.request);
    // Further requests go there at once.
    expect(put()).toBe(0);
  });

  it('is checked with backoff while it still leads, and the write is not resent', () => {
    const { asked, put } = silentLeader(() => 1);
    expect(put()).toBe(900);
    // After 100 ms of silence, 200 and 400, and what the sweeps add.
    expect(questions(asked)).toBe(3);
    expect(asked.filter(({ request }) => request.type === 'execute')).toHaveLength(1);
  });

  it('triggers no leader check while its latency is as usual', () => {
    const { asked, put } = silentLeader(() => 1, { tookMs: 250, answered: Infinity });
    expect(put()).toBe(250);
    expect(questions(asked)).toBe(0);
  });

  it('triggers no leader check under the leaderless ABD protocol', () => {
    const { asked, put } = silentLeader(() => 2, { protocol: 'abd' });
    put();
    expect(questions(asked)).toBe(0);
  });
});

describe('a leader whose connection stalls', () => {
  /** Node 1 leads. A test sets the delay of each node's connection. */
  function stalling() {
    const clock = new ManualClock();
    const delaysMs: Record<number, number> = { 1: 0, 2: 0 };
    let lastAsked = 0;
    const answer = (node: number, { type }: GroupRequest): ReplyBody => {
      if (type === 'revision') return { type, served: { node: 1, ballot: 1, revision: 1 } };
      lastAsked = node;
      return served(1);
    };
    const { core, refuse } = answering(clock, [1, 2], answer, { delayMs: (node) => delaysMs[node] as number });
    const get = (waitMs = 900) => {
      const startMs = clock.monotonicMs();
      let tookMs = Infinity;
      core.submit({ type: 'get', key: encodeUtf8('k') }, 900, () => (tookMs = clock.monotonicMs() - startMs));
      clock.advance(waitMs);
      return { node: lastAsked, tookMs };
    };
    get();
    delaysMs[1] = 600;
    return { get, delaysMs, refuse };
  }

  it('is reached through another member, until its own connection has stayed fast', () => {
    const { get, delaysMs } = stalling();
    expect(get().tookMs).toBeLessThan(200);
    for (let n = 0; n <= 50; n += 1) {
      delaysMs[1] = n % 10 === 0 ? 200 : 0;
      expect(get()).toEqual({ node: 2, tookMs: 0 });
    }
    delaysMs[1] = 0;
    expect(Array.from({ length: 21 }, () => get().node).indexOf(1)).toBe(20);
  });

  it('is also bypassed if its latency keeps growing without a silence', () => {
    const { get, delaysMs } = stalling();
    const nodes = Array.from({ length: 40 }, (_, n) => ((delaysMs[1] = 40 * n), get(20).node));
    expect(new Set(nodes.slice(20))).toEqual(new Set([2]));
  });

  it('is kept if the other path is as slow', () => {
    const { get, delaysMs } = stalling();
    delaysMs[2] = 600;
    expect([get().node, get().node]).toEqual([1, 1]);
  });

  it('is used again once the other member fails', () => {
    const { get, refuse } = stalling();
    expect(get().node).toBe(2);
    refuse([2]);
    expect(get()).toEqual({ node: 1, tookMs: 600 });
  });
});

// The request was bound to the node whose turn it was, and waited there until the connection was given up.
it('uses the first node that returns after an outage, although the dial to another hangs', () => {
  const clock = new ManualClock();
  const { core, refuse } = answering(clock, [1, 2], (node) => served(node));
  const get = (): number => {
    const startMs = clock.monotonicMs();
    let tookMs = Infinity;
    core.submit({ type: 'get', key: encodeUtf8('k') }, 5000, () => (tookMs = clock.monotonicMs() - startMs));
    clock.advance(5000);
    return tookMs;
  };
  expect(get()).toBeLessThan(10);
  refuse([1, 2]);
  core.submit({ type: 'get', key: encodeUtf8('k') }, 100, () => undefined);
  clock.advance(700);
  // Node 1 takes connections and says nothing; node 2 is there again.
  refuse([], [1]);
  expect(get()).toBeLessThan(100);
});

it.each([
  ['sequence-paxos', [1, 1]],
  ['abd', [1, 2]],
  ['paxos-register', [1, 2]],
])('begins with the preferred leader, or with any member where there is none: %s', (protocol, expected) => {
  const first = [0, 1].map((random) => {
    const clock = new ManualClock();
    const asked: number[] = [];
    const answer = (node: number): ReplyBody => {
      asked.push(node);
      return served(node);
    };
    const { core } = answering(clock, [1, 2], answer, { protocol, random });
    core.submit({ type: 'get', key: encodeUtf8('k') }, 100, () => undefined);
    clock.advance(100);
    return asked[0];
  });
  expect(first).toEqual(expected);
});

describe('a read at a weaker level', () => {
  const session: Freshness = { level: 'session' };

  /** Two members of the group; the answers of each, in turn. */
  function reading(answers: (node: number, request: GroupRequest) => ReplyBody) {
    const clock = new ManualClock();
    const asked: { readonly node: number; readonly request: GroupRequest }[] = [];
    const answer = (node: number, request: GroupRequest): ReplyBody => {
      asked.push({ node, request });
      return answers(node, request);
    };
    const { core } = answering(clock, [1, 2], answer, { random: 1 });
    const get = (level?: Freshness): void => {
      core.submit({ type: 'get', key: encodeUtf8('k') }, 100, () => undefined, level);
      clock.advance(100);
    };
    const add = (): unknown => {
      let outcome: unknown;
      core.submit({ type: 'add', key: encodeUtf8('k'), delta: 1n }, 100, (result) => (outcome = result));
      clock.advance(100);
      return outcome;
    };
    return { asked, get, add };
  }

  it("goes to one member, with the session's highest revision as its floor", () => {
    const { asked, get } = reading((node) => {
      return { type: 'value', found: undefined, served: { node, ballot: 1, revision: 40 + node } };
    });
    get(session);
    get();
    get(session);
    expect(asked.map(({ node, request }) => [node, request.type, 'floor' in request && request.floor])).toEqual([
      [2, 'local-read', 0],
      [1, 'read', false],
      [2, 'local-read', 42],
    ]);
  });

  /** Reads one after the other; returns how long each took, and the last node that was asked for it. */
  function readSlowly(reads: number, delayMs: (node: number, read: number) => number, localNode = 0) {
    const clock = new ManualClock();
    const took: { readonly node: number; readonly ms: number }[] = [];
    let node = 0;
    const answer = (asked: number): ReplyBody => served((node = asked));
    const { core } = answering(clock, [1, 2], answer, { delayMs: (asked) => delayMs(asked, took.length), localNode });
    for (let read = 0; read < reads; read += 1) {
      const startMs = clock.monotonicMs();
      core.submit(
        { type: 'get', key: encodeUtf8('k') },
        5000,
        () => took.push({ node, ms: clock.monotonicMs() - startMs }),
        session,
      );
      while (took.length <= read) clock.advance(1);
      clock.advance(100);
    }
    return took;
  }

  it('is asked of the member that answers faster', () => {
    const took = readSlowly(40, (node) => (node === 1 ? 80 : 20));
    expect(took.slice(20).filter(({ node }) => node === 1)).toEqual([]);
  });

  it.each([1, 2])('goes to node %i if that is in the same process and not much slower', (local) => {
    const nodesOf = (localMs: number) =>
      readSlowly(40, (node) => (node === local ? localMs : 20), local)
        .map(({ node }) => node)
        .slice(25);
    expect(nodesOf(30)).toEqual(Array(15).fill(local));
    expect(nodesOf(80)).not.toContain(local);
  });

  it('is hedged to another member when it takes longer than usual', () => {
    // From the tenth read on, whoever answers it stands still.
    const reader = readSlowly(10, () => 5).at(-1)?.node;
    const took = readSlowly(14, (node, read) => (read >= 10 && node === reader ? 3000 : 5));
    expect(Math.max(...took.slice(10).map(({ ms }) => ms))).toBeLessThan(100);
  });

  it('measures a stalling member rarely, and does not wait for it', () => {
    const took = readSlowly(300, (node) => (node === 1 ? 600 : 5)).slice(10);
    expect(took.filter(({ ms }) => ms > 20).length).toBeLessThanOrEqual(3);
    expect(Math.max(...took.map(({ ms }) => ms))).toBeLessThan(100);
  });

  it('keeps its floor when the member that it reads from becomes unavailable', () => {
    let requests = 0;
    const { asked, get } = reading((node) => {
      requests += 1;
      if (requests === 2) return { type: 'refused', code: 'unavailable', message: '', leader: 0, epoch: 0 };
      return { type: 'value', found: undefined, served: { node, ballot: 1, revision: 40 } };
    });
    get(session);
    get(session);
    expect(asked.map(({ request }) => 'floor' in request && request.floor)).toEqual([0, 40, 40]);
  });

  it('has the revision of an earlier failed command as its floor', () => {
    const { asked, get, add } = reading((node, request) => {
      const by = { node, ballot: 1, revision: 40 };
      if (request.type === 'open-session') return { type: 'session', session: 7, served: by };
      if (request.type !== 'execute') return { type: 'value', found: undefined, served: by };
      return { type: 'results', results: [{ type: 'failed', code: 'not-a-number' }], served: by };
    });
    expect(add()).toMatchObject({ code: 'not-a-number' });
    get(session);
    expect(asked.at(-1)?.request).toMatchObject({ type: 'local-read', floor: 40 });
  });

  it('carries the highest revision that the client has seen if it is causal', () => {
    const { asked, get } = reading((node) => {
      return { type: 'value', found: undefined, served: { node, ballot: 1, revision: 40 } };
    });
    get({ level: 'causal' });
    get({ level: 'causal' });
    expect(asked.map(({ request }) => 'after' in request && request.after)).toEqual([
      { revision: 0, inOneOrder: false },
      { revision: 40, inOneOrder: false },
    ]);
  });

  it('reports a fallback to the leader, or fails as behind with fallback "refuse"', () => {
    expectMark('read-fell-back');
    const clock = new ManualClock();
    const answer = (node: number, { type }: GroupRequest): ReplyBody =>
      type === 'read' ? served(node) : { type: 'refused', code: 'behind', message: '', leader: 0, epoch: 0 };
    const outcomes: unknown[] = [];
    const { core } = answering(clock, [1, 2], answer);
    core.submit({ type: 'get', key: encodeUtf8('k') }, 100, (outcome) => outcomes.push(outcome), session);
    clock.advance(100);
    expect(outcomes).toEqual([{ ...served(1), fellBack: 'leader' }]);
    const strict: Freshness = { ...session, fallback: 'refuse' };
    core.submit({ type: 'get', key: encodeUtf8('k') }, 100, (outcome) => outcomes.push(outcome), strict);
    clock.advance(100);
    expect(outcomes[1]).toMatchObject({ code: 'behind' });
  });

  it.each([
    ['behind', ['local-read', 'read', 'anything']],
    // The leader itself would not know its place in the order.
    ['not-leader', ['local-read', 'anything']],
  ] as const)('with fallback "weaker" accepts stale data from any member after the refusal %s', (code, requests) => {
    const clock = new ManualClock();
    const asked: string[] = [];
    const answer = (node: number, request: GroupRequest): ReplyBody => {
      const isWeak = request.type === 'local-read' && request.ageMsMax === undefined;
      asked.push(isWeak ? 'anything' : request.type);
      const refused = request.type === 'read' ? 'unavailable' : code;
      return isWeak ? served(node) : { type: 'refused', code: refused, message: '', leader: 0, epoch: 0 };
    };
    const outcomes: unknown[] = [];
    const { core } = answering(clock, [1, 2], answer);
    const freshness: Freshness = { level: 'bounded', ageMsMax: 10, fallback: 'weaker' };
    core.submit({ type: 'get', key: encodeUtf8('k') }, 100, (outcome) => outcomes.push(outcome), freshness);
    clock.advance(100);
    expect(outcomes).toMatchObject([{ type: 'value', fellBack: 'weaker' }]);
    expect([...new Set(asked)]).toEqual(requests);
    // Both members at once.
    expect(asked.filter((what) => what === 'anything')).toHaveLength(2);
  });

  it('with fallback "refuse" fails as behind if no leader appears within 600 ms', () => {
    const clock = new ManualClock();
    const { core } = answering(clock, [1, 2], () => {
      return { type: 'refused', code: 'not-leader', message: 'nobody leads', leader: 0, epoch: 0 };
    });
    const outcomes: unknown[] = [];
    const freshness: Freshness = { level: 'bounded', ageMsMax: 10, fallback: 'refuse' };
    core.submit({ type: 'get', key: encodeUtf8('k') }, 10_000, (outcome) => outcomes.push(outcome), freshness);
    clock.advance(400);
    expect(outcomes).toEqual([]);
    clock.advance(200);
    expect(outcomes).toMatchObject([{ code: 'behind', message: expect.stringContaining('nobody leads') as string }]);
  });

  it.each(['session', 'causal', 'sequential'] as const)(
    'at level %s is asked of the leader when its member is behind',
    (level) => {
      const { asked, get } = reading((node, request) =>
        request.type === 'read' ? served(node) : { type: 'refused', code: 'behind', message: '', leader: 0, epoch: 0 },
      );
      get({ level });
      expect(asked.map(({ node, request }) => [node, request.type])).toEqual([
        [2, 'local-read'],
        [1, 'read'],
      ]);
    },
  );
});

it('stops verifying its session token once it is closed', () => {
  const clock = new ManualClock();
  let asked = 0;
  const after: Seen = { clusterId: 'c', revisions: new Map([[1, 5]]) };
  const unavailable = { type: 'refused', code: 'unavailable', message: 'no majority', leader: 0, epoch: 0 } as const;
  const { core } = answering(clock, [1, 2], () => ((asked += 1), unavailable), { after });
  core.submit({ type: 'put', key: encodeUtf8('a'), value: encodeUtf8('1') }, 60_000, () => undefined);
  clock.advance(1000);
  expect(asked).toBeGreaterThan(1);
  core.close();
  const before = asked;
  clock.advance(10_000);
  expect(asked).toBe(before);
});

it('holds back requests beyond its window, and fails them as busy before their deadline', () => {
  const clock = new ManualClock();
  let asked = 0;
  const { core } = answering(clock, [1], () => {
    asked += 1;
    return undefined;
  });
  const outcomes: unknown[] = [];
  const room = Math.floor(defaultClientTimings.windowBytes / (768 + getBytes(encodeUtf8('k'))));
  for (let i = 0; i < room + 5; i += 1) {
    core.submit({ type: 'get', key: encodeUtf8('k') }, 900, (outcome) => outcomes.push(outcome));
  }
  clock.advance(800);
  expect(asked).toBe(room);
  expect(outcomes).toHaveLength(5);
  for (const outcome of outcomes) expect(outcome).toMatchObject({ code: 'busy', outcome: 'not-applied' });
});

it.each([
  [0, 200],
  [2 ** 31, 300],
])("waits for a busy node's retryAfterMs plus random jitter", (random, pauseMs) => {
  const clock = new ManualClock();
  const askedMs: number[] = [];
  const busy = { type: 'refused', code: 'busy', message: 'full', leader: 0, epoch: 0, retryAfterMs: 200 } as const;
  const { core } = answering(clock, [1], () => (askedMs.push(clock.monotonicMs()) === 1 ? busy : served(1)), {
    random,
  });
  core.submit({ type: 'get', key: encodeUtf8('k') }, 5000, () => undefined);
  clock.advance(1000);
  expect(askedMs).toEqual([0, pauseMs]);
});

describe('a scan page that its node refuses as busy', () => {
  const message = "this client's reads exceed its share of the node's time";

  it('times out only once the node has stopped serving the other pages of the client', () => {
    const clock = new ManualClock();
    const { core } = answering(clock, [1], (_, request) =>
      request.type === 'read' && request.query.type === 'scan' && decodeUtf8(request.query.key) === 'late'
        ? { type: 'refused', code: 'busy', message, leader: 0, epoch: 0, retryAfterMs: 230 }
        : { type: 'page', entries: [], count: 0, next: undefined, served: { node: 1, ballot: 1, revision: 1 } },
    );
    const query = { type: 'scan', end: undefined, reverse: false, detail: 'count', keysMax: 1000 } as const;
    const done = vi.fn();
    core.submit({ ...query, key: encodeUtf8('late') }, 5000, done, undefined, { group: 1, splits: 0 });
    const withOwnTimeout = vi.fn();
    submitting(
      core,
      { ...query, key: encodeUtf8('late') },
      { address: { group: 1, splits: 0 }, hasOwnTimeout: true },
    )(5000, withOwnTimeout);
    for (let second = 0; second < 20; second += 1) {
      core.submit({ ...query, key: encodeUtf8('other') }, 5000, () => undefined, undefined, { group: 1, splits: 0 });
      clock.advance(1000);
    }
    expect(withOwnTimeout.mock.calls).toMatchObject([[{ code: 'unavailable' }]]);
    expect(done).not.toHaveBeenCalled();
    clock.advance(5000);
    expect(done.mock.calls).toMatchObject([[{ code: 'unavailable' }, 1]]);
  });
});

describe('a page on a slow link', () => {
  const range = { key: encodeUtf8('k'), end: undefined };
  const pages: Query[] = [
    { type: 'scan', ...range, reverse: false, detail: 'values', keysMax: 1000 },
    { type: 'history', ...range, before: undefined, sinceWallMs: 0, version: undefined, changesMax: 1000 },
  ];

  it.each(pages)('of type $type times out only once its reply has stopped arriving', (query) => {
    const clock = new ManualClock();
    const { core, trickle } = answering(clock, [1], () => undefined);
    const done = vi.fn();
    core.submit(query, 5000, done, undefined, { group: 1, splits: 0 });
    for (let step = 0; step < 40; step += 1) {
      clock.advance(500);
      trickle(1);
    }
    expect(done).not.toHaveBeenCalled();
    clock.advance(6000);
    expect(done.mock.calls).toMatchObject([[{ code: 'unavailable' }, 1]]);
  });
});

describe('the commands of a block', () => {
  const written = { type: 'written', version: 1 } as const;
  const refusal = (code: ErrorCode) => ({ type: 'refused', code, message: code, leader: 0, epoch: 0 }) as const;

  /**
   * Puts of a, b and c in one turn, before the layout is known. The node has these answers, and writes everything
   * afterwards.
   */
  function three(...answers: (CommandOutcome[] | ReplyBody | 'none')[]) {
    const clock = new ManualClock();
    const by = { node: 1, ballot: 1, revision: 1 };
    const asked: string[] = [];
    const { core } = answering(clock, [1], (_, request) => {
      if (request.type !== 'execute') return { type: 'session', session: 1, served: by };
      const commands = decodeCommands(request.commands);
      const names = commands.map(({ sequence, command }) => `${decodeUtf8(command.key)}${sequence}`);
      asked.push(`${names.join(' ')} from ${request.floor}`);
      const answer = answers.shift() ?? commands.map(() => written);
      if (answer === 'none') return undefined;
      return Array.isArray(answer) ? { type: 'results', results: answer, served: by } : answer;
    });
    const ended: string[] = [];
    const hooks = { onEnd: (): void => undefined };
    const put = (key: string) =>
      core.submit({ type: 'put', key: encodeUtf8(key), value: new Uint8Array() }, 5000, (outcome) => {
        ended.push(outcome instanceof KvorumError ? `${key} ${outcome.code} ${outcome.outcome}` : key);
        hooks.onEnd();
      });
    return { clock, core, asked, ended, hooks, put, calls: [put('a'), put('b'), put('c')] as const };
  }

  it('are tried again together, without those that have their result', () => {
    const { clock, asked, ended } = three('none', [written, refusal('busy'), refusal('busy')]);
    clock.advance(3000);
    expect(asked).toEqual(['a1 b2 c3 from 1', 'a1 b2 c3 from 1', 'b2 c3 from 2']);
    expect(ended).toEqual(['a', 'b', 'c']);
  });

  it.each([
    ['all for one of them', refusal('too-large')],
    ['for different reasons', [refusal('busy'), refusal('too-large'), refusal('unavailable')]],
  ])('are retried singly, with the same sequence numbers, when refused %s', (_, first) => {
    const { clock, asked, ended } = three(first, [written], refusal('too-large'));
    clock.advance(3000);
    expect(asked).toEqual(['a1 b2 c3 from 1', 'a1 from 1', 'b2 from 1', 'c3 from 1']);
    expect(ended).toEqual(['a', 'b too-large not-applied', 'c']);
  });

  it('are sent without one that was cancelled before or between attempts', () => {
    const { clock, core, asked, ended, calls } = three('none');
    core.cancel(calls[1]);
    clock.advance(10);
    core.cancel(calls[0]);
    clock.advance(3000);
    expect(asked).toEqual(['a1 c2 from 1', 'c2 from 2']);
    expect(ended).toEqual(['b cancelled not-applied', 'a cancelled unknown', 'c']);
  });

  it('end with an unknown outcome if the callback of the first closes the client', () => {
    const { clock, core, ended, hooks } = three();
    hooks.onEnd = () => core.close();
    clock.advance(10);
    expect(ended).toEqual(['a', 'b closed unknown', 'c closed unknown']);
  });

  it('are not sent when the client is closed in their turn', () => {
    const { clock, core, asked, ended, put } = three();
    clock.advance(10);
    core.cancel(put('d'));
    put('e');
    core.close();
    clock.advance(10);
    expect(asked).toHaveLength(1);
    expect(ended.slice(3)).toEqual(['d cancelled not-applied', 'e closed not-applied']);
  });
});

describe('the gets of a turn', () => {
  /** Returns how many each request had, and what became of each. */
  function ask(levels: readonly (Freshness | undefined)[], answer: (gets: number) => ReplyBody, protocol = 'raft') {
    const clock = new ManualClock();
    const requests: number[] = [];
    const note = (_: number, request: GroupRequest): ReplyBody => {
      requests.push(operationsIn(request));
      return answer(operationsIn(request));
    };
    const { core } = answering(clock, [1], note, { protocol });
    core.whenReady(100, () => undefined);
    clock.advance(100);
    const outcomes: string[] = [];
    for (const level of levels)
      core.submit(
        { type: 'get', key: encodeUtf8('k') },
        1000,
        (outcome) => outcomes.push(outcome instanceof KvorumError ? outcome.code : outcome.type),
        level,
      );
    clock.advance(0);
    return { requests, outcomes };
  }
  const four = [undefined, undefined, undefined, undefined];
  const values = four.map(() => 'value');
  const all = (gets: number): ReplyBody => served(1, gets);

  it('share one request under Raft, but not under ABD', () => {
    expect(ask(four, all)).toEqual({ requests: [4], outcomes: values });
    expect(ask(four, all, 'abd')).toEqual({ requests: [1, 1, 1, 1], outcomes: values });
  });

  it('share a request only if level, age bound and fallback are equal', () => {
    const levels: (Freshness | undefined)[] = [
      { level: 'eventual' },
      undefined,
      { level: 'session' },
      { level: 'session', fallback: 'refuse' },
      { level: 'bounded', ageMsMax: 500 },
      { level: 'bounded', ageMsMax: 5 },
      { level: 'bounded', ageMsMax: 5 },
    ];
    expect(ask(levels, all).requests).toEqual([1, 1, 1, 1, 1, 2]);
  });

  it('are asked again at once where the reply had no room for them', () => {
    expect(ask(four, (gets) => served(1, Math.min(gets, 2)))).toEqual({ requests: [4, 2], outcomes: values });
  });

  // The pause ended with a second attempt, and the answer to the first was taken for one of an older state.
  it('are retried only once if a hedged request answers some of them during a backoff', () => {
    const clock = new ManualClock();
    const requests: number[] = [];
    const busy = { type: 'refused', code: 'busy', message: 'full', leader: 0, epoch: 0, retryAfterMs: 250 } as const;
    const answer = (_: number, request: GroupRequest): ReplyBody => {
      requests.push(operationsIn(request));
      return requests.length === 1 ? busy : served(1, Math.min(2, operationsIn(request)));
    };
    const { core } = answering(clock, [1, 2], answer, { delayMs: () => (requests.length > 0 ? 400 : 0) });
    core.whenReady(100, () => undefined);
    clock.advance(100);
    const outcomes: unknown[] = [];
    for (const key of ['a', 'b', 'c'])
      core.submit({ type: 'get', key: encodeUtf8(key) }, 5000, (outcome) => outcomes.push(outcome), {
        level: 'session',
      });
    clock.advance(850);
    expect(requests).toEqual([3, 3, 1]);
    clock.advance(1000);
    expect(outcomes).toMatchObject([{ type: 'value' }, { type: 'value' }, { type: 'value' }]);
  });

  it.each([0, 1])('fail as bad-request if the reply to four gets has %i values', (count) => {
    expect(ask(four, () => served(1, count)).outcomes).toEqual(four.map(() => 'bad-request'));
  });
});

it('sweeps rarely while calls are answered soon, and still meets a short deadline', () => {
  const clock = new ManualClock();
  let isSilent = false;
  const { core } = answering(clock, [1], (node) => (isSilent ? undefined : served(node)), { delayMs: () => 10 });
  const get = { type: 'get', key: encodeUtf8('k') } as const;
  const again = (): void => void (isSilent || core.submit(get, 5000, again));
  again();
  clock.advance(200);
  const timers = vi.spyOn(clock, 'setTimer');
  clock.advance(1000);
  expect(timers.mock.calls.filter(([delayMs]) => delayMs >= defaultClientTimings.sweepMs).length).toBeLessThanOrEqual(
    12,
  );

  isSilent = true;
  const outcomes: unknown[] = [];
  core.submit(get, 20, (outcome) => outcomes.push(outcome));
  clock.advance(defaultClientTimings.sweepMs);
  expect(outcomes).toMatchObject([{ code: 'unavailable' }]);
});
