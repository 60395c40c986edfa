/**
 * The reads of pins that wait for their turn. A turn serves one page, or as many gets as fill one, so that readers hold up neither writes
 * nor heartbeats. A cold read leaves the queue until its data is loaded.
 */
import type { GroupReply } from '@kvorum/common';
import { isReadReply, PAGE_BYTES_MAX } from '@kvorum/common';
import { OVER_BUDGET, payloadBytes } from '../read-budget.ts';
import type { Waiter } from '../replication/group-replica.ts';
import { refusal } from '../replies.ts';
import { Prefetcher } from '../storage/prefetcher.ts';
import type { AppliedStateStorage } from '../storage/storage-ports.ts';
import type { SnapshotHost } from './snapshot-host.ts';

/** What a get costs besides its value. */
const GET_BYTES = 256;

interface PinRead {
  readonly read: () => GroupReply;
  readonly waiter: Waiter;
  readonly prefetcher: Prefetcher;
}

export class ReadTurns {
  readonly #host: Pick<SnapshotHost, 'clock' | 'settings'>;
  readonly #storage: AppliedStateStorage;
  readonly #queue: PinRead[] = [];
  readonly #loading = new Set<PinRead>();
  #isScheduled = false;

  constructor(host: Pick<SnapshotHost, 'clock' | 'settings'>, storage: AppliedStateStorage) {
    this.#host = host;
    this.#storage = storage;
  }

  add(read: () => GroupReply, waiter: Waiter): void {
    if (this.#queue.length + this.#loading.size >= this.#host.settings.limits.pendingReadsPerGroupMax)
      return waiter.reply(refusal('busy', 'this node has too many pending reads of snapshots; retry later'));
    const pinRead: PinRead = { read, waiter, prefetcher: new Prefetcher(this.#storage, () => this.#onLoaded(pinRead)) };
    this.#queue.push(pinRead);
    this.#schedule();
  }

  /** A loaded read goes first, because it holds memory. */
  #onLoaded(pinRead: PinRead): void {
    if (this.#loading.delete(pinRead)) this.#queue.unshift(pinRead);
    this.#schedule();
  }

  /** Refuses the reads that wait. */
  close(why: GroupReply): void {
    for (const { waiter } of [...this.#queue.splice(0), ...this.#loading]) waiter.reply(why);
    this.#loading.clear();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#queue.length === 0) return;
    this.#isScheduled = true;
    this.#host.clock.defer(() => this.#serve());
  }

  #serve(): void {
    for (let bytes = 0; bytes < PAGE_BYTES_MAX; bytes += GET_BYTES) {
      const next = this.#queue.shift();
      if (next === undefined) break;
      const { read, waiter, prefetcher } = next;
      const reply = waiter.budget?.hasRoom() === false ? OVER_BUDGET : prefetcher.read(read);
      if (reply === undefined) {
        this.#loading.add(next);
        continue;
      }
      const size = isReadReply(reply) ? payloadBytes(reply) : undefined;
      waiter.reply(size !== undefined && waiter.budget?.take(size) === false ? OVER_BUDGET : reply);
      // A short page may have read much.
      bytes += reply.type === 'page' ? PAGE_BYTES_MAX : (size ?? 0);
    }
    this.#isScheduled = false;
    this.#schedule();
  }
}
