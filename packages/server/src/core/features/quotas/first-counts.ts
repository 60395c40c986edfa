/**
 * Gives each replica a tally for each quota, and counts the keys that are older than the tally. It reads them from a
 * pin of the storage, one page at a time, while flushes add the later changes.
 *
 * State: the counts in progress, which take turns. Invariant: a pin is closed once its count has ended or has become
 * useless.
 */
import type { KeyRange } from '@kvorum/common';
import { encodeUtf8, keysWith, mapKeyToBytes, METADATA_GROUP } from '@kvorum/common';
import type { Use } from '@kvorum/common/internal';
import { addUse, hiddenKinds } from '@kvorum/common/internal';
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { Work } from '../../scheduling/job.ts';
import { Job, readStored, sleep } from '../../scheduling/job.ts';
import { Attachments, OWNER_RECORDS } from '../../state/attachments/attachments.ts';
import type { LiveKeys } from '../../state/key-value/key-table.ts';
import { useIn } from '../../state/usage/growth.ts';
import { countedKeyOf, PageReader, useOf } from '../../state/usage/key-use.ts';
import { PrefixIndex } from '../../state/usage/prefix-index.ts';
import type { Tally } from '../../state/usage/usage-table.ts';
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
  readonly #job: Job;
  readonly #flushing = new Set<GroupReplica>();
  readonly #counts: Count[] = [];

  constructor(host: FeatureHost) {
    this.#host = host;
    this.#job = new Job(host.clock, { run: () => this.#countAll() });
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
    this.#job.stop();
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
    this.#job.start();
  }

  /** The replica's tables; undefined if it is closed, or is getting a replica snapshot. */
  #tablesOf(replica: GroupReplica) {
    const isCurrent = this.#host.replicas.get(replica.group) === replica && !replica.applied.isBeingReplaced;
    return isCurrent ? replica.applied.coordination : undefined;
  }

  /** Pauses after each page for as long as it took, so counting takes at most half of the node's time. */
  *#countAll(): Work {
    const { clock, stateStorage } = this.#host;
    yield* sleep(0);
    while (this.#counts.length > 0) {
      const count = this.#counts[0] as Count;
      const step = () => {
        const startMs = clock.monotonicMs();
        return { hasMore: this.#countPage(count), durationMs: clock.monotonicMs() - startMs };
      };
      const { hasMore, durationMs } = yield* readStored(stateStorage, step);
      this.#counts.shift();
      if (hasMore) this.#counts.push(count);
      else count.pin.close();
      yield* sleep(durationMs);
    }
  }

  /** Returns whether the count goes on. Throws `COLD`, and has then changed nothing. */
  #countPage(count: Count): boolean {
    const { replica, index, ranges } = count;
    if (this.#tablesOf(replica)?.usage.tallies.some((tally) => index.all.includes(tally)) !== true) return false;
    const page = nextPageOf(count);
    for (const [tally, use] of page.uses) addUse(tally, use);
    ranges.splice(0, Infinity, ...page.left);
    for (const tally of index.all) tally.isCounted = ranges.length === 0;
    return ranges.length > 0;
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
