/**
 * The watches that have something to send. Connections take turns, and so do the watches of a connection.
 *
 * State: the ready watches by connection, and the connections that are congested. Invariants: a turn stops once it has
 * spent its budget; a congested connection is sent nothing, and costs nothing until `retryCongested`.
 */
import type { Turn } from './subscription.ts';
import type { Watch, WatchLink } from './watch.ts';

/** A connection yields to the next one after one such share of a turn's budget. */
const LINK_SHARES = 8;

export class SendQueue {
  readonly #watches = new Map<WatchLink, Set<Watch>>();
  /** Each connection of `#watches` is in one of these. */
  readonly #open = new Set<WatchLink>();
  readonly #congested = new Set<WatchLink>();

  get hasWork(): boolean {
    return this.#open.size > 0;
  }

  get hasCongested(): boolean {
    return this.#congested.size > 0;
  }

  add(watch: Watch): void {
    const watches = this.#watches.get(watch.link);
    if (watches !== undefined) {
      watches.add(watch);
      return;
    }
    this.#watches.set(watch.link, new Set([watch]));
    this.#open.add(watch.link);
  }

  delete(watch: Watch): void {
    const watches = this.#watches.get(watch.link);
    if (watches?.delete(watch) !== true || watches.size > 0) return;
    this.#watches.delete(watch.link);
    this.#open.delete(watch.link);
    this.#congested.delete(watch.link);
  }

  retryCongested(): void {
    for (const link of this.#congested) {
      if (!link.hasRoomToPush) continue;
      this.#congested.delete(link);
      this.#open.add(link);
    }
  }

  /** Returns true if a connection became congested. One that is added again is visited again, after the others. */
  serve(turn: Turn, costMax: number): boolean {
    const congested = this.#congested.size;
    for (const link of this.#open) {
      if (turn.cost >= costMax) break;
      this.#open.delete(link);
      this.#serveLink(link, turn, Math.min(costMax, turn.cost + costMax / LINK_SHARES));
    }
    return this.#congested.size > congested;
  }

  #serveLink(link: WatchLink, turn: Turn, costMax: number): void {
    const watches = this.#watches.get(link) as Set<Watch>;
    for (const watch of watches) {
      if (turn.cost >= costMax || !link.hasRoomToPush) break;
      watches.delete(watch);
      if (watch.isReady) watch.serve(turn);
      if (watch.isReady) watches.add(watch);
    }
    if (watches.size === 0) this.#watches.delete(link);
    else (link.hasRoomToPush ? this.#open : this.#congested).add(link);
  }
}
