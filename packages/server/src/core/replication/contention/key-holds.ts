/**
 * The keys of the prolonged reservations at one leader. They can be as many as a large transaction has, so nothing here
 * visits them all.
 *
 * State: the holds, by the name of their reservation. Invariant: the holds of all groups stay within the node's bound;
 * keys beyond it are not held.
 */
import type { Locks } from '../../state/intents/lock-set.ts';
import type { GroupLimits } from '../../support/group-limits.ts';

interface Hold {
  readonly keys: Set<string>;
  readonly startMs: number;
  endsAtMs: number;
  bytes: number;
}

/** How long one request prolongs a hold, and how long all may. */
const HOLD_MS = 3000;
const HOLD_MS_MAX = 120_000;
/** The most holds, per share (group-limits.ts). */
const HOLDS_MAX = 64;
/** The approximate memory of a key, besides its name. */
const KEY_BYTES = 64;

export class KeyHolds {
  readonly #holds = new Map<string, Hold>();
  readonly #limits: GroupLimits;
  readonly #node: { bytes: number };

  /** `node` has the size of the holds of all groups. */
  constructor(limits: GroupLimits, node: { bytes: number }) {
    this.#limits = limits;
    this.#node = node;
  }

  get size(): number {
    return this.#holds.size;
  }

  /** Returns when the hold ends; undefined if there is none. */
  prolong(name: string, keys: readonly string[], nowMs: number, bytesMax: number): number | undefined {
    if (!this.#holds.has(name) && (keys.length === 0 || this.size >= this.#limits.share(HOLDS_MAX))) return undefined;
    const hold = this.#holds.get(name) ?? { keys: new Set(), startMs: nowMs, endsAtMs: 0, bytes: 0 };
    this.#holds.set(name, hold);
    for (const key of keys) {
      if (hold.keys.has(key) || this.#node.bytes >= bytesMax) continue;
      hold.keys.add(key);
      hold.bytes += KEY_BYTES + key.length;
      this.#node.bytes += KEY_BYTES + key.length;
    }
    hold.endsAtMs = Math.min(nowMs + HOLD_MS, hold.startMs + HOLD_MS_MAX);
    return hold.endsAtMs;
  }

  /** Whether the write names a held key. A delete by prefix passes, since it changes a key only once. */
  blocks(written: Locks): boolean {
    if (this.size === 0 || 'start' in written) return false;
    return [...this.#holds.values()].some(({ keys }) => written.exclusive.some((key) => keys.has(key)));
  }

  end(name: string): void {
    this.#node.bytes -= this.#holds.get(name)?.bytes ?? 0;
    this.#holds.delete(name);
  }

  /** Returns the time of the next expiry. */
  expire(nowMs: number): number {
    for (const [name, { endsAtMs }] of this.#holds) if (nowMs >= endsAtMs) this.end(name);
    return Math.min(...Array.from(this.#holds.values(), ({ endsAtMs }) => endsAtMs));
  }
}
