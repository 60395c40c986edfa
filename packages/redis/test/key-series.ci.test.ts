/** The gateway guesses the numbered keys of a lone script's next run, and a wrong guess changes no reply. */
import { afterEach, expect, it, vi } from 'vitest';
import { BatchThread } from '../src/execution/threads/batch-thread.ts';
import { ScriptRecords } from '../src/execution/threads/script-records.ts';
import { Reader } from '../src/execution/transaction/reader.ts';
import { startSingleLeader } from './support/single-leader.ts';

const TAKE_JOB = `
  local id = redis.call('lpop', KEYS[1])
  return id and redis.call('get', 'job:' .. id .. ':data')`;

afterEach(() => void vi.restoreAllMocks());

/** Takes a job per id. Returns their data, and the ids at which the script had to stop for a read. */
async function takeJobs(ids: readonly string[], storedIds = ids) {
  const { cluster, time, leader } = startSingleLeader(4);
  const redis = cluster.redisAt(leader);
  await time.until(redis.mset(storedIds.flatMap((id) => [`job:${id}:data`, `data ${id}`])));
  await time.until(redis.rpush('queue', ...ids));
  const sha = await time.until(redis.script('LOAD', TAKE_JOB));
  const load = vi.spyOn(Reader.prototype, 'load');
  const data = [];
  for (let left = ids.length; left > 0; left -= 1) data.push(await time.until(redis.evalsha(sha, 1, 'queue')));
  const stops = ids.filter((id) => load.mock.calls.some(([needs]) => needs.includes(`job:${id}:data`)));
  return { data, stops };
}

it.each([
  { ids: ['7', '8', '9', '10', '11'], stops: ['7', '8'] },
  { ids: ['008', '009', '010', '011'], stops: ['008', '009'] },
  { ids: ['1', '2', '3', '20', '21', '22'], stops: ['1', '2', '20', '21'] },
  { ids: ['5', '4', '3', '2'], stops: ['5', '4', '3', '2'] },
])('a script in the thread on the jobs $ids stops only for $stops', async ({ ids, stops }) => {
  vi.spyOn(ScriptRecords.prototype, 'mayTryLoop').mockReturnValue(false);
  expect(await takeJobs(ids)).toEqual({ data: ids.map((id) => `data ${id}`), stops });
});

it('a script on the event loop stops for no job', async () => {
  // The first run is in the thread.
  expect((await takeJobs(['5', '4', '3', '2'])).stops).toEqual(['5']);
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

it('a guessed key may be absent', async () => {
  const { data } = await takeJobs(['1', '2', '3', '4'], ['1', '2', '4']);
  expect(data).toEqual(['data 1', 'data 2', null, 'data 4']);
});

it('guesses a key once, and for each queue separately', async () => {
  const { cluster, time, leader } = startSingleLeader(4);
  const redis = cluster.redisAt(leader);
  await time.until(redis.mset(['1', '2', '51', '52'].flatMap((id) => [`job:${id}:data`, id])));
  await time.until(Promise.all([redis.rpush('low', 1, 2), redis.rpush('high', 51, 52)]));
  const sha = await time.until(redis.script('LOAD', TAKE_JOB));
  const take = (queue: string) => time.until(redis.evalsha(sha, 1, queue));
  for (const queue of ['low', 'high', 'low', 'high']) await take(queue);
  const load = vi.spyOn(Reader.prototype, 'load');
  for (const queue of ['low', 'low', 'high', 'high']) expect(await take(queue)).toBeNull();
  expect(load.mock.calls.map(([, guesses]) => guesses)).toEqual([['job:3:data'], [], ['job:53:data'], []]);
});
