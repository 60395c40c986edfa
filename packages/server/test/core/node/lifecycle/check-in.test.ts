import type { Address, CheckInState, ReplyBody } from '@kvorum/common';
import { decodeRequests, defaultTimings, encodeReplies } from '@kvorum/common';
import { FakeDialer, ListLogger, ManualClock } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { b } from '@kvorum/test-support/core/values';
import type { CheckInHost } from '../../../../src/core/node/lifecycle/check-in.ts';
import { CheckInLoop } from '../../../../src/core/node/lifecycle/check-in.ts';

type CheckedIn = Extract<ReplyBody, { type: 'checked-in' }>;
const at = (port: number): Address => ({ host: 'h', port });

class Rig {
  readonly clock = new ManualClock();
  readonly dialer = new FakeDialer();
  readonly logger = new ListLogger();
  readonly answers: [string, number][] = [];
  /** The delay that the host returns for an answer; undefined ends the loop. */
  retryMsAfter: (answer: CheckedIn) => number | undefined = () => undefined;
  readonly loop: CheckInLoop;

  constructor(ports: readonly number[] = [1, 2], extraFields = {}) {
    const host: CheckInHost = {
      request: () => ({
        type: 'check-in',
        instance: 'i',
        clusterId: undefined,
        address: at(9),
        protocol: undefined,
        replaces: undefined,
        ...extraFields,
      }),
      onAnswer: (answer, from) => {
        this.answers.push([answer.state.type, from.port]);
        return this.retryMsAfter(answer);
      },
    };
    this.loop = new CheckInLoop(this, () => ports.map(at), host, defaultTimings);
    this.loop.start();
  }

  answer(state: CheckInState): void {
    const { handlers } = this.dialer.last;
    handlers.onOpen();
    handlers.onFrame(encodeReplies([{ id: 1, body: { type: 'checked-in', clusterId: 'c', node: 2, state } }]));
  }

  get dialled(): number[] {
    return this.dialer.calls.map(({ address }) => address.port);
  }
}

const forming: CheckInState = { type: 'forming', present: 1, wanted: 3, protocol: 'raft' };

