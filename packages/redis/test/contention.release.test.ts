/** What keeps the scripts of a job queue fast: the script lock, batches that grow while they wait, and assumed keys. */
import { createHash } from 'node:crypto';
import type { Reservation, TransactionParts } from '@kvorum/client/internal';
import { transactionPartsOf } from '@kvorum/client/internal';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { Queued } from '../src/execution/scheduling/key-queues.ts';
import { KeyQueues } from '../src/execution/scheduling/key-queues.ts';
import { Reader } from '../src/execution/transaction/reader.ts';
import { requestOf } from '../src/commands/request.ts';
import { Store } from '../src/execution/transaction/store.ts';
import { ScriptLock } from '../src/execution/transaction/script-lock.ts';
import { RequestParser } from '../src/resp/request-parser.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
const gateways = await Promise.all([serveRedis(cluster), serveRedis(cluster)]);
const [one, other] = await Promise.all([gateways[0].open(), gateways[1].open()]);
const reservations = Object.getPrototypeOf(transactionPartsOf(cluster.client).newReservation()) as Reservation;
const parts = Object.getPrototypeOf(transactionPartsOf(cluster.client)) as TransactionParts;
afterEach(() => void (vi.useRealTimers(), vi.restoreAllMocks()));
afterAll(async () => {
  for (const gateway of gateways) await gateway[Symbol.asyncDispose]();
  await cluster.close();
});

const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);
const COUNT = "local n for _, key in ipairs(KEYS) do n = redis.call('incr', key) end return n";
const counting = (stem: string) => ['eval', COUNT, '4', ...[...'abcd'].map((name) => stem + name)];

/** Runs `action` before the next commit of a gateway. */
function beforeCommit(action: () => Promise<unknown>) {
  const commit = Reflect.get(Store.prototype, 'commit');
  return vi.spyOn(Store.prototype, 'commit').mockImplementationOnce(async function (this: Store, ...args) {
    await action();
    return commit.apply(this, args);
  });
}

