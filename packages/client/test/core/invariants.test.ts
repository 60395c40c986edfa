/** Each invariant of the client stops a defect, which these tests plant by wrapping a public method. */
import type { Dialer, KvorumError } from '@kvorum/common';
import { decodeReplies, encodeReplies, encodeUtf8 } from '@kvorum/common';
import { InvariantViolation, withStrictMode } from '@kvorum/common/internal';
import { ManualClock } from '@kvorum/testing';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { Retries } from '../../src/core/data-path/retries.ts';
import { Tasks } from '../../src/core/data-path/tasks.ts';
import { WritePath } from '../../src/core/data-path/write-path.ts';
import { ClientCore, defaultClientTimings } from '../../src/core/index.ts';
import { KeptLease } from '../../src/core/leases/kept-lease.ts';
import { GroupChannel } from '../../src/core/state/group-channel.ts';
import { DelayedChanges } from '../../src/core/watch/delayed-changes.ts';
import { Watches } from '../../src/core/watch/watches.ts';
import { createClient } from '../../src/index.ts';
import { ModelServers } from '../watch/model-servers.ts';
import type { Fault } from './model-cluster.ts';
import { ModelCluster, ModelGroup } from './model-cluster.ts';

afterEach(() => void vi.restoreAllMocks());

/** Replaces a method. `defect` gets the original, bound to its object, and then the arguments. */
function plant(type, method: string, defect): void {
  const original = type.prototype[method];
  vi.spyOn(type.prototype, method).mockImplementation(function (...args) {
    return defect(original.bind(this), ...args);
  });
}

function expectViolation(invariant: string, run: () => unknown): void {
  expect(() => withStrictMode(true, run)).toThrow(new InvariantViolation(invariant));
}

/** Sends one batch of puts, whose attempts meet the faults. Returns the outcomes. */
function put(count: number, faults: readonly Fault[] = []): unknown[] {
  const clock = new ManualClock();
  // The first request opens the session.
  const dialer: Dialer = new ModelCluster(clock, ['none', ...faults]);
  const ports = { clock, dialer, random: { nextUint32: () => 0 }, timings: defaultClientTimings };
  const core = new ClientCore(ports, [{ host: 'a', port: 1 }]);
  const outcomes: unknown[] = [];
  for (let i = 0; i < count; i += 1)
    core.submit({ type: 'put', key: encodeUtf8('k'), value: encodeUtf8('v') }, 1000, (each) => outcomes.push(each));
  clock.advance(2000);
  return outcomes;
}

const ALWAYS_BUSY = new Array<Fault>(1000).fill('busy');

describe('a write', () => {
  it('ends once', () => {
    plant(Tasks, 'end', (end, call, outcome) => {
      const { done } = call;
      end(call, outcome);
      end(Object.assign(call, { done }), outcome);
    });
    expectViolation('a call ends once', () => put(1));
  });

  it('keeps its session and sequence after a lost reply', () => {
    plant(Retries, 'onLost', (onLost, task, ...rest) => {
      onLost(task, ...rest);
      Object.assign(task, { place: undefined, maybeApplied: false });
    });
    expectViolation('a possibly executed command keeps its session and sequence', () => put(1, ['lose-reply']));
  });

  it.each(['lose-reply', 'silence', 'outcome-unknown'] as const)('never ends as not-applied after %s', (fault) => {
    vi.spyOn(Retries.prototype, 'retry').mockImplementation((task) => void (task.maybeApplied = false));
    plant(WritePath, 'attempt', (attempt, task, channel) => {
      attempt(task, channel);
      if (task.attempt !== undefined) task.attemptEndsMs = task.attemptStartMs + 100;
    });
    expectViolation('a possibly executed command never ends as not-applied', () => put(1, [fault]));
  });

  it('has one attempt in flight', () => {
    plant(WritePath, 'attempt', (attempt, task, channel) => {
      attempt(task, channel);
      if (task.attempt !== undefined) attempt(task, channel);
    });
    expectViolation('a command has one attempt in flight', () => put(1));
  });

  it('is not passed by the floor', () => {
    plant(GroupChannel, 'settle', (settle, session, sequence) => {
      settle(session, sequence);
      settle(session, sequence + 1);
    });
    expectViolation('the floor passes no unsettled command', () => put(2));
  });

  it('ends as unknown if that was one of several refusals of its batch', () => {
    const refusals = ['busy', 'outcome-unknown'].map((code) => ({ type: 'refused', code, message: code }));
    vi.spyOn(ModelGroup.prototype, 'execute').mockReturnValueOnce(refusals);
    const outcomes = put(2, ['none', ...ALWAYS_BUSY]) as KvorumError[];
    expect(outcomes.map(({ outcome }) => outcome)).toEqual(['unknown', 'unknown']);
  });

  it('ends as unknown after an unexpected reply', () => {
    plant(ModelCluster, 'dial', (dial, address, handlers) =>
      dial(address, { ...handlers, onFrame: (frame) => handlers.onFrame(withoutResults(frame)) }),
    );
    expect(put(1)).toMatchObject([{ code: 'bad-request', outcome: 'unknown' }]);
  });
});

function withoutResults(frame: Uint8Array): Uint8Array {
  const replies = decodeReplies(frame).map(({ id, body }) => ({
    id,
    body: body.type === 'results' ? { type: 'revision', served: body.served } : body,
  }));
  return encodeReplies(replies);
}

describe('a watch', () => {
  function watchWrites(servers = new ModelServers(1, {})): void {
    const listener = { onReady: vi.fn(), onItems: vi.fn(), onError: vi.fn() };
    new Watches(servers, () => undefined).watch(
      { keys: { type: 'prefix', bytes: encodeUtf8('') }, start: 'now' },
      listener,
    );
    for (const value of ['1', '2', '3']) {
      servers.run(100);
      servers.group(1).commit({ a: value });
    }
  }

  it('gets revisions in order', () => {
    plant(ModelServers, 'open', (open, node, request, credit, onPushed, done) => {
      const backwards = (body) => ({ ...body, parts: body.parts.map((part) => ({ ...part, to: part.from - 1 })) });
      return open(node, request, credit, (body, bytes) => onPushed(backwards(body), bytes), done);
    });
    expectViolation('delivered revisions have no gap', watchWrites);
  });

  it('loses no revision on the way from its subscription', () => {
    plant(DelayedChanges, 'pass', (_pass, _group, arrived) =>
      arrived.to === 2 ? { ...arrived, to: arrived.from, changes: [] } : arrived,
    );
    expectViolation('a watch continues where its cursor ends', watchWrites);
  });
});

function reviveLease(): void {
  const clock = new ManualClock();
  const lease = new KeptLease(clock, 1, 1000, clock.monotonicMs());
  clock.advance(1000);
  vi.spyOn(lease, 'isHeld', 'get').mockReturnValue(true);
  lease.extend(clock.monotonicMs());
}

it('an ended lease stays ended', () => {
  expectViolation('an ended lease stays ended', reviveLease);
});

it('an application gets one warning, and keeps running', async () => {
  const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  await createClient('a:1').close();
  withStrictMode(false, () => {
    reviveLease();
    reviveLease();
  });
  expect(emitWarning.mock.calls).toEqual([
    [
      expect.stringContaining('an ended lease stays ended'),
      { type: 'KvorumWarning', code: 'KVORUM_INVARIANT_VIOLATED' },
    ],
  ]);
});
