/**
 * Reads the consumer groups of a stream into the records of their trees, with commands that Redis has had since 5.0.
 * Groups and consumers are numbered in the order of their names, so equal streams get equal records.
 *
 * Redis cannot list consumers in pieces, so those of one group are in memory. The pending entries are not.
 */
import { encodeId, formatId, ID_MAX, parseId } from '../commands/stream-ids.ts';
import { encodeConsumer, encodeGroup, encodePending } from '../data/group-records.ts';
import { inPairs } from '../resp/encode-reply.ts';
import type { Call } from './call.ts';
import { PIECE_BYTES, PIECE_ELEMENTS_MAX, Refusal } from './call.ts';
import type { ReadTree, Sorter } from './content.ts';

interface GroupInfo {
  readonly name: string;
  readonly pending: number;
  readonly 'last-delivered-id': string;
  /** Null if the server does not know it, and absent before Redis 7.0. */
  readonly 'entries-read'?: number | null;
}

interface ConsumerInfo {
  readonly name: string;
  readonly idle: number;
}

type PendingInfo = [id: string, consumer: string, idleMs: number, deliveries: number];
type GroupSorters = readonly [directory: Sorter, pending: Sorter, pendingByConsumer: Sorter];

const COUNTER_MAX = 2n ** 63n - 1n;

/** Returns the three trees of the groups; none if the stream has no group, or the server denies a command. */
export async function readGroups(
  call: Call,
  key: string,
  entries: ReadTree,
  newSorter: () => Sorter,
): Promise<ReadTree[]> {
  const sorters: GroupSorters = [newSorter(), newSorter(), newSorter()];
  const [directory] = sorters;
  try {
    const groups = byName<GroupInfo>(await call('xinfo', 'groups', key));
    for (const [at, group] of groups.entries()) {
      const number = at + 1;
      const lastDeliveredId = encodeId(parseId(group['last-delivered-id']));
      const { name, 'entries-read': count = await countUpTo(lastDeliveredId, entries) } = group;
      const entriesRead = count === null ? undefined : counterOf(count);
      await directory.add(encodeGroup({ name, number, lastDeliveredId, entriesRead }));
      await readConsumers(call, key, { ...group, number }, sorters).catch(unlessDestroyed);
    }
    return groups.length === 0 ? [] : sorters.map((sorter) => () => sorter.read());
  } catch (error) {
    if (error instanceof Refusal && ['NOPERM', 'ERR'].includes(error.prefix)) return [];
    throw error;
  }
}

/** Converts an integer reply, which may have been rounded up beyond 63 bits. */
export function counterOf(reply: number): bigint {
  return reply > COUNTER_MAX ? COUNTER_MAX : BigInt(reply);
}

/** Adds a group's consumers, and as many pending entries as it had, so that a consumer cannot prolong the copy. */
async function readConsumers(
  call: Call,
  key: string,
  group: GroupInfo & { readonly number: number },
  [directory, pending, pendingByConsumer]: GroupSorters,
): Promise<void> {
  const numbers = new Map<string, number>();
  let count = PIECE_ELEMENTS_MAX;
  async function addConsumer(name: string, seenMs: number): Promise<number> {
    const number = numbers.size + 1;
    numbers.set(name, number);
    // XPENDING repeats the name for each entry.
    count = Math.min(count, Math.ceil(PIECE_BYTES / name.length));
    await directory.add(encodeConsumer(group.number, { name, number, seenMs }));
    return number;
  }
  for (const { name, idle } of byName<ConsumerInfo>(await call('xinfo', 'consumers', key, group.name)))
    await addConsumer(name, timeOf(idle));

  let next = 0n;
  for (let left = group.pending; left > 0 && next <= ID_MAX;) {
    const piece = await call<PendingInfo[]>('xpending', key, group.name, formatId(next), '+', count);
    if (piece.length === 0) return;
    left -= piece.length;
    for (const [idText, name, idleMs, deliveries] of piece) {
      const id = parseId(idText);
      const deliveredMs = timeOf(idleMs);
      const consumer = numbers.get(name) ?? (await addConsumer(name, deliveredMs));
      const entry = { id: encodeId(id), consumer, deliveredMs, deliveries: counterOf(deliveries) };
      const [byId, byConsumer] = encodePending(group.number, entry);
      await pending.add([byId]);
      await pendingByConsumer.add([byConsumer]);
      next = id + 1n;
    }
  }
}

/** The import's second pass reports the stream as changed. */
function unlessDestroyed(error: unknown): void {
  if (!(error instanceof Refusal) || error.prefix !== 'NOGROUP') throw error;
}

function byName<Info extends { readonly name: string }>(reply: string[][]): Info[] {
  const infos = reply.map((fields) => Object.fromEntries(inPairs(fields)) as unknown as Info);
  return infos.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** An idle time carries over, even if the server's clock differs from ours. */
function timeOf(idleMs: number): number {
  return Math.max(0, Date.now() - Math.max(0, idleMs));
}

async function countUpTo(lastId: string, entries: ReadTree): Promise<number> {
  let count = 0;
  for await (const block of entries())
    for (const [id] of block) {
      if (id > lastId) return count;
      count += 1;
    }
  return count;
}
