/** XCLAIM and XAUTOCLAIM, which give pending entries to another consumer, and drop those that have left the stream. */
import type { ConsumerGroup } from '../data/consumer-group.ts';
import { idleMsSince } from '../data/consumer-group.ts';
import type { Draft } from '../data/draft.ts';
import type { PendingEntry } from '../data/group-records.ts';
import { parseInt64, parseInteger } from '../data/numbers.ts';
import { Portion } from '../data/portion.ts';
import { ZERO_ID } from '../data/stream.ts';
import type { Reply } from '../resp/reply.ts';
import { echoed, fail, syntaxError } from '../resp/reply.ts';
import type { Arguments, Commands } from './command.ts';
import { writing } from './command.ts';
import { encodeId, formatStoredId, parseBound, parseId, readId } from './stream-ids.ts';
import { groupAt } from './stream-pending.ts';
import { entryReply, findEntries } from './streams.ts';

const DEFAULT_COUNT = 100;
const COUNT_MAX = 2n ** 59n - 1n;
/** XAUTOCLAIM looks at so many pending entries for each one that it may return. */
const SCANNED_PER_CLAIM = 10;

type Delivery = Omit<PendingEntry, 'consumer'>;

interface ClaimOptions {
  deliveredMs: number;
  /** The new delivery count; negative to count on. */
  deliveries: bigint;
  isForced: boolean;
  isJustId: boolean;
  lastId: string;
}

export const streamClaimCommands: Commands = { xclaim: writing(-6, claim), xautoclaim: writing(-6, claimIdle) };

function claim(draft: Draft, args: Arguments): Reply {
  const [key, , , idleText = '', ...words] = args;
  const { nowMs } = draft.host;
  const group = groupAt(draft, args);
  const idleMsMin = parseInteger(idleText, 'ERR Invalid min-idle-time argument for XCLAIM');
  draft.host.expectWork?.(words.length);
  const ids = leadingIds(words);
  const options = parseClaimOptions(words.slice(ids.length), nowMs);
  if (options.lastId > group.position.lastDeliveredId) {
    group.moveTo({ ...group.position, lastDeliveredId: options.lastId });
    draft.save(key, group.stream);
  }
  const pending = new Map(group.findPending(ids).map((entry) => [entry.id, entry]));
  const present = presentIds(group, options.isForced ? ids : [...pending.keys()]);
  // An id that is given twice is claimed twice.
  const claimed = new Map<string, Delivery>();
  const claimedIds: string[] = [];
  for (const id of ids.filter((each) => present.has(each))) {
    const before = claimed.get(id) ?? pending.get(id);
    if (before !== undefined && idleMsSince(before.deliveredMs, nowMs) < idleMsMin) continue;
    const counted = (before?.deliveries ?? 1n) + (options.isJustId ? 0n : 1n);
    claimed.set(id, {
      id,
      deliveredMs: options.deliveredMs,
      deliveries: options.deliveries < 0n ? counted : options.deliveries,
    });
    claimedIds.push(id);
  }
  const dropped = [...pending.values()].filter(({ id }) => !present.has(id));
  transfer(draft, args, [...claimed.values()], dropped);
  return claimedReply(group, claimedIds, options.isJustId);
}

function leadingIds(words: readonly string[]): string[] {
  const ids: string[] = [];
  for (const word of words) {
    const id = readId(word);
    if (id === undefined) break;
    ids.push(encodeId(id));
  }
  return ids;
}

function parseClaimOptions(words: readonly string[], nowMs: number): ClaimOptions {
  const options = { deliveredMs: nowMs, deliveries: -1n, isForced: false, isJustId: false, lastId: ZERO_ID };
  const rest = words.values();
  for (const word of rest) {
    const option = word.toUpperCase();
    const unrecognized = (): never => fail(`ERR Unrecognized XCLAIM option '${echoed(word)}'`);
    const value = (): string => rest.next().value ?? unrecognized();
    const integer = (): bigint => parseInt64(value(), `ERR Invalid ${option} option argument for XCLAIM`);
    if (option === 'FORCE') options.isForced = true;
    else if (option === 'JUSTID') options.isJustId = true;
    else if (option === 'IDLE') options.deliveredMs = nowMs - Number(integer());
    else if (option === 'TIME') options.deliveredMs = Number(integer());
    else if (option === 'RETRYCOUNT') options.deliveries = integer();
    else if (option === 'LASTID') options.lastId = encodeId(parseId(value()));
    else unrecognized();
  }
  if (options.deliveredMs < 0 || options.deliveredMs > nowMs) options.deliveredMs = nowMs;
  return options;
}

