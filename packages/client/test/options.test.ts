/** Large timeouts. */
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { FakeServer } from '@kvorum/test-support/fake-server';
import type { RealTimer } from '../src/adapters/system-clock.ts';
import { realTimers, SystemClock } from '../src/adapters/system-clock.ts';
import type { Client } from '../src/index.ts';
import { connect } from '../src/index.ts';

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
