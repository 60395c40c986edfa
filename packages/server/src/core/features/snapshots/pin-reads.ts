/** The pending reads of pins. They are always parked, so that a backup holds up a write for one slice at most. */
import type { GroupReply, ReadReply } from '@kvorum/common';
import { isReadReply } from '@kvorum/common';
import { OVER_BUDGET, payloadBytes } from '../../messages/read-budget.ts';
import { readerOfNode } from '../../messages/reader-id.ts';
import type { Waiter } from '../../replication/group-replica.ts';
import { continueRun } from '../../scheduling/page-runs.ts';
import type { ReadClaim, ReadSource } from '../../scheduling/read-scheduler.ts';
import { isRangeQuery } from '../../scheduling/read-scheduler.ts';
import { refusal } from '../../messages/replies.ts';
import type { Prefetcher } from '../../storage/prefetcher.ts';
import type { SnapshotHost, SnapshotRead } from './snapshot-host.ts';

interface PinRead extends ReadClaim {
  readonly query: SnapshotRead['query'];
  readonly read: (query: SnapshotRead['query']) => GroupReply;
  readonly waiter: Waiter;
}

type Host = Pick<SnapshotHost, 'self' | 'clock' | 'settings' | 'readScheduler'>;

export class PinReads {
  readonly #host: Host;
  readonly #pending = new Set<PinRead>();
  readonly #source: ReadSource<PinRead> = {
    claimOf: (one) => one,
    attempt: (one, prefetcher) => this.#attempt(one, prefetcher),
    refuse: (one, why) => this.#finish(one, why),
  };

  constructor(host: Host) {
    this.#host = host;
  }

  add(query: SnapshotRead['query'], read: PinRead['read'], waiter: Waiter): void {
    const { self, settings, readScheduler } = this.#host;
    const reader = waiter.budget?.reader ?? readerOfNode(self);
    const one = { query, read, waiter, reader, isRange: isRangeQuery(query), operations: 1 };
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
    const { query, read, waiter } = one;
    const reply = waiter.budget?.hasRoom() === false ? OVER_BUDGET : prefetcher.read(() => read(query));
    if (reply === undefined) return 0;
    if (!isReadReply(reply)) {
      this.#finish(one, reply);
      return 0;
    }
    const done = (whole: ReadReply): void =>
      this.#finish(one, waiter.budget?.take(payloadBytes(whole)) === false ? OVER_BUDGET : whole);
    if (!continueRun(this.#host, query, reply, { claim: one, read, done })) done(reply);
    return payloadBytes(reply);
  }

  #finish(one: PinRead, reply: GroupReply): void {
    if (this.#pending.delete(one)) one.waiter.reply(reply);
  }
}
