/** Runs the code of docs/guide/recipes.md, and checks what the page promises. */
import * as crypto from 'node:crypto';
import { readFileSync } from 'node:fs';
import * as timers from 'node:timers/promises';
import * as util from 'node:util';
import { compileFunction } from 'node:vm';
import type { Client, Namespace } from '@kvorum/client';
import * as kvorum from '@kvorum/client';
import type { TestCluster } from '@kvorum/testing';
import { startTestCluster } from '@kvorum/testing';
import { Queue, Worker } from 'bullmq';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { until } from '@kvorum/test-support/until';

const page = readFileSync(new URL('../../../docs/guide/recipes.md', import.meta.url), 'utf8');
const blocks = page.match(/(?<=^```js\n).*?(?=^```$)/gms) ?? [];
const modules = { 'node:crypto': crypto, 'node:timers/promises': timers, 'node:util': util, kvorum };

function codeOf(name: string): string {
  const code = blocks.find((block) => block.includes(`function ${name}(`));
  return code ?? expect.fail(`the page has no function ${name}`);
}

/** Returns a function of the page. `globals` give one instance its own clock and console. */
function load(name: string, globals: object = {}, code = codeOf(name)) {
  const body = code.replaceAll(/^import (.+) from (.+);$/gm, (_, names: string, module: string) => {
    return `const ${names.replace(' as ', ': ')} = modules[${module}];`;
  });
  const scope = { modules, ...globals };
  const script = compileFunction(`${body.replace('export ', '')}\nreturn ${name};`, Object.keys(scope));
  return script(...Object.values(scope));
}

const forever = () => new Promise<never>(() => undefined);

function gate() {
  let open = (): void => undefined;
  const opened = new Promise<void>((resolve) => (open = resolve));
  return { open, opened };
}

let cluster: TestCluster;
let admin: Namespace;

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1, replication: 1, partitions: 4 });
  admin = cluster.client.namespace('app/');
});
afterAll(() => cluster.close());

/** An instance of the application: its connection, and the namespace that it gives to a recipe. */
async function connect(): Promise<{ client: Client; app: Namespace }> {
  const client = await cluster.connect();
  onTestFinished(() => client.close({ force: true }));
  return { client, app: client.namespace('app/') };
}

/** Breaking the lock has the effect of its expiry, without the wait. */
async function crash(client: Client, lock: string): Promise<void> {
  await client.close({ force: true });
  await admin.locks.break(lock);
}

