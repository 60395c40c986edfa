/**
 * What each record held, and when.
 *
 * A change becomes visible at some moment between its `earliestMs` and its `latestMs`. The two differ for an intent,
 * which takes effect between its prepare and its finish, or the reply to its client if that comes first.
 */
import type { Content } from './users.ts';
import { contentOf } from './users.ts';

export interface Period {
  readonly beganMs: number;
  readonly endedMs: number;
}

export interface Change {
  readonly key: string;
  readonly content: Content;
  readonly version: number;
  readonly isExpiry: boolean;
  readonly earliestMs: number;
  latestMs: number;
}

export class Timeline {
  /** The changes of each stored key. The first says that it was absent. */
  readonly #changes = new Map<string, Change[]>();

  add(value: Uint8Array | undefined, change: Omit<Change, 'content'>): void {
    this.#changesOf(change.key).push({ ...change, content: contentOf(value) });
  }

  /** The key's changes, each with the content that it replaced. */
  changesOf(key: string): (Change & { readonly before: Content })[] {
    const all = this.#changesOf(key);
    return all.slice(1).map((change, at) => ({ ...change, before: all[at]!.content }));
  }

  /** Notes that the client has learnt of its write by now. */
  acknowledge(key: string, stamp: number, nowMs: number): void {
    const change = this.#changesOf(key).find(({ content }) => typeof content === 'object' && content.stamp === stamp);
    if (change !== undefined) change.latestMs = Math.min(change.latestMs, nowMs);
  }

  /** The changes whose content the key may have had during the period. There is at least one. */
  during(key: string, { beganMs, endedMs }: Period): Change[] {
    const all = this.#changesOf(key);
    return all.filter(({ earliestMs }, at) => earliestMs <= endedMs && (all[at + 1]?.latestMs ?? Infinity) > beganMs);
  }

  #changesOf(key: string): Change[] {
    const absence = { key, content: 'absent', version: 0, isExpiry: false, earliestMs: 0, latestMs: 0 } as const;
    if (!this.#changes.has(key)) this.#changes.set(key, [absence]);
    return this.#changes.get(key)!;
  }
}
