/**
 * A stream with a consumer group, and a consumer at each node. One more consumer has read the first entries, and never
 * acknowledges them.
 *
 * State: the ids that were added, and the ids that the consumers have received.
 */
import { Redis } from 'ioredis';
import { expect } from 'vitest';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST } from '@kvorum/test-support/servers/platform';

const STREAM = 'orders';
const GROUP = 'billing';
const ABANDONED = 10;
const ENTRIES_PER_STEP = 30;
const eventually = (value) => expect.poll(value, { timeout: 2 * WAIT_MS_MAX });

/** The errors of a command whose node restarts. */
export const OUTAGE = /TRYAGAIN|UNKNOWN|max retries/;

export async function startGroupLoad(bench: Bench, ports: readonly number[]) {
  const connectTo = (port: number) => {
    const redis = new Redis({ host: HOST, port }).on('error', () => undefined);
    bench.atEnd(() => redis.disconnect());
    return redis;
  };
  const producer = connectTo(ports[1]);
  const added: string[] = [];
  const received = new Set<string>();
  const receivedAsNew: string[] = [];

  const add = async () => {
    await eventually(() => added.length - received.size).toBeLessThan(ABANDONED + 2 * ENTRIES_PER_STEP);
    const id = `${added.length + 1}-1`;
    try {
      await producer.xadd(STREAM, id, 'order', id);
      added.push(id);
    } catch ({ message }) {
      // The stream refuses the id if an earlier attempt has added it.
      if (message.includes('equal or smaller')) added.push(id);
      else expect(message).toMatch(OUTAGE);
    }
  };

  const read = async (redis: Redis, consumer: string, from: '0' | '>') => {
    const reply = await redis.xreadgroup('GROUP', GROUP, consumer, 'COUNT', 10, 'BLOCK', 500, 'STREAMS', STREAM, from);
    const entries = reply?.[0][1] ?? [];
    for (const [id, fields] of entries) expect(fields).toEqual(['order', id]);
    const ids: string[] = entries.map(([id]) => id);
    if (from === '>') receivedAsNew.push(...ids);
    return ids;
  };

  await producer.xgroup('CREATE', STREAM, GROUP, '0', 'MKSTREAM');
  while (added.length < ABANDONED) await add();
  const abandoned = await read(producer, 'absent', '>');
  expect(abandoned).toEqual(added);

  let isConsuming = true;
  const failures: string[] = [];
  /** Reading its pending entries gives a consumer those whose reply it has lost. */
  const consume = async (redis: Redis, consumer: string) => {
    while (isConsuming && failures.length === 0) {
      try {
        const ids = [...(await read(redis, consumer, '0')), ...(await read(redis, consumer, '>'))];
        for (const id of ids) received.add(id);
        if (ids.length > 0) await redis.xack(STREAM, GROUP, ...ids);
      } catch ({ message }) {
        if (!OUTAGE.test(message)) failures.push(message);
      }
    }
  };
  const consumers = ports.map((port) => consume(connectTo(port), `at-${port}`));
  bench.atEnd(() => {
    isConsuming = false;
  });

  return {
    add,
    /** Waits until the consumers have received more entries. */
    async progress() {
      await eventually(() => received.size).toBeGreaterThan(received.size + ENTRIES_PER_STEP);
      expect(failures).toEqual([]);
    },
    /** Checks that the stream has every entry, and that the group has delivered each, as a new entry at most once. */
    async check() {
      await eventually(() => received.size).toBe(added.length - ABANDONED);
      const pending = [ABANDONED, abandoned[0], abandoned.at(-1), [['absent', `${ABANDONED}`]]];
      await eventually(() => producer.xpending(STREAM, GROUP)).toEqual(pending);
      isConsuming = false;
      await Promise.all(consumers);
      expect(failures).toEqual([]);
      expect(await producer.xrange(STREAM, '-', '+')).toEqual(added.map((id) => [id, ['order', id]]));
      expect(received).toEqual(new Set(added.slice(ABANDONED)));
      expect(new Set(receivedAsNew).size).toBe(receivedAsNew.length);
    },
  };
}
