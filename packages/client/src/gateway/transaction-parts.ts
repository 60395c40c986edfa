/**
 * The reads and the commit of an optimistic transaction, for a gateway that decides itself what to batch and when to
 * retry. Stateless.
 */
import type {
  AtomicCommand,
  GroupId,
  KeyRange,
  Layout,
  Page,
  ScanDetail,
  TransactionCheck,
  TransactionOperation,
  Version,
} from '@kvorum/common';
import { KvorumError, NO_KEY } from '@kvorum/common';
import type { HistoryReach } from '@kvorum/common/internal';
import { NEVER, READ_HISTORY_POLICY } from '@kvorum/common/internal';
import type { WriteFilter } from '../core/data-path/deadlines.ts';
import type { KeyStep, LargeOutcome } from '../core/procedures/large-transaction.ts';
import type { PinnedRead } from '../core/procedures/read-host.ts';
import { readHost } from '../core/procedures/read-host.ts';
import { Reservation } from '../core/procedures/reservation.ts';
import type { KeyRead, ReadHost } from '../core/procedures/snapshot-read.ts';
import { readSnapshot, steadyBetween } from '../core/procedures/snapshot-read.ts';
import { extensionCheck, formOf } from '../core/procedures/transaction-form.ts';
import { awaiting } from '../calls/boundary/bridge.ts';
import type { Client } from '../client/client.ts';
import type { ClientContext } from '../calls/context.ts';
import { refreshLayout } from '../calls/current-layout.ts';
import type { CallOptions } from '../calls/key-value.ts';
import type { Lease } from '../coordination/leases/leases.ts';
import type { NetworkClient } from '../client/network-client.ts';
import { sourceOf } from '../keys/reads/range-reads.ts';
import { PageStore } from '../attachments/page-store.ts';
import { filterOf } from '../history/read-history.ts';
import { unexpected } from '../calls/boundary/results.ts';
import type { Scanned } from '../keys/reads/scan.ts';
import { countWithTtls } from '../keys/reads/scan.ts';
import { runReads } from '../keys/reads/snapshot-reads.ts';
import { readVersions } from '../keys/reads/versions.ts';
import type { Verdict } from '../keys/writes/commit.ts';
import { atomicCommand, commit } from '../keys/writes/commit.ts';
import { commitLarge } from '../keys/writes/commit-large.ts';
import { reserve } from '../records/transactions/reserve.ts';
import { OpenWatch } from '../coordination/watch/open-watch.ts';
import type { Watch, WatchStartOptions } from '../coordination/watch/watch.ts';
import { wholeScope } from '../calls/client-scope.ts';
import { Partition } from '../partitions/partition.ts';
import { inOneLayout } from '../partitions/walk.ts';

export interface RecordRead extends KeyRead {
  /** Undefined if the key never expires, or if its TTL was not read. */
  readonly expiresInMs?: number | undefined;
  /** The deadline of the TTL as a Unix time, if the key stores it. */
  readonly unixMs?: number | undefined;
}

const NO_OPTIONS = {};

/** Returns the transaction parts of a client that `createClientOver` has created. */
export function transactionPartsOf(client: Client): TransactionParts {
  return new TransactionParts(client as NetworkClient);
}

export class TransactionParts {
  readonly #client: NetworkClient;
  readonly #context: ClientContext;

  constructor(client: NetworkClient) {
    this.#client = client;
    this.#context = client.context();
  }

  get pages(): PageStore {
    return new PageStore(this.#context, NO_OPTIONS);
  }

  /** A read without the TTL is cheaper, because the client sends such reads in blocks. */
  read(key: Uint8Array, withTtl: boolean, reservation?: Reservation): Promise<RecordRead> {
    const plain = { type: withTtl ? 'record' : 'get', key } as const;
    const query = reservation?.within(plain) ?? plain;
    return this.#context.call(
      () => query,
      NO_OPTIONS,
      (reply, served) => {
        if (reply.type !== 'value' && reply.type !== 'record') throw unexpected(reply);
        const record = reply.type === 'record' ? reply : undefined;
        return {
          key,
          found: reply.found,
          expiresInMs: record?.expiresInMs,
          unixMs: record?.unixMs,
          group: served.group,
          served,
        };
      },
    );
  }

