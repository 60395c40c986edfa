import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { LoadClient } from '../src/control/demo-load.ts';
import { DemoLoad } from '../src/control/demo-load.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function clientThat(answer: () => Promise<never>) {
  return {
    put: vi.fn<LoadClient['put']>(answer),
    get: answer,
    deletePrefix: vi.fn<LoadClient['deletePrefix']>(answer),
  };
}

test('the load ends by itself, and its keys expire if they cannot be deleted', async () => {
  const unavailable = new Error('unavailable');
  const client = clientThat(() => Promise.reject(unavailable));
  const load = new DemoLoad(client);
  await vi.advanceTimersByTimeAsync(1000);
  expect(load.state).toEqual({ running: true, succeeded: 0, failed: 200 });
  const puts = [...client.put.mock.calls];
  vi.advanceTimersByTime(10 * 60_000);
  expect(load.state.running).toBe(false);
  await load.stop();
  expect(client.deletePrefix).toHaveBeenCalledOnce();
  const prefix = client.deletePrefix.mock.lastCall?.[0] as string;
  for (const [key, , options] of puts) {
    expect(key).toMatch(new RegExp(`^${prefix}\\d+$`));
    expect(options?.ttlMs).toBe(10_000);
  }
});

test('requests do not pile up while the cluster does not answer', () => {
  const client = clientThat(() => new Promise(() => undefined));
  const load = new DemoLoad(client);
  vi.advanceTimersByTime(60_000);
  expect(client.put).toHaveBeenCalledTimes(200);
  expect(load.state.running).toBe(true);
});
