/** A link to a node that is distant, or behind little bandwidth. */
import { encodeReplies } from '@kvorum/common';
import { FakeDialer, ManualClock } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { LinkProgress } from '../../src/core/links/link-progress.ts';
import type { Answer } from '../../src/core/links/node-link.ts';
import { NodeLink } from '../../src/core/links/node-link.ts';
import { Routes } from '../../src/core/routing/routes.ts';
import { defaultClientTimings as timings } from '../../src/core/timings.ts';

const doNothing = (): void => undefined;

function rig() {
  const [clock, dialer] = [new ManualClock(), new FakeDialer()];
  const link = new NodeLink(
    { host: 'n', port: 1 },
    { clock, dialer, timings },
    { atEndOfTurn: (flush) => flush(), onConnected: doNothing, onDisconnected: doNothing, onUnreachable: doNothing },
  );
  const answers: Answer[] = [];
  const ask = () => link.request({ type: 'status' }, (answer) => answers.push(answer));
  return { clock, dialer, link, answers, ask };
}

describe('a dial that exceeds the connect timeout', () => {
  it('fails its requests on time, but is still used if it opens later', () => {
    const { clock, dialer, link, answers, ask } = rig();
    ask();
    const first = dialer.last;
    clock.advance(timings.connectTimeoutMs);
    expect(answers).toMatchObject([{ type: 'lost', sent: false }]);
    const { id } = ask();
    const second = dialer.last;
    clock.advance(800);
    first.handlers.onOpen();
    expect([first, second].map(({ connection }) => connection.closedWith !== undefined)).toEqual([false, true]);
    second.handlers.onClose('closed');
    first.handlers.onFrame(encodeReplies([{ id, body: { type: 'status', json: '{}' } }]));
    expect(answers[1]).toMatchObject({ type: 'reply' });

    first.handlers.onClose('reset');
    ask();
    clock.advance(1800);
    dialer.last.handlers.onOpen();
    expect(answers, 'the next dial has as long').toHaveLength(2);
    expect(link.connected).toBe(true);
  });

  it('stays open, one at a time, until dialMsMax or the link closes', () => {
    const { clock, dialer, link, ask } = rig();
    const open = (): number => dialer.calls.filter(({ connection }) => connection.closedWith === undefined).length;
    const timeOut = (): void => {
      ask();
      clock.advance(timings.connectTimeoutMs);
    };
    for (let dials = 0; dials < 3; dials += 1) timeOut();
    expect(open()).toBe(1);
    clock.advance(timings.dialMsMax);
    expect(open()).toBe(0);
    timeOut();
    link.close();
    expect(open()).toBe(0);
  });
});

it("times out the first dial after twice the dialer's expected connect time", () => {
  const clock = new ManualClock();
  const dialer = Object.assign(new FakeDialer(), { expectedConnectMs: () => 1200 });
  const host = {
    atEndOfTurn: doNothing,
    onEvent: doNothing,
    onTrouble: doNothing,
    onLayout: doNothing,
    onForeign: doNothing,
    isAwaited: () => false,
  };
  const address = { host: 'n', port: 1 };
  const routes = new Routes({ clock, dialer, timings, random: { nextUint32: () => 0 } }, [address], host);
  const replies: unknown[] = [];
  routes.links.ask(address, { type: 'cancel', of: 1 }, 10_000, (reply) => replies.push(reply));
  clock.advance(2399);
  expect(replies).toEqual([]);
  clock.advance(1);
  expect(replies).toMatchObject([{ code: 'unavailable' }]);
});

it('counts silence from the last byte', () => {
  const { clock, dialer, link, ask } = rig();
  ask();
  dialer.last.handlers.onOpen();
  clock.advance(900);
  dialer.last.handlers.onProgress?.(false);
  clock.advance(900);
  expect(link.silentForMs).toBe(900);
});

describe('progress', () => {
  it('includes a slow frame, and not a fast one', () => {
    const progress = new LinkProgress();
    progress.onProgress(false, 100);
    progress.onFrame(105);
    expect(progress.advancedMs()).toBe(-Infinity);
    progress.onProgress(false, 200);
    progress.onFrame(900);
    expect(progress.advancedMs()).toBe(900);
  });

  it('includes replies to earlier requests, until a later one is answered', () => {
    const progress = new LinkProgress();
    progress.onAnswered(1, 3, 100);
    expect(progress.advancedMs(2)).toBe(100);
    progress.onAnswered(3, 3, 200);
    expect(progress.advancedMs(2)).toBe(-Infinity);
  });

  it('excludes a reply that arrived before the request was made', () => {
    const progress = new LinkProgress();
    progress.onAnswered(1, 1, 100);
    expect(progress.advancedMs(2)).toBe(-Infinity);
  });
});