describe('scripts that conflict on many keys', () => {
  it('reserve only the common prefix of their keys, and lose no update', async () => {
    const want = vi.spyOn(reservations, 'want');
    beforeCommit(() => other.call(...counting('jobs:mail:')));
    expect(await one.call(...counting('jobs:mail:'))).toBe(':2\r\n');
    expect(want.mock.calls.flat(2).map(String)).toEqual(['jobs:mail:\0']);

    const loop = async (redis: typeof one) => {
      for (let left = 10; left > 0; left -= 1) await redis.call(...counting('jobs:mail:'));
    };
    await Promise.all([loop(one), loop(other)]);
    expect(await one.call('get', 'jobs:mail:d')).toBe('$2\r\n22\r\n');
  });

  it('keep taking the script lock, unlike scripts on other keys with the same prefix', async () => {
    beforeCommit(() => other.call(...counting('busy:')));
    await one.call(...counting('busy:'));
    const reserve = vi.spyOn(parts, 'reserve');
    for (let left = 50; left > 0; left -= 1) await one.call(...counting('busy:'));
    await one.call('eval', COUNT, 2, 'busy:x', 'busy:y');
    expect(reserve).toHaveBeenCalledTimes(50);
  });

  it('also reserve a key if a gateway commits first without the script lock', async () => {
    beforeCommit(() => other.call('mset', ...[...'abcd'].flatMap((name) => [`ahead:${name}`, 1])));
    await one.call(...counting('ahead:'));
    const want = vi.spyOn(reservations, 'want');
    beforeCommit(() => other.call(...counting('ahead:')));
    expect(await one.call(...counting('ahead:'))).toBe(':4\r\n');
    expect(want.mock.calls.flat(2).map(String)).toEqual(['ahead:\0', 'ahead:a']);
  });

  it('reserve only once if the common prefix is itself one of their keys', async () => {
    beforeCommit(() => other.call(...counting('own:')));
    await one.call(...counting('own:'));
    const reserve = vi.spyOn(parts, 'reserve');
    expect(await one.call('eval', COUNT, 2, 'own:', 'own:a')).toBe(':3\r\n');
    expect(reserve).toHaveBeenCalledOnce();
  });

  it('release their keys before they wait for the script lock after a stale page', async () => {
    const load = Reflect.get(Reader.prototype, 'load');
    vi.spyOn(Reader.prototype, 'load').mockImplementation(function (this: Reader, ...args) {
      this.hasStalePage = true;
      return load.apply(this, args);
    });
    const [reserve, release] = [vi.spyOn(parts, 'reserve'), vi.spyOn(reservations, 'release')];
    beforeCommit(() => other.call('set', 'stale:a', 'x'));
    const script = "return redis.call('get', KEYS[1]) or redis.call('set', KEYS[2], 'y')";
    expect(await one.call('eval', script, 3, 'stale:a', 'stale:b', 'stale:c')).toBe('$1\r\nx\r\n');
    const [keys, turn] = reserve.mock.invocationCallOrder as [number, number];
    expect(release.mock.invocationCallOrder.filter((at) => at > keys && at < turn)).toHaveLength(1);
  });

  it('share a commit with the commands that their connection sends while they wait', async () => {
    const commit = beforeCommit(() => other.call(...counting('late:')));
    let later: Promise<string> | undefined;
    vi.spyOn(parts, 'reserve').mockImplementationOnce(async () => {
      const push = vi.spyOn(RequestParser.prototype, 'push');
      later = one.call('incr', 'late:a');
      await vi.waitUntil(() => push.mock.calls.length > 0, { timeout: 60_000, interval: 1 });
    });
    expect([await one.call(...counting('late:')), await later]).toEqual([':2\r\n', ':3\r\n']);
    expect(commit.mock.lastCall?.[1].map((change) => 'value' in change && change.value)).toEqual([...'3222']);
  });

  it('prefetch the pages that they last wrote together with their keys', async () => {
    await one.call('rpush', 'ends:list', ...upTo(3000));
    const pop = counting('ends:').with(1, COUNT.replace('return n', "return redis.call('lpop', 'ends:list')"));
    beforeCommit(() => other.call(...pop));
    await one.call(...pop);
    await other.call('lpop', 'ends:list');
    const load = vi.spyOn(Reader.prototype, 'load');
    expect(await one.call(...pop)).toBe('$1\r\n4\r\n');
    expect(load.mock.calls[0][1].length).toBeGreaterThan(1);
  });

  it('renew the script lock while they run, and release it when they end', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    const reservation = { want: vi.fn(), renew: vi.fn(), release: vi.fn() };
    const store = { lockedKeys: new Map(), parts: { newReservation: () => reservation, reserve: vi.fn() } };
    const turn = new ScriptLock(store as unknown as Store, [requestOf([counting('q:')], { protocol: 2, database: 0 })]);
    turn.want();
    expect(turn.isDue).toBe(true);
    await turn.take(1000, () => undefined);
    vi.advanceTimersByTime(600);
    turn.end();
    vi.advanceTimersByTime(600);
    expect([reservation.renew, reservation.release].map(({ mock }) => mock.calls.length)).toEqual([2, 1]);
  });
});

