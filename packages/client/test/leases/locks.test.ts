/** Locks and elections through the public API, on the in-process cluster. Timing is tested in engine.ci.test.ts. */
import { once } from 'node:events';
import type { TestCluster } from '@kvorum/testing';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { Client, Lock } from '../../src/index.ts';

/** Long enough that no renewal or expiry happens during a test. */
const LONG = { ttlMs: 600_000 };
const FREE = { holders: [], waiting: 0 };

let cluster: TestCluster;
let client: Client;
let other: Client;

beforeAll(async () => {
  cluster = await startTestCluster({ partitions: 4 });
  client = cluster.client;
  other = await cluster.connect();
});
afterAll(() => cluster.close());

function untilWaiting(lock: Lock, waiting: number): Promise<void> {
  return vi.waitFor(async () => expect((await lock.state()).waiting).toBe(waiting), { timeout: 30_000, interval: 5 });
}

describe('a nested run', () => {
  /** The messages of the warnings that `act` causes. */
  async function warningsOf(act: () => Promise<unknown>): Promise<unknown[]> {
    const emit = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    try {
      await act();
      return emit.mock.calls.map(([message]) => message);
    } finally {
      emit.mockRestore();
    }
  }
  const waitsInVain = (lock: Lock) =>
    expect(lock.run(vi.fn(), { timeoutMs: 20 })).rejects.toMatchObject({ code: 'timeout' });

  it('warns that it waits for itself, also through another lock and another object', async () => {
    const nest = () =>
      client.mutex('nest', LONG).run(() => client.mutex('between', LONG).run(() => waitsInVain(client.mutex('nest'))));
    expect(await warningsOf(nest)).toEqual([expect.stringMatching(/"nest".*waits for itself/)]);
  });

  it('of a semaphore warns only when the enclosing runs hold every permit', async () => {
    const pair = client.semaphore('nest-pair', 2, LONG);
    expect(await warningsOf(() => pair.run(() => pair.run(vi.fn())))).toEqual([]);
    expect(await warningsOf(() => pair.run(() => pair.run(() => waitsInVain(pair))))).toHaveLength(1);
  });

  it('is not confused with runs that are concurrent, follow a release, or outlive the body', async () => {
    const mutex = client.mutex('no-nest', LONG);
    const warnings = await warningsOf(async () => {
      await Promise.all([1, 2, 3].map(() => mutex.run(() => client.get('any'))));
      await mutex.run((held) => held.release().then(() => mutex.run(vi.fn())));
      const gate = new EventTarget();
      const { later } = await mutex.run(() => ({ later: once(gate, 'end').then(() => mutex.run(vi.fn())) }));
      await mutex.run(() => void gate.dispatchEvent(new Event('end')));
      await later;
    });
    expect(warnings).toEqual([]);
  });
});

describe('mutex', () => {
  it('serves claims in their order, one at a time, with rising tokens', async () => {
    const mutex = client.mutex('fair', LONG);
    const first = await mutex.acquire();
    const events: string[] = [];
    const runs: Promise<number>[] = [];
    for (const [place, each] of [other, client, other].entries()) {
      const run = each.mutex('fair', LONG).run(async ({ token }) => {
        events.push(`enter ${place}`);
        await each.get('any');
        events.push(`leave ${place}`);
        return token;
      });
      await untilWaiting(mutex, runs.push(run));
    }
    expect(await mutex.tryAcquire()).toBeUndefined();
    await first.release();
    const tokens = [first.token, ...(await Promise.all(runs))];
    expect(events).toEqual([0, 1, 2].flatMap((place) => [`enter ${place}`, `leave ${place}`]));
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    expect(await mutex.state()).toEqual(FREE);
  });

  it('releases idempotently, without reporting a loss', async () => {
    const held = await client.mutex('twice', LONG).acquire();
    const { signal } = held;
    await Promise.all([held.release(), held.release()]);
    await using next = await other.mutex('twice', LONG).tryAcquire();
    await held.release();
    expect([signal.aborted, held.lease.signal.aborted]).toEqual([false, true]);
    expect((await client.mutex('twice').state()).holders).toMatchObject([{ token: next?.token }]);
  });

  it('withdraws a claim that times out or is cancelled', async () => {
    const mutex = client.mutex('impatient', LONG);
    await using held = await other.mutex('impatient', LONG).acquire();
    await expect(mutex.acquire({ timeoutMs: 50 })).rejects.toMatchObject({ code: 'timeout', outcome: 'not-applied' });
    await untilWaiting(mutex, 0);
    const controller = new AbortController();
    const cancelled = mutex.acquire({ signal: controller.signal });
    await untilWaiting(mutex, 1);
    controller.abort('enough');
    await expect(cancelled).rejects.toMatchObject({ code: 'cancelled', cause: 'enough' });
    await untilWaiting(mutex, 0);
    await expect(mutex.acquire({ signal: controller.signal })).rejects.toMatchObject({ code: 'cancelled' });
    expect(held.signal.aborted).toBe(false);
  });

  it('releases after an error of the function, and passes that error on', async () => {
    const mutex = client.mutex('throws', LONG);
    await expect(mutex.run(() => Promise.reject(new Error('mine')))).rejects.toThrow('mine');
    expect(await mutex.state()).toEqual(FREE);
  });

  it("rejects run with lock-lost after a revocation, but not after the callback's own release", async () => {
    const mutex = client.mutex('robbed', LONG);
    for (const robber of [client, other]) {
      const run = mutex.run((held) => robber.leases.revoke(held.lease.id));
      await expect(run).rejects.toMatchObject({ code: 'lock-lost', outcome: 'unknown' });
    }
    expect(await mutex.run((held) => held.release().then(() => 'done'))).toBe('done');
  });

  it('aborts the signal of a holder that is cut off, and passes the lock on', async () => {
    const loser = await cluster.connect();
    const held = await loser.mutex('cut', { ttlMs: 1000 }).acquire();
    const aborted = once(held.signal, 'abort');
    cluster.partition([loser]);
    await using next = await client.mutex('cut', LONG).acquire();
    expect(held.signal.reason).toMatchObject({ code: 'lock-lost' });
    await aborted;
    await held.release();
    cluster.heal();
    expect(next.token).toBeGreaterThan(held.token);
  });

  it('does not hide the error of a block when the release fails', async () => {
    const hasty = await cluster.connect();
    const block = async (): Promise<void> => {
      await using held = await hasty.mutex('masked', LONG).acquire();
      cluster.partition([hasty]);
      await expect(held.release({ timeoutMs: 30 })).rejects.toMatchObject({ retryable: true });
      throw new Error('mine');
    };
    await expect(block()).rejects.toThrow('mine');
    cluster.heal();
    await (await client.mutex('masked', LONG).acquire()).release();
  });

  it('releases held locks and withdraws waiting claims on close', async () => {
    const closing = await cluster.connect();
    const held = await closing.mutex('closing', LONG).acquire();
    const waiting = expect(closing.mutex('closing', LONG).acquire()).rejects.toMatchObject({ code: 'closed' });
    await untilWaiting(client.mutex('closing'), 1);
    held.signal.addEventListener('abort', () => void closing.close());
    await Promise.all([closing.close(), waiting]);
    expect(held.signal.reason).toMatchObject({ code: 'closed' });
    expect(await client.mutex('closing').state()).toEqual(FREE);
    await held.release();
    await expect(closing.mutex('closing').acquire()).rejects.toMatchObject({ code: 'closed' });
  });

  it('keeps its holder and its queue across a restart of all nodes', async () => {
    await using restarted = await startTestCluster({ partitions: 1 });
    const mutex = restarted.client.mutex('durable', LONG);
    const held = await mutex.acquire();
    const second = mutex.acquire();
    await untilWaiting(mutex, 1);
    restarted.restart(...restarted.nodes);
    expect(await mutex.state({ timeoutMs: 30_000 })).toMatchObject({ holders: [{ token: held.token }], waiting: 1 });
    await held.release({ timeoutMs: 30_000 });
    expect((await second).token).toBeGreaterThan(held.token);
  });
});

