/**
 * Gives each replica a tally for each quota, and counts the keys that are older than the tally. It reads them from a
 * pin of the storage, one page at a time, while flushes add the later changes.
 *
 * State: the counts in progress, which take turns. Invariant: a pin is closed once its count has ended or has become
 * useless.
 */
import type { CancelTimer, KeyRange } from '@kvorum/common';
import { encodeUtf8, keysWith, mapKeyToBytes, METADATA_GROUP } from '@kvorum/common';
import type { Use } from '@kvorum/common/internal';
import { addUse, hiddenKinds } from '@kvorum/common/internal';
import type { GroupReplica } from '../../replication/group-replica.ts';
import { Attachments, OWNER_RECORDS } from '../../state/attachments/attachments.ts';
import type { LiveKeys } from '../../state/key-value/key-table.ts';
import { useIn } from '../../state/usage/growth.ts';
import { countedKeyOf, PageReader, useOf } from '../../state/usage/key-use.ts';
import { PrefixIndex } from '../../state/usage/prefix-index.ts';
import type { Tally } from '../../state/usage/usage-table.ts';
import { Prefetcher } from '../../storage/prefetcher.ts';
import type { PinnedState } from '../../storage/storage-ports.ts';
import type { FeatureHost } from '../feature-host.ts';

interface Count {
  readonly replica: GroupReplica;
  readonly index: PrefixIndex<Tally>;
  readonly pin: PinnedState;
  readonly keys: LiveKeys;
  /** The ranges that remain to be read. */
  readonly ranges: KeyRange[];
}

/** The hidden keys that a count reads. The attachments are read only for the owner records that count. */
const HIDDEN_RANGES = [OWNER_RECORDS, keysWith(mapKeyToBytes(hiddenKinds.named))];

export class FirstCounts {
  readonly #host: FeatureHost;
  readonly #prefetcher: Prefetcher;
  readonly #flushing = new Set<GroupReplica>();
  readonly #counts: Count[] = [];
  #cancelStep: CancelTimer | undefined;

  constructor(host: FeatureHost) {
    this.#host = host;
    this.#prefetcher = new Prefetcher(host.stateStorage, () => this.#schedule(0));
  }

  get viewNames(): string[] {
    return this.#counts.map(({ replica }) => `the first count of a quota in group ${replica.group}`);
  }

  onHeartbeatRound(): void {
    if (!this.#host.quietRounds.isQuiet) this.#update();
  }

  onLayout(): void {
    if (this.#host.layout().quotas !== undefined) this.#update();
  }

  /** Brings the tallies of all replicas in line with the layout. */
  #update(): void {
    const { quotas = [] } = this.#host.layout();
    for (const replica of this.#host.replicas.values()) {
      const tallies = replica.applied.coordination?.usage.tallies;
      if (tallies === undefined || replica.group === METADATA_GROUP || this.#flushing.has(replica)) continue;
      if (tallies.length === quotas.length && tallies.every(({ prefix }, at) => prefix === quotas[at]?.prefix))
        continue;
      this.#flushing.add(replica);
      this.#host.flusher.flushAll(() => this.#begin(replica), replica.group);
    }
  }

  stop(): void {
    this.#cancelStep?.();
    for (const { pin } of this.#counts.splice(0)) pin.close();
  }

  #begin(replica: GroupReplica): void {
    this.#flushing.delete(replica);
    const tables = this.#tablesOf(replica);
    const { quotas = [] } = this.#host.layout();
    const tallies = tables?.usage.track(quotas.map(({ prefix }) => prefix)) ?? [];
    const pin = tallies.length === 0 ? undefined : this.#host.stateStorage.pin?.(replica.group);
    if (tables === undefined || pin === undefined) return;
    const index = new PrefixIndex(tallies);
    const outermost = tallies.map(({ prefix }) => encodeUtf8(prefix)).filter((key) => index.covering(key).length === 1);
    const ranges = [...HIDDEN_RANGES, ...outermost.map(keysWith)];
    this.#counts.push({ replica, index, pin, keys: tables.keys.storedKeys(pin), ranges });
    this.#schedule(0);
  }

  /** The replica's tables; undefined if it is closed, or is getting a replica snapshot. */
  #tablesOf(replica: GroupReplica) {
    const isCurrent = this.#host.replicas.get(replica.group) === replica && !replica.applied.isBeingReplaced;
    return isCurrent ? replica.applied.coordination : undefined;
  }

  #schedule(delayMs: number): void {
    if (this.#counts.length > 0) this.#cancelStep ??= this.#host.clock.setTimer(delayMs, () => this.#step());
  }

  #step(): void {
    this.#cancelStep = undefined;
    const startMs = this.#host.clock.monotonicMs();
    const count = this.#counts[0] as Count;
    const { replica, index, ranges } = count;
    const isWanted = this.#tablesOf(replica)?.usage.tallies.some((tally) => index.all.includes(tally)) === true;
    if (isWanted) {
      const page = this.#prefetcher.read(() => nextPageOf(count));
      if (page === undefined) return;
      for (const [tally, use] of page.uses) addUse(tally, use);
      ranges.splice(0, Infinity, ...page.left);
      for (const tally of index.all) tally.isCounted = ranges.length === 0;
    }
    this.#counts.shift();
    if (isWanted && ranges.length > 0) this.#counts.push(count);
    else count.pin.close();
    // Counting takes at most half of the node's time.
    this.#schedule(this.#host.clock.monotonicMs() - startMs);
  }
}

function nextPageOf({ keys, index, ranges }: Count): { uses: Map<Tally, Use>; left: KeyRange[] } {
  const [uses, left] = [new Map<Tally, Use>(), [...ranges]];
  const valueOf = (key: Uint8Array) => keys.get(key)?.value;
  for (const page = new PageReader(keys); left.length > 0 && !page.isSpent;) {
    const attached: KeyRange[] = [];
    const rest = page.read(left.pop() as KeyRange, (key, value) => {
      const owned = Attachments.ofOwnerRecord(key);
      const tallies = index.covering(owned === undefined ? countedKeyOf(key, valueOf) : value);
      for (const tally of tallies) addUse(useIn(uses, tally), useOf(key, value.length));
      if (owned !== undefined && tallies.length > 0) attached.push(owned.range);
    });
    if (rest !== undefined) left.push(rest);
    left.push(...attached);
  }
  return { uses, left };
}
