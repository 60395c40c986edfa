import { encodeUtf8 } from '@kvorum/common';
import { describe, expect, it, vi } from 'vitest';
import type { Watcher, WatchSpec } from '../../src/core/index.ts';
import { Watches } from '../../src/core/watch/watches.ts';
import { GROUPS, ModelServers, NODES } from './model-servers.ts';

const COUNT = 1000;

/** Watches of different prefixes. The model gives each of them every change. */
class Crowd {
  readonly servers = new ModelServers();
  readonly watches = new Watches(this.servers, () => undefined);
  readonly watchers: Watcher[];
  ready = 0;

  constructor(start: WatchSpec['start'] = 'now') {
    this.watchers = Array.from({ length: COUNT }, (_, at) =>
      this.watches.watch(
        { keys: { type: 'prefix', bytes: encodeUtf8(`${at}/`) }, start },
        { onReady: () => (this.ready += 1), onItems: () => undefined, onError: (error) => expect.fail(error.message) },
      ),
    );
  }

  /** The different sequences of item types that the watches have buffered. */
  take(): string[] {
    const sequences = this.watchers.map((watcher) => {
      const types: string[] = [];
      for (let item = watcher.take(); item !== undefined; item = watcher.take()) types.push(item.type);
      return types.join();
    });
    return [...new Set(sequences)];
  }

  /** Makes the servers slow: the streams take turns, `count` in each step. */
  slowDown(count: number): void {
    let round: unknown[] = [];
    this.servers.choose = (streams) => {
      if (round.length === 0) round = streams;
      return round.splice(0, count) as typeof streams;
    };
  }
}

function started(): Crowd {
  const crowd = new Crowd();
  crowd.servers.run(1000);
  expect(crowd.ready).toBe(COUNT);
  return crowd;
}

describe('a thousand watches', () => {
  it('start on a slow server without a retry, and without turning stale in the queue', () => {
    const crowd = new Crowd();
    expect(crowd.servers.streams.size).toBeLessThan(COUNT / 4);
    crowd.slowDown(40);
    crowd.servers.run(8000);
    expect([crowd.ready, crowd.servers.openedMs.length, crowd.take()]).toEqual([COUNT, COUNT, ['']]);
  });

  it('stay with a member whose reports are rare, and still leave one that falls silent', () => {
    const crowd = started();
    crowd.slowDown(10);
    crowd.servers.run(6000);
    expect([crowd.servers.openedMs.length, crowd.take()]).toEqual([COUNT, ['']]);
    crowd.slowDown(Infinity);
    crowd.servers.setFault(1, 'silent');
    crowd.servers.group(1).commit({ a: '1' });
    crowd.servers.run(4000);
    for (const sequence of crowd.take()) expect(sequence).toMatch(/^(stale,)?change(,resumed)?$/);
  });

  it('let a write pass while most are queued, and all deliver it', () => {
    const crowd = new Crowd();
    crowd.slowDown(40);
    let readyAtWrite: number | undefined;
    const write = (): void => {
      if (crowd.watches.gate.wait(1, 0, write) !== undefined) return;
      readyAtWrite = crowd.ready;
      crowd.servers.group(1).commit({ a: '1' });
    };
    write();
    crowd.servers.run(10_000);
    expect(readyAtWrite).toBeLessThan(COUNT * 0.6);
    for (const sequence of crowd.take()) expect(sequence).toContain('change');
  });

  it('retry at a bounded rate in an outage, and all resume', () => {
    const crowd = started();
    for (const node of NODES) crowd.servers.setFault(node, 'down');
    crowd.servers.run(4000);
    expect(crowd.servers.openedMs.length - COUNT).toBeLessThan(3 * COUNT);
    for (const node of NODES) crowd.servers.setFault(node, undefined);
    crowd.servers.run(3000);
    expect(crowd.take()).toEqual(['stale,resumed']);
  });

  it('keep one stream per node when their groups move at different times', () => {
    const crowd = started();
    for (const group of GROUPS) {
      crowd.servers.group(group).members = [2];
      crowd.servers.run(1500);
    }
    expect(crowd.servers.streams.size).toBe(COUNT);
  });

  it('load their state with a bounded number of reads', () => {
    const crowd = new Crowd('state');
    const read = crowd.servers.read.bind(crowd.servers);
    let [inFlight, most] = [0, 0];
    vi.spyOn(crowd.servers, 'read').mockImplementation((group, query, done) => {
      most = Math.max(most, (inFlight += 1));
      return read(group, query, (page) => {
        inFlight -= 1;
        done(page);
      });
    });
    crowd.servers.run(5000);
    expect(crowd.take()).toEqual(['synced']);
    expect(most).toBeLessThanOrEqual(256);
  });
});
