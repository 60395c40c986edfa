import type { Limits, ReplyBody, Request, RequestBody } from '@kvorum/common';
import {
  CREDIT_BYTES_MAX,
  decodeReplies,
  defaultLimits,
  defaultTimings,
  encodeCommands,
  encodeRequests,
  FRAME_BYTES_MAX,
  MetricsRegistry,
  REQUESTS_PER_FRAME_MAX,
  settingsWith,
} from '@kvorum/common';
import { unlistedAccount } from '@kvorum/common/internal';
import { FakeConnection, ManualClock, Noise } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import type { ClientLink, RequestHandler, Responder } from '../../../src/core/requests/client-endpoint.ts';
import { ClientEndpoint } from '../../../src/core/requests/client-endpoint.ts';
import { RequestMetrics } from '../../../src/core/requests/request-metrics.ts';

class Rig {
  readonly asked: RequestBody[] = [];
  readonly answers: ((body: ReplyBody) => void)[] = [];
  readonly responders: Responder[] = [];
  scheduled = 0;
  onRequest = (): void => undefined;
  readonly clock = new ManualClock();
  readonly endpoint: ClientEndpoint;
  #id = 0;

  constructor(limits: Limits = defaultLimits) {
    const handler: RequestHandler = (body, responder) => {
      this.asked.push(body);
      this.answers.push((reply) => responder.reply(reply));
      this.responders.push(responder);
      this.onRequest();
    };
    this.endpoint = new ClientEndpoint(
      handler,
      () => (this.scheduled += 1),
      { limits, timings: defaultTimings },
      {
        metrics: new MetricsRegistry(),
        clock: this.clock,
        requests: new RequestMetrics(new MetricsRegistry()),
      },
    );
  }

  open(): { connection: FakeConnection; link: ClientLink } {
    const connection = new FakeConnection();
    return { connection, link: this.endpoint.open(connection) };
  }

