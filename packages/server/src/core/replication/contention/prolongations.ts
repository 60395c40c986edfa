/**
 * The keys of the prolonged reservations at one leader. They can be as many as a large transaction has, so nothing here
 * visits them all.
 *
 * State: the prolongations, by the name of their reservation. Invariant: the prolongations of all groups stay within
 * the node's bound; keys beyond it are not reserved.
 */
import type { Locks } from '../../state/intents/lock-set.ts';
import type { GroupLimits } from '../../support/group-limits.ts';

interface Prolongation {
  readonly keys: Set<string>;
  readonly startMs: number;
  endsAtMs: number;
  bytes: number;
}

/** How long one request prolongs a reservation, and how long all may. */
const PROLONGATION_MS = 3000;
const PROLONGATION_MS_MAX = 120_000;
/** The most prolongations, per share (group-limits.ts). */
const PROLONGATIONS_MAX = 64;
/** The approximate memory of a key, besides its name. */
const KEY_BYTES = 64;

export class Prolongations {
  readonly #prolongations = new Map<string, Prolongation>();
  readonly #limits: GroupLimits;
  readonly #node: { bytes: number };

  /** `node` has the size of the prolongations of all groups. */
  constructor(limits: GroupLimits, node: { bytes: number }) {
    this.#limits = limits;
    this.#node = node;
  }

  get size(): number {
    return this.#prolongations.size;
  }

  /** Returns when the prolongation ends; undefined if there is none. */
  prolong(name: string, keys: readonly string[], nowMs: number, bytesMax: number): number | undefined {
    if (!this.#prolongations.has(name) && (keys.length === 0 || this.size >= this.#limits.share(PROLONGATIONS_MAX)))
      return undefined;
    const prolongation = this.#prolongations.get(name) ?? { keys: new Set(), startMs: nowMs, endsAtMs: 0, bytes: 0 };
    this.#prolongations.set(name, prolongation);
    for (const key of keys) {
      if (prolongation.keys.has(key) || this.#node.bytes >= bytesMax) continue;
      prolongation.keys.add(key);
      prolongation.bytes += KEY_BYTES + key.length;
      this.#node.bytes += KEY_BYTES + key.length;
    }
    prolongation.endsAtMs = Math.min(nowMs + PROLONGATION_MS, prolongation.startMs + PROLONGATION_MS_MAX);
    return prolongation.endsAtMs;
  }

  /** Whether the write names a reserved key. A delete by prefix passes, since it changes a key only once. */
  blocks(written: Locks): boolean {
    if (this.size === 0 || 'start' in written) return false;
    return [...this.#prolongations.values()].some(({ keys }) => written.exclusive.some((key) => keys.has(key)));
  }

  end(name: string): void {
    this.#node.bytes -= this.#prolongations.get(name)?.bytes ?? 0;
    this.#prolongations.delete(name);
  }

  /** Returns the time of the next expiry. */
  expire(nowMs: number): number {
    for (const [name, { endsAtMs }] of this.#prolongations) if (nowMs >= endsAtMs) this.end(name);
    return Math.min(...Array.from(this.#prolongations.values(), ({ endsAtMs }) => endsAtMs));
  }
}
