/** What consumer groups do beyond the replies that are compared with redis-server. */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { Store } from '../src/execution/transaction/store.ts';
import { Place } from '../src/services/blocked-clients.ts';
import { MemoryStore } from './support/memory-store.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
const gateway = await serveRedis(cluster);
const redis = await gateway.open();
const waits = vi.spyOn(Place.prototype, 'wait');
afterAll(async () => {
  waits.mockRestore();
  for (const each of [gateway, cluster]) await each[Symbol.asyncDispose]();
});

const run = (lines: string) => redis.pipeline(lines.split(', ').map((line) => line.split(' ')));

/** Resolves once the consumer has found nothing, and waits. */
async function block(key: string, group: string) {
  const waiting = (): number => new Set(waits.mock.contexts).size;
  const before = waiting();
  const consumer = await gateway.open();
  onTestFinished(() => void consumer.socket.destroy());
  const reply = consumer.call('xreadgroup', 'group', group, before, 'count', 1, 'block', 0, 'streams', key, '>');
  await expect.poll(waiting, { interval: 1 }).toBe(before + 1);
  return { reply, place: [...new Set(waits.mock.contexts)].at(-1) as Place };
}

it('serves the blocked consumers of each group in order, and does not wake the last one needlessly', async () => {
  await run('xgroup create line g $ mkstream, xgroup create line other $');
  const line = [];
  while (line.length < 5) line.push(await block('line', 'g'));
  const other = await block('line', 'other');
  const wakeLast = vi.spyOn(line[4].place, 'wake');
  await run('multi, xadd line 1 a b, xadd line 2 a b, xadd line 3 a b, exec');
  for (const at of [0, 1, 2]) expect(await line[at].reply).toContain(`${at + 1}-0`);
  expect(await other.reply).toContain('1-0');
  expect(wakeLast).not.toHaveBeenCalled();
});

it('gives a new entry to the blocked consumer, not to an XREADGROUP pipelined after the XADD', async () => {
  await run('xgroup create turn g $ mkstream');
  const { reply } = await block('turn', 'g');
  const [, late] = await run('xadd turn 1 a b, xreadgroup group g late block 50 streams turn >');
  expect(late).toBe('*-1\r\n');
  expect(await reply).toContain('1-0');
});

it('leaves an entry to each blocked consumer when a newcomer asks for the whole backlog', async () => {
  await run('xgroup create share g $ mkstream');
  const line = [await block('share', 'g'), await block('share', 'g')];
  // The watch reports the entries only after the newcomer has read.
  const wake = vi.spyOn(Place.prototype, 'wake').mockReturnValue();
  onTestFinished(() => wake.mockRestore());
  await run('xadd share 1 a b, xadd share 2 a b, xadd share 3 a b');
  const [late] = await run('xreadgroup group g late block 0 streams share >');
  expect(late.match(/\d-0/g)).toEqual(['1-0']);
  wake.mockRestore();
  line[0].place.wake();
  expect(await line[0].reply).toContain('2-0');
  expect(await line[1].reply).toContain('3-0');
});

it.each([
  ['del gone', 'UNBLOCKED'],
  ['pexpire gone 1', 'UNBLOCKED'],
  ['set gone text', 'UNBLOCKED'],
  ['xgroup destroy gone g', 'NOGROUP'],
])('after `%s`, fails all blocked consumers with %s', async (line, code) => {
  await run('del gone, xgroup create gone g $ mkstream');
  const consumers = [await block('gone', 'g'), await block('gone', 'g')];
  await run(line);
  for (const { reply } of consumers) expect(await reply).toContain(`-${code} `);
});

it('commits nothing for polls that find nothing', async () => {
  await run('xgroup create idle g $ mkstream, xgroup createconsumer idle g c');
  const commit = vi.spyOn(Store.prototype, 'commit');
  onTestFinished(() => commit.mockRestore());
  const reads = await run('xreadgroup group g c block 1 streams idle >, xreadgroup group g c streams idle 0');
  const others = await run('xautoclaim idle g c 0 0, xclaim idle g c 0 1, xack idle g 1');
  expect([...reads, ...others].map((reply) => reply[0]).join('')).toBe('****:');
  expect(commit).not.toHaveBeenCalled();
});

it('reports an idle time of 0 for a delivery by a clock that is ahead', async () => {
  await run('xgroup create skew g $ mkstream, xadd skew 1 a b, xreadgroup group g c streams skew >');
  const { value } = await gateway.client.get('skew');
  const behind = new MemoryStore([['skew', Buffer.from(value).toString('latin1')]]);
  expect(behind.call('xpending', 'skew', 'g', '-', '+', '1')).toEqual([['1-0', 'c', 0, 1n]]);
});

it.each([1, 3000])('gives a group to a stream that has fields of %i bytes', (bytes) => {
  const store = new MemoryStore();
  const fields = ['a', 'b'.repeat(bytes)];
  store.call('xadd', 'old', '1', ...fields);
  store.call('xgroup', 'create', 'old', 'g', '0');
  expect(store.call('xreadgroup', 'group', 'g', 'c', 'streams', 'old', '>')).toMatchObject({
    items: ['old', [['1-0', fields]]],
  });
});

it('serves a burst to 60 blocked consumers in order, with shared commits', { tags: 'release' }, async () => {
  await run('xgroup create burst g $ mkstream');
  const line = [];
  while (line.length < 60) line.push(await block('burst', 'g'));
  const commit = vi.spyOn(Store.prototype, 'commit');
  onTestFinished(() => commit.mockRestore());
  await run(`multi, ${line.map((_, at) => `xadd burst ${at + 1} a b`).join(', ')}, exec`);
  for (const [at, { reply }] of line.entries()) expect(await reply).toContain(`\n${at + 1}-0`);
  expect(commit.mock.calls.length).toBeLessThanOrEqual(4);
});
