/** XINFO, which describes a stream, its consumer groups and their consumers. */
import { ConsumerGroup, idleMsSince } from '../data/consumer-group.ts';
import type { Draft } from '../data/draft.ts';
import { parseInteger } from '../data/numbers.ts';
import { PAGE_BYTES } from '../data/pages.ts';
import type { Stream } from '../data/stream.ts';
import { ZERO_ID } from '../data/stream.ts';
import { entriesAddedTo, lagOf } from '../data/stream-lag.ts';
import { unpaired } from '../resp/encode-reply.ts';
import type { Reply } from '../resp/reply.ts';
import { fail, map } from '../resp/reply.ts';
import type { Arguments } from './command.ts';
import { groupIn } from './stream-groups.ts';
import { formatStoredId } from './stream-ids.ts';
import { entryReply } from './streams.ts';
import { keyedSubcommands, subcommandSyntaxError } from './subcommands.ts';

type Fields = Record<string, Reply>;

const DEFAULT_COUNT = 10;

export const xinfo = keyedSubcommands('xinfo', false, {
  stream: {
    arity: -3,
    help: ['<key> [FULL [COUNT <count>]]', 'Describe the stream. FULL adds entries, groups and pending entries.'],
    run: describeStream,
  },
  groups: {
    arity: 3,
    help: ['<key>', 'List the groups, and how far each has read.'],
    run: (draft, [, key]) => ConsumerGroup.allOf(streamAt(draft, key)).map(describeGroup),
  },
  consumers: { arity: 4, help: ['<key> <group>', 'List the consumers of the group.'], run: describeConsumers },
});

function streamAt(draft: Draft, key: string): Stream {
  return draft.get(key, 'stream') ?? fail('ERR no such key');
}

function mapOf(fields: Fields): Reply {
  return map(unpaired<Reply>(Object.entries(fields)));
}

function describeStream(draft: Draft, args: Arguments): Reply {
  const stream = streamAt(draft, args[1]);
  const count = args.length === 2 ? undefined : parseFull(args);
  const { entries } = stream;
  const groups = ConsumerGroup.allOf(stream);
  if (count !== undefined)
    draft.host.expectWork?.(stream.directory.size + Math.min(count, entries.size + stream.pending.size));
  const leading = entries.slice(0, count ?? 1);
  // Clients require the two fields about Redis's radix tree. They get an estimate of the pages.
  const leaves = Math.min(entries.size, Math.ceil(entries.top.bytes / PAGE_BYTES));
  const summary = {
    length: entries.size,
    'radix-tree-keys': leaves,
    'radix-tree-nodes': leaves + 1,
    'last-generated-id': formatStoredId(stream.lastId),
    'max-deleted-entry-id': formatStoredId(stream.maxDeletedId),
    'entries-added': entriesAddedTo(stream),
    'recorded-first-entry-id': formatStoredId(leading[0]?.[0] ?? ZERO_ID),
  };
  if (count !== undefined)
    return mapOf({
      ...summary,
      entries: leading.map(entryReply),
      groups: groups.map((group) => describeInFull(group, count)),
    });
  const [first = null, last = null] = [...leading, ...entries.slice(Math.max(0, entries.size - 1))].map(entryReply);
  return mapOf({ ...summary, groups: groups.length, 'first-entry': first, 'last-entry': last });
}

/** Returns the most items of each list in the reply to FULL. */
function parseFull(args: Arguments): number {
  const [, , full, option, value = ''] = args;
  const hasCount = args.length === 5 && option?.toLowerCase() === 'count';
  if (full.toLowerCase() !== 'full' || (option !== undefined && !hasCount)) subcommandSyntaxError('xinfo', args);
  const count = hasCount ? parseInteger(value) : DEFAULT_COUNT;
  return count < 0 ? DEFAULT_COUNT : count || Infinity;
}

function progressOf({ stream, position }: ConsumerGroup): Fields {
  return {
    'last-delivered-id': formatStoredId(position.lastDeliveredId),
    'entries-read': position.entriesRead ?? null,
    lag: lagOf(stream, position) ?? null,
  };
}

function describeGroup(group: ConsumerGroup): Reply {
  return mapOf({
    name: group.name,
    consumers: group.consumerCount,
    pending: group.countPending(),
    ...progressOf(group),
  });
}

function describeInFull(group: ConsumerGroup, count: number): Reply {
  const pending = group.listPending({}, count);
  const owners = group.ownersOf(pending);
  const consumers = group.consumers().map((consumer) =>
    mapOf({
      name: consumer.name,
      'seen-time': consumer.seenMs,
      'pel-count': consumer.pendingCount,
      pending: group
        .listPending({ consumer }, count)
        .map(({ id, deliveredMs, deliveries }) => [formatStoredId(id), deliveredMs, deliveries]),
    }),
  );
  return mapOf({
    name: group.name,
    ...progressOf(group),
    'pel-count': group.countPending(),
    pending: pending.map(({ id, deliveredMs, deliveries }, at) => [
      formatStoredId(id),
      owners[at] as string,
      deliveredMs,
      deliveries,
    ]),
    consumers,
  });
}

function describeConsumers(draft: Draft, [, key, groupName]: Arguments): Reply {
  return groupIn(streamAt(draft, key), key, groupName)
    .consumers()
    .map(({ name, pendingCount, seenMs }) =>
      mapOf({ name, pending: pendingCount, idle: idleMsSince(seenMs, draft.host.nowMs) }),
    );
}