describe('semaphore', () => {
  it('admits as many holders as it has permits, and refuses another number', async () => {
    const semaphore = client.semaphore('pool', 2, LONG);
    await using first = await semaphore.acquire();
    const second = await semaphore.acquire();
    const waiting = semaphore.acquire();
    await untilWaiting(semaphore, 1);
    await expect(other.mutex('pool').acquire()).rejects.toMatchObject({ code: 'permits-mismatch' });
    await second.release();
    await using third = await waiting;
    expect(await semaphore.state()).toMatchObject({ holders: [{ token: first.token }, { token: third.token }] });
  });
});

describe('election', () => {
  it('shows each leader to an observer, without a gap at a handover', async () => {
    const election = client.election('chair', LONG);
    const observer = other.election('chair').observe();
    expect(await observer.next()).toEqual({ done: false, value: undefined });
    const ann = await election.campaign('ann');
    expect((await observer.next()).value).toMatchObject({ text: 'ann', token: ann.token });
    const campaign = election.campaign('ben');
    await untilWaiting(client.mutex('chair'), 1);
    const change = observer.next();
    await ann.resign();
    expect((await change).value).toMatchObject({ text: 'ben' });
    expect(await election.leader()).toMatchObject({ text: 'ben' });
    await (await campaign).resign();
    expect(await observer.next()).toEqual({ done: false, value: undefined });
    const pending = observer.next();
    await observer.return?.();
    expect(await pending).toMatchObject({ done: true });
  });

  it('ends an observation when its signal aborts or its client closes', async () => {
    const closing = await cluster.connect();
    const controller = new AbortController();
    const observers = [
      client.election('vacant').observe({ signal: controller.signal }),
      closing.election('vacant').observe(),
    ];
    for (const observer of observers) await observer.next();
    const pending = observers.map((observer) => observer.next());
    controller.abort();
    await closing.close();
    expect(await Promise.all(pending)).toMatchObject([{ done: true }, { done: true }]);
  });
});

it.each<[string, string, () => unknown]>([
  ['an empty name', 'bad-request', () => client.mutex('')],
  ['a name that is no text', 'bad-request', () => client.mutex(7 as never)],
  ['a long name', 'too-large', () => client.mutex('n'.repeat(100_000))],
  ['a short TTL', 'bad-request', () => client.mutex('m', { ttlMs: 999 })],
  ['a TTL without a unit', 'bad-request', () => client.mutex('m', { ttl: 10 } as never)],
  ['no permits', 'bad-request', () => client.semaphore('m', 0)],
  ['too many permits', 'bad-request', () => client.semaphore('m', 1001)],
  ['a negative timeout', 'bad-request', () => client.mutex('m').acquire({ timeoutMs: -1 })],
  ['run without a function', 'bad-request', () => client.mutex('m').run(undefined as never)],
  ['a long value', 'too-large', () => client.election('m').campaign('v'.repeat(1025))],
])('refuses %s', async (_what, code, call) => {
  await expect(Promise.resolve().then(call)).rejects.toMatchObject({ code, outcome: 'not-applied' });
});

it('releases a lock even if the signal given to release is already aborted', async () => {
  const mutex = cluster.client.mutex('cleanup');
  const held = await mutex.acquire();
  await held.release({ signal: AbortSignal.abort() });
  expect((await mutex.state()).holders).toEqual([]);
});
