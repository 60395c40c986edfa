/** The fake timers of a user's tests do not affect a client or a test cluster. */
import { mock } from 'node:test';
import { startTestCluster } from '@kvorum/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { FakeServer } from '@kvorum/test-support/fake-server';
import type { realTimers as loadedTimers } from '../src/adapters/system-clock.ts';
import { SystemClock } from '../src/adapters/system-clock.ts';
import { connect } from '../src/index.ts';

describe.each([
  { name: 'Vitest', install: () => void vi.useFakeTimers(), uninstall: () => void vi.useRealTimers() },
  { name: 'node:test', install: () => mock.timers.enable(), uninstall: () => mock.timers.reset() },
])('with the fake timers of $name', ({ install, uninstall }) => {
  it('a client connects, works, times out and closes', async () => {
    const server = await FakeServer.start();
    onTestFinished(() => server.stop());
    onTestFinished(uninstall);
    const shared = await connect({ servers: server.name });
    install();
    await using client = await connect({ servers: server.name });
    await client.put('k', 'v');
    server.silentFor.add('read');
    await expect(shared.get('k', { timeoutMs: 30 })).rejects.toMatchObject({ code: 'unavailable' });
    uninstall();
    server.silentFor.clear();
    expect(await shared.get('k')).toMatchObject({ text: 'v' });
    await shared.close();
  });

  it('the fake date is not taken for a freeze', () => {
    onTestFinished(uninstall);
    const beforeMs = Date.now();
    install();
    if (vi.isFakeTimers()) vi.setSystemTime(0);
    expect(new SystemClock().wallMs()).toBeGreaterThanOrEqual(beforeMs);
  });

  it('a test cluster runs', async () => {
    onTestFinished(uninstall);
    install();
    await using cluster = await startTestCluster({ partitions: 1 });
    expect(await cluster.client.mutex('job').run(() => cluster.client.add('runs', 1))).toMatchObject({ value: 1n });
  });

  it('timers fire and can be cancelled if the fakes were installed before the import', async () => {
    onTestFinished(uninstall);
    install();
    const url = '../src/adapters/system-clock.ts?' + crypto.randomUUID();
    const { realTimers } = (await import(url)) as { realTimers: typeof loadedTimers };
    const cancelled = vi.fn();
    realTimers.setTimeout(cancelled, 1).close();
    await new Promise<void>((resolve) => realTimers.setImmediate(resolve));
    await new Promise<void>((resolve) => realTimers.setTimeout(resolve, 5));
    expect(cancelled).not.toHaveBeenCalled();
  });
});