  /**
   * Repeats `readAll` until its results are those of one instant. If the keys keep changing, it pauses the writers or
   * rejects with `conflict`.
   */
  async snapshot(
    keys: readonly Uint8Array[],
    readAll: (keys: readonly Uint8Array[]) => Promise<RecordRead[]>,
    { withTtl, mayPause }: { readonly withTtl: boolean; readonly mayPause: boolean },
  ): Promise<RecordRead[]> {
    const usual = readHost(this.#context.core, withTtl);
    const host: ReadHost = {
      ...usual,
      read: (each) => awaiting(() => readAll(each)),
      *pin() {
        if (!mayPause) throw new KvorumError('conflict', 'the keys keep changing');
        return yield* usual.pin();
      },
    };
    const reads: (RecordRead & PinnedRead)[] = await runReads(this.#context, readSnapshot(host, keys), NO_OPTIONS);
    // A cluster snapshot records neither the time that a lease has left, nor a Unix time.
    for (const [place, read] of reads.entries()) {
      const lacksUnixTime = withTtl && read.expiresInMs !== undefined && !('unixMs' in read);
      if (read.lease === undefined && !lacksUnixTime) continue;
      const { found, expiresInMs, unixMs } = await this.read(read.key, true);
      if (read.lease !== undefined) reads[place] = { ...read, expiresInMs };
      else if (found?.version === read.found?.version) reads[place] = { ...read, unixMs };
    }
    return reads;
  }

  /** Whether each key certainly stayed the same from its read in `before` to that in `after`. */
  async areSteady(before: readonly KeyRead[], after: readonly KeyRead[]): Promise<boolean> {
    const steps = steadyBetween(readHost(this.#context.core), before, after);
    const steady = await runReads(this.#context, steps, NO_OPTIONS);
    return steady.every(Boolean);
  }

  /** One partition's entries in a range. */
  scanIn(partition: Partition, range: KeyRange, detail: ScanDetail, limit?: number): AsyncGenerator<Scanned, void> {
    return this.pages.scanIn(partition, range, detail, limit);
  }

  /** Counts one partition's keys in a range, page by page and with a summary of the TTLs. */
  async *countWithTtlsIn(partition: Partition, range: KeyRange): AsyncIterable<Page> {
    const { ask } = await sourceOf(this.#context, NO_OPTIONS);
    yield* countWithTtls(partition, ask, range);
  }

  /** The current versions of ascending keys that have few others between them; undefined for an absent key. */
  versions(keys: readonly Uint8Array[]): Promise<(Version | undefined)[]> {
    return readVersions(this.#context, keys);
  }

  /** Watches a prefix only in the group of the key `beside`. */
  watchBeside(prefix: Uint8Array, beside: Uint8Array): Watch {
    return new OpenWatch(wholeScope(this.#context), { prefix }, { beside });
  }

  /** Follows the expiry feed of all partitions. The caller must close the watch at a reset, which loads all keys. */
  watchExpiries(options: Omit<WatchStartOptions, 'start'>): Watch {
    return new OpenWatch(wholeScope(this.#context), { ...options, prefix: NO_KEY }, { isExpiryFeed: true });
  }

  /** Like `Client.lease`, with a chosen home group. */
  leaseIn(home: GroupId, ttlMs: number): Promise<Lease> {
    return this.#client.leaseIn(home, ttlMs);
  }

  async historyReach(partition: Partition): Promise<HistoryReach> {
    const filter = filterOf({ start: NO_KEY, end: undefined }, 1, NEVER);
    const query = { ...filter, before: undefined, isDetailed: true } as const;
    const reply = await partition.ask(this.#context, query, 'history', NO_OPTIONS);
    if (reply.reach === undefined) throw unexpected(reply);
    return reply.reach;
  }

  /**
   * The prefixes of `--keep-previous`, from the partition with this number modulo their count. Needs the role admin.
   */
  async keptPrefixes(partition: number, timeoutMs: number): Promise<readonly Uint8Array[]> {
    const result = await inOneLayout(this.#context, { timeoutMs }, (layout) => {
      const all = Partition.all(layout);
      const asked = all[partition % all.length] as Partition;
      return asked.ask(this.#context, READ_HISTORY_POLICY, 'history-policy', { timeoutMs });
    });
    return result.prefixes;
  }

  /** Returns the newest layout that a majority of the nodes has. */
  async refreshLayout(options: CallOptions): Promise<Layout> {
    return refreshLayout(this.#context, await this.#context.ready(options), options);
  }

  /** Calls `ClientCore.awaitOutcomes`, which applies to all calls of the client. */
  awaitOutcomes(waitMs: number): void {
    this.#context.core.awaitOutcomes(waitMs);
  }

  /** Makes every later write of the client get a version above `revision`. */
  goBeyond(revision: Version): void {
    this.#context.core.goBeyond(revision);
  }

  stopAwaiting(matches: WriteFilter): void {
    this.#context.core.stopAwaiting(matches);
  }

  newReservation(): Reservation {
    return new Reservation(this.#context, this.#context.core);
  }

  reserve(reservation: Reservation, timeoutMs: number, onAnswer: () => void): Promise<void> {
    return reserve(this.#context, reservation, timeoutMs, onAnswer);
  }

  widen(reservation: Reservation, keys: readonly Uint8Array[]): Promise<void> {
    return runReads(this.#context, reservation.widen(keys), NO_OPTIONS);
  }

  /** Commits in the multi-part form. */
  commitLarge(steps: Iterable<KeyStep>): Promise<LargeOutcome> {
    return commitLarge(this.#context, steps, NO_OPTIONS);
  }

  /** Commits in the ordinary or the extended form. Rejects with `too-large` if neither holds the steps. */
  async commit(
    checks: readonly TransactionCheck[],
    operations: readonly TransactionOperation[],
    reservation: Reservation,
    yields = false,
  ): Promise<Verdict> {
    const plain = atomicCommand(checks, operations, NO_OPTIONS);
    const command = reservation.within(formOf(checks, operations) === 'ordinary' ? plain : await this.#extend(plain));
    const verdict = await commit(
      this.#context,
      yields ? reservation.yielding(command) : command,
      NO_OPTIONS,
      (each) => each,
    );
    reservation.onCommit(command);
    return verdict;
  }

  /** Gives the command the extended form. */
  async #extend(command: AtomicCommand): Promise<AtomicCommand> {
    const context = this.#context;
    const layout = await context.ready(NO_OPTIONS);
    const check = extensionCheck((command.operations[0] ?? command).key, layout, context.random);
    return atomicCommand([...command.checks, check], command.operations, NO_OPTIONS);
  }
}
