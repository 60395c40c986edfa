import { ManualClock } from '@kvorum/testing';
import { expect, it, vi } from 'vitest';
import { LeaseFeed } from '../../src/core/leases/lease-feed.ts';
import type { Requests } from '../../src/core/procedures/requests.ts';
import type { SubscriptionListener } from '../../src/core/watch/subscription.ts';

it.each([0, 1])('reports missed changes once if a split precedes its subscription (%i splits)', (splits) => {
  const clock = new ManualClock();
  const streams: SubscriptionListener[] = [];
  const subscribe: Requests['subscribe'] = (_target, _start, stream) => {
    streams.push(stream);
    return { close: vi.fn() } as never;
  };
  const requests = { clock, splits: 0, subscribe };
  const listener = { onChange: vi.fn(), onMissed: vi.fn() };
  new LeaseFeed(requests as unknown as Requests, 1).follow(5, 5, listener);
  requests.splits = splits;
  clock.advance(100);
  streams[0]?.onProgress(1, 5, 9, []);
  streams[0]?.onProgress(1, 9, 9, []);
  expect([streams.length, listener.onMissed.mock.calls.length]).toEqual([1, splits]);
});