describe('cron', () => {
  const PERIOD_MS = 20;

  /** Instances of one job. Their clocks stand still until the test sets `time`. */
  function fleet(name: string, code?: string) {
    const state = { time: 1000, runs: [] as number[], errors: [] as unknown[], start };

    async function start({ skewMs = 0, work = async (): Promise<void> => undefined } = {}) {
      const { client, app } = await connect();
      const stop = new AbortController();
      let pauses = 0;
      const sleep = (ms: number, value: undefined, options: object) => {
        pauses += 1;
        return timers.setTimeout(Math.min(ms, PERIOD_MS), value, options);
      };
      const globals = {
        Date: { now: () => state.time + skewMs },
        console: { error: (error: unknown) => state.errors.push(error) },
        modules: { 'node:timers/promises': { setTimeout: sleep } },
      };
      const job = (tick: number) => {
        state.runs.push(tick);
        return work();
      };
      const ended: Promise<void> = load('cron', globals, code)(app, name, PERIOD_MS, job, stop.signal);
      onTestFinished(() => stop.abort());
      return {
        client,
        /** Two more pauses enclose a whole attempt at the present time. */
        async tried() {
          const before = pauses;
          await until(() => pauses >= before + 2);
        },
        stop() {
          stop.abort();
          return ended;
        },
      };
    }
    return state;
  }

  it('runs each tick once, at the time of the fastest clock', async () => {
    const job = fleet('skewed');
    const fast = await job.start({ skewMs: 45 });
    await fast.tried();
    const instances = [fast, await job.start(), await job.start({ skewMs: -500 })];
    for (const time of [1000, 1010, 1020, 1030, 1040]) {
      job.time = time;
      await Promise.all(instances.map((instance) => instance.tried()));
    }
    expect(job.runs).toEqual([1040, 1060, 1080]);
    expect(job.errors).toEqual([]);
  });

  it('runs only the current tick after a downtime, and not again after a restart', async () => {
    const job = fleet('restarted');
    for (const time of [1000, 1010, 1205, 1215]) {
      job.time = time;
      const instance = await job.start();
      await instance.tried();
      await instance.stop();
    }
    expect(job.runs).toEqual([1000, 1200]);
  });

  it('delays the next run until a long one has ended', async () => {
    const job = fleet('long');
    const { open, opened } = gate();
    await job.start({ work: () => opened });
    await until(() => job.runs.length === 1);
    job.time = 1060;
    const other = await job.start();
    await expect.poll(async () => (await admin.locks.get('cron/long'))?.waiting).toBe(1);
    expect(job.runs).toEqual([1000]);
    open();
    await other.tried();
    expect(job.runs).toEqual([1000, 1060]);
  });

  it('repeats a tick whose job has thrown', async () => {
    const job = fleet('thrown');
    const error = new Error('no mail server');
    const instance = await job.start({ work: vi.fn().mockRejectedValueOnce(error) });
    await instance.tried();
    expect(job).toMatchObject({ runs: [1000, 1000], errors: [error] });
  });

  const recordingFirst = codeOf('cron').replace(/(.*await job.*\n)(.*finished\.put.*\n)/, '$2$1');
  it.each([
    { effect: 'repeats', code: codeOf('cron'), runs: [1000, 1000] },
    { effect: 'with the put above the job, loses', code: recordingFirst, runs: [1000] },
  ])('$effect a tick whose instance has crashed', async ({ effect, code, runs }) => {
    const job = fleet(effect, code);
    const crashing = await job.start({ work: forever });
    await until(() => job.runs.length === 1);
    const other = await job.start();
    await crash(crashing.client, `cron/${effect}`);
    await other.tried();
    expect(job.runs).toEqual(runs);
  });

  it('does not let a paused instance reopen a finished tick', async () => {
    const job = fleet('paused');
    const { open, opened } = gate();
    const paused = await job.start({ work: () => opened });
    await until(() => job.runs.length === 1);
    await admin.locks.break('cron/paused');
    job.time = 1020;
    await (await job.start()).tried();
    open();
    await paused.tried();
    expect(job).toMatchObject({ runs: [1000, 1020], errors: [{ code: 'lock-lost' }] });
  });
});

describe('pay', () => {
  const pay = load('pay');
  const order = { item: 'mug', cents: 900 };
  const DAY_MS = 86_400_000;

  /** A provider that charges once per id. */
  function provider() {
    const charged = new Set<string>();
    const charge = vi.fn(async (_order: unknown, id: string) => {
      charged.add(id);
      return { id };
    });
    return { charged, charge };
  }

  it('calls the provider once for concurrent duplicates, and remembers the receipt for a day', async () => {
    const { charge } = provider();
    const clients = [admin, admin, (await connect()).app, (await connect()).app];
    const receipts = await Promise.all(clients.map((client) => pay(client, 'ada/1', order, charge)));
    receipts.push(await pay(admin, 'ada/1', { cents: 900, item: 'mug' }, charge));
    expect(charge).toHaveBeenCalledOnce();
    for (const receipt of receipts) expect(receipt).toEqual({ id: charge.mock.calls[0]?.[1] });
    expect(Math.round(((await admin.ttl('payments/ada/1'))?.expiresInMs ?? 0) / (DAY_MS / 24))).toBe(24);
  });

  it('refuses another order with the key of an unfinished or a finished payment', async () => {
    const { charge } = provider();
    await expect(pay(admin, 'ada/2', order, () => Promise.reject(new Error('timeout')))).rejects.toThrow('timeout');
    await expect(pay(admin, 'ada/2', { ...order, cents: 1 }, charge)).rejects.toThrow('another order');
    await pay(admin, 'ada/2', order, charge);
    await expect(pay(admin, 'ada/2', { ...order, cents: 1 }, charge)).rejects.toThrow('another order');
    expect(charge).toHaveBeenCalledOnce();
  });

  it('charges once if the instance crashes between charging and recording', async () => {
    const { charge, charged } = provider();
    const { client, app } = await connect();
    void pay(app, 'ada/3', order, (_: unknown, id: string) => charge(order, id).then(forever));
    await until(() => charged.size === 1);
    const repeat = pay(admin, 'ada/3', order, charge);
    await crash(client, 'payments/ada/3');
    const { id } = await repeat;
    expect([...charged]).toEqual([id]);
  });

  it("charges once if the provider's reply is lost", async () => {
    const { charge, charged } = provider();
    const loseReply = (_: unknown, id: string) => charge(order, id).then(() => Promise.reject(new Error('timeout')));
    await expect(pay(admin, 'ada/4', order, loseReply)).rejects.toThrow('timeout');
    const { id } = await pay(admin, 'ada/4', order, charge);
    expect([...charged]).toEqual([id]);
  });

  it('charges once if the outcome of recording is unknown', async () => {
    const { charge, charged } = provider();
    const { client, app } = await connect();
    const cutOff = (_: unknown, id: string) => {
      cluster.partition([client]);
      return charge(order, id);
    };
    await expect(pay(app, 'ada/5', order, cutOff)).rejects.toThrow(kvorum.KvorumError);
    cluster.heal();
    const { id } = await pay(app, 'ada/5', order, charge);
    expect([...charged]).toEqual([id]);
  });

  it('takes an expired key for a new payment', async () => {
    const { charge, charged } = provider();
    await pay(admin, 'ada/6', order, charge);
    await admin.touch('payments/ada/6', 100);
    await expect.poll(() => admin.get('payments/ada/6')).toBeUndefined();
    await pay(admin, 'ada/6', order, charge);
    expect(charged.size).toBe(2);
  });
});

