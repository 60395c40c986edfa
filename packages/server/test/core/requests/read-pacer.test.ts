/** The pacing of reads, through the client endpoint. The test plays the replicas and the clients. */
import type { Limits, Reply, ReplyBody, RequestBody } from '@kvorum/common';
import { decodeReplies, defaultTimings, encodeRequests, MetricsRegistry, settingsWith } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { unlistedAccount } from '@kvorum/common/internal';
import { FakeConnection, ManualClock, Noise } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { OVER_BUDGET } from '../../../src/core/messages/read-budget.ts';
import type { ClientLink, Responder } from '../../../src/core/requests/client-endpoint.ts';
import { ClientEndpoint } from '../../../src/core/requests/client-endpoint.ts';
import { PeerReadBudgets } from '../../../src/core/requests/peer-read-budgets.ts';
import { RequestMetrics } from '../../../src/core/requests/request-metrics.ts';

const LARGE = 6400;
const SMALL = 10;
const LIMITS = { readBytesPerConnectionMax: 2 * LARGE, readBytesPerNodeMax: 16 * LARGE };
const { readWaitMsMax, clientStallMsMax, congestedStallMsMax } = defaultTimings;

class Client extends FakeConnection {
  readonly link: ClientLink;
  readonly account: ClientAccount | undefined;
  readonly #endpoint: ClientEndpoint;
  #lastId = 0;

  constructor(endpoint: ClientEndpoint, account?: ClientAccount) {
    super();
    this.account = account;
    this.#endpoint = endpoint;
    this.link = endpoint.open(this);
  }

  override send(frame: Uint8Array): void {
    super.send(frame);
    this.backlog += frame.length;
  }

  /** The group of a request stands for the size of its value. */
  get(count: number, size: 'large' | 'small' = 'large', credit?: number): this {
    const query = { type: 'get', key: Uint8Array.of(1) } as const;
    const body = {
      type: 'group',
      forward: true,
      request: { type: 'read', group: size === 'large' ? 1 : 2, query },
    } as const;
    const requests = Array.from({ length: count }, () => ({
      id: (this.#lastId += 1),
      body,
      ...(credit && { credit }),
    }));
    this.#endpoint.onFrame(this.link, encodeRequests(requests));
    return this;
  }

  get replies(): Reply[] {
    return this.sent.flatMap(decodeReplies);
  }

  get values(): number[] {
    return this.replies.filter(({ body }) => body.type === 'value').map(({ id }) => id);
  }
}

class Rig {
  readonly clock = new ManualClock();
  readonly metrics = new MetricsRegistry();
  readonly endpoint: ClientEndpoint;
  /** A peer serves the reads: it does not see the connection's budget. */
  isForwarding = false;
  valuesRead = 0;
  started: { readonly body: RequestBody; readonly responder: Responder }[] = [];

  constructor(limits: Partial<Limits> = {}) {
    const { clock, metrics } = this;
    this.endpoint = new ClientEndpoint(
      (body, responder) => {
        if (this.isForwarding) responder.budget?.onForwarded?.();
        this.started.push({ body, responder });
      },
      () => undefined,
      settingsWith({ limits: { ...LIMITS, ...limits } }),
      { clock, metrics, requests: new RequestMetrics(metrics) },
    );
  }

  client(): Client {
    return new Client(this.endpoint);
  }

