import { encodeUtf8 } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { expect, it, vi } from 'vitest';
import { ClientCore, defaultClientTimings } from '../../src/core/index.ts';
import type { Fault } from './model-cluster.ts';
import { ModelCluster } from './model-cluster.ts';

it('backs off while the nodes name each other as the leader', () => {
  const clock = new ManualClock();
  const cluster = new ModelCluster(clock, new Array<Fault>(10_000).fill('not-leader'));
  let framesSent = 0;
  const dial: ModelCluster['dial'] = (address, handlers) => {
    const connection = cluster.dial(address, handlers);
    const send = (frame: Uint8Array): void => {
      framesSent += 1;
      connection.send(frame);
    };
    return { ...connection, send };
  };
  const ports = { clock, random: { nextUint32: () => 1 }, dialer: { dial }, timings: defaultClientTimings };
  const core = new ClientCore(ports, [{ host: 'a', port: 1 }]);
  const done = vi.fn();

  core.submit({ type: 'get', key: encodeUtf8('k') }, 2000, done);
  clock.advance(3000);

  // A round trip takes 2 ms on average, so a client that never pauses sends about 1,000 requests.
  expect(framesSent).toBeLessThan(300);
  expect(framesSent).toBeGreaterThan(10);
  expect(done.mock.calls[0]?.[0]).toMatchObject({ code: 'unavailable' });
});
