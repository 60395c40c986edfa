/** XREAD and XREADGROUP. A read that delivers nothing to a known consumer writes nothing. */
import { ConsumerGroup } from '../data/consumer-group.ts';
import type { Draft } from '../data/draft.ts';
import { parseInteger } from '../data/numbers.ts';
import { Portion } from '../data/portion.ts';
import type { Stream } from '../data/stream.ts';
import { ZERO_ID } from '../data/stream.ts';
import { countUpTo, positionAfter } from '../data/stream-lag.ts';
import type { Entry } from '../data/tree.ts';
import type { Reply } from '../resp/reply.ts';
import { fail, NO_ARRAY, syntaxError } from '../resp/reply.ts';
import type { Arguments, Commands, Wait } from './command.ts';
import { reading, writing } from './command.ts';
import { encodeId, formatStoredId, ID_MAX, parseId } from './stream-ids.ts';
import { entryReply, findEntries } from './streams.ts';

/** The most entries for a consumer that has blocked without a COUNT, as in Redis. */
const WOKEN_COUNT = 1000;
/** About the number of deliveries that the reserve of a stream covers. */
const RESERVED_COUNT = 8;
/** A delivery counts as a key in `expectWork`. A long one is thus a large request, which no producer can overtake. */
const DELIVERY_COST = 12;
/** The number of words of each option, with its name. */
const OPTION_WORDS = new Map(Object.entries({ count: 2, block: 2, group: 3, noack: 1 }));

const NEEDS_GROUP =
  'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.';
const NEEDS_NO_GROUP =
  'ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by ' +
  'specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.';

interface Read {
  names: string[];
  ids: string[];
  /** The most entries of each stream; Infinity for all. */
  count: number;
  timeoutMs?: number;
  group?: string;
  consumer: string;
  needsAck: boolean;
}

export const streamReadCommands: Commands = {
  xread: { ...reading(-4, readStreams, streamsOf), wait: (args) => waitOf(parseRead(args, false)) },
  xreadgroup: {
    ...writing(-7, readGroups, streamsOf),
    wait: (args) => waitOf(parseRead(args, true)),
    reduce: withLowerCount,
  },
};

/** Returns the index of the word after the options, which should be STREAMS. */
function endOfOptions(args: Arguments): number {
  for (let at = 0; ;) {
    const words = OPTION_WORDS.get(args[at]?.toLowerCase() ?? '');
    if (words === undefined || at + words > args.length) return at;
    at += words;
  }
}

function streamsOf(args: Arguments): string[] {
  const [word, ...rest] = args.slice(endOfOptions(args));
  return word?.toLowerCase() === 'streams' ? rest.slice(0, rest.length >> 1) : [];
}

function parseRead(args: Arguments, isGroup: boolean): Read {
  const end = endOfOptions(args);
  const names = streamsOf(args);
  const read: Read = { names, ids: args.slice(end + 1 + names.length), count: Infinity, consumer: '', needsAck: true };
  for (let at = 0; at < end;) {
    const option = (args[at] as string).toLowerCase();
    const value = args[at + 1] as string;
    if (option === 'count') read.count = Math.max(0, parseInteger(value)) || Infinity;
    else if (option === 'block') {
      read.timeoutMs = parseInteger(value, 'ERR timeout is not an integer or out of range') || Infinity;
      if (read.timeoutMs < 0) fail('ERR timeout is negative');
    } else if (!isGroup)
      fail(`ERR The ${option.toUpperCase()} option is only supported by XREADGROUP. You called XREAD instead.`);
    else if (option === 'noack') read.needsAck = false;
    else {
      read.group = value;
      read.consumer = args[at + 2] as string;
    }
    at += OPTION_WORDS.get(option) as number;
  }
  if (args[end]?.toLowerCase() !== 'streams' || read.ids.length === 0) syntaxError();
  if (read.ids.length !== names.length)
    fail("ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.");
  if (isGroup && read.group === undefined) fail('ERR Missing GROUP option for XREADGROUP');
  return read;
}

function waitOf({ names, timeoutMs, group }: Read): Wait | undefined {
  return timeoutMs === undefined ? undefined : { type: 'stream', names, timeoutMs, group };
}

function withLowerCount(args: Arguments): string[] | undefined {
  const count = Math.min(RESERVED_COUNT, Math.floor(parseRead(args, true).count / 2));
  return count === 0 ? undefined : args.toSpliced(endOfOptions(args), 0, 'count', String(count));
}

/** Returns the rank of the first entry after the id; undefined if the portion has no room for the search. */
function rankAfter(stream: Stream, id: string, portion: Portion | undefined): number | undefined {
  // A reader that is up to date needs no page.
  if (id >= stream.lastId) return stream.entries.size;
  // A group's new position depends on where the last deleted entry was.
  const sought = stream.maxDeletedId === ZERO_ID ? [id] : [id, stream.maxDeletedId];
  return portion?.takeSearches(stream.entries, sought) === false ? undefined : countUpTo(stream, id);
}

/** Returns the rank after the last entry of a read that begins at `start`. */
function endOfRead({ entries }: Stream, start: number, count: number, portion: Portion | undefined): number {
  const end = Math.min(entries.size, start + count);
  return portion === undefined || start === end ? end : portion.takeRange(entries, start, end);
}

