/** When `--redis-failover` closes and reopens the Redis port. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { RedisFailover } from '../src/wiring/redis-failover.ts';

function start() {
  vi.useFakeTimers();
  onTestFinished(() => {
    vi.useRealTimers();
  });
  const port = { reachesQuorum: vi.fn(), close: vi.fn(), reopen: vi.fn().mockResolvedValue(undefined) };
  const failover = new RedisFailover(port, { info: vi.fn(), warn: vi.fn() });
  const advanceSeconds = async (seconds: number, hasQuorum: boolean) => {
    port.reachesQuorum.mockReturnValue(hasQuorum);
    for (let second = 0; second < seconds; second += 1) {
      failover.update();
      await vi.advanceTimersByTimeAsync(1000);
    }
  };
  return { port, failover, advanceSeconds };
}

it('has no timer while the node reaches a quorum', async () => {
  const { advanceSeconds } = start();
  await advanceSeconds(1, true);
  expect(vi.getTimerCount()).toBe(0);
});

it('closes the port again in a second outage', async () => {
  const { port, advanceSeconds } = start();
  for (const hasQuorum of [false, true, false]) await advanceSeconds(9, hasQuorum);
  expect(port.close).toHaveBeenCalledTimes(2);
});

it('keeps the port open through several short outages', async () => {
  const { port, advanceSeconds } = start();
  for (const hasQuorum of [false, true, false, true]) await advanceSeconds(7, hasQuorum);
  expect(port.close).not.toHaveBeenCalled();
});

it('closes the port once in a long outage, and afterwards tries until it has reopened', async () => {
  const { port, advanceSeconds } = start();
  await advanceSeconds(30, false);
  expect(port.close).toHaveBeenCalledOnce();
  port.reopen.mockRejectedValueOnce(new Error('listen EADDRINUSE'));
  await advanceSeconds(5, true);
  expect(port.reopen).toHaveBeenCalledTimes(2);
});

it('does not reopen the port during a shutdown', async () => {
  const { port, failover, advanceSeconds } = start();
  await advanceSeconds(10, false);
  failover.stop();
  await advanceSeconds(5, true);
  failover.update();
  expect(port.reopen).not.toHaveBeenCalled();
});
