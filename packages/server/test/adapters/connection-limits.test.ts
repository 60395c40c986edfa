/** The limits that the adapters put on sockets and frames, on a manual clock. */
import { PassThrough, Writable } from 'node:stream';
import { defaultSettings, defaultTimings, FrameMeter, MetricsRegistry, settingsWith } from '@kvorum/common';
import { unlistedAccount } from '@kvorum/common/internal';
import { ManualClock, Noise } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { SocketBudget } from '../../src/adapters/http/socket-budget.ts';
import type { FrameSource } from '../../src/adapters/websocket/frame-scheduler.ts';
import { FrameScheduler } from '../../src/adapters/websocket/frame-scheduler.ts';
import { PeerOutbox } from '../../src/adapters/websocket/peer-outbox.ts';
import { UnfinishedFrames } from '../../src/adapters/websocket/unfinished-frames.ts';

describe('the socket budget', () => {
  function rig() {
    const clock = new ManualClock();
    const metrics = new MetricsRegistry();
    const budget = new SocketBudget(Infinity, clock, metrics, settingsWith({ limits: { pendingConnectionsMax: 2 } }));
    const accept = () => {
      const socket = Object.assign(new PassThrough(), { bytesRead: 100 });
      budget.onAccepted(socket);
      return socket;
    };
    const upgrade = () => {
      const socket = accept();
      budget.onUpgraded(socket, 1);
      return socket;
    };
    return { clock, metrics, budget, accept, upgrade };
  }

  it('evicts the oldest pending connection for a new one', () => {
    const { metrics, accept, upgrade } = rig();
    const sockets = [upgrade(), accept(), accept(), accept()];
    expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, true, false, false]);
    expect(metrics.value('pending_connections')).toBe(2);
    expect(metrics.value('connections_evicted_total', { reason: 'handshake-budget' })).toBe(1);
  });

  it('closes a connection that has not sent a request by the deadline', () => {
    const { clock, budget, accept, upgrade } = rig();
    const [upgraded, plain, idle] = [upgrade(), accept(), accept()];
    budget.admitRequest(plain);
    clock.advance(defaultTimings.headersTimeoutMs - 1);
    expect(idle.destroyed).toBe(false);
    clock.advance(1);
    expect([upgraded.destroyed, plain.destroyed, idle.destroyed]).toEqual([false, false, true]);
  });

  it('counts connections of the HTTP API as clients, and evicts only idle ones for another client', () => {
    const { budget, accept, metrics } = rig();
    const request = () => {
      const socket = accept();
      const isAdmitted = budget.admitRequest(socket) && budget.makeRoomForClient(2);
      if (isAdmitted) budget.onApiClient(socket);
      return { socket, isAdmitted };
    };
    const [busy, idle, refused] = [request(), request(), request()];
    expect([busy, idle, refused].map(({ isAdmitted }) => isAdmitted)).toEqual([true, true, false]);
    budget.onAnswered(idle.socket);
    for (let probes = 0; probes < 3; probes += 1) expect(budget.admitRequest(accept())).toBe(true);
    expect([busy.socket.destroyed, idle.socket.destroyed]).toEqual([false, false]);
    expect(request().isAdmitted).toBe(true);
    expect([busy.socket.destroyed, idle.socket.destroyed, budget.held]).toEqual([false, true, 2]);
    expect(metrics.value('connections_evicted_total', { reason: 'idle' })).toBe(1);
  });

  it('makes room for a client at the expense of silent WebSockets only', () => {
    const { budget, upgrade } = rig();
    const [active, older, newer] = [upgrade(), upgrade(), upgrade()];
    active.bytesRead += 1;
    expect(budget.makeRoomForClient(3)).toBe(true);
    expect([active.destroyed, older.destroyed, newer.destroyed]).toEqual([false, true, false]);
    newer.bytesRead += 1;
    expect(budget.makeRoomForClient(2)).toBe(false);
  });
});

describe('the frame meter', () => {
  function frameOf(firstByte: number, length: number): Buffer {
    const lengthBytes = length < 126 ? 0 : length < 65_536 ? 2 : 8;
    const frame = Buffer.alloc(2 + lengthBytes + 4 + length, 0x82);
    frame.set([firstByte, 0x80 | (lengthBytes === 0 ? length : lengthBytes === 2 ? 126 : 127)]);
    if (lengthBytes === 2) frame.writeUInt16BE(length, 2);
    if (lengthBytes === 8) frame.writeBigUInt64BE(BigInt(length), 2);
    return frame;
  }

  it.each([1, 2, 3])('finds the end of each message, however the stream is cut (seed %i)', (seed) => {
    const noise = new Noise(seed);
    const meter = new FrameMeter();
    for (const length of [0, 1, 125, 126, 65_535, 65_536, 0, 7]) {
      const message = Buffer.concat([...(noise.below(2) === 0 ? [frameOf(0x02, length)] : []), frameOf(0x82, length)]);
      for (let at = 0; at < message.length;) {
        const end = Math.min(message.length, at + 1 + noise.below(at < 16 ? 4 : 20_000));
        const isLast = end === message.length;
        expect([meter.feed(message.subarray(at, end)), meter.unfinishedBytes]).toEqual([isLast, isLast ? 0 : end]);
        at = end;
      }
    }
  });

  it('counts what follows a message in the same chunk, and is not reset by a ping', () => {
    const meter = new FrameMeter();
    expect(meter.feed(Buffer.concat([frameOf(0x82, 3), frameOf(0x02, 10)]))).toBe(true);
    expect(meter.feed(frameOf(0x89, 0))).toBe(false);
    expect(meter.unfinishedBytes).toBe(16);
  });
});

