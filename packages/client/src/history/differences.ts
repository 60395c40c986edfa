/**
 * Finds the keys of a group that differ from their state at the moment of a revert. A key's first change after the
 * moment gives that state, as the value that it replaced, and its last change gives the current state. A trace records
 * both for one key.
 *
 * The history has no index by key, so each pass reads all changes after the moment, and traces one slice of the range.
 * A slice that outgrows its memory limit leaves its upper half to the next pass.
 */
import type { Expiry, Version } from '@kvorum/common';
import { bytesToMapKey, mapKeyToBytes } from '@kvorum/common';
import type { HistoryPosition, HistoryReach, PastChange } from '@kvorum/common/internal';
import { keyAfter, linkOf } from '@kvorum/common/internal';
import type { RevertedKey } from '../calls/history-calls.ts';
import type { CollectionHead } from '../attachments/collection-head.ts';
import { HEAD_READS_MAX, readHead } from '../attachments/collection-head.ts';
import type { KeyState } from './key-state.ts';
import { ABSENT, expiryFor, hasTtl, isRestored, stateAfter, stateBefore } from './key-state.ts';
import type { RevertPlan } from './revert-plan.ts';
import type { Partition } from '../partitions/partition.ts';
import { pagesFrom, walk } from '../partitions/walk.ts';

const SLICE_BYTES_MAX = 16 * 1024 * 1024;
/** The approximate memory of a trace, without its key and values. */
const TRACE_BYTES = 800;
const LINK_WRITES_BYTES = 100;

export interface Write {
  readonly key: Uint8Array;
  readonly target: KeyState;
  readonly expiry: Expiry;
  /** The version that the key must still have; 0 if it must be absent. */
  readonly version: Version;
  /** The key's current value; undefined if it is absent. */
  readonly present: Uint8Array | undefined;
  /** The head of the collection that the target links to. */
  readonly head?: CollectionHead | undefined;
  /** Present if the target had a TTL that the history cannot restore, so that the key keeps its present one. */
  readonly isDeadlineUnknown?: true;
  /** Present if the target had a TTL, and the write leaves the key permanent. */
  readonly isTtlLost?: true;
}

export interface Skip {
  readonly key: Uint8Array;
  readonly reason: NonNullable<RevertedKey['reason']>;
}

/** How often a key's changes have written a link, and the same for the links of its later changes. */
interface LinkWrites {
  readonly id: string;
  readonly count: number;
  readonly later: LinkWrites | undefined;
  /** The length of this list. */
  readonly length: number;
}

interface Trace {
  readonly links: LinkWrites | undefined;
  readonly present: KeyState;
  readonly lastRevision: Version;
  /** The first change after the moment. */
  readonly first: Pick<PastChange, 'type' | 'revision' | 'position'>;
  /** The state at the moment; undefined while it is unknown. */
  readonly target: KeyState | undefined;
}

/** The traces of the lowest keys of a range. */
class Slice {
  /** The traces, keyed by `bytesToMapKey` of the key. */
  readonly traces = new Map<string, Trace>();
  /** The first key that is left to the next pass. */
  next: Uint8Array | undefined;
  /** The group's time when the pass began. No change that the traces lack is older. */
  tracedAtMs = Infinity;
  #bytes = 0;

  set(name: string, trace: Trace): void {
    const replaced = this.traces.get(name);
    this.#bytes += bytesOf(name, trace) - (replaced === undefined ? 0 : bytesOf(name, replaced));
    this.traces.set(name, trace);
  }