  ask(link: ClientLink, count = 1): void {
    const requests = Array.from({ length: count }, (): Request => ({ id: (this.#id += 1), body: { type: 'layout' } }));
    this.endpoint.onFrame(link, encodeRequests(requests));
  }

  put(link: ClientLink, bytes: number, credit = 0): void {
    const commands = encodeCommands([
      { sequence: 1, command: { type: 'put', key: Uint8Array.of(1), value: new Uint8Array(bytes) } },
    ]);
    const request = { type: 'execute', group: 1, session: 1, floor: 1, after: 0, commands } as const;
    this.endpoint.onFrame(
      link,
      encodeRequests([{ id: (this.#id += 1), body: { type: 'group', forward: false, request }, credit }]),
    );
  }

  answer(json = '{}'): void {
    this.answers.shift()?.({ type: 'status', json });
  }
}

describe('a client frame', () => {
  it('is answered in one frame at the end of the turn, in the order of the answers', () => {
    const rig = new Rig();
    const { connection, link } = rig.open();
    rig.ask(link, 3);
    rig.answers[2]?.({ type: 'status', json: 'third' });
    rig.answers[0]?.({ type: 'status', json: 'first' });
    expect(connection.sent).toEqual([]);
    expect(rig.scheduled).toBeGreaterThan(0);
    rig.endpoint.flush();
    expect(connection.sent.flatMap(decodeReplies)).toEqual([
      { id: 3, body: { type: 'status', json: 'third' } },
      { id: 1, body: { type: 'status', json: 'first' } },
    ]);
    rig.endpoint.flush();
    expect(connection.sent).toHaveLength(1);
  });

  it('that does not decode closes the connection with a reason, is counted, and none of it is served', () => {
    const rig = new Rig();
    const { connection, link } = rig.open();
    const good = encodeRequests([{ id: 1, body: { type: 'layout' } }]);
    rig.endpoint.onFrame(link, Uint8Array.from([...good, 0xff]));
    expect(connection.closedWith).toBe('bad frame: unexpected end');
    expect(rig.endpoint.badFrames).toBe(1);
    expect(rig.asked).toEqual([]);
    rig.endpoint.onFrame(link, good);
    expect(rig.asked).toEqual([]);
  });

  it('never throws past the client endpoint', () => {
    const rig = new Rig();
    const noise = new Noise(9);
    let closed = 0;
    for (let round = 0; round < runsOf(20_000); round += 1) {
      const { connection, link } = rig.open();
      rig.endpoint.onFrame(link, noise.bytes(1 + noise.below(30)));
      closed += Number(connection.closedWith?.startsWith('bad frame: ') === true);
      rig.endpoint.onClose(link);
    }
    expect(rig.endpoint.badFrames).toBe(closed);
    expect(closed).toBeGreaterThan(runsOf(15_000));
    expect(rig.endpoint.connections).toBe(0);
  });

  it('with too many requests closes the connection', () => {
    const rig = new Rig();
    const { connection, link } = rig.open();
    rig.ask(link, REQUESTS_PER_FRAME_MAX + 1);
    expect(connection.closedWith).toContain(`more than ${REQUESTS_PER_FRAME_MAX} requests`);
  });

  it('with a request id that does not increase is served up to that request, and closes the connection', () => {
    for (const repeated of [5, 4]) {
      const rig = new Rig();
      const { connection, link } = rig.open();
      const frame = encodeRequests([
        { id: 0, body: { type: 'layout' } },
        { id: 5, body: { type: 'layout' } },
        { id: repeated, body: { type: 'layout' } },
        { id: 6, body: { type: 'status' } },
      ]);
      rig.endpoint.onFrame(link, frame);
      rig.endpoint.onFrame(link, frame);
      expect(rig.asked).toHaveLength(2);
      expect(connection.closedWith).toBe(`request id ${repeated} after 5: ids must increase within a connection`);
    }
  });

  it('has its requests marked as abandoned when the connection closes', () => {
    const rig = new Rig();
    const { link } = rig.open();
    rig.ask(link);
    expect(rig.responders.map((responder) => responder.isAbandoned())).toEqual([false]);
    rig.endpoint.onClose(link);
    expect(rig.responders.map((responder) => responder.isAbandoned())).toEqual([true]);
  });

  it('opens no stream for the rest of a frame whose connection was closed meanwhile', () => {
    const rig = new Rig();
    const { link } = rig.open();
    rig.onRequest = () => link.closeAsSlow();
    rig.endpoint.onFrame(link, encodeRequests([1, 2].map((id) => ({ id, body: { type: 'layout' }, credit: 1 }))));
    expect([rig.asked.length, link.streams.size]).toEqual([1, 0]);
  });
});

describe('limits', () => {
  it('requests above the limit of a connection are refused as busy, and others are not affected', () => {
    const rig = new Rig();
    const { connection, link } = rig.open();
    const other = rig.open();
    for (let left: number = defaultLimits.requestsPerConnectionMax; left > 0; left -= REQUESTS_PER_FRAME_MAX) {
      rig.ask(link, Math.min(left, REQUESTS_PER_FRAME_MAX));
    }
    rig.ask(link, 2);
    rig.ask(other.link);
    expect(rig.asked).toHaveLength(defaultLimits.requestsPerConnectionMax + 1);
    rig.endpoint.flush();
    const refused = connection.sent.flatMap(decodeReplies);
    expect(refused).toHaveLength(2);
    expect(refused[0]?.body).toMatchObject({ type: 'refused', code: 'busy' });
    rig.answer();
    rig.ask(link, 2);
    expect(rig.asked).toHaveLength(defaultLimits.requestsPerConnectionMax + 2);
  });

  it('a client that does not take its replies is closed', () => {
    const rig = new Rig();
    const { connection, link } = rig.open();
    rig.ask(link, 2);
    connection.backlog = defaultLimits.clientBacklogBytesMax;
    rig.answer();
    rig.endpoint.flush();
    expect(connection.closedWith).toBeUndefined();
    connection.backlog = defaultLimits.clientBacklogBytesMax + 1;
    rig.answer();
    rig.endpoint.flush();
    expect(connection.closedWith).toBe('replies are not being read');
    rig.ask(link);
    expect(rig.asked).toHaveLength(2);
  });

  it('many large replies are sent as several frames, each below the limit', () => {
    const rig = new Rig();
    const { connection, link } = rig.open();
    rig.ask(link, 20);
    const value = new Uint8Array(defaultLimits.valueBytesMax);
    const served = { node: 1, ballot: 1, revision: 1 };
    for (const reply of rig.answers) reply({ type: 'value', found: { version: 1, value }, served });
    rig.endpoint.flush();
    expect(connection.sent.length).toBeGreaterThan(1);
    for (const frame of connection.sent) expect(frame.length).toBeLessThan(FRAME_BYTES_MAX);
    expect(connection.sent.flatMap(decodeReplies)).toHaveLength(20);
  });
});

/** A request that asks for a stream; the last one's responder is `stream`. */
class StreamRig extends Rig {
  readonly end = this.open();

  request(request: Request): Responder | undefined {
    this.endpoint.onFrame(this.end.link, encodeRequests([request]));
    return this.responders.at(-1);
  }

  stream(id: number, credit: number): Responder {
    const stream = this.request({ id, body: { type: 'status' }, credit });
    if (stream === undefined) throw new Error('it was not handed on');
    return stream;
  }

  get replies(): [id: number, more: boolean, text: string][] {
    this.endpoint.flush();
    return this.end.connection.sent
      .flatMap(decodeReplies)
      .map(({ id, more, body }) => [id, more === true, body.type === 'status' ? body.json : body.type]);
  }
}

const event = (json: string): ReplyBody => ({ type: 'status', json });

describe('a stream', () => {
  it('charges credit for each push, and sends nothing after its final reply', () => {
    const rig = new StreamRig();
    const stream = rig.stream(1, 100);
    expect(stream.credit).toBe(100);
    stream.push(event('a'));
    const left = stream.credit;
    expect(left).toBeLessThan(100);
    stream.push(event('b'));
    expect(100 - stream.credit).toBe(2 * (100 - left));
    stream.reply(event('end'));
    stream.push(event('late'));
    stream.reply(event('late'));
    expect(rig.replies).toEqual([
      [1, true, 'a'],
      [1, true, 'b'],
      [1, false, 'end'],
    ]);
  });

  it('is charged exactly the bytes that it sends', () => {
    const rig = new StreamRig();
    const stream = rig.stream(1, 10_000);
    for (let n = 0; n < 5; n += 1) stream.push(event('x'.repeat(n * 100)));
    rig.endpoint.flush();
    const sent = rig.end.connection.sent.reduce((sum, frame) => sum + frame.length, 0);
    expect(10_000 - stream.credit).toBe(sent);
  });

  it('that overdrew its credit is notified once, when new credit exceeds the overdraft', () => {
    const rig = new StreamRig();
    const stream = rig.stream(1, 10);
    let calls = 0;
    stream.onCredit(() => (calls += 1));
    stream.push(event('x'.repeat(100)));
    expect(stream.credit).toBe(0);
    rig.request({ id: 2, body: { type: 'credit', of: 1, bytes: 50 } });
    expect([calls, stream.credit]).toEqual([0, 0]);
    rig.request({ id: 3, body: { type: 'credit', of: 1, bytes: 100 } });
    expect(calls).toBe(1);
    expect(stream.credit).toBeLessThan(100);
    expect(stream.credit).toBeGreaterThan(0);
    rig.request({ id: 4, body: { type: 'credit', of: 1, bytes: 5 } });
    expect(calls).toBe(1);
  });

  it('never accumulates more credit than CREDIT_BYTES_MAX', () => {
    const rig = new StreamRig();
    const stream = rig.stream(1, CREDIT_BYTES_MAX);
    for (const id of [2, 3]) rig.request({ id, body: { type: 'credit', of: 1, bytes: CREDIT_BYTES_MAX } });
    expect(stream.credit).toBe(CREDIT_BYTES_MAX);
  });

  it('that is cancelled runs its credit callback and sends nothing more', () => {
    const rig = new StreamRig();
    const stream = rig.stream(1, 1);
    const woken: boolean[] = [];
    stream.push(event('a'));
    stream.onCredit(() => woken.push(stream.isAbandoned()));
    rig.request({ id: 2, body: { type: 'cancel', of: 1 } });
    expect(woken).toEqual([true]);
    stream.push(event('b'));
    stream.reply(event('end'));
    expect(rig.replies).toEqual([[1, true, 'a']]);
    expect(rig.end.link.unanswered).toBe(0);
  });

  it('that has ended or never existed ignores credit and cancel requests', () => {
    const rig = new StreamRig();
    rig.stream(1, 10).reply(event('end'));
    for (const [id, of] of [
      [2, 1],
      [4, 99],
      [6, 0],
    ] as const) {
      rig.request({ id, body: { type: 'credit', of, bytes: 5 } });
      rig.request({ id: id + 1, body: { type: 'cancel', of } });
    }
    expect(rig.end.link.unanswered).toBe(0);
    expect(rig.end.connection.closedWith).toBeUndefined();
    expect(rig.asked).toHaveLength(1);
  });

  it('counts as a request until it ends: above the limit further ones are refused as busy', () => {
    const limits = settingsWith({ limits: { requestsPerConnectionMax: 2 } }).limits;
    const rig = new StreamRig(limits);
    const first = rig.stream(1, 10);
    rig.stream(2, 10);
    rig.request({ id: 3, body: { type: 'status' }, credit: 10 });
    rig.request({ id: 4, body: { type: 'status' } });
    expect(rig.replies.map(([id, , what]) => [id, what])).toEqual([
      [3, 'refused'],
      [4, 'refused'],
    ]);
    // Control of the ones that run is no request of its own.
    rig.request({ id: 5, body: { type: 'cancel', of: 2 } });
    first.reply(event('end'));
    expect(rig.stream(6, 10)).toBeDefined();
    rig.stream(7, 10);
    expect(rig.asked).toHaveLength(4);
  });

  it('may leave unread bytes up to its credit without the connection being closed', () => {
    const limits = settingsWith({ limits: { clientBacklogBytesMax: 1000 } }).limits;
    const rig = new StreamRig(limits);
    const stream = rig.stream(1, 5000);
    const { connection } = rig.end;
    for (let sent = 0; stream.credit > 0; sent += 1) {
      stream.push(event('x'.repeat(400)));
      rig.endpoint.flush();
      // Nothing of it leaves.
      connection.backlog = connection.sent.reduce((sum, frame) => sum + frame.length, 0);
      expect(sent).toBeLessThan(50);
    }
    expect(connection.backlog).toBeGreaterThan(5000);
    rig.endpoint.flush();
    rig.request({ id: 2, body: { type: 'status' } });
    rig.responders.at(-1)?.reply(event('other'));
    rig.endpoint.flush();
    expect(connection.closedWith).toBeUndefined();
    // Ordinary replies that are not read close it as ever.
    rig.request({ id: 3, body: { type: 'status' } });
    connection.backlog += 1001;
    rig.responders.at(-1)?.reply(event('other'));
    rig.endpoint.flush();
    expect(connection.closedWith).toBe('replies are not being read');
  });

  it('loses its connection if the client keeps granting credit but reads nothing', () => {
    const limits = settingsWith({ limits: { clientBacklogBytesMax: 1000 } }).limits;
    const rig = new StreamRig(limits);
    const stream = rig.stream(1, CREDIT_BYTES_MAX);
    const { connection } = rig.end;
    const value = 'x'.repeat(1024 * 1024);
    for (let id = 2; connection.closedWith === undefined; id += 1) {
      expect(id).toBeLessThan(100);
      stream.push(event(value));
      rig.endpoint.flush();
      connection.backlog = connection.sent.reduce((sum, frame) => sum + frame.length, 0);
      rig.request({ id, body: { type: 'credit', of: 1, bytes: 2 * value.length } });
    }
    expect(connection.closedWith).toBe('replies are not being read');
    expect(connection.backlog).toBeGreaterThan(CREDIT_BYTES_MAX);
  });

  it('of a connection that is gone is abandoned', () => {
    const rig = new StreamRig();
    const stream = rig.stream(1, 10);
    rig.endpoint.onClose(rig.end.link);
    expect(stream.isAbandoned()).toBe(true);
    stream.push(event('a'));
    stream.reply(event('end'));
    expect(rig.replies).toEqual([]);
  });

  it('requested without credit sends its first push as the final reply', () => {
    const rig = new StreamRig();
    const once = rig.request({ id: 1, body: { type: 'status' } });
    expect(once?.credit).toBe(0);
    once?.push(event('a'));
    expect(rig.replies).toEqual([[1, false, 'a']]);
    expect(rig.end.link.unanswered).toBe(0);
  });
});

describe('a connection that is gone', () => {
  it('is sent no replies, even those already queued', () => {
    const rig = new Rig();
    const { connection, link } = rig.open();
    rig.ask(link, 2);
    rig.answer();
    rig.endpoint.onClose(link);
    rig.answer();
    rig.endpoint.flush();
    expect(connection.sent).toEqual([]);
    expect(rig.endpoint.connections).toBe(0);
  });
});

describe('unanswered commands', () => {
  const limits = { ...defaultLimits, pendingBytesPerConnectionMax: 1000, pendingBytesPerNodeMax: 2500 };

  it("beyond a connection's byte limit get busy with a retry delay, unlike reads and other connections", () => {
    const rig = new Rig(limits);
    const { connection, link } = rig.open();
    rig.put(link, 1000);
    rig.clock.advance(40);
    rig.answer();
    rig.put(link, 1000);
    rig.put(link, 1);
    rig.ask(link);
    rig.put(rig.open().link, 1);
    rig.endpoint.flush();
    expect(rig.asked).toHaveLength(4);
    expect(connection.sent.flatMap(decodeReplies).at(-1)).toMatchObject({
      id: 3,
      body: { code: 'busy', retryAfterMs: 41 },
    });
  });

  it('of a token below its share are admitted by a full node, up to a bound', () => {
    const rig = new Rig({ ...limits, pendingBytesPerNodeMax: 2000 });
    const refused: string[] = [];
    const put = (token: string, bytes: number): void => {
      const account = unlistedAccount([token], () => refused.push(token));
      rig.put(rig.endpoint.open(Object.assign(new FakeConnection(), { account })), bytes);
    };
    for (const token of 'aaa') put(token, 1000);
    for (const token of 'babc') put(token, 300);
    expect([refused, rig.asked.length]).toEqual([['a', 'a', 'c'], 4]);
  });

  it('count against their token after their connections have closed', () => {
    const rig = new Rig({ ...limits, pendingBytesPerNodeMax: 2000 });
    const admits = (token: string, bytes: number): boolean => {
      const before = rig.asked.length;
      const link = rig.endpoint.open(Object.assign(new FakeConnection(), { account: unlistedAccount([token]) }));
      rig.put(link, bytes);
      rig.endpoint.onClose(link);
      rig.endpoint.flush();
      return rig.asked.length > before;
    };
    expect([admits('a', 1000), admits('a', 1000), admits('b', 100), admits('a', 1)]).toEqual([true, true, true, false]);
  });

  it('of the largest token leave room for another token, however many hosts it has', () => {
    const rig = new Rig({ ...limits, pendingBytesPerNodeMax: 8000 });
    const admits = (bytes: number, ...holder: string[]): boolean => {
      const before = rig.asked.length;
      rig.put(rig.endpoint.open(Object.assign(new FakeConnection(), { account: unlistedAccount(holder) })), bytes);
      return rig.asked.length > before;
    };
    for (let n = 0; n < 8; n += 1) admits(1000, 'a', 'first');
    for (let n = 0; n < 20; n += 1) admits(200, 'a', `host-${n}`);
    expect([admits(200, 'a', 'last'), admits(200, 'b', 'first')]).toEqual([false, true]);
  });

  it('of a heavier token are limited for a second after the group refused another token as busy', () => {
    const rig = new Rig({ ...defaultLimits, pendingBytesPerGroupMax: 4000 });
    const admits = (token: string): boolean => {
      const before = rig.asked.length;
      rig.put(rig.endpoint.open(Object.assign(new FakeConnection(), { account: unlistedAccount([token]) })), 1000);
      return rig.asked.length > before;
    };
    admits('b');
    rig.answers.pop()?.({ type: 'refused', code: 'busy', message: '', leader: 0, epoch: 0 });
    expect([...'aaaba'].map(admits)).toEqual([true, true, false, true, false]);
    rig.clock.advance(1001);
    expect(admits('a')).toBe(true);
  });

  it.each([0, 100])(
    'are bounded for the node until they are answered, though their connections close (credit %i)',
    (credit) => {
      const rig = new Rig(limits);
      for (let n = 0; n < 5; n += 1) {
        const { link } = rig.open();
        rig.put(link, 1000, credit);
        rig.endpoint.onClose(link);
      }
      expect(rig.asked).toHaveLength(3);
      rig.answer();
      rig.put(rig.open().link, 1000);
      expect(rig.asked).toHaveLength(4);
    },
  );
});

it('the retry delay stays positive when a request arrives after the first reply of its turn', () => {
  const rig = new Rig({ ...defaultLimits, pendingBytesPerConnectionMax: 1 });
  const { connection, link } = rig.open();
  for (let n = 0; n < 2; n += 1) {
    rig.put(link, 1);
    rig.answer();
    rig.clock.advance(5);
  }
  rig.put(link, 1);
  rig.put(link, 1);
  rig.endpoint.flush();
  expect(connection.sent.flatMap(decodeReplies).at(-1)?.body).toMatchObject({ code: 'busy', retryAfterMs: 1 });
});