describe('checking in', () => {
  it('sends one request when the connection is open, and closes it after the answer', () => {
    const rig = new Rig();
    const { connection } = rig.dialer.last;
    expect(connection.sent).toEqual([]);
    rig.answer(forming);
    expect(connection.sent.flatMap(decodeRequests)).toEqual([
      {
        id: 1,
        body: {
          type: 'check-in',
          instance: 'i',
          clusterId: undefined,
          address: at(9),
          protocol: undefined,
          replaces: undefined,
        },
      },
    ]);
    expect(connection.closedWith).toBe('the join request is finished');
    expect(rig.answers).toEqual([['forming', 1]]);
    rig.clock.advance(10_000);
    expect(rig.dialled).toEqual([1]);
  });

  it('repeats after the delay that its host returns, rotating through the nodes', () => {
    const rig = new Rig();
    rig.retryMsAfter = () => 50;
    rig.answer(forming);
    rig.clock.advance(49);
    expect(rig.dialled).toEqual([1]);
    rig.clock.advance(1);
    expect(rig.dialled).toEqual([1, 2]);
    rig.answer(forming);
    rig.clock.advance(50);
    expect(rig.dialled).toEqual([1, 2, 1]);
  });

  it.each([
    ['refused', (rig: Rig) => rig.dialer.last.handlers.onClose('connection refused'), 'connection refused'],
    [
      'closed after it was open',
      (rig: Rig) => {
        rig.dialer.last.handlers.onOpen();
        rig.dialer.last.handlers.onClose('going down');
      },
      'it closed the connection: going down',
    ],
    ['silent', (rig: Rig) => rig.clock.advance(2000), 'the join request timed out'],
    [
      'answering nonsense',
      (rig: Rig) => rig.dialer.last.handlers.onFrame(b('nonsense')),
      'unexpected reply to the join request',
    ],
    [
      'answering something else',
      (rig: Rig) => rig.dialer.last.handlers.onFrame(encodeReplies([{ id: 1, body: { type: 'status', json: '{}' } }])),
      'unexpected reply to the join request',
    ],
  ])('logs a warning and tries the next node when a connection is %s', (_name, fail, trouble) => {
    const rig = new Rig();
    fail(rig);
    expect(rig.logger.lines).toEqual([`warn cannot join through h:1: ${trouble}; retrying`]);
    rig.clock.advance(defaultTimings.checkInRetryMs);
    expect(rig.dialled).toEqual([1, 2]);
    rig.answer(forming);
    expect(rig.answers).toEqual([['forming', 2]]);
  });

  it('logs only 3 lines for 60 consecutive failures', () => {
    const rig = new Rig();
    for (let attempt = 0; attempt < 60; attempt += 1) {
      rig.dialer.last.handlers.onClose('connection refused');
      rig.clock.advance(defaultTimings.checkInRetryMs);
    }
    expect(rig.dialled).toHaveLength(61);
    expect(rig.logger.lines).toHaveLength(3);
  });

  it('logs a version mismatch with its remedy, and tries the next node', () => {
    const rig = new Rig();
    const mismatch = 'this server speaks client protocol 9, you offered 6';
    rig.dialer.last.handlers.onClose(mismatch, 'unsupported-version');
    expect(rig.logger.lines).toEqual([
      `error cannot join through h:1: ${mismatch}, or start this node with the cluster's release; retrying`,
    ]);
    expect(rig.logger.fields).toEqual([{ event: 'check-in.refused', peer: 'h:1', code: 'unsupported-version' }]);
    rig.clock.advance(defaultTimings.checkInRetryMs);
    expect(rig.dialled).toEqual([1, 2]);
  });

  it('follows a redirect, and returns to its list if that address refuses the connection', () => {
    const rig = new Rig();
    rig.retryMsAfter = () => {
      rig.loop.ask(at(7));
      return defaultTimings.checkInRetryMs;
    };
    rig.answer({ type: 'elsewhere', address: at(7) });
    rig.clock.advance(defaultTimings.checkInRetryMs);
    expect(rig.dialled).toEqual([1, 7]);
    rig.dialer.last.handlers.onClose('connection refused');
    rig.clock.advance(defaultTimings.checkInRetryMs);
    expect(rig.dialled).toEqual([1, 7, 2]);
  });

  it('dials a new address at once if it had none, and exposes it as the target until it answers', () => {
    const rig = new Rig([]);
    expect([rig.dialled, rig.loop.target]).toEqual([[], undefined]);
    rig.loop.ask(at(7));
    expect([rig.dialled, rig.loop.target]).toEqual([[7], at(7)]);
    rig.answer(forming);
    expect(rig.loop.target).toBeUndefined();
  });

  it('ignores a duplicate answer and the late close of a finished connection', () => {
    const rig = new Rig();
    rig.retryMsAfter = () => 50;
    const { handlers } = rig.dialer.last;
    rig.answer(forming);
    rig.answer(forming);
    handlers.onClose('late');
    rig.clock.advance(50);
    expect(rig.dialled).toEqual([1, 2]);
    expect(rig.logger.lines).toEqual([]);
  });

  it('passes only the first of two answers to its host', () => {
    const rig = new Rig();
    rig.answer(forming);
    rig.answer(forming);
    expect(rig.answers).toHaveLength(1);
  });

  it('closes its connection and dials no more once stopped', () => {
    const rig = new Rig();
    const { handlers, connection } = rig.dialer.last;
    rig.loop.stop();
    expect(connection.closedWith).toBe('the node is stopping');
    handlers.onClose('reset');
    rig.clock.advance(10_000);
    expect(rig.dialled).toEqual([1]);
  });
});

it('a join request names the zone, and whether the node volunteers', () => {
  const { connection, handlers } = new Rig([1], { zone: 'a', volunteers: true }).dialer.last;
  handlers.onOpen();
  const bodies = connection.sent.flatMap(decodeRequests).map(({ body }) => body);
  expect(bodies).toEqual([{ type: 'check-in', instance: 'i', address: at(9), zone: 'a', volunteers: true }]);
});
