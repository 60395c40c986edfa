/** A consumer group with consumers at three real servers, which are killed in turn and then all at once. */
import { expect, it } from 'vitest';
import type { Answer, Send } from '@kvorum/test-support/redis/caller';
import { Caller } from '@kvorum/test-support/redis/caller';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { completeOr } from '@kvorum/test-support/sample';
import { testBench } from '@kvorum/test-support/servers/bench';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { print } from '@kvorum/test-support/servers/print';
import { Workers } from '@kvorum/test-support/servers/workers';
import type { GroupHistory } from '../support/group-history.ts';
import { checkGroupHistory } from '../support/group-history.ts';

const ENTRIES = completeOr(10_000, 2000);
const CONSUMERS = 6;
const ADDS_AT_ONCE = 50;
const READ_COUNT = 20;
const KILLS = [[0], [1], [2], [0, 1, 2]];

function idsIn({ values }: Answer): string[] {
  return values.filter((value): value is string => /^\d+-\d+$/.test(value ?? ''));
}

/** Acknowledges the entries of the consumer's previous step, so that it has pending ones at any kill. */
async function consume(history: GroupHistory, consumer: string, send: Send): Promise<number> {
  const [listing] = await send(['xpending', 'jobs', 'g', '-', '+', ENTRIES, consumer]);
  if (listing.outcome !== 'committed') return 0;
  const pending = idsIn(listing);
  history.listings.push({ ...listing, consumer, ids: pending });
  const options = ['count', READ_COUNT, 'block', 200];
  const [read] = await send(['xreadgroup', 'group', 'g', consumer, ...options, 'streams', 'jobs', '>']);
  history.reads.push({ ...read, consumer, count: READ_COUNT, ids: idsIn(read) });
  if (read.outcome === 'unknown') return 0;
  const acks = await send(...pending.map((id) => ['xack', 'jobs', 'g', id]));
  history.acks.push(...acks.map((ack, at) => ({ ...ack, id: pending[at], wasPending: ack.values[0] === '1' })));
  return idsIn(read).length;
}

it('delivers each entry to one consumer, and loses no delivery or XACK under kills', async () => {
  const bench = testBench();
  const { cluster, ports, start } = await formRedisCluster(bench, 3, { partitions: 2 });
  const observer = new Caller(bench, ports, 0);
  async function ask(...command: (string | number)[]): Promise<string[]> {
    const [answer] = await (await observer.next()).send(command);
    expect(answer.outcome).toBe('committed');
    return idsIn(answer);
  }
  await ask('xgroup', 'create', 'jobs', 'g', '$', 'mkstream');

  const history: GroupHistory = { added: [], reads: [], listings: [], acks: [] };
  const workers = new Workers(bench);
  const producer = new Caller(bench, ports, 0);
  let goal = 0;
  workers.repeat('producer', 5, async () => {
    const length = Math.min(ADDS_AT_ONCE, goal - history.added.length);
    const { send } = await producer.next();
    const answers = await send(...Array.from({ length }, () => ['xadd', 'jobs', '*', 'field', 'value']));
    history.added.push(...answers.flatMap(idsIn));
  });
  const deliveriesByNode = ports.map(() => 0);
  for (let number = 0; number < CONSUMERS; number += 1) {
    const caller = new Caller(bench, ports, number);
    workers.repeat(`consumer ${number}`, 0, async () => {
      const { place, send } = await caller.next();
      const count = await consume(history, `c${number}`, send);
      deliveriesByNode[place] += count;
    });
  }

  /** Fails only if the count stops rising, however slow the machine is. */
  async function untilAcknowledged(count: number): Promise<void> {
    const acknowledged = (): number => new Set(history.acks.map(({ id }) => id)).size;
    for (let last = acknowledged(); last < count; last = acknowledged())
      await until(`XACK beyond ${last} entries`, WAIT_MS_MAX, () => acknowledged() > last).catch(async (error) => {
        await workers.stop();
        throw error;
      });
  }
  const share = ENTRIES / KILLS.length;
  for (const places of KILLS) {
    goal += share;
    await untilAcknowledged(goal - 0.7 * share);
    await Promise.all(places.map((place) => cluster.node(place).kill()));
    if (places.length === 1) await untilAcknowledged(goal - 0.4 * share);
    for (const place of places) start(place);
    await cluster.healthy();
  }
  await untilAcknowledged(ENTRIES);
  // XADDs with an unknown outcome may have added further entries.
  const pendingIds = () => ask('xpending', 'jobs', 'g', '-', '+', ENTRIES);
  await until('drained group', WAIT_MS_MAX, async () => {
    if (history.added.length < ENTRIES) return false;
    const [last] = await ask('xrevrange', 'jobs', '+', '-', 'count', 1);
    return history.acks.some(({ id }) => id === last) && (await pendingIds()).length === 0;
  });
  await workers.stop();

  const final = { stream: await ask('xrange', 'jobs', '-', '+'), pending: await pendingIds() };
  expect(checkGroupHistory(history, final)).toEqual([]);
  expect(history.added).toHaveLength(ENTRIES);
  expect(Math.min(...deliveriesByNode)).toBeGreaterThan(0);
  const unknown = [...history.reads, ...history.acks].filter(({ outcome }) => outcome === 'unknown');
  print(`${final.stream.length} entries; deliveries by node ${deliveriesByNode}; ${unknown.length} unknown outcomes`);
}, 600_000);
