/** The gateway reads what a lone script keeps asking for, so that the script need not stop. */
import { afterEach, expect, it, vi } from 'vitest';
import { parseQuery } from '../src/data/names.ts';
import { BatchThread } from '../src/execution/threads/batch-thread.ts';
import { Reader } from '../src/execution/transaction/reader.ts';
import { startSingleLeader } from './support/single-leader.ts';

const TAKE_JOB = `
  local id = redis.call('lpop', KEYS[1])
  return id and redis.call('get', 'job:' .. id .. ':data')`;

afterEach(() => void vi.restoreAllMocks());

/** Takes a job per id. Returns their data, and the ids at which the script had to stop for a read. */
async function takeJobs(ids: readonly string[]) {
  const { cluster, time, leader } = startSingleLeader(4);
  const redis = cluster.redisAt(leader);
  await time.until(redis.mset(ids.flatMap((id) => [`job:${id}:data`, `data ${id}`])));
  await time.until(redis.rpush('queue', ...ids));
  const sha = await time.until(redis.script('LOAD', TAKE_JOB));
  const load = vi.spyOn(Reader.prototype, 'load');
  const data = [];
  for (let left = ids.length; left > 0; left -= 1) data.push(await time.until(redis.evalsha(sha, 1, 'queue')));
  const stops = ids.filter((id) => load.mock.calls.some(([needs]) => needs.includes(`job:${id}:data`)));
  return { data, stops };
}

it('a script on the event loop stops for no job', async () => {
  // The first run is in the thread.
  expect(await takeJobs(['5', '4', '3'])).toEqual({ data: ['data 5', 'data 4', 'data 3'], stops: ['5'] });
});

it('a script that keeps publishing to a channel stays on the event loop, and counts a new subscriber', async () => {
  const { cluster, time, leader } = startSingleLeader(1);
  const redis = cluster.redisAt(leader);
  const sha = await time.until(redis.script('LOAD', "return redis.call('publish', KEYS[1], 'news')"));
  const publish = () => time.until(redis.evalsha(sha, 1, 'delayed'));
  for (let run = 0; run < 4; run += 1) expect(await publish()).toBe(0);
  await time.until(cluster.redisAt(leader).subscribe('delayed'));
  const inThread = vi.spyOn(BatchThread.prototype, 'run');
  for (let run = 0; run < 4; run += 1) expect(await publish()).toBe(1);
  expect(inThread).not.toHaveBeenCalled();
});

it('guesses a query once, and for each queue separately', async () => {
  const { cluster, time, leader } = startSingleLeader(4);
  const redis = cluster.redisAt(leader);
  await time.until(Promise.all([redis.rpush('low', 1, 2), redis.rpush('high', 51, 52)]));
  await time.until(redis.mset('low:limit', 1, 'high:limit', 1));
  const source = "return redis.call('lpop', KEYS[1]) and redis.call('ttl', KEYS[1] .. ':limit')";
  const sha = await time.until(redis.script('LOAD', source));
  const take = (queue: string) => time.until(redis.evalsha(sha, 1, queue));
  for (const queue of ['low', 'high', 'low', 'high']) await take(queue);
  const load = vi.spyOn(Reader.prototype, 'load');
  for (const queue of ['low', 'low', 'high', 'high']) expect(await take(queue)).toBeNull();
  const guessed = load.mock.calls.map(([, guesses]) => guesses.map(parseQuery));
  expect(guessed).toEqual([[['ttl', 'low:limit']], [], [['ttl', 'high:limit']], []]);
});