describe('sessionStore', () => {
  const HOUR_MS = 3_600_000;
  const sessionStore = load('sessionStore');
  const storedKey = (id: string) => `sessions/${crypto.hash('sha256', id)}`;
  const visit = ({ visits }: { visits: number }) => ({ visits: visits + 1 });

  it('extends a session at each use', async () => {
    const sessions = sessionStore(admin, 10 * HOUR_MS);
    const id = await sessions.login({ visits: 0 });
    for (const use of [() => sessions.update(id, visit), () => sessions.read(id)]) {
      await admin.touch(storedKey(id), HOUR_MS);
      expect(await use()).toEqual({ visits: 1 });
      expect((await admin.ttl(storedKey(id)))?.expiresInMs).toBeGreaterThan(9 * HOUR_MS);
    }
  });

  it('ends an idle session permanently', async () => {
    const sessions = sessionStore(admin, 100);
    const id = await sessions.login({ visits: 0 });
    await expect.poll(() => admin.get(storedKey(id))).toBeUndefined();
    expect([await sessions.update(id, visit), await sessions.read(id)]).toEqual([undefined, undefined]);
  });

  it('does not let a request that began before a logout undo it', async () => {
    const [sessions, elsewhere] = [sessionStore(admin), sessionStore((await connect()).app)];
    const id = await sessions.login({ visits: 0 });
    const updated = await sessions.update(id, async (data: { visits: number }) => {
      await elsewhere.logout(id);
      return visit(data);
    });
    expect([updated, await sessions.read(id)]).toEqual([undefined, undefined]);
  });

  it.each(['', 'x'.repeat(5000), '{a}/\0'])('finds no session for the made-up cookie %#', async (id) => {
    expect(await sessionStore(admin).read(id)).toBeUndefined();
  });
});

describe('liveConfig', () => {
  const schema = z.object({ rate: z.number().positive() });

  async function start(key: string) {
    const errors: unknown[] = [];
    const liveConfig = load('liveConfig', { console: { error: (error: unknown) => errors.push(error) } });
    const { client, app } = await connect();
    const read = await liveConfig(app, key, schema, { rate: 1 });
    return { client, errors, rate: (): number => read().rate };
  }

  async function dropHistory(): Promise<void> {
    await cluster.client.cluster.setHistory({ enabled: false });
    await cluster.client.cluster.setHistory({ enabled: true });
  }

  it('follows valid edits, and keeps its value through a deletion and invalid edits', async () => {
    const { client, errors, rate } = await start('edited');
    expect(rate()).toBe(1);
    await admin.put('config/edited', '{"rate":2}');
    await admin.delete('config/edited');
    await admin.put('config/edited', '{"rate":-1}');
    await admin.put('config/edited', '{"rate":');
    await until(() => errors.length === 2);
    expect(rate()).toBe(2);
    await admin.put('config/edited', '{"rate":3}');
    await until(() => rate() === 3);
    await client.close();
    expect(errors).toEqual([expect.any(kvorum.InvalidValueError), expect.any(kvorum.InvalidValueError)]);
  });

  it('starts with the last valid value if the key is invalid or deleted', async () => {
    for (const value of ['{"rate":2}', '{"rate":3}', '{"rate":0}', 'rate']) await admin.put('config/broken', value);
    expect((await start('broken')).rate()).toBe(3);
    await admin.delete('config/broken');
    expect((await start('broken')).rate()).toBe(3);
  });

  it('finds a value that is older than the history, until the history drops the invalid edit', async () => {
    await admin.put('config/old', '{"rate":2}');
    await dropHistory();
    expect((await start('old')).rate()).toBe(2);
    await admin.put('config/old', '{"rate":0}');
    expect((await start('old')).rate()).toBe(2);
    await dropHistory();
    const { errors, rate } = await start('old');
    expect(rate()).toBe(1);
    expect(errors).toEqual([expect.any(kvorum.InvalidValueError)]);
  });
});

