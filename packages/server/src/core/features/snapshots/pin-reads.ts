/** The pending reads of pins. They are always parked, so that a backup holds up a write for one slice at most. */
import type { GroupReply } from '@kvorum/common';
import { isReadReply } from '@kvorum/common';
import { OVER_BUDGET, payloadBytes } from '../../messages/read-budget.ts';
import { readerOfNode } from '../../messages/reader-id.ts';
import type { Waiter } from '../../replication/group-replica.ts';
import type { ReadClaim, ReadSource } from '../../replication/reads/read-scheduler.ts';
import { isRangeQuery } from '../../replication/reads/read-scheduler.ts';
import { refusal } from '../../messages/replies.ts';
import type { Prefetcher } from '../../storage/prefetcher.ts';
import type { SnapshotHost, SnapshotRead } from './snapshot-host.ts';

interface PinRead extends ReadClaim {
  readonly read: () => GroupReply;
  readonly waiter: Waiter;
}

export class PinReads {
  readonly #host: Pick<SnapshotHost, 'self' | 'settings' | 'readScheduler'>;
  readonly #pending = new Set<PinRead>();
  readonly #source: ReadSource<PinRead> = {
    claimOf: (one) => one,
    attempt: (one, prefetcher) => this.#attempt(one, prefetcher),
    refuse: (one, why) => this.#finish(one, why),
  };

  constructor(host: Pick<SnapshotHost, 'self' | 'settings' | 'readScheduler'>) {
    this.#host = host;
  }

  add(query: SnapshotRead['query'], read: () => GroupReply, waiter: Waiter): void {
    const { self, settings, readScheduler } = this.#host;
    const reader = waiter.budget?.reader ?? readerOfNode(self);
    const one = { read, waiter, reader, isRange: isRangeQuery(query), operations: 1 };
    if (this.#pending.size >= settings.limits.pendingReadsPerGroupMax * readScheduler.overdraft(one))
      return waiter.reply(refusal('busy', 'this node has too many pending reads of snapshots; retry later'));
    this.#pending.add(one);
    readScheduler.park(this.#source, one);
  }

  /** Refuses the reads that wait. */
  close(why: GroupReply): void {
    for (const one of this.#pending) this.#finish(one, why);
  }

  #attempt(one: PinRead, prefetcher: Prefetcher): number {
    const { budget } = one.waiter;
    const reply = budget?.hasRoom() === false ? OVER_BUDGET : prefetcher.read(one.read);
    if (reply === undefined) return 0;
    const bytes = isReadReply(reply) ? payloadBytes(reply) : undefined;
    this.#finish(one, bytes !== undefined && budget?.take(bytes) === false ? OVER_BUDGET : reply);
    return bytes ?? 0;
  }

  #finish(one: PinRead, reply: GroupReply): void {
    if (this.#pending.delete(one)) one.waiter.reply(reply);
  }
}