  /** Drops the highest keys if the slice has outgrown its memory, and returns them. Keeps at least one key. */
  shrink(): string[] {
    if (this.#bytes <= SLICE_BYTES_MAX) return [];
    const dropped: string[] = [];
    for (const name of [...this.traces.keys()].sort().reverse()) {
      if (this.#bytes <= SLICE_BYTES_MAX / 2 || this.traces.size === 1) break;
      this.#bytes -= bytesOf(name, this.traces.get(name) as Trace);
      this.traces.delete(name);
      this.next = mapKeyToBytes(name);
      dropped.push(name);
    }
    return dropped;
  }
}

/** Yields the differences of a partition. */
export function differencesIn(plan: RevertPlan, partition: Partition): AsyncIterable<Write | Skip> {
  const revision = plan.revisionOf(partition.group);
  return walk<Write | Skip>([partition], (heir, last) =>
    differencesInKeyOrder(plan, heir, revision, last === undefined ? plan.range.start : keyAfter(last.key)),
  );
}

/** `revision` is the group's at the preview. */
async function* differencesInKeyOrder(
  plan: RevertPlan,
  partition: Partition,
  revision: Version,
  from: Uint8Array,
): AsyncGenerator<Write | Skip, void, undefined> {
  for await (const slice of pagesFrom(from, (start) => traceSlice(plan, partition, start))) {
    await findPredecessors(plan, partition, slice);
    const { traces } = slice;
    const sorted = [...traces.keys()].sort();
    for (let at = 0; at < sorted.length; at += HEAD_READS_MAX) {
      const names = sorted.slice(at, at + HEAD_READS_MAX);
      const heads = await intactHeads(plan, partition, slice, names);
      const differences = names.flatMap(
        (name) => differenceOf(plan, name, traces.get(name) as Trace, revision, heads.get(name)) ?? [],
      );
      yield* await Promise.all(differences.map((difference) => markLostTtl(plan, difference)));
    }
  }
}

/** Asks for the present TTL of a key that keeps it, because the history does not record a touch. */
async function markLostTtl(plan: RevertPlan, difference: Write | Skip): Promise<Write | Skip> {
  if ('reason' in difference || !hasTtl(difference.target) || difference.expiry.type !== 'keep') return difference;
  const expires = difference.present !== undefined && (await plan.pages.expires(difference.key));
  return { ...difference, isDeadlineUnknown: true, ...(!expires && { isTtlLost: true }) };
}

/** Returns the heads of those keys that were large collections at the moment, and whose pages are unchanged. */
async function intactHeads(
  plan: RevertPlan,
  partition: Partition,
  slice: Slice,
  names: readonly string[],
): Promise<Map<string, CollectionHead>> {
  const heads = new Map<string, CollectionHead>();
  const reads = names.flatMap((name) => {
    const { target, links } = slice.traces.get(name) as Trace;
    const id = target?.value && linkOf(target.value);
    if (id === undefined) return [];
    return readHead(plan.pages, mapKeyToBytes(name), id).then((head) => {
      if (head !== undefined && countWrites(links, id) <= head.reverts) heads.set(name, head);
    });
  });
  await Promise.all(reads);
  if (heads.size === 0) return heads;
  // Rule 2 of collection-head.ts. A key that was absent may have been reverted, edited and deleted again.
  const range = { key: mapKeyToBytes(names[0] as string), end: keyAfter(mapKeyToBytes(names.at(-1) as string)) };
  const read = (before?: HistoryPosition) => plan.page(partition, { ...range, before, sinceWallMs: slice.tracedAtMs });
  for await (const page of pagesFrom(undefined, read))
    for (const { key, revision } of page.changes) {
      const name = bytesToMapKey(key);
      const trace = slice.traces.get(name);
      if (trace !== undefined && heads.has(name) && revision > trace.lastRevision)
        slice.set(name, { ...trace, lastRevision: revision });
    }
  return heads;
}

function withWrite(links: LinkWrites | undefined, { value }: PastChange): LinkWrites | undefined {
  const id = value && linkOf(value);
  if (id === undefined) return links;
  if (id === links?.id) return { ...links, count: links.count + 1 };
  return { id, count: 1, later: links, length: (links?.length ?? 0) + 1 };
}

function countWrites(links: LinkWrites | undefined, id: string): number {
  let count = 0;
  for (let each = links; each !== undefined; each = each.later) if (each.id === id) count += each.count;
  return count;
}

/**
 * Returns the write that reverts a key, or why it is skipped; undefined if it needs none. The earlier writes of an
 * interrupted revert leave no difference, so they do not count as changes after the preview.
 */
function differenceOf(
  plan: RevertPlan,
  name: string,
  trace: Trace,
  previewed: Version,
  head: CollectionHead | undefined,
): Write | Skip | undefined {
  const { present, target, lastRevision } = trace;
  const key = mapKeyToBytes(name);
  for (const prefix of plan.excluded) if (name.startsWith(prefix)) return { key, reason: 'excluded' };
  // A link stays the same while its attachments change, and those have no history.
  if (target?.value !== undefined && linkOf(target.value) !== undefined && head === undefined)
    return { key, reason: 'missing' };
  const hasChanged = lastRevision > previewed;
  if (target === undefined) return { key, reason: hasChanged ? 'changed' : 'missing' };
  const expiry = expiryFor(target, plan.restoreTtl);
  if (isRestored(present, target, expiry)) return undefined;
  if (expiry === 'expired') return { key, reason: 'expired' };
  if (hasChanged) return { key, reason: 'changed' };
  // Restored without its lease, the key would never expire.
  if (target.expiry === 'lease' && present.value === undefined) return { key, reason: 'leased' };
  return { key, target, expiry, version: present.value ? lastRevision : 0, present: present.value, head };
}

async function traceSlice(plan: RevertPlan, partition: Partition, start: Uint8Array): Promise<Slice> {
  const slice = new Slice();
  const read = (before?: HistoryPosition) =>
    plan.page(partition, { key: start, end: slice.next ?? plan.range.end, before, sinceWallMs: plan.toMs + 1 });
  for await (const page of pagesFrom(undefined, read)) {
    slice.tracedAtMs = Math.min(slice.tracedAtMs, page.reach.nowMs);
    for (const change of page.changes) {
      const { type, revision, position } = change;
      const name = bytesToMapKey(change.key);
      const later = slice.traces.get(name);
      slice.set(name, {
        links: withWrite(later?.links, change),
        present: later?.present ?? stateAfter(change),
        lastRevision: later?.lastRevision ?? revision,
        first: { type, revision, position },
        target: stateBefore(change, page.logMs),
      });
    }
    slice.shrink();
  }
  return slice;
}

/**
 * For each key whose first change after the moment lacks the replaced value, looks for the key's last change before the
 * moment.
 */
async function findPredecessors(plan: RevertPlan, partition: Partition, slice: Slice): Promise<void> {
  const open = new Map([...slice.traces].filter(([, { target }]) => target === undefined));
  const names = [...open.keys()].sort();
  const [lowest, highest] = [names[0], names.at(-1)];
  if (lowest === undefined || highest === undefined) return;
  const range = { key: mapKeyToBytes(lowest), end: keyAfter(mapKeyToBytes(highest)) };
  const newest = [...open.values()].reduce((a, b) => (a.first.revision >= b.first.revision ? a : b));
  for (let before: HistoryPosition | undefined = newest.first.position; before !== undefined && open.size > 0;) {
    const { changes, reach, next } = await plan.page(partition, { ...range, before });
    for (const change of changes) {
      const name = bytesToMapKey(change.key);
      const trace = open.get(name);
      if (trace === undefined || change.revision >= trace.first.revision) continue;
      const isPurged = change.type === 'put' && change.details?.isPurged === true;
      if (!isPurged && isCompleteAfter(reach, name, change.revision))
        slice.set(name, { ...trace, target: stateAfter(change) });
      open.delete(name);
    }
    for (const name of slice.shrink()) open.delete(name);
    before = next;
    if (next !== undefined) continue;
    // If the history has never lost a change, a put without a predecessor created its key.
    for (const [name, trace] of open)
      if (trace.first.type === 'put' && isCompleteAfter(reach, name, 0)) slice.set(name, { ...trace, target: ABSENT });
  }
}

export function isCompleteAfter({ floor, gaps: omissions }: HistoryReach, name: string, revision: Version): boolean {
  return (
    (revision > floor || floor === 0) &&
    !omissions.some((omission) => omission.through > revision && name.startsWith(bytesToMapKey(omission.prefix)))
  );
}

/** Estimates a trace's memory. A target that is still unknown is taken to be as large as the present value. */
function bytesOf(name: string, { links, present, target = present }: Trace): number {
  const linkBytes = LINK_WRITES_BYTES * (links?.length ?? 0);
  return TRACE_BYTES + linkBytes + name.length + (present.value?.length ?? 0) + (target.value?.length ?? 0);
}
