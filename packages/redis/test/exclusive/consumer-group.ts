/** A consumer group at every gateway. Each entry goes to one consumer, and no delivery or XACK is lost. */
import { expect } from 'vitest';
import type { Answer, Send } from '@kvorum/test-support/redis/caller';
import { Caller } from '@kvorum/test-support/redis/caller';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import type { Workload } from '@kvorum/test-support/servers/fault-run';
import { print } from '@kvorum/test-support/servers/print';
import { Workers } from '@kvorum/test-support/servers/workers';
import type { GroupHistory } from '../support/group-history.ts';
import { checkGroupHistory } from '../support/group-history.ts';

const CONSUMERS = 6;
const ADDS_AT_ONCE = 50;
const READ_COUNT = 20;
/** The producer stays this far ahead of the XACKs, so that the consumers always have work. */
const BACKLOG = 150;
const THINK_MS = 100;
const ACKS_PER_PHASE = 200;
/** More than can be pending. */
const LISTED_MAX = 10_000;

function idsIn({ values }: Answer): string[] {
  return values.filter((value): value is string => /^\d+-\d+$/.test(value ?? ''));
}

/** Acknowledges the entries of the consumer's previous step, so that it has pending ones at any kill. */
async function consume(history: GroupHistory, key: string, consumer: string, send: Send): Promise<number> {
  const [listing] = await send(['xpending', key, 'g', '-', '+', LISTED_MAX, consumer]);
  if (listing.outcome !== 'committed') return 0;
  const pending = idsIn(listing);
  history.listings.push({ ...listing, consumer, ids: pending });
  const options = ['count', READ_COUNT, 'block', 200];
  const [read] = await send(['xreadgroup', 'group', 'g', consumer, ...options, 'streams', key, '>']);
  history.reads.push({ ...read, consumer, count: READ_COUNT, ids: idsIn(read) });
  if (read.outcome === 'unknown') return 0;
  const acks = await send(...pending.map((id) => ['xack', key, 'g', id]));
  history.acks.push(...acks.map((ack, at) => ({ ...ack, id: pending[at], wasPending: ack.values[0] === '1' })));
  return idsIn(read).length;
}

export async function startConsumerGroup(bench: Bench, ports: readonly number[], key: string): Promise<Workload> {
  const observer = new Caller(bench, ports, 0);
  async function ask(...command: (string | number)[]): Promise<string[]> {
    const [answer] = await (await observer.next()).send(command);
    expect(answer.outcome).toBe('committed');
    return idsIn(answer);
  }
  await ask('xgroup', 'create', key, 'g', '$', 'mkstream');

  const history: GroupHistory = { added: [], reads: [], listings: [], acks: [] };
  const acknowledged = (): number => new Set(history.acks.map(({ id }) => id)).size;
  const producing = new Workers(bench);
  const producer = new Caller(bench, ports, 0);
  producing.repeat('producer', THINK_MS, async () => {
    if (history.added.length - acknowledged() >= BACKLOG) return;
    const { send } = await producer.next();
    const answers = await send(...Array.from({ length: ADDS_AT_ONCE }, () => ['xadd', key, '*', 'field', 'value']));
    history.added.push(...answers.flatMap(idsIn));
  });
  const consuming = new Workers(bench);
  const deliveriesByNode = ports.map(() => 0);
  for (let number = 0; number < CONSUMERS; number += 1) {
    const caller = new Caller(bench, ports, number);
    consuming.repeat(`consumer ${number}`, THINK_MS, async () => {
      const { place, send } = await caller.next();
      const count = await consume(history, key, `c${number}`, send);
      deliveriesByNode[place] += count;
    });
  }

  return {
    async progress() {
      const goal = acknowledged() + ACKS_PER_PHASE;
      await Promise.all([producing.progress(), consuming.progress()]);
      await until('XACKs', WAIT_MS_MAX, () => acknowledged() >= goal);
    },
    async check() {
      await producing.stop();
      // XADDs with an unknown outcome may have added further entries.
      const pendingIds = () => ask('xpending', key, 'g', '-', '+', LISTED_MAX);
      await until('drained group', WAIT_MS_MAX, async () => {
        const [last] = await ask('xrevrange', key, '+', '-', 'count', 1);
        return history.acks.some(({ id }) => id === last) && (await pendingIds()).length === 0;
      });
      await consuming.stop();

      const final = { stream: await ask('xrange', key, '-', '+'), pending: await pendingIds() };
      expect(checkGroupHistory(history, final)).toEqual([]);
      expect(Math.min(...deliveriesByNode)).toBeGreaterThan(0);
      const unknown = [...history.reads, ...history.acks].filter(({ outcome }) => outcome === 'unknown');
      print(
        `${final.stream.length} entries; deliveries by node ${deliveriesByNode}; ${unknown.length} unknown outcomes`,
      );
    },
  };
}
