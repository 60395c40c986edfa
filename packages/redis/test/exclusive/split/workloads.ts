/** Workloads whose guarantees must hold across splits. Their names are enough to reach every new partition. */
import type { Client } from '@kvorum/client';
import { expect } from 'vitest';
import { ioredisAt } from '@kvorum/test-support/redis/library';
import { PATIENT } from '@kvorum/test-support/servers/bank';
import type { Bench } from '@kvorum/test-support/servers/bench';
import type { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Workers } from '@kvorum/test-support/servers/workers';
import type { Workload } from '@kvorum/test-support/servers/fault-run';
import { BullMq } from '../../process/support/bullmq.ts';

const THINK_MS = 50;
const NAMES = Array.from({ length: 24 }, (_, at) => `${at}`);

const nameOf = (n: number): string => NAMES[n % NAMES.length] as string;

/** Two clients contend for locks, and one of them holds further locks from start to end. */
export async function startLocks(cluster: Cluster): Promise<Workload> {
  const [holder, rival] = [await cluster.connect(PATIENT), await cluster.connect(PATIENT)];
  const options = { ttlMs: PATIENT.timeoutMs };
  const kept = await Promise.all(NAMES.map((name) => holder.mutex(`kept/${name}`, options).acquire()));
  const taken = new Set<string>();
  const lastTokens = new Map<string, number>();
  const takeTurn = (client: Client, name: string): Promise<void> =>
    client.mutex(name, options).run(async (held) => {
      expect(taken).not.toContain(name);
      expect(held.token).toBeGreaterThan(lastTokens.get(name) ?? 0);
      taken.add(name);
      lastTokens.set(name, held.token);
      await client.put(`guarded/${name}`, '', { guard: held });
      taken.delete(name);
    });
  const workers = new Workers(cluster.bench);
  workers.repeat('locks', THINK_MS, (n) => Promise.all([holder, rival].map((each) => takeTurn(each, nameOf(n)))));
  return {
    progress: () => workers.progress(),
    async check() {
      await workers.stop();
      for (const held of kept) await holder.put('still-held', '', { guard: held });
      for (const name of NAMES) expect(await rival.mutex(`kept/${name}`).tryAcquire(), name).toBeUndefined();
    },
  };
}

/** A watch must show each write, either as a change or in the state that follows a reset. */
export async function startWatches(cluster: Cluster): Promise<Workload> {
  const [writer, reader] = [await cluster.connect(PATIENT), await cluster.connect(PATIENT)];
  const watch = reader.watch({ prefix: 'watched/' });
  await watch.ready;
  const written = new Map<string, number>();
  const seen = new Map<string, number>();
  const follow = async (): Promise<void> => {
    for await (const event of watch) {
      if (event.type === 'reset') seen.clear();
      if (event.type !== 'put') continue;
      expect(event.version, event.keyText).toBeGreaterThan(seen.get(event.keyText) ?? 0);
      seen.set(event.keyText, event.version);
    }
  };
  const following = follow();
  const hasSeenAll = (): boolean => [...written].every(([key, version]) => seen.get(key) === version);
  const workers = new Workers(cluster.bench);
  workers.repeat('watch', THINK_MS, async (n) => {
    const key = `watched/${nameOf(n)}`;
    written.set(key, (await writer.put(key, `${n}`)).version);
    await Promise.race([following, until(`event of ${key}`, WAIT_MS_MAX, hasSeenAll)]);
  });
  return {
    progress: () => workers.progress(),
    async check() {
      await workers.stop();
      await Promise.all([watch.close(), following]);
    },
  };
}

interface Member {
  readonly email: string;
  readonly team: string;
}

/** Each write changes both indexes of a record, and another client must find it by its new values alone. */
export async function startIndexedWrites(cluster: Cluster): Promise<Workload> {
  const indexes = {
    email: { unique: true, key: ({ email }: Member) => email },
    team: { key: ({ team }: Member) => team },
  };
  const open = async () => (await cluster.connect(PATIENT)).bucket('members', { indexes });
  const [writer, reader] = [await open(), await open()];
  const members = new Map<string, Member>();
  const workers = new Workers(cluster.bench);
  workers.repeat('indexed writes', THINK_MS, async (n) => {
    const key = nameOf(n);
    const former = members.get(key);
    const member = { email: `${n}@example.com`, team: `team-${n % 5}` };
    await writer.put(key, member);
    members.set(key, member);
    expect((await reader.index('email').get(member.email))?.key).toBe(key);
    if (former !== undefined) expect(await reader.index('email').get(former.email)).toBeUndefined();
    const team = [...members].filter(([, { team }]) => team === member.team).map(([name]) => name);
    const found = await reader.index('team').getAll(member.team);
    expect(found.map((record) => record.key).sort()).toEqual(team.sort());
  });
  return {
    progress: () => workers.progress(),
    async check() {
      await workers.stop();
      for (const [key, { email }] of members) expect((await reader.index('email').get(email))?.key).toBe(key);
      expect(await reader.index('team').count()).toBe(members.size);
    },
  };
}

/** Each node has a BullMQ producer and a worker. The queue's own events must show one completion of each job. */
export function startJobs(bench: Bench, ports: readonly number[]): Workload {
  const app = new BullMq(bench, 'split');
  // A job whose worker lost the reply that assigned it returns as a stalled one.
  const recovery = { lockDuration: 15_000, stalledInterval: 5000, maxStalledCount: 100, runRetryDelay: 100 };
  const added: string[] = [];
  let completions = 0;
  const workers = new Workers(bench);
  for (const port of ports) {
    app.worker(port, async () => undefined, { concurrency: 1, ...recovery }).on('completed', () => (completions += 1));
    const queue = app.queue(port);
    workers.repeat(`producer at ${port}`, 10 * THINK_MS, async (n) => {
      const jobId = `job-${port}-${n}`;
      await queue.add('job', {}, { jobId });
      added.push(jobId);
    });
  }
  return {
    async progress() {
      await workers.progress();
      const before = completions;
      await until('completed job', WAIT_MS_MAX, () => completions > before);
    },
    async check() {
      await workers.stop();
      const redis = ioredisAt({ bench, port: ports[0] as number });
      const isDone = async (): Promise<boolean> => (await redis.zcard('bull:split:completed')) >= added.length;
      await until('completion of every job', WAIT_MS_MAX, isDone);
      const events = await redis.xrange('bull:split:events', '-', '+');
      const completed = events.flatMap(([, [, event, , jobId]]) => (event === 'completed' ? [jobId] : []));
      expect(completed.sort()).toEqual(added.sort());
    },
  };
}
