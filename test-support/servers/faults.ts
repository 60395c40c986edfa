/** The faults that fault-run.ts inflicts on real servers. A node is named by its place. */
import { expect } from 'vitest';
import type { Cluster } from './cluster.ts';
import { pause } from './deadline.ts';
import { failWrites, fill } from './disks.ts';
import type { Fault } from './fault-run.ts';
import type { Links } from './links.ts';

/** More than the files of a log have room for, in values of 256 KiB. */
const BALLAST_VALUES = 64;

export function killed(cluster: Cluster, place: number): Fault {
  return { name: `${place} killed`, inject: () => cluster.node(place).kill() };
}

export function allKilled(cluster: Cluster): Fault {
  return { name: 'all killed', inject: () => cluster.endAll('SIGKILL') };
}

/** Kills and restarts the node at each of the places, and waits for `gapMs` instead of its recovery. */
export function killedInHaste(cluster: Cluster, places: readonly number[], gapMs: () => number): Fault {
  return {
    name: `${places.join(' ')} killed in haste`,
    async inject() {
      for (const place of places) {
        await cluster.node(place).kill();
        cluster.start(place);
        await pause(gapMs());
      }
    },
  };
}

export function stopped(cluster: Cluster, place: number): Fault {
  return {
    name: `${place} stopped`,
    inject: async () => expect(await cluster.server(place).end('SIGTERM')).toEqual({ code: 0, signal: null }),
  };
}

export function paused(cluster: Cluster, place: number): Fault {
  return {
    name: `${place} paused`,
    inject: () => cluster.server(place).signal('SIGSTOP'),
    repair: () => cluster.server(place).signal('SIGCONT'),
  };
}

/** The injection lasts until the witness suspects the node. */
export function noticed(fault: Fault, cluster: Cluster, place: number, witness: number): Fault {
  return {
    ...fault,
    async inject() {
      await fault.inject();
      await cluster.untilSuspected(cluster.node(place), cluster.node(witness));
    },
  };
}

/** Adds a node, and drains and kills the oldest. The places of the others fall by one. */
export function oldestReplaced(cluster: Cluster): Fault {
  return {
    name: 'the oldest replaced',
    async inject() {
      const [oldest, contact] = [cluster.node(0), cluster.node(1)];
      await contact.change('add', (await cluster.spare(contact)).endpoint);
      await contact.change('drain', oldest.endpoint);
      await oldest.kill();
      cluster.nodes.shift();
    },
  };
}

export function cutOff(links: Links, place: number): Fault {
  return { name: `${place} cut off`, inject: () => links.isolate(place), repair: () => links.heal() };
}

export function linkCut(links: Links, a: number, b: number): Fault {
  return { name: `link of ${a} and ${b} cut`, inject: () => links.cut(a, b), repair: () => links.heal() };
}

export function unheard(links: Links, place: number, listeners: readonly number[]): Fault {
  return {
    name: `${place} unheard by ${listeners.join(' ')}`,
    inject: () => listeners.forEach((listener) => links.cutOneWay(place, listener)),
    repair: () => links.heal(),
  };
}

/** Needs strace and root. */
export function failingDisk(cluster: Cluster, place: number): Fault {
  return {
    name: `disk of ${place} failing`,
    async inject() {
      await cluster.healthy();
      const server = cluster.server(place);
      expect(await failWrites(server), server.output).toEqual({ code: 1, signal: null });
      expect(server.output).toMatch(/a write to \S+ failed: EIO/);
      expect(server.output).not.toMatch(/^ +at |undefined/m);
    },
  };
}

/** The node's directory must be a `smallDisk`. */
export function fullDisk(cluster: Cluster, place: number): Fault {
  let makeRoom: () => void;
  return {
    name: `disk of ${place} full`,
    async inject() {
      await cluster.healthy();
      makeRoom = fill(cluster.node(place).directory);
      const client = cluster.client();
      for (let n = 0; n < BALLAST_VALUES && !(await cluster.server(place).status()).diskStalled; n += 1)
        await client.put('ballast', 'v'.repeat(256 * 1024));
    },
    repair() {
      expect(cluster.server(place).alive, cluster.server(place).output).toBe(true);
      makeRoom();
    },
  };
}