describe('a script', () => {
  it("has its first commit rejected by another client's reservation, and succeeds on a retry", async () => {
    const [keys, own] = [upTo(8).map((n) => `yielding${n}`), transactionPartsOf(cluster.client)];
    const holder = own.newReservation();
    holder.want([], [Buffer.from(keys[7])]);
    beforeCommit(() => own.reserve(holder, 10_000, () => undefined));
    const commit = vi.spyOn(parts, 'commit');
    expect(await one.call('eval', COUNT, keys.length, ...keys)).toBe(':1\r\n');
    expect(commit.mock.settledResults[0].value).toEqual({ type: 'rejected', failed: [] });
  });

  it('commits within four attempts against competing writers, although each outlasts a reservation', async () => {
    const commit = Reflect.get(Store.prototype, 'commit');
    // Each commit is late until a rival has written the key, or the reservation has been prolonged beyond its usual
    // end.
    const prolong = vi.spyOn(reservations, 'prolong');
    let writes = 0;
    let rival: Promise<unknown> | undefined;
    const attempts = vi.spyOn(Store.prototype, 'commit').mockImplementation(async function (this: Store, ...args) {
      const before = writes;
      rival = cluster.client.add('slow', 1).then(() => (writes += 1));
      await vi.waitUntil(() => writes > before || prolong.mock.calls.length > 5, { timeout: 60_000 });
      return commit.apply(this, args);
    });
    expect(await one.call('eval', COUNT, 1, 'slow')).toBe(`:${attempts.mock.calls.length}\r\n`);
    expect(attempts.mock.calls.length).toBeLessThanOrEqual(4);
    await rival;
  });

  it('reads the TTLs of its keys in batches', async () => {
    const keys = upTo(50).map((n) => `timed-${n}`);
    await Promise.all(keys.map((key) => one.call('set', key, 'x', 'ex', 10_000)));
    const load = vi.spyOn(Reader.prototype, 'load');
    const script =
      "local n = 0 for _, key in ipairs(KEYS) do if redis.call('ttl', key) > 9000 then n = n + 1 end end return n";
    expect(await one.call('eval', script, keys.length, ...keys)).toBe(':50\r\n');
    expect(load.mock.calls.length).toBeLessThan(25);
  });
});

describe('blind writes of many keys', () => {
  it('in one partition do not wait for those that span partitions', async () => {
    const mset = (prefix: string) => ['mset', ...upTo(20).flatMap((n) => [prefix + n, 'x'])];
    const add = vi.spyOn(KeyQueues.prototype, 'add');
    for (const prefix of ['spread', 'wide', '{tag}']) expect(await one.call(...mset(prefix))).toBe('+OK\r\n');
    const [spread, wide, tagged] = add.mock.calls.map(([job]) => (job as Queued).keys) as [
      string[],
      string[],
      string[],
    ];
    expect([wide, tagged].map((keys) => keys.some((key) => spread.includes(key)))).toEqual([true, false]);
  });
});

describe('keys that a script computes at run time', () => {
  const GET = "local function get(n) return redis.call('get', redis.sha1hex(ARGV[1] .. n)) end ";
  const store = (name: string, numbers: number[]) =>
    Promise.all(
      numbers.map((n) =>
        cluster.client.put(
          createHash('sha1')
            .update(name + n)
            .digest('hex'),
          String(n),
        ),
      ),
    );

  it.each([
    ['absent', []],
    ['present', upTo(100)],
    ['mixed', [3, 50, 100]],
  ])('are read in a few rounds if they are %s', async (name, present) => {
    await store(name, present);
    const load = vi.spyOn(Reader.prototype, 'load');
    const sum = `${GET} local sum = 0 for n = 1, 100 do sum = sum + (get(n) or 0) end return sum`;
    expect(await one.call('eval', sum, 0, name)).toBe(`:${present.reduce((a, b) => a + b, 0)}\r\n`);
    expect(load.mock.calls.length).toBeLessThan(50);
  });

  it.each([
    ['fails', 'for n = 1, 30 do assert(get(n)) end return 30'],
    ['searches', "local n = 1 while get(n) ~= '30' do n = n + 1 end return n"],
    ['loops', 'for n = 1, 30 do local found = get(n) while not found do end end return 30'],
  ])('give the true result of a script that %s while they seem absent', async (name, script) => {
    await store(name, upTo(30));
    expect(await one.call('eval', GET + script, 0, name)).toBe(':30\r\n');
  });
});