function streamsReply(items: Reply[]): Reply {
  return items.length === 0 ? NO_ARRAY : { type: 'paired-map', items };
}

function readStreams(draft: Draft, args: Arguments): Reply {
  const { names, ids, count } = parseRead(args, false);
  const portion = draft.readsPart ? new Portion(draft.host) : undefined;
  const sources = names.flatMap((name, at) => {
    if (draft.isSkipped(name, 'stream')) return [];
    const stream = draft.collection(name, 'stream');
    const id = ids[at] as string;
    if (id === '>') fail(NEEDS_GROUP);
    return { name, stream, afterId: id === '$' ? stream.lastId : encodeId(parseId(id)) };
  });
  const items = sources.flatMap(({ name, stream, afterId }) => {
    const start = rankAfter(stream, afterId, portion);
    if (start === undefined) return [];
    const entries = stream.entries.slice(start, endOfRead(stream, start, count, portion));
    return entries.length === 0 ? [] : [name, entries.map(entryReply)];
  });
  return streamsReply(items);
}

function readGroups(draft: Draft, args: Arguments): Reply {
  const read = parseRead(args, true);
  if (draft.isWoken && read.count === Infinity) read.count = WOKEN_COUNT;
  const sources = read.names.map((key, at) => {
    groupAt(draft, key, read);
    const id = read.ids[at] as string;
    if (id === '$') fail(NEEDS_NO_GROUP);
    return { key, afterId: id === '>' ? ID_MAX : parseId(id) };
  });
  const portion = new Portion(draft.host);
  const items = sources.flatMap(({ key, afterId }) => {
    if (afterId !== ID_MAX) {
      const history = deliverAgain(draft, key, read, encodeId(afterId + 1n), portion);
      return history === undefined ? [] : [key, history];
    }
    const entries = deliverNew(draft, key, read, portion);
    return entries.length === 0 ? [] : [key, entries.map(entryReply)];
  });
  return streamsReply(items);
}

function groupAt(draft: Draft, key: string, { group: name = '' }: Read): ConsumerGroup {
  if (draft.isWoken && (!draft.has(key) || draft.isSkipped(key, 'stream')))
    fail('UNBLOCKED the stream key no longer exists');
  const group = ConsumerGroup.find(draft.get(key, 'stream'), name);
  if (group !== undefined) return group;
  if (draft.isWoken) fail('NOGROUP the consumer group this client was blocked on no longer exists');
  return fail(`NOGROUP No such key '${key}' or consumer group '${name}' in XREADGROUP with GROUP option`);
}

function deliverNew(draft: Draft, key: string, read: Read, portion: Portion): Entry[] {
  const group = groupAt(draft, key, read);
  const { stream, position } = group;
  const { nowMs } = draft.host;
  const start = rankAfter(stream, position.lastDeliveredId, portion);
  if (start === undefined) return [];
  const storedKey = draft.keyOf(key);
  const ahead = draft.consumersAhead?.get(storedKey) ?? 0;
  const spare = Math.max(0, stream.entries.size - start - ahead);
  const end = endOfRead(stream, start, Math.min(read.count, spare), portion);
  draft.host.expectWork?.(DELIVERY_COST * (end - start));
  const entries = stream.entries.slice(start, end);
  const ids = entries.map(([id]) => id);
  if (draft.isWoken || ahead > 0)
    draft.groupReads.push({
      key: storedKey,
      group: group.name,
      hasDelivered: ids.length > 0,
      lastDeliveredId: ids.at(-1) ?? position.lastDeliveredId,
      backlog: stream.entries.size - end,
    });
  if (entries.length === 0) return entries;
  const consumer = group.touchConsumer(read.consumer, nowMs);
  if (read.needsAck) group.deliver(ids, consumer, nowMs);
  group.moveTo(positionAfter(stream, position, entries));
  draft.save(key, stream);
  return entries;
}

/**
 * Delivers the consumer's own pending entries. One that has left the stream has no fields, and stays as it is. Returns
 * undefined if earlier streams have filled the portion, because an empty list would mean that nothing is pending.
 */
function deliverAgain(draft: Draft, key: string, read: Read, minId: string, portion: Portion): Reply[] | undefined {
  const group = groupAt(draft, key, read);
  const { nowMs } = draft.host;
  const consumer = group.consumer(read.consumer);
  if (consumer !== undefined)
    draft.host.expectWork?.(DELIVERY_COST * Math.min(read.count, group.countPending({ minId, consumer })));
  const listed = consumer === undefined ? [] : group.listPending({ minId, consumer }, read.count);
  const pending = portion.takeListed(group.stream.entries, listed);
  if (pending.length === 0 && listed.length > 0) return undefined;
  const entries = findEntries(
    group.stream,
    pending.map(({ id }) => id),
  );
  if (consumer === undefined || entries.size > 0) {
    const delivered = pending.filter(({ id }) => entries.has(id));
    group.touchConsumer(read.consumer, nowMs);
    group.putPending(delivered.map((entry) => ({ ...entry, deliveredMs: nowMs, deliveries: entry.deliveries + 1n })));
    draft.save(key, group.stream);
  }
  return pending.map(({ id }) => {
    const entry = entries.get(id);
    return entry === undefined ? [formatStoredId(id), NO_ARRAY] : entryReply(entry);
  });
}
