/** Unknown options and large timeouts. */
import { Readable } from 'node:stream';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { FakeServer } from '@kvorum/test-support/fake-server';
import type { RealTimer } from '../src/adapters/real-timers.ts';
import { realTimers } from '../src/adapters/real-timers.ts';
import { SystemClock } from '../src/adapters/system-clock.ts';
import type { Client } from '../src/index.ts';
import { connect, createClient } from '../src/index.ts';

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

function fakeTimeout(callback: () => void, delayMs: number): RealTimer {
  const timer = setTimeout(callback, delayMs);
  return { unref: () => undefined, close: () => clearTimeout(timer) };
}

async function start(options: object = {}): Promise<{ client: Client; server: FakeServer; warnings: string[] }> {
  const warnings: string[] = [];
  vi.spyOn(process, 'emitWarning').mockImplementation((warning) => void warnings.push(String(warning)));
  const server = await FakeServer.start();
  const client = await connect({ servers: server.name, ...options });
  onTestFinished(async () => {
    await client.close();
    await server.stop();
  });
  return { client, server, warnings };
}

it('warns once of each unknown option, and lists the known ones', async () => {
  const { client, warnings } = await start();
  const options: object = { start: 'a', end: 'b', unset: undefined };
  await client.count(options);
  await client.count(options);
  expect(warnings).toEqual([
    expect.stringMatching(/^count\(\) ignores the unknown option "start"; its options are prefix, from, to, /),
    expect.stringContaining('"end"'),
  ]);
});

it('every method warns once of an unknown option, under its own name', async () => {
  const typo: object = { timeout: 5, signal: AbortSignal.abort() };
  const { client, server, warnings } = await start({ timeout: 5 });
  await Promise.allSettled([
    createClient(typo).close(),
    client.get('k', typo),
    client.getMany(['k'], typo),
    client.scan(typo).next(),
    client.keys(typo).next(),
    client.count(typo),
    client.put('k', 'v', typo),
    client.cas('k', { expected: 'v' }, 'w', typo),
    client.add('k', 1, typo),
    client.delete('k', typo),
    client.backup(typo).next(),
    client.restore(() => Readable.from([]), typo),
    client.verify(typo),
    client.ready(typo),
    client.inspect(server.address, typo),
    client.cluster.finalize(typo),
    client.close({ force: true }),
  ]);
  expect(warnings.map((warning) => warning.split('(')[0]).join(' ')).toBe(
    'connect createClient get getMany scan keys count put cas add delete backup restore verify ready inspect cluster.finalize',
  );
});

it('is silent about known options, also those that one call hands to another', async () => {
  const { server, warnings } = await start({ timeoutMs: 10_000, after: undefined });
  await using client = createClient({ servers: server.name });
  await client.scan({ prefix: 'a', reverse: true, limit: 1, level: 'eventual' }).next();
  await client.getMany(['a'], { level: 'session', fallback: 'refuse' });
  expect(warnings).toEqual([]);
});

it.each([2 ** 31, Number.MAX_VALUE, Infinity])('accepts a timeout of %d ms', async (timeoutMs) => {
  const { client, server, warnings } = await start({ timeoutMs, giveUpRefusedMs: timeoutMs });
  await client.put('k', 'v');
  expect(await client.get('k', { timeoutMs })).toMatchObject({ text: 'v' });
  expect(await client.inspect(server.address)).toMatchObject({ node: 1 });
  expect(warnings).toEqual([]);
});

it('fires a timer beyond 2^31 ms on time, unless it is cancelled', () => {
  vi.useFakeTimers();
  vi.spyOn(realTimers, 'setTimeout').mockImplementation(fakeTimeout);
  const [kept, cancelled] = [vi.fn(), vi.fn()];
  const clock = new SystemClock();
  clock.setTimer(2 ** 33, kept);
  const cancel = clock.setTimer(2 ** 33, cancelled);
  vi.advanceTimersByTime(2 ** 33 - 1);
  expect(kept).not.toHaveBeenCalled();
  cancel();
  vi.advanceTimersByTime(1);
  expect(kept).toHaveBeenCalledOnce();
  expect(cancelled).not.toHaveBeenCalled();
});
