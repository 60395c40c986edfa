/** XACK and XPENDING, which end and list the pending entries of a consumer group. */
import type { PendingRange } from '../data/consumer-group.ts';
import { ConsumerGroup, idleMsSince } from '../data/consumer-group.ts';
import type { Draft } from '../data/draft.ts';
import type { PendingEntry } from '../data/group-records.ts';
import { parseInteger } from '../data/numbers.ts';
import type { Reply } from '../resp/reply.ts';
import { fail, NO_ARRAY, syntaxError } from '../resp/reply.ts';
import type { Arguments, Commands } from './command.ts';
import { reading, writing } from './command.ts';
import { encodeId, formatStoredId, parseBound, parseId } from './stream-ids.ts';

export const streamPendingCommands: Commands = {
  xack: writing(-4, acknowledge),
  xpending: reading(-3, (draft, args) => (args.length === 2 ? summarize(groupAt(draft, args)) : list(draft, args))),
};

/** Returns the group that the first two arguments name. */
export function groupAt(draft: Draft, [key, name]: Arguments): ConsumerGroup {
  const group = ConsumerGroup.find(draft.get(key, 'stream'), name);
  return group ?? fail(`NOGROUP No such key '${key}' or consumer group '${name}'`);
}

function acknowledge(draft: Draft, [key, name, ...given]: Arguments): Reply {
  const group = ConsumerGroup.find(draft.get(key, 'stream'), name);
  if (group === undefined) return 0;
  draft.host.expectWork?.(given.length);
  const ids = new Set(given.map((text) => encodeId(parseId(text))));
  const entries = group.findPending([...ids]);
  group.deletePending(entries);
  if (entries.length > 0) draft.save(key, group.stream);
  return entries.length;
}

function summarize(group: ConsumerGroup): Reply {
  const count = group.countPending();
  if (count === 0) return [0, null, null, NO_ARRAY];
  const ends = [0, count - 1].flatMap((offset) => group.listPending({}, 1, offset));
  const owners = group.consumers().filter(({ pendingCount }) => pendingCount > 0);
  return [
    count,
    ...ends.map(({ id }) => formatStoredId(id)),
    owners.map(({ name, pendingCount }) => [name, String(pendingCount)]),
  ];
}

function list(draft: Draft, args: Arguments): Reply {
  if (args.length < 5 || args.length > 8) syntaxError();
  const hasIdle = args[2].toLowerCase() === 'idle';
  const idleMsMin = hasIdle ? parseInteger(args[3] as string) : 0;
  const [from = '', to = '', countText, name] = args.slice(hasIdle ? 4 : 2);
  const count = parseInteger(countText ?? syntaxError());
  const minId = encodeId(parseBound(from, false));
  const maxId = encodeId(parseBound(to, true));
  const group = groupAt(draft, args);
  const consumer = name === undefined ? undefined : group.consumer(name);
  if (name !== undefined && consumer === undefined) return [];
  const idleMsOf = ({ deliveredMs }: PendingEntry): number => idleMsSince(deliveredMs, draft.host.nowMs);
  const entries = search(draft, group, { minId, maxId, consumer }, count, (entry) => idleMsOf(entry) >= idleMsMin);
  const owners = group.ownersOf(entries);
  return entries.map((entry, at) => [
    formatStoredId(entry.id),
    owners[at] as string,
    idleMsOf(entry),
    entry.deliveries,
  ]);
}

/**
 * Returns the first entries that match. Each slice doubles what was read, so a long search takes few rounds of reads.
 */
function search(
  draft: Draft,
  group: ConsumerGroup,
  range: PendingRange,
  count: number,
  matches: (entry: PendingEntry) => boolean,
): PendingEntry[] {
  const total = group.countPending(range);
  let found: PendingEntry[] = [];
  for (let offset = 0; offset < total && found.length < count;) {
    const length = Math.max(count, offset);
    draft.host.expectWork?.(Math.min(total, offset + length));
    found = found.concat(group.listPending(range, length, offset).filter(matches));
    offset += length;
  }
  return found.slice(0, count);
}