describe('unfinished frames', () => {
  function rig() {
    const clock = new ManualClock();
    const metrics = new MetricsRegistry();
    const frames = new UnfinishedFrames(clock, metrics, settingsWith({ limits: { unfinishedFrameBytesMax: 100 } }));
    const evicted: string[] = [];
    const refused: string[] = [];
    const sender = (name: string, token = 'shop') => ({
      account: unlistedAccount([token], () => refused.push(token)),
      evict: (reason: string) => void evicted.push(`${name}: ${reason}`),
    });
    return { clock, metrics, frames, evicted, refused, sender, a: sender('a'), b: sender('b'), c: sender('c') };
  }

  it('have a deadline that a trickle of bytes does not extend', () => {
    const { clock, frames, evicted, a, b } = rig();
    frames.grow(a, 1);
    frames.grow(b, 1);
    clock.advance(defaultTimings.frameTimeoutMs - 1);
    frames.grow(a, 2);
    frames.end(b);
    frames.grow(b, 1);
    clock.advance(1);
    expect(evicted).toEqual(['a: a frame was not completed within 10 s']);
  });

  it('may take any time while they keep growing', () => {
    const clock = new ManualClock();
    const frames = new UnfinishedFrames(clock, new MetricsRegistry(), defaultSettings);
    let isEvicted = false;
    const sender = { account: unlistedAccount(['shop']), evict: () => (isEvicted = true) };
    for (let part = 1; part < 10; part += 1) {
      frames.grow(sender, part * defaultSettings.limits.transferBytesMin);
      clock.advance(defaultTimings.frameTimeoutMs - 1);
    }
    expect(isEvicted).toBe(false);
    clock.advance(1);
    expect(isEvicted).toBe(true);
  });

  it('share a budget, which evicts the sender that has been silent for the longest', () => {
    const { metrics, frames, evicted, a, b, c } = rig();
    frames.grow(a, 30);
    frames.grow(b, 30);
    frames.grow(a, 40);
    frames.grow(c, 30);
    expect(evicted).toEqual([]);
    frames.grow(c, 31);
    expect(evicted).toEqual(['b: the server has reached its limit of 100 bytes of unfinished frames']);
    expect(metrics.value('unfinished_frame_bytes')).toBe(71);
  });

  it('are evicted from the token that buffers the most, and the refusal is charged to that token', () => {
    const { frames, evicted, refused, sender, a, b, c } = rig();
    frames.grow(sender('slow', 'mail'), 40);
    for (const each of [a, b, c]) frames.grow(each, 25);
    expect([evicted, refused]).toEqual([[expect.stringMatching(/^a: /)], ['shop']]);
  });
});

describe('the frame scheduler', () => {
  const [HEAVY, LIGHT] = [new Uint8Array(2000), new Uint8Array(10)];

  /** A heavy frame takes a whole slice. */
  function rig(settings = defaultSettings) {
    let nowMs = 0;
    const deferred: (() => void)[] = [];
    const clock = { monotonicMs: () => nowMs, defer: (callback: () => void) => void deferred.push(callback) };
    const events: string[] = [];
    const source = (name: string): FrameSource => ({
      handle: (frame) => {
        events.push(name);
        if (frame === HEAVY) nowMs += defaultTimings.turnSliceMs;
      },
      pause: () => void events.push(`pause ${name}`),
      resume: () => void events.push(`resume ${name}`),
    });
    const endTurn = (): string[] => {
      for (const callback of deferred.splice(0)) callback();
      return events.splice(0);
    };
    const scheduler = new FrameScheduler(clock, new MetricsRegistry(), settings);
    return { scheduler, events, endTurn, a: source('a'), b: source('b'), c: source('c') };
  }

  it('spreads a burst over turns, one frame per connection, and lets light frames pass', () => {
    const { scheduler, endTurn, a, b, c } = rig();
    for (const source of [a, a, a, b]) scheduler.onFrame(source, HEAVY);
    scheduler.onFrame(c, LIGHT);
    expect([endTurn(), endTurn(), endTurn(), endTurn()]).toEqual([
      ['a', 'pause a', 'pause b', 'c', 'a'],
      ['resume b', 'b'],
      ['resume a', 'a'],
      [],
    ]);
  });

  it('keeps a light frame behind those of its connection, and drops the frames of a closed one', () => {
    const { scheduler, endTurn, a } = rig();
    for (const frame of [HEAVY, HEAVY, LIGHT]) scheduler.onFrame(a, frame);
    scheduler.onClose(a);
    expect(endTurn()).toEqual(['a', 'pause a']);
  });

  it('handles a queued frame at once when the queued bytes exceed the limit', () => {
    const { scheduler, events, a, b, c } = rig(settingsWith({ limits: { unfinishedFrameBytesMax: HEAVY.length } }));
    for (const source of [a, b, c]) scheduler.onFrame(source, HEAVY);
    expect(events).toEqual(['a', 'pause b', 'pause c', 'resume b', 'b']);
  });
});

it('an urgent frame overtakes the bulk frames of a congested peer link, which stay in order', () => {
  const BULK_BYTES = 300_000;
  const written: number[] = [];
  const callbacks: (() => void)[] = [];
  const stream = new Writable({
    write: (chunk: Buffer, _encoding, done) => {
      written.push(chunk[0] as number);
      callbacks.push(done);
    },
  });
  const outbox = new PeerOutbox(stream, (frame) => void stream.write(frame));
  for (const name of [1, 2]) outbox.send(new Uint8Array(BULK_BYTES).fill(name));
  outbox.send(Uint8Array.of(3));
  outbox.sendUrgent(Uint8Array.of(9));
  expect(outbox.backlogBytes).toBe(2 * BULK_BYTES + 2);
  for (const done of callbacks) done();
  expect([written, outbox.backlogBytes]).toEqual([[1, 9, 2, 3], 0]);
});