  turns(count = 1): void {
    for (let n = 0; n < count; n += 1) {
      for (const { body, responder } of this.started.splice(0)) responder.reply(this.#serve(body, responder));
      this.endpoint.flush();
    }
  }

  after(ms: number): void {
    this.clock.advance(ms);
    this.turns();
  }

  #serve(body: RequestBody, responder: Responder): ReplyBody {
    const budget = this.isForwarding ? undefined : responder.budget;
    if (budget?.hasRoom() === false) return OVER_BUDGET;
    this.valuesRead += 1;
    const value = new Uint8Array(body.type === 'group' && body.request.group === 1 ? LARGE : SMALL);
    if (budget?.take(value.length) === false) return OVER_BUDGET;
    return { type: 'value', found: { version: 1, value }, served: { node: 1, ballot: 1, revision: 1 } };
  }
}

describe('the reads of a connection', () => {
  it('go to peers 128 at a time, however many arrive at once', () => {
    const rig = new Rig({ readBytesPerConnectionMax: 1e6, readBytesPerNodeMax: 1e8 });
    rig.isForwarding = true;
    const client = rig.client().get(300, 'small');
    rig.endpoint.flush();
    const inFlight = [];
    for (; rig.started.length > 0; rig.turns()) inFlight.push(rig.started.length);
    expect([inFlight, client.values.length]).toEqual([[128, 128, 44], 300]);
  });

  it.each([undefined, 100_000])('stop at its budget, and continue in order as it reads (credit %s)', (credit) => {
    const rig = new Rig();
    const client = rig.client().get(7, 'large', credit);
    rig.turns(3);
    expect([client.values, rig.valuesRead]).toEqual([[1, 2], 2]);
    expect(rig.metrics.value('deferred_reads')).toBe(5);
    expect(rig.metrics.value('client_backlog_bytes')).toBe(client.backlog);
    for (let n = 0; n < 3; n += 1) {
      client.backlog = 0;
      rig.turns(2);
    }
    expect(client.replies.map(({ id }) => id)).toEqual([1, 2, 3, 4, 5, 6, 7]);
    expect([rig.valuesRead, rig.endpoint.unanswered, rig.metrics.value('deferred_reads')]).toEqual([7, 0, 0]);
  });

  it('are not deferred while they are small', () => {
    const rig = new Rig();
    const client = rig.client().get(1000, 'small');
    rig.turns();
    expect(client.values).toHaveLength(1000);
    expect(rig.metrics.value('reads_deferred_total')).toBe(0);
  });

  it('are bounded when a peer serves them', () => {
    const rig = new Rig();
    rig.isForwarding = true;
    const client = rig.client().get(5);
    rig.turns(3);
    expect(client.values).toEqual([1, 2]);
    client.backlog = 0;
    rig.turns(2);
    expect(client.values).toEqual([1, 2, 3, 4]);
  });

  it('restart in smaller numbers when a peer has no budget', () => {
    const rig = new Rig();
    const client = rig.client().get(4);
    const restarted = Array.from({ length: 3 }, () => {
      for (const { responder } of rig.started.splice(0)) responder.reply({ ...OVER_BUDGET });
      rig.endpoint.flush();
      return rig.started.length;
    });
    expect([restarted, client.replies]).toEqual([[4, 1, 1], []]);
  });

  it('are refused as busy with a retry delay after waiting for readWaitMsMax', () => {
    const rig = new Rig();
    const client = rig.client().get(3);
    rig.turns();
    rig.after(readWaitMsMax - 1);
    expect(client.replies).toHaveLength(2);
    rig.after(1);
    expect(client.replies[2]).toMatchObject({ id: 3, body: { code: 'busy', retryAfterMs: 250 } });
    expect(rig.metrics.value('reads_dropped_total', { reason: 'expired' })).toBe(1);
  });

  it('are dropped when it closes', () => {
    const rig = new Rig();
    const client = rig.client().get(10);
    rig.turns();
    client.backlog = 0;
    rig.endpoint.onClose(client.link);
    rig.turns(2);
    expect(rig.valuesRead).toBe(2);
    expect(rig.metrics.value('reads_dropped_total', { reason: 'abandoned' })).toBe(8);
    expect(rig.metrics.value('client_backlog_bytes')).toBe(0);
  });
});

describe('a node', () => {
  it('gives connections turns, however many reads each has sent', () => {
    const rig = new Rig();
    const clients = [100, 10, 10, 10].map((count) => rig.client().get(count));
    rig.turns();
    const before = clients.map(({ values }) => values.length);
    for (let n = 0; n < 8; n += 1) {
      for (const client of clients) client.backlog = 0;
      rig.turns();
    }
    const served = clients.map(({ values }, index) => values.length - (before[index] ?? 0));
    expect(Math.min(...served)).toBeGreaterThan(2);
    expect(Math.max(...served) - Math.min(...served)).toBeLessThanOrEqual(1);
  });

  it('serves small reads while its budget is spent, and large ones once it has closed the stalled connections', () => {
    const rig = new Rig();
    const stalled = Array.from({ length: 30 }, () => rig.client().get(5));
    rig.turns(3);
    expect(stalled.flatMap(({ values }) => values)).toHaveLength(16);
    const [light, heavy] = [rig.client().get(1, 'small'), rig.client().get(1)];
    rig.turns(2);
    expect([light.values, heavy.values]).toEqual([[1], []]);
    rig.after(congestedStallMsMax);
    const closed = stalled.filter(({ closedWith }) => closedWith === 'replies are not being read');
    expect(closed).toEqual(stalled.filter(({ values }) => values.length > 0));
    for (const { link } of closed) rig.endpoint.onClose(link);
    heavy.get(1);
    rig.turns();
    expect(heavy.values).toEqual([2]);
  });

  it('closes a connection that is over budget only after it has read nothing for long', () => {
    const rig = new Rig();
    const [stalled, slow] = [rig.client().get(2), rig.client().get(2)];
    rig.turns();
    rig.clock.advance(clientStallMsMax - 1);
    slow.backlog -= 1;
    rig.turns();
    expect(stalled.closedWith).toBeUndefined();
    rig.after(1);
    expect([stalled.closedWith, slow.closedWith]).toEqual(['replies are not being read', undefined]);
    expect(rig.metrics.value('connections_evicted_total', { reason: 'slow-reader' })).toBe(1);
  });

  it('keeps a client whose receipts show that it reads', () => {
    const rig = new Rig();
    const client = rig.client().get(2);
    rig.turns();
    rig.clock.advance(clientStallMsMax - 1);
    client.link.onReceipt();
    rig.after(clientStallMsMax - 1);
    expect(client.closedWith).toBeUndefined();
    rig.after(1);
    expect(client.closedWith).toBe('replies are not being read');
  });

  it('bounds the deferred reads, and keeps a place for each connection', () => {
    const rig = new Rig({ deferredReadsPerNodeMax: 3 });
    rig.client().get(10);
    rig.client().get(10);
    rig.turns();
    expect(rig.metrics.value('deferred_reads')).toBe(4);
    expect(rig.metrics.value('reads_dropped_total', { reason: 'queue-full' })).toBe(12);
  });

  it('bounds the reads in progress on the node, and starts the first read of each connection', () => {
    const rig = new Rig({ startedReadsPerNodeMax: 8 });
    const greedy = rig.client().get(12, 'small');
    const modest = rig.client().get(2, 'small');
    expect(rig.started).toHaveLength(9);
    rig.turns(3);
    expect([greedy.values.length, modest.values.length]).toEqual([12, 2]);
  });

  it('starts the reads of a token below its share while another token has filled the node', () => {
    const rig = new Rig({ startedReadsPerNodeMax: 16 });
    new Client(rig.endpoint, unlistedAccount(['greedy'])).get(30, 'small');
    expect(rig.started).toHaveLength(16);
    new Client(rig.endpoint, unlistedAccount(['modest'])).get(10, 'small');
    expect(rig.started).toHaveLength(20);
  });

  it('does not count the reads of a closed connection as in progress', () => {
    const rig = new Rig({ startedReadsPerNodeMax: 8 });
    rig.endpoint.onClose(rig.client().get(8, 'small').link);
    rig.turns();
    rig.client().get(12, 'small');
    expect(rig.started).toHaveLength(8);
  });

  it('defers the reads of a token below its share even when another token fills the queue', () => {
    const rig = new Rig({ deferredReadsPerNodeMax: 16 });
    const refused = new Set<string>();
    for (const [token, count] of Object.entries({ greedy: 30, modest: 5 })) {
      const account = unlistedAccount([token], () => refused.add(token));
      new Client(rig.endpoint, account).get(count);
      rig.turns();
    }
    expect([[...refused], rig.metrics.value('deferred_reads')]).toEqual([['greedy'], 19]);
  });

  it.each([1, 2, 3, 4, 5])('answers every read once and stays within its budget (seed %i)', (seed) => {
    const noise = new Noise(seed);
    const rig = new Rig();
    const clients = Array.from({ length: 24 }, () => rig.client());
    let asked = 0;
    for (let step = 0; step < 300; step += 1) {
      const count = 1 + noise.below(4);
      clients[noise.below(clients.length)]?.get(count, noise.below(3) === 0 ? 'small' : 'large');
      asked += count;
      (clients[noise.below(clients.length)] as Client).backlog = 0;
      rig.isForwarding = noise.below(2) === 0;
      rig.after(1);
      expect(clients.reduce((sum, { backlog }) => sum + backlog, 0)).toBeLessThan(
        LIMITS.readBytesPerNodeMax + 3 * LARGE,
      );
    }
    rig.after(readWaitMsMax);
    rig.turns(2);
    expect(clients.flatMap(({ replies }) => [...new Set(replies.map(({ id }) => id))])).toHaveLength(asked);
    expect(clients.flatMap(({ replies }) => replies)).toHaveLength(asked);
  });
});

it('a peer has a read budget for each turn, and none while its link is congested', () => {
  const { limits } = settingsWith({ limits: { ...LIMITS, peerBacklogBytesMax: 400 } });
  const turnListeners = new Set();
  const budgets = new PeerReadBudgets({ backlogBytes: (peer) => (peer === 3 ? 100 : 99) }, limits, turnListeners);
  budgets.of(1).take(LIMITS.readBytesPerConnectionMax);
  expect([1, 2, 3].map((peer) => budgets.of(peer).hasRoom())).toEqual([false, true, false]);
  for (const listener of turnListeners) listener.endTurn();
  expect(budgets.of(1).hasRoom()).toBe(true);
});

it("serves a second token while one token's unread replies fill the node, and reports only that one", () => {
  const rig = new Rig();
  const refused = new Set<string>();
  const client = (token: string) =>
    new Client(
      rig.endpoint,
      unlistedAccount([token], () => refused.add(token)),
    );
  const greedy = Array.from({ length: 20 }, () => client('shop').get(1));
  rig.turns();
  const modest = client('mail').get(1);
  rig.turns();
  expect([greedy.flatMap(({ values }) => values).length, modest.values]).toEqual([16, [1]]);
  rig.after(congestedStallMsMax);
  expect([[...refused], modest.closedWith]).toEqual([['shop'], undefined]);
});
