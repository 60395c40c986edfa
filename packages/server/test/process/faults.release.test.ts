/**
 * Runs real servers under every kind of fault, in a seeded order: single and repeated kills, pauses, links cut in one
 * or both directions and, as root, full or failing disks. The history must be linearizable, and the replicas must
 * converge after recovery.
 *
 * `npm run soak` does the same for as long as it is told.
 */
import { Noise } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { completeOr, seedsUpTo } from '@kvorum/test-support/sample';
import { Bench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { pause } from '@kvorum/test-support/servers/deadline';
import { failWrites, fill, smallDisk } from '@kvorum/test-support/servers/disks';
import { behindLinks, Links } from '@kvorum/test-support/servers/links';
import { Load } from '@kvorum/test-support/servers/load';
import { isPosix } from '@kvorum/test-support/servers/platform';
import { print } from '@kvorum/test-support/servers/print';
import { whyNoTrace } from '@kvorum/test-support/servers/system-calls';

/** Every seed has every fault. A multiple of 3 has five servers, and any other seed has three. */
const SEEDS = completeOr(seedsUpTo(10), [1, 3]);
const FAULT_MS: readonly [min: number, max: number] = [200, 2500];
const QUIET_MS: readonly [min: number, max: number] = [100, 1500];
const CLIENTS = 8;
const THINK_MS = 20;
const DISK_MIB = 256;
/** More than the files of a log have room for, in values of 256 KiB. */
const BALLAST_VALUES = 64;
const HEALED_OPERATIONS = 200;

/** Inflicts itself on one or two servers, and returns how it ends. */
type Fault = (on: {
  readonly cluster: Cluster;
  readonly links: Links;
  readonly places: readonly number[];
  readonly noise: Noise;
}) => (() => void) | Promise<() => void>;

const faults: Readonly<Record<string, Fault>> = {
  killed: ({ cluster, places: [place = 0] }) => {
    cluster.server(place).signal('SIGKILL');
    return () => undefined;
  },
  'all killed': ({ cluster }) => {
    for (const server of cluster.servers) server.signal('SIGKILL');
    return () => undefined;
  },
  'killed while it starts, again and again': async ({ cluster, noise, places: [place = 0] }) => {
    for (let starts = 0; starts < 4; starts += 1) {
      await cluster.server(place).end('SIGKILL');
      cluster.start(place);
      await pause(noise.below(1000));
    }
    return () => undefined;
  },
  'stands still': ({ cluster, places: [place = 0] }) => {
    const server = cluster.server(place);
    server.signal('SIGSTOP');
    return () => server.signal('SIGCONT');
  },
  'cut off': ({ links, places: [place = 0] }) => {
    links.isolate(place);
    return () => links.heal();
  },
  'link cut': ({ links, places: [a = 0, b = 1] }) => {
    links.cut(a, b);
    return () => links.heal();
  },
  'link cut one way': ({ links, places: [a = 0, b = 1] }) => {
    links.cutOneWay(a, b);
    return () => links.heal();
  },
  'heard by nobody': ({ cluster, links, places: [place = 0] }) => {
    for (const other of cluster.servers.keys()) if (other !== place) links.cutOneWay(place, other);
    return () => links.heal();
  },
};

const failingDisk: Fault = async ({ cluster, places: [place = 0] }) => {
  await cluster.healthy();
  const server = cluster.server(place);
  expect(await failWrites(server), server.output).toEqual({ code: 1, signal: null });
  expect(server.output).toMatch(/a write to \S+ failed: EIO/);
  expect(server.output).not.toMatch(/^ +at |undefined/m);
  return () => undefined;
};

/** Of the first server. */
function fullDisk(disk: string): Fault {
  return async ({ cluster }) => {
    await cluster.healthy();
    const makeRoom = fill(disk);
    const client = cluster.client();
    for (let n = 0; n < BALLAST_VALUES && !(await cluster.server(0).status()).diskStalled; n += 1)
      await client.put('ballast', 'v'.repeat(256 * 1024));
    return () => {
      expect(cluster.server(0).alive, cluster.server(0).output).toBe(true);
      makeRoom();
    };
  };
}

it.runIf(isPosix).concurrent.each(SEEDS)(
  'stays linearizable under mixed faults (seed %i)',
  { timeout: 300_000 },
  endureFaults,
);

const soakMinutes = Number(process.env['SOAK_MINUTES'] ?? 0);
it.runIf(soakMinutes > 0)('soak', { timeout: (soakMinutes + 5) * 60_000 }, async () => {
  const endMs = performance.now() + soakMinutes * 60_000;
  for (let seed = Number(process.env['SOAK_SEED'] ?? 1); performance.now() < endMs; seed += 1) {
    await endureFaults(seed);
  }
});

async function endureFaults(seed: number): Promise<void> {
  const bench = new Bench();
  try {
    await endure(seed, bench);
  } finally {
    await bench.close();
  }
}

async function endure(seed: number, bench: Bench): Promise<void> {
  const noise = new Noise(seed);
  const between = ([min, max]: readonly [number, number]): number => min + noise.below(max - min);
  const partitions = seed % 3 === 1 ? 'default' : 4;
  const cluster = await Cluster.plan(bench, seed % 3 === 0 ? 5 : 3, { partitions, flags: behindLinks });
  const links = await Links.between(cluster);
  const disk = smallDisk(bench, `node-${cluster.address(0).port}`, DISK_MIB);
  const possible: Record<string, Fault> = { ...faults };
  if (disk !== undefined) possible['full disk'] = fullDisk(disk);
  if (disk !== undefined && whyNoTrace() === undefined) possible['failing disk'] = failingDisk;
  cluster.startAll();
  await cluster.healthy();
  const load = new Load(
    bench,
    Array.from({ length: CLIENTS }, () => cluster.client()),
    { pauseMs: THINK_MS },
  );
  await load.progress(HEALED_OPERATIONS);
  const names = Object.keys(possible);
  const done: string[] = [];
  while (names.length > 0) {
    const [name = ''] = names.splice(noise.below(names.length), 1);
    const first = noise.below(cluster.servers.length);
    const places = [...cluster.servers.keys()].map((place) => (place + first) % cluster.servers.length);
    done.push(`${name} ${places[0]}`);
    const end = await (possible[name] as Fault)({ cluster, links, places, noise });
    await pause(between(FAULT_MS));
    end();
    for (const [place, server] of cluster.servers.entries()) if (!server.alive) cluster.start(place);
    await pause(between(QUIET_MS));
  }
  await cluster.healthy();
  await load.progress(HEALED_OPERATIONS);
  await load.stop();
  load.expectLinearizable(`seed ${seed}: ${done.join(', ')}`);
  await cluster.caughtUp();
  print(
    `seed ${seed}, ${cluster.servers.length} servers: ${load.calls.length} operations under ${done.length} faults: ${done.join(', ')}`,
  );
}
