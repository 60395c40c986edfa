/**
 * The engine of one watch. It merges a subscription's changes and the loaded state into one queue, which the consumer
 * drains at its own pace.
 *
 * State: the buffer; the journal, which is at the last buffered item; the trail after the last item taken.
 *
 * Invariants:
 * 1. A watch that resumes from an item's cursor delivers exactly what would have followed that item, also within a
 *    revision or a state.
 * 2. The changes of a revision, and those of a large transaction, are adjacent in the buffer.
 * 3. A reset concerns all groups, and is followed by their whole state and `synced`.
 * 4. A full buffer pauses the subscription and the loader.
 * 5. A cursor that lacks a group's starting point resumes with a reset. To make that rare, items are withheld until
 *    every group has started, or the buffer is full, or the watch is stale.
 * 6. The positions in a cursor of another cluster are never used. The watch resets if this cluster was restored, and
 *    fails otherwise.
 * 7. The watch resets if a split has changed its set of groups, since it was opened or since its cursor was made.
 */
import type { Change, GroupId, Layout, PageEntry, Version, WatchStart } from '@kvorum/common';
import { FENCE_REVISION_JUMP, KvorumError } from '@kvorum/common';
import { checkInvariant, countsOf, layoutAfter } from '@kvorum/common/internal';
import type { Cursor, Load } from './cursor.ts';
import type { ResetReason } from './followed-group.ts';
import type { Delivery, DelayBudget } from './delayed-changes.ts';
import { DelayedChanges } from './delayed-changes.ts';
import { Journal } from './journal.ts';
import type { KeySelection } from './key-selection.ts';
import { groupsOf, rangeOf } from './key-selection.ts';
import type { SubscriptionHandle } from './shared-subscriptions.ts';
import { StateLoader } from './state-loader.ts';
import type { ChangeListener } from './subscription.ts';
import type { WatchItem, WatchStatus } from './watch-buffer.ts';
import { WatchBuffer } from './watch-buffer.ts';
import type { WatchHost } from './watch-host.ts';

export interface WatchSpec {
  readonly keys: KeySelection;
  readonly start: 'now' | 'state' | Cursor;
}

export interface WatcherListener {
  /** Every group has a starting point, and has accepted it or waits for the consumer. Called at most once. */
  onReady(): void;
  /** `take` has items. */
  onItems(): void;
  /** The watch has ended. The items that were buffered before can still be taken. */
  onError(error: KvorumError): void;
}

export interface WatcherOwner {
  subscribe(keys: KeySelection, starts: readonly WatchStart[], listener: ChangeListener): SubscriptionHandle;
  /** @internal */
  readonly delayBudget: DelayBudget;
  readonly read: WatchHost['read'];
  onReady(): void;
  /** Delays the client's writes to a group until the returned function is called. */
  delayWrites(group: GroupId): () => void;
  onClosed(): void;
}

const EMPTY = new Uint8Array(0);
const OTHER_PARTITIONS = 'names other partitions than those of the watched keys';

export class Watcher {
  readonly #owner: WatcherOwner;
  readonly #spec: WatchSpec;
  readonly #listener: WatcherListener;
  readonly #buffer: WatchBuffer;
  readonly #delayed: DelayedChanges;
  readonly #loader: StateLoader;
  /** The groups without a starting point, with the function that releases their writes. */
  readonly #unstarted = new Map<GroupId, (() => void) | undefined>();
  /** The groups that have not reported progress yet; undefined once the watch is ready. */
  #unaccepted: Set<GroupId> | undefined = new Set();
  /** The groups whose state is not exact yet. */
  readonly #loading = new Set<GroupId>();
  /** The groups whose position is within a revision. */
  readonly #skipping = new Set<GroupId>();
  #subscription: SubscriptionHandle | undefined;
  #journal: Journal;
  /** Where a reset starts: no position in any of the watched groups. */
  #blank = unstarted('', [], true);
  /** The cluster of a foreign cursor, until a starting point shows whether this cluster was restored. */
  #foreignCluster: string | undefined;
  /** The consumer's position: that of the last item taken, or of the journal when the buffer was last empty. */
  #taken: Pick<WatchItem, 'trail'>;
  #isWithholding: boolean;
  #isStale = false;
  #isClosed = false;

