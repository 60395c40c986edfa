/**
 * The queue of each lock that has claims. The claims are stored with their leases, so this table is rebuilt when a
 * replica opens.
 *
 * Invariants: a queue is in the order of its tokens and never empty; all its claims have the same number of permits;
 * the first `permits` claims hold the lock, so a claim that holds it does so until it is removed.
 */
import type { Version } from '@kvorum/common';
import { countBefore } from '../../storage/key-order.ts';
import type { Claim } from './lease-record.ts';
import { SortedSet } from './sorted-set.ts';

export type ClaimState = 'held' | 'waiting' | 'gone';

export class LockTable {
  readonly #queues = new Map<string, Claim[]>();
  /** The keys of `#queues`, sorted. Map keys sort as their bytes do. */
  readonly #names: SortedSet<string>;
  #claims: number;

  /** The claims may be in any order. */
  constructor(claims: readonly Claim[]) {
    for (const claim of claims) {
      const queue = this.#queues.get(claim.name);
      if (queue === undefined) this.#queues.set(claim.name, [claim]);
      else queue.push(claim);
    }
    for (const queue of this.#queues.values()) if (queue.length > 1) queue.sort((a, b) => a.token - b.token);
    this.#names = new SortedSet([...this.#queues.keys()].sort());
    this.#claims = claims.length;
  }

  /** The number of claims of all locks. */
  get claims(): number {
    return this.#claims;
  }

  queueOf(name: string): readonly Claim[] {
    return this.#queues.get(name) ?? [];
  }

  /** The names of the locks from `start` on, in order. */
  namesFrom(start: string): Iterable<string> {
    return this.#names.from(start);
  }

  claimOf(name: string, token: Version): Claim | undefined {
    const queue = this.queueOf(name);
    const claim = queue[placeOf(queue, token)];
    return claim?.token === token ? claim : undefined;
  }

  /** The claim's token must be the highest of its queue. */
  append(claim: Claim): void {
    const queue = this.#queues.get(claim.name);
    if (queue === undefined) {
      this.#queues.set(claim.name, [claim]);
      this.#names.add(claim.name);
    } else queue.push(claim);
    this.#claims += 1;
  }

  /** Returns the claim that holds the lock in its place, if any. */
  remove({ name, token, permits }: Claim): Claim | undefined {
    const queue = this.#queues.get(name) ?? [];
    const place = placeOf(queue, token);
    this.#claims -= queue.splice(place, 1).length;
    if (queue.length === 0 && this.#queues.delete(name)) this.#names.delete(name);
    return place < permits ? queue[permits - 1] : undefined;
  }

  clear(): void {
    this.#queues.clear();
    this.#names.clear();
    this.#claims = 0;
  }
}

export function stateIn(queue: readonly Claim[], token: Version): ClaimState {
  const place = placeOf(queue, token);
  const claim = queue[place];
  if (claim?.token !== token) return 'gone';
  return place < claim.permits ? 'held' : 'waiting';
}

function placeOf(queue: readonly Claim[], token: Version): number {
  return countBefore(queue.length, (place) => (queue[place] as Claim).token < token);
}