function claimIdle(draft: Draft, args: Arguments): Reply {
  const [, , , idleText = '', from = '', ...words] = args;
  const { nowMs } = draft.host;
  const idleMsMin = parseInteger(idleText, 'ERR Invalid min-idle-time argument for XAUTOCLAIM');
  const minId = encodeId(parseBound(from, false));
  const { count, isJustId } = parseScanOptions(words);
  const group = groupAt(draft, args);
  const scannedMax = SCANNED_PER_CLAIM * count;
  draft.host.expectWork?.(Math.min(scannedMax, group.countPending({ minId })));
  const listed = group.listPending({ minId }, scannedMax + 1);
  const isIdle = ({ deliveredMs }: PendingEntry): boolean => idleMsSince(deliveredMs, nowMs) >= idleMsMin;
  // Only the pages of the candidates are read. The scan ends with `lastIdle` at the latest.
  const lastIdle = listed.filter(isIdle)[count - 1];
  const firstId = listed.length === 0 ? undefined : group.stream.entries.slice(0, 1)[0]?.[0];
  const mayBeGone = (id: string): boolean => firstId === undefined || id < firstId || id <= group.stream.maxDeletedId;
  const wanted = listed
    .slice(0, lastIdle === undefined ? scannedMax : Math.min(scannedMax, listed.indexOf(lastIdle) + 1))
    .filter((entry) => isIdle(entry) || mayBeGone(entry.id));
  const candidates = new Portion(draft.host).takeListed(group.stream.entries, wanted);
  const present = presentIds(
    group,
    candidates.map(({ id }) => id),
  );
  const taken = candidates.filter((entry) => isIdle(entry) || !present.has(entry.id)).slice(0, count);
  const firstUnscanned = wanted[candidates.length] ?? listed[scannedMax];
  const next = taken.length === count ? listed[listed.indexOf(taken.at(-1) as PendingEntry) + 1] : firstUnscanned;
  const dropped = taken.filter(({ id }) => !present.has(id));
  const claimed = taken
    .filter(({ id }) => present.has(id))
    .map(({ id, deliveries }) => ({ id, deliveredMs: nowMs, deliveries: isJustId ? deliveries : deliveries + 1n }));
  transfer(draft, args, claimed, dropped);
  const claimedIds = claimed.map(({ id }) => id);
  return [
    formatStoredId(next?.id ?? ZERO_ID),
    claimedReply(group, claimedIds, isJustId),
    dropped.map(({ id }) => formatStoredId(id)),
  ];
}

function parseScanOptions(words: readonly string[]): { count: number; isJustId: boolean } {
  const options = { count: DEFAULT_COUNT, isJustId: false };
  const rest = words.values();
  for (const word of rest) {
    if (word.toLowerCase() === 'justid') options.isJustId = true;
    else if (word.toLowerCase() === 'count') {
      const problem = 'ERR COUNT must be > 0';
      const count = parseInt64(rest.next().value ?? syntaxError(), problem);
      options.count = count >= 1n && count <= COUNT_MAX ? Number(count) : fail(problem);
    } else syntaxError();
  }
  return options;
}

/** Returns those of the ids whose entries are still in the stream. */
function presentIds({ stream }: ConsumerGroup, ids: readonly string[]): Set<string> {
  stream.entries.prefetch(ids);
  return new Set(ids.filter((id) => stream.entries.find(id) !== undefined));
}

/** Writes the outcome of a claim, unless it is empty. */
function transfer(draft: Draft, args: Arguments, claimed: readonly Delivery[], dropped: readonly PendingEntry[]): void {
  if (claimed.length + dropped.length === 0) return;
  const [key, , name] = args;
  const group = groupAt(draft, args);
  group.deletePending(dropped);
  if (claimed.length > 0) {
    const consumer = group.touchConsumer(name, draft.host.nowMs).number;
    group.putPending(claimed.map((delivery) => ({ ...delivery, consumer })));
  }
  draft.save(key, group.stream);
}

function claimedReply({ stream }: ConsumerGroup, ids: readonly string[], isJustId: boolean): Reply {
  if (isJustId) return ids.map(formatStoredId);
  const replies = new Map(Array.from(findEntries(stream, ids), ([id, entry]) => [id, entryReply(entry)]));
  return ids.map((id) => replies.get(id) ?? null);
}
