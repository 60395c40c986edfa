/**
 * Finds a starting point for the subscriptions that are queued or slow to start, when writes wait for them at the write
 * gate. One linearizable read serves all that were created before it: its revision covers every earlier write, and none
 * that waits at the gate.
 *
 * State: the read in flight of each group.
 */
import type { GroupId } from '@kvorum/common';
import { KvorumError, NO_KEY } from '@kvorum/common';
import type { Subscription } from './subscription.ts';
import type { WatchHost } from './watch-host.ts';

export class StartingPoints {
  readonly #host: WatchHost;
  readonly #reading = new Set<GroupId>();

  constructor(host: WatchHost) {
    this.#host = host;
  }

  /** Does nothing while a read of the group is in flight. A failure is ignored, because the caller repeats the call. */
  find(group: GroupId, subscriptions: Iterable<Subscription>): void {
    if (this.#reading.has(group)) return;
    // Newest first: the writes wait for the oldest, and are then retried only once.
    const waiting = [...subscriptions].filter((each) => each.awaitsStart(group)).reverse();
    const target = waiting[this.#host.random.nextUint32() % waiting.length]?.target;
    if (target === undefined || target.type === 'lock') return;
    // A token that may watch a key may also read there. The range is empty, so that no intent delays the read.
    const key = target.type === 'key' ? target.key : target.type === 'range' ? target.start : NO_KEY;
    const query = { type: 'scan', key, end: key, reverse: false, detail: 'keys', keysMax: 1 } as const;
    this.#reading.add(group);
    this.#host.read(group, query, (page) => {
      this.#reading.delete(group);
      if (!(page instanceof KvorumError)) for (const each of waiting) each.startAt(group, page.revision);
    });
  }
}