describe('outbox', () => {
  const enqueue = load('enqueue');
  let connection: object;

  beforeAll(async () => {
    const gateway = await serveRedis(cluster);
    connection = { host: '127.0.0.1', port: gateway.port };
    return () => gateway[Symbol.asyncDispose]();
  });

  /** A queue of its own, whose outbox is empty. */
  function newQueue(name: string): Queue {
    const queue = new Queue(`{${name}}`, { connection });
    onTestFinished(() => queue.close());
    return queue;
  }

  async function startRelay(queue: Pick<Queue, 'add'>) {
    const { client, app } = await connect();
    const stop = new AbortController();
    const errors: unknown[] = [];
    const globals = {
      console: { error: (error: unknown) => errors.push(error) },
      modules: { 'node:timers/promises': { setTimeout: () => timers.setImmediate() } },
    };
    const ended: Promise<void> = load('relay', globals)(app, queue, stop.signal);
    onTestFinished(() => stop.abort());
    return { client, errors, stop: () => (stop.abort(), ended) };
  }

  const signUp = (user: string) => admin.transaction((tx) => enqueue(admin, tx, 'welcome', { user }));
  const drained = () => expect.poll(() => admin.count({ prefix: 'outbox/' }), { timeout: 10_000 }).toBe(0);
  const usersIn = async (queue: Queue) => (await queue.getJobs()).map(({ data }) => data.user).sort();

  it('enqueues one job per commit, and none for a failed or repeated attempt', async () => {
    const queue = newQueue('commits');
    await signUp('early');
    const relays = [await startRelay(queue), await startRelay(queue)];
    const failing = admin.transaction((tx) => {
      enqueue(admin, tx, 'welcome', { user: 'failed' });
      throw new Error('no seat');
    });
    await expect(failing).rejects.toThrow('no seat');
    const other = (await connect()).app;
    await admin.transaction(async (tx) => {
      await tx.get('seats');
      enqueue(admin, tx, 'welcome', { user: `attempt ${tx.attempt}` });
      tx.put('seats', 'taken');
      if (tx.attempt === 1) await other.put('seats', 'changed');
    });
    await drained();
    expect(await usersIn(queue)).toEqual(['attempt 2', 'early']);
    await Promise.all(relays.map((relay) => relay.stop()));
    expect(relays.flatMap(({ errors }) => errors)).toEqual([]);
  });

  it.each(['before', 'after'])('runs the job once if the relay crashes %s its add', async (moment) => {
    const queue = newQueue(moment);
    const runs: unknown[] = [];
    const worker = new Worker(queue.name, async ({ data }) => void runs.push(data.user), { connection });
    onTestFinished(() => worker.close(true));
    const reached = gate();
    const crashing = await startRelay({
      async add(...job) {
        if (moment === 'after') await queue.add(...job);
        reached.open();
        return forever();
      },
    });
    await signUp('ada');
    await reached.opened;
    if (moment === 'after') await expect.poll(() => queue.getCompletedCount(), { timeout: 10_000 }).toBe(1);
    void crashing.stop();
    await crash(crashing.client, 'outbox');
    const successor = await startRelay(queue);
    await drained();
    await until(() => runs.length > 0);
    expect([runs, await usersIn(queue)]).toEqual([['ada'], ['ada']]);
    await successor.stop();
  });

  it('keeps a job until the queue takes it', async () => {
    const queue = newQueue('outage');
    const error = new Error('no connection');
    const relay = await startRelay({ add: vi.fn((...job) => queue.add(...job)).mockRejectedValueOnce(error) });
    await signUp('ada');
    await drained();
    expect([await usersIn(queue), relay.errors]).toEqual([['ada'], [error]]);
    await relay.stop();
  });
});