  constructor(host: WatchHost, owner: WatcherOwner, spec: WatchSpec, listener: WatcherListener) {
    this.#owner = owner;
    this.#spec = spec;
    this.#listener = listener;
    this.#journal = new Journal(
      typeof spec.start === 'string' ? unstarted('', [], spec.start === 'state') : spec.start,
    );
    this.#taken = { trail: this.#journal.trail };
    this.#isWithholding = spec.start === 'now';
    this.#buffer = new WatchBuffer(host.timings.watchBufferBytes);
    this.#delayed = new DelayedChanges(owner.delayBudget);
    this.#loader = new StateLoader(host, rangeOf(spec.keys), {
      read: owner.read,
      isFull: () => this.#buffer.isFull,
      onPage: (group, entries, load) => this.#onPage(group, entries, load),
      onError: (error) => this.fail(error),
    });
  }

  /** The position after the last item taken. Undefined while no starting point is known. */
  get cursor(): Cursor | undefined {
    const { cursor } = this.#taken.trail;
    if (cursor.groups.length === 0) return typeof this.#spec.start === 'string' ? undefined : cursor;
    return cursor.isLoading || cursor.groups.some(({ revision }) => revision !== undefined) ? cursor : undefined;
  }

  /** True if `take` would return an item. */
  get hasItems(): boolean {
    return !this.#isWithholding && !this.#buffer.isEmpty;
  }

  /** The approximate memory of the changes that are delayed or not yet taken. @internal */
  get bufferedBytes(): number {
    return this.#delayed.bytes + this.#buffer.bytes;
  }

  /** Called when the layout is known. */
  begin(layout: Layout): void {
    const { keys, start } = this.#spec;
    const groups = groupsOf(keys, layout);
    const { cursor } = this.#journal.trail;
    // A cursor from before the first layout names no cluster and no group.
    const first = cursor.groups.length === 0 ? unstarted(layout.clusterId, groups, cursor.isLoading) : cursor;
    this.#blank = unstarted(layout.clusterId, groups, true);
    this.#unaccepted = new Set(groups);
    if (first.clusterId !== layout.clusterId) {
      this.#foreignCluster = first.clusterId;
      for (const group of groups) this.#unstarted.set(group, undefined);
    } else if (hasGroups(first, groups)) {
      this.#startFrom(first);
      this.#taken = { trail: this.#journal.trail };
      const [missed] = this.#unstarted.keys();
      if (typeof start !== 'string' && !start.isLoading && missed !== undefined) this.#reset(missed, 'compacted');
    } else if (precedesSplit(first, keys, layout)) this.#reset(firstGroupOf(first), 'split');
    else if (first.groups.some(({ group }) => group >= layout.groups.length)) return this.#awaitSplit(groups);
    else return this.#refuseCursor(OTHER_PARTITIONS);
    for (const group of this.#unstarted.keys()) this.#unstarted.set(group, this.#owner.delayWrites(group));
    this.#follow(groups);
  }

  take(): WatchItem | undefined {
    if (this.#isWithholding) return undefined;
    const wasFull = this.#buffer.isFull;
    const item = this.#buffer.take();
    if (item !== undefined) this.#taken = this.#buffer.isEmpty ? { trail: this.#journal.trail } : item;
    if (wasFull && !this.#buffer.isFull) {
      this.#subscription?.resume();
      this.#loader.proceed();
    }
    return item;
  }

  /** Reports that the watch is stale. An empty `groups` means that the layout itself is overdue. */
  onStale(groups: readonly GroupId[], ageMs: number): void {
    if (this.#isStale) return;
    this.#isStale = true;
    this.#pushStatus({ type: 'stale', groups, ageMs });
    this.#publish();
  }

  fail(error: KvorumError): void {
    if (this.#isClosed) return;
    this.#stop();
    this.#listener.onError(error);
  }

  close(): void {
    this.#buffer.clear();
    if (!this.#isClosed) this.#stop();
  }

  #follow(groups: readonly GroupId[]): void {
    const starts = groups.map((group) => ({
      group,
      from: this.#unstarted.has(group) ? undefined : this.#journal.positionOf(group).revision,
    }));
    this.#subscribe(starts, {
      onProgress: (group, from, to, changes, largeCommits) =>
        this.#onProgress(group, { from, to, changes, largeCommits }),
      onStart: (group, revision) => this.#start(group, revision),
      hasBacklog: () => !this.#buffer.isEmpty || !this.#delayed.isEmpty,
      onReset: (group, reason) => {
        this.#reset(group, reason);
        this.#publish();
      },
      onSplit: (layout) => this.#onSplit(layout),
    });
  }

  /**
   * Handles a cursor with groups that the layout lacks. Either the layout is stale, and the members say so, or they
   * serve every group, and the cursor is wrong.
   */
  #awaitSplit(groups: readonly GroupId[]): void {
    const unserved = new Set(groups);
    const starts = groups.map((group) => ({ group, from: undefined }));
    this.#subscribe(starts, {
      onProgress: (group) => {
        unserved.delete(group);
        if (unserved.size === 0) this.#refuseCursor(OTHER_PARTITIONS);
      },
      onReset: () => undefined,
      onSplit: (layout) => this.begin(layout),
    });
  }

  /** Replaces the subscription. */
  #subscribe(starts: readonly WatchStart[], listener: Omit<ChangeListener, 'onError'>): void {
    this.#subscription?.close();
    this.#subscription = this.#owner.subscribe(this.#spec.keys, starts, {
      ...listener,
      onStale: (stale, ageMs) => this.onStale(stale, ageMs),
      onResumed: () => this.#onResumed(),
      onError: (error) => this.fail(error),
    });
    // A new subscription knows nothing of the earlier wait.
    if (this.#isStale) this.#subscription.markStale();
    this.#publish();
  }

  #onSplit(layout: Layout): void {
    const former = this.#blank;
    const groups = groupsOf(this.#spec.keys, layout);
    if (hasGroups(former, groups)) return;
    // The state that follows the reset covers the writes that have waited.
    const releases = [...this.#unstarted.values()];
    this.#unstarted.clear();
    this.#loading.clear();
    this.#blank = unstarted(layout.clusterId, groups, true);
    this.#unaccepted &&= new Set(groups);
    this.#reset(firstGroupOf(former), 'split');
    this.#follow(groups);
    for (const releaseWrites of releases) releaseWrites?.();
  }

  #refuseCursor(problem: string): void {
    this.fail(new KvorumError('bad-cursor', `the cursor ${problem}; start a new watch without a cursor`));
  }

  #stop(): void {
    this.#isClosed = true;
    this.#isWithholding = false;
    this.#subscription?.close();
    this.#delayed.clear();
    this.#loader.clear();
    for (const releaseWrites of this.#unstarted.values()) releaseWrites?.();
    this.#owner.onClosed();
  }

  #startFrom(cursor: Cursor): void {
    this.#journal = new Journal(cursor);
    this.#skipping.clear();
    for (const { group, revision, skip } of cursor.groups) {
      if (skip > 0) this.#skipping.add(group);
      if (revision === undefined && !this.#unstarted.has(group)) this.#unstarted.set(group, undefined);
      if (cursor.isLoading) this.#loading.add(group);
    }
  }

  #reset(group: GroupId, reason: ResetReason): void {
    this.#foreignCluster = undefined;
    this.#delayed.clear();
    this.#loader.clear();
    this.#startFrom(this.#blank);
    this.#pushStatus({ type: 'reset', group, reason });
  }

  #onResumed(): void {
    this.#isStale = false;
    this.#pushStatus({ type: 'resumed' });
    this.#publish();
  }

  #onProgress(group: GroupId, arrived: Delivery): void {
    if (this.#unstarted.has(group)) this.#start(group, arrived.from);
    if (this.#isClosed) return;
    this.#unaccepted?.delete(group);
    const delivery = this.#delayed.pass(group, arrived);
    const { from, to, changes } = delivery;
    if (to > from) this.#pushChanges(group, delivery);
    if (this.#loading.has(group)) {
      const { load } = this.#journal.positionOf(group);
      this.#loader.onChanges(group, changes);
      if (load !== undefined) this.#loader.start(group, load);
      this.#checkSynced(group);
    } else if (to === from && this.#unaccepted === undefined && !this.#isWithholding) return;
    this.#publish();
  }

  #start(group: GroupId, revision: Version): void {
    if (this.#foreignCluster !== undefined) {
      // Only the fence of a restore or a recovery raises a revision this far.
      if (revision < FENCE_REVISION_JUMP) {
        const own = `cluster ${this.#blank.clusterId}, into which no backup has been restored`;
        return this.#refuseCursor(`belongs to cluster ${this.#foreignCluster}, but this is ${own}`);
      }
      this.#reset(group, 'recovered');
    }
    const releaseWrites = this.#unstarted.get(group);
    this.#journal.start(group, revision);
    this.#unstarted.delete(group);
    releaseWrites?.();
  }

  #pushChanges(group: GroupId, { from, to, changes, largeCommits }: Delivery): void {
    const { revision, skip, load } = this.#journal.positionOf(group);
    checkInvariant(from === revision, 'a watch continues where its cursor ends');
    let next = 0;
    while (next < skip && changes[next]?.revision === from + 1) next += 1;
    const before = this.#journal.trail;
    const isCommon = this.#loading.size === 0 && this.#skipping.size === 0 && this.#delayed.isEmpty;
    if (skip > 0) this.#skipping.delete(group);
    this.#buffer.push({
      type: 'run',
      group,
      changes,
      largeCommits,
      isState: false,
      isCommon,
      before,
      revision: to,
      skip: 0,
      load,
      next,
    });
    this.#journal.advance(group, to, 0, load);
  }

  #onPage(group: GroupId, entries: readonly PageEntry[], load: Load): void {
    const { revision = load.base, skip } = this.#journal.positionOf(group);
    const changes = entries.map(({ key, version, value = EMPTY }): Change => ({
      type: 'put',
      revision: version,
      key,
      value,
    }));
    const before = this.#journal.trail;
    this.#buffer.push({
      type: 'run',
      group,
      changes,
      largeCommits: undefined,
      isState: true,
      isCommon: false,
      before,
      revision,
      skip,
      load,
      next: 0,
    });
    this.#journal.advance(group, revision, skip, load);
    this.#checkSynced(group);
    // The remaining groups would otherwise wait for their next periodic progress report.
    if (this.#loader.isIdle && this.#unstarted.size === 0) this.#subscription?.requestProgress(this.#loading);
    this.#publish();
  }

  #checkSynced(group: GroupId): void {
    const { revision = 0, skip, load } = this.#journal.positionOf(group);
    if (skip > 0 || (load !== undefined && (load.next !== undefined || revision < load.until))) return;
    if (!this.#loading.delete(group) || this.#loading.size > 0) return;
    const { clusterId, groups } = this.#journal.trail.cursor;
    this.#startFrom({ clusterId, isLoading: false, groups: groups.map((each) => ({ ...each, load: undefined })) });
    this.#pushStatus({ type: 'synced' });
  }

  #pushStatus(status: WatchStatus): void {
    this.#buffer.push({ ...status, trail: this.#journal.trail });
  }

  /** Ends each step: applies flow control, then calls the listener, which may take items or close the watch. */
  #publish(): void {
    if (this.#isClosed) return;
    const { isEmpty, isFull } = this.#buffer;
    if (isEmpty) this.#taken = { trail: this.#journal.trail };
    if (isFull) this.#subscription?.pause();
    const hasStarted = this.#unstarted.size === 0 && this.#subscription !== undefined;
    this.#isWithholding &&= !hasStarted && !isFull && !this.#isStale;
    if (this.#unaccepted !== undefined && hasStarted && (this.#unaccepted.size === 0 || isFull)) {
      this.#unaccepted = undefined;
      this.#owner.onReady();
      this.#listener.onReady();
    }
    if (!isEmpty && !this.#isWithholding) this.#listener.onItems();
  }
}

function unstarted(clusterId: string, groups: readonly GroupId[], isLoading: boolean): Cursor {
  return {
    clusterId,
    isLoading,
    groups: groups.map((group) => ({ group, revision: undefined, skip: 0, load: undefined })),
  };
}

function firstGroupOf({ groups }: Cursor): GroupId {
  return groups[0]?.group ?? 0;
}

/** Whether the cursor has the groups that held the keys under an earlier count of partitions. */
function precedesSplit(cursor: Cursor, keys: KeySelection, layout: Layout): boolean {
  return countsOf(layout).some((_, splits) => hasGroups(cursor, groupsOf(keys, layoutAfter(layout, splits))));
}

function hasGroups(cursor: Cursor, groups: readonly GroupId[]): boolean {
  return cursor.groups.length === groups.length && cursor.groups.every(({ group }, at) => group === groups[at]);
}
