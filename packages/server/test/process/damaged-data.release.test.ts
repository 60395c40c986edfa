/**
 * Data that is damaged, or of another version: the node says so and stops, and changes nothing.
 */
import { spawnSync } from 'node:child_process';
import { chownSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { sampleOf } from '@kvorum/test-support/sample';
import { copyData } from '@kvorum/test-support/fixture';
import { sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import {
  flipBitAt,
  flipByte,
  flipLastBit,
  makeNewer,
  OwnRecord,
  StateRecord,
} from '@kvorum/test-support/servers/damage';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { killedAtChange } from '@kvorum/test-support/servers/planted';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import type { ServerProcess } from '@kvorum/test-support/servers/server-process';
import { SMALL, stoppedCluster, valueOf, VALUES } from '@kvorum/test-support/servers/stopped-cluster';
import type { TestClient } from '@kvorum/test-support/servers/test-client';
import { DATA_FORMAT } from '../../src/adapters/storage/format-file.ts';

const SEGMENT = 'log/segment-000000000001';
/** A user that every system has. */
const NOBODY = 65534;

let template: Cluster;
const templateBench = sharedBench();

beforeAll(async () => {
  template = await stoppedCluster(templateBench, 'SIGTERM');
}, WAIT_MS_MAX);

/** The one whose name begins like this. */
function fileIn(directory: string, name: string): string {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return path.join(directory, names.find((each) => each.startsWith(name)) ?? name);
}

describe('damaged', () => {
  /** Starts the node again and expects that it stops, and says that its data is damaged and what to do. */
  async function expectStop(cluster: Cluster, directory: string): Promise<ServerProcess> {
    const server = cluster.start(0);
    const exit = await server.exit();
    expect(exit, server.output).toEqual({ code: 1, signal: null });
    expect(server.output).toContain(`the data in ${directory} cannot be used`);
    expect(server.output).toContain(`"kvorum server repair ${directory}" moves the corrupt files aside`);
    expect(server.output).not.toContain('internal error');
    // It stays like that: nothing was repaired by being thrown away.
    const again = cluster.start(0);
    expect(await again.exit()).toEqual({ code: 1, signal: null });
    return server;
  }

  it.each([
    ['the identity', OwnRecord.identity, /the identity record is corrupt/],
    ['the layout', OwnRecord.layout, /the layout record is corrupt/],
  ])("in the node's records, in %s: the node stops", async (_what, record, message) => {
    const cluster = template.copyTo(testBench());
    const { directory } = cluster.node(0);
    await flipByte(path.join(directory, 'records'), record);
    const server = await expectStop(cluster, directory);
    expect(server.output).toMatch(message);
  });

  it.each([
    ["a group's promise", 'sequence-paxos'],
    ["a group's log entries", valueOf(3)],
  ])('in the log, in %s: the node stops', async (_what, text) => {
    const cluster = template.copyTo(testBench());
    const { directory } = cluster.node(0);
    flipBitAt(path.join(directory, SEGMENT), text);
    const files = (): string[] =>
      ['records', 'state', 'log'].flatMap((part) => readdirSync(path.join(directory, part)));
    const before = files();
    const server = await expectStop(cluster, directory);
    expect(files()).toEqual(before);
    expect(server.output).toMatch(/segment-0+1 is corrupt at offset \d+: a later commit follows/);
  });

  it('in the log, in what was written last before the server was stopped: the node stops', async () => {
    const cluster = template.copyTo(testBench());
    const { directory } = cluster.node(0);
    flipLastBit(path.join(directory, SEGMENT));
    const server = await expectStop(cluster, directory);
    expect(server.output).toMatch(/the log ends at offset \d+ of \S+ with commit \d+, but had reached commit \d+/);
  });

  it('by the loss of its WAL: the node stops', async () => {
    const cluster = template.copyTo(testBench());
    const { directory } = cluster.node(0);
    rmSync(path.join(directory, 'log'), { recursive: true });
    const server = await expectStop(cluster, directory);
    expect(server.output).toMatch(/the segments of the log in \S+ are missing/);
  });

  it(
    'by the loss of its node records: the node stops instead of starting as a new node',
    { tags: 'release' },
    async () => {
      const cluster = template.copyTo(testBench());
      const { directory } = cluster.node(0);
      rmSync(path.join(directory, 'records'), { recursive: true });
      const server = await expectStop(cluster, directory);
      expect(server.output).toMatch(/the log in \S+ contains writes, but the node records do not refer to it/);
    },
  );

  it('in the state, in the applied index: the node stops', async () => {
    const cluster = template.copyTo(testBench());
    const { directory } = cluster.node(0);
    await flipByte(path.join(directory, 'state'), StateRecord.applied);
    const server = await expectStop(cluster, directory);
    expect(server.output).toMatch(/the applied index of group \d+ is corrupt/);
  });

  it('in the state, in a value: it is never served, and the node stops when it is read', async () => {
    const cluster = template.copyTo(testBench());
    const { directory } = cluster.node(0);
    await flipByte(path.join(directory, 'state'), StateRecord.value);
    const server = cluster.start(0);
    await cluster.healthy();
    const client = cluster.client();
    const reads = await Promise.allSettled(Array.from({ length: VALUES }, (_, n) => client.get(`key-${n}`, 3000)));
    for (const [n, read] of reads.entries()) {
      if (read.status === 'fulfilled') expect(read.value?.value).toBe(valueOf(n));
    }
    expect(reads.some((read) => read.status === 'rejected')).toBe(true);
    expect(await server.exit()).toEqual({ code: 1, signal: null });
    expect(server.output).toMatch(/cannot be used: .*value.* is corrupt/);
    expect(server.output).not.toContain('internal error');
  });

  it.each(sampleOf([SEGMENT, 'records/journal-', 'state/journal-'], 3))(
    'by truncating %s: the node stops',
    async (name) => {
      const cluster = template.copyTo(testBench());
      const { directory } = cluster.node(0);
      const file = fileIn(directory, name);
      truncateSync(file, Math.floor(statSync(file).size / 2));
      await expectStop(cluster, directory);
    },
  );

  it("by swapping in another node's state: the node stops", { tags: 'release' }, async () => {
    const cluster = template.copyTo(testBench());
    const foreign = await stoppedCluster(testBench(), 'SIGTERM');
    const { directory } = cluster.node(0);
    rmSync(path.join(directory, 'state'), { recursive: true });
    copyData(path.join(foreign.node(0).directory, 'state'), path.join(directory, 'state'));
    const server = await expectStop(cluster, directory);
    expect(server.output).toMatch(/the state in \S+ belongs to another node or another point in time/);
  });

  it.each(sampleOf(['records/journal-', SEGMENT, 'state/journal-'], 2))(
    'by overwriting %s: the node stops',
    async (name) => {
      const cluster = template.copyTo(testBench());
      const { directory } = cluster.node(0);
      writeFileSync(fileIn(directory, name), Buffer.alloc(65536, 'no database '));
      await expectStop(cluster, directory);
    },
  );
});

/** Returns what it says. */
function repair(directory: string): string {
  const { status, stdout, stderr } = spawnSync(process.execPath, [...Release.current.server, 'repair', directory], {
    encoding: 'utf8',
  });
  expect(status).toBe(stderr === '' ? 0 : 1);
  return stdout + stderr;
}

describe('durable state that is lost', () => {
  const before = 'before';
  const after = 'after';

  const bench = sharedBench();
  let three: Cluster;

  beforeAll(async () => {
    three = await Cluster.form(bench, 3, SMALL);
    const client = three.client();
    const writeAll = async (value: string): Promise<void> => {
      for (let n = 0; n < VALUES; n += 1) await client.put(`key-${n}`, value);
    };
    await writeAll(before);
    await three.server(2).end('SIGTERM');
    copyData(three.node(2).directory, bench.directory('older'));
    three.start(2);
    await three.healthy();
    await writeAll(after);
    await three.caughtUp();
    client.core.close();
    // A clean stop persists what each has seen of the others.
    await three.endAll('SIGTERM');
  }, 2 * WAIT_MS_MAX);

  /**
   * Three stopped servers that know what each has written. `older` is an earlier copy of the last one's `directory`.
   */
  function stoppedThree(): { cluster: Cluster; client: TestClient; directory: string; older: string } {
    const cluster = three.copyTo(testBench());
    const { directory } = cluster.node(2);
    return { cluster, client: cluster.client(), directory, older: bench.directory('older') };
  }

  /** The last server has everything again, and the others can do without one of them. */
  async function expectVote(cluster: Cluster, client: TestClient): Promise<void> {
    await cluster.server(2).logged(/recovery complete; voting resumed in group/);
    await cluster.server(2).logged(/voting resumed in all groups/);
    await until('all groups', WAIT_MS_MAX, async () => {
      const { groups } = await cluster.server(2).status();
      return groups.every(({ learner }) => learner !== true);
    });
    await cluster.server(0).end('SIGKILL');
    for (let n = 0; n < VALUES; n += 1) expect((await client.get(`key-${n}`))?.value).toBe(after);
    await client.put('key-0', 'written with its vote');
  }

  it('to a stale copy of the directory: the node learns so from a peer, recovers and votes again', async () => {
    const { cluster, client, directory, older } = stoppedThree();
    rmSync(directory, { recursive: true });
    copyData(older, directory);
    cluster.startAll();
    await cluster
      .server(2)
      .logged(/the data directory is stale: n[123] has seen more WAL writes from this node than it holds/);
    await expectVote(cluster, client);
  });

  it('to corruption: the node names the repair command, and recovers from its peers after it', async () => {
    const { cluster, client, directory } = stoppedThree();
    expect(repair(directory)).toMatch(/was not repaired: no corruption was found; use --force to repair it anyway\n$/);
    flipBitAt(path.join(directory, SEGMENT), after);
    writeFileSync(fileIn(directory, 'state/journal-'), 'garbage');
    cluster.startAll();
    expect(await cluster.server(2).exit()).toEqual({ code: 1, signal: null });
    expect(cluster.server(2).output).toContain(`"kvorum server repair ${directory}"`);
    if (process.getuid?.() === 0) chownSync(directory, NOBODY, NOBODY);
    expect(repair(directory)).toContain(`are in ${directory}/damaged-1 now`);
    const files = readdirSync(directory, { recursive: true, encoding: 'utf8' });
    expect(new Set(files.map((file) => statSync(path.join(directory, file)).uid))).toEqual(
      new Set([statSync(directory).uid]),
    );
    cluster.start(2);
    await expectVote(cluster, client);
  });

  // More than a repair makes: the test ends with the first one that is not killed.
  const changes = Array.from({ length: 64 }, (_, index) => index + 1);

  it(
    'to a repair that is killed midway: the node does not vote on the remains, and the repair can be repeated',
    { tags: 'release', timeout: 300_000 },
    async () => {
      const { cluster, client, directory } = stoppedThree();
      flipBitAt(path.join(directory, SEGMENT), after);
      const damaged = cluster.bench.directory('damaged');
      copyData(directory, damaged);
      const stateAfterStart = async (): Promise<string> => {
        const server = cluster.start(2);
        await until('a start or a refusal', WAIT_MS_MAX, () => !server.alive || server.output.includes('is formed'));
        if (!server.alive) return 'refuses';
        const { groups } = await server.status();
        await server.end('SIGKILL');
        return groups.every(({ learner }) => learner === true) ? 'learns' : 'votes';
      };
      let change = 0;
      for (change of changes) {
        rmSync(directory, { recursive: true });
        copyData(damaged, directory);
        const { signal } = spawnSync(process.execPath, [
          ...killedAtChange(change),
          ...Release.current.server,
          'repair',
          directory,
        ]);
        if (signal === null) break;
        const left = await stateAfterStart();
        expect(left, `killed at change ${change}`).not.toBe('votes');
        if (left === 'refuses') expect(repair(directory)).toContain(`are in ${directory}/damaged-`);
        expect(await stateAfterStart(), `killed at change ${change}`).toBe('learns');
      }
      expect(change).toBeGreaterThan(10);
      expect(change, 'the last repair ran to its end').toBeLessThan(changes.length);
      cluster.startAll();
      await expectVote(cluster, client);
    },
  );

  it(
    'with the disk: --replace adds a new node, and the old directory starts as removed',
    { tags: 'release' },
    async () => {
      const { cluster, client, directory, older } = stoppedThree();
      rmSync(directory, { recursive: true });
      cluster.startAll();
      const { message } = await cluster.server(2).logged(/had this address, but its data directory is gone/);
      const [flag = ''] = /--replace n\d/.exec(message) ?? [];
      await cluster.server(2).end('SIGTERM');
      cluster.start(2, { flags: flag.split(' ') });
      await expectVote(cluster, client);
      await cluster.server(2).end('SIGTERM');
      rmSync(directory, { recursive: true });
      copyData(older, directory);
      const lost = cluster.start(2);
      await until('its removal', WAIT_MS_MAX, async () => (await lost.status()).state === 'removed');
    },
  );

  it(
    'on a majority: no node is healthy, and the advised recovery brings back every key',
    { tags: 'release' },
    async () => {
      const { cluster, client, directory, older } = stoppedThree();
      rmSync(directory, { recursive: true });
      copyData(older, directory);
      const other = cluster.node(1).directory;
      flipBitAt(path.join(other, SEGMENT), after);
      repair(other);
      cluster.startAll();
      await cluster.server(1).logged(/a majority of the members lost durable state .* "kvorum cluster recover"/);
      await cluster.server(2).logged(/a majority of the members lost durable state .* "kvorum cluster recover"/);
      const healthy = await Promise.all(cluster.servers.map((server) => server.healthy()));
      expect(healthy).toEqual([false, false, false]);
      const kvorum = (...args: string[]) =>
        outputOf(Release.current.kvorum('cluster', ...args, '-s', cluster.node(0).endpoint));
      expect(await kvorum('status')).toMatch(/have lost their data.* run "kvorum cluster recover"/);
      await kvorum('recover', '--confirm', (await cluster.server(0).status()).clusterId);
      await cluster.healthy();
      for (let n = 0; n < VALUES; n += 1) expect((await client.get(`key-${n}`))?.value).toBe(after);
    },
  );

  it('on a single-node cluster: repair refuses, because no other member exists', () => {
    const cluster = template.copyTo(testBench());
    const { directory } = cluster.node(0);
    flipBitAt(path.join(directory, SEGMENT), 'sequence-paxos');
    expect(repair(directory)).toMatch(/was not repaired: group \d has no other member; .*"kvorum server salvage /);
    expect(readdirSync(directory)).not.toContain('damaged-1');
  });
});

describe('a data directory with another format', () => {
  const refused = async (cluster: Cluster, what: string, known: number): Promise<void> => {
    const server = cluster.start(0);
    expect(await server.exit(), server.output).toEqual({ code: 1, signal: null });
    expect(server.output).toContain(`${what}; this version of Kvorum reads format ${known}`);
    expect(server.output).toContain('start the version of Kvorum that wrote');
    expect(server.output).not.toMatch(/\n\s+at /);
  };

  it('that is newer: the node names both formats and stops, and starts once FORMAT is restored', async () => {
    const cluster = template.copyTo(testBench());
    const { directory } = cluster.node(0);
    const file = path.join(directory, 'FORMAT');
    expect(readFileSync(file, 'utf8')).toBe(`${DATA_FORMAT}\n`);
    writeFileSync(file, `${DATA_FORMAT + 1}\n`);
    await refused(cluster, `the data directory ${directory} has format ${DATA_FORMAT + 1}`, DATA_FORMAT);
    writeFileSync(file, `${DATA_FORMAT}\n`);
    cluster.start(0);
    await cluster.healthy();
  });

  it('that is too old: the node names both formats and stops', async () => {
    const cluster = template.copyTo(testBench());
    const { directory } = cluster.node(0);
    writeFileSync(path.join(directory, 'FORMAT'), '3\n');
    await refused(cluster, `the data directory ${directory} has format 3`, DATA_FORMAT);
  });

  it('in one of its records: the node names both formats and stops', async () => {
    const cluster = template.copyTo(testBench());
    await makeNewer(path.join(cluster.node(0).directory, 'records'), OwnRecord.identity);
    await refused(cluster, 'has format 2', 1);
  });
});
