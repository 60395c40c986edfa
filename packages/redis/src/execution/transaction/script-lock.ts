/**
 * A lock that the scripts of a job queue share across nodes. They share a dozen keys in as many partitions, and
 * reserving those takes a round trip each. So after a conflict they reserve one key, which need not exist: the stem of
 * their keys, such as `bull:mail:`, with a zero byte. The stem itself may be among their keys, and a transaction that
 * reserved it twice would wait for itself.
 *
 * That reservation holds back no write, so it is renewed for as long as the transaction runs. The commit still checks
 * every read.
 */
import type { Reservation } from '@kvorum/client/internal';
import { hiddenKinds, NAMED_PREFIX_BYTES, RESERVATION_MS } from '@kvorum/common/internal';
import type { Request, Step } from '../../commands/request.ts';
import { hasScript, isRequest } from '../../commands/request.ts';
import { idOfChunk } from '../../data/chunks.ts';
import type { Change } from '../../data/draft-host.ts';
import { databasePrefix, isHiddenKey } from '../../data/names.ts';
import { KEY_BYTES_MAX } from '../../limits.ts';
import { toBytes } from '../../resp/reply.ts';
import type { Store } from './store.ts';

const LAST_PAGES_MAX = 16;

export class ScriptLock {
  readonly #store: Store;
  readonly #steps: readonly Step[];
  #stem: string | undefined;
  #reservation: Reservation | undefined;
  #renewalTimer: NodeJS.Timeout | undefined;

  constructor(store: Store, steps: readonly Step[]) {
    this.#store = store;
    this.#steps = steps;
    if (store.lockedKeys.size === 0) return;
    const script = scriptOf(steps);
    if (script?.keys.some((key) => store.lockedKeys.has(key)) === true) this.#stem = stemOf(script);
  }

  /** Whether `take` must precede the next attempt. */
  get isDue(): boolean {
    return this.#stem !== undefined && !this.isTaken;
  }

  get isTaken(): boolean {
    return this.#reservation !== undefined;
  }

  /**
   * The pages that this gateway last wrote under the lock. Other holders of the lock have probably rewritten them,
   * because they are the ends of a queue.
   */
  get lastPages(): readonly string[] {
    if (this.#stem === undefined) return [];
    return this.#store.lockedPages.get(this.#stem) ?? [];
  }

  onCommitted(changes: readonly Change[]): void {
    if (this.#stem === undefined) return;
    const pagePuts = changes.filter(isPagePut).slice(0, LAST_PAGES_MAX);
    const pageKeys = pagePuts.map(({ key }) => key);
    this.#store.lockedPages.set(this.#stem, pageKeys);
  }

  /** Whether the steps have a stem, and have not asked for its lock yet. */
  get isAvailable(): boolean {
    const script = scriptOf(this.#steps);
    return this.#stem === undefined && script !== undefined && stemOf(script) !== undefined;
  }

  /** Makes the lock due, also for later scripts on the same keys. Requires `isAvailable`. */
  want(): void {
    const script = scriptOf(this.#steps) as Request;
    this.#stem = stemOf(script);
    for (const key of script.keys) this.#store.lockedKeys.set(key, true);
  }

  async take(timeoutMs: number, onWaited: () => void): Promise<void> {
    const reservation = this.#store.parts.newReservation();
    this.#reservation = reservation;
    reservation.want([], [toBytes(this.#stem as string)]);
    await this.#store.parts.reserve(reservation, timeoutMs, onWaited);
    this.#renewalTimer = setInterval(() => reservation.renew(), RESERVATION_MS / 3);
  }

  end(): void {
    clearInterval(this.#renewalTimer);
    this.#reservation?.release();
  }
}

function isPagePut({ type, key }: Change): boolean {
  return type === 'put' && key.startsWith(hiddenKinds.attachment) && idOfChunk(key) === undefined;
}

/** The first script that writes and names several keys. */
function scriptOf(steps: readonly Step[]): Request | undefined {
  return steps.filter(isRequest).find((request) => request.writes && request.keys.length > 1 && hasScript([request]));
}

/** The common prefix of the script's keys up to a colon, with a zero byte. */
function stemOf(script: Request): string | undefined {
  const [first, ...others] = script.keys as [string, ...string[]];
  const start = databasePrefix(script.database).length;
  for (let end = first.lastIndexOf(':'); end > start; end = first.lastIndexOf(':', end - 1)) {
    const stem = first.slice(0, end + 1);
    if (!others.every((key) => key.startsWith(stem))) continue;
    const keyBytesMax = KEY_BYTES_MAX + (isHiddenKey(stem) ? NAMED_PREFIX_BYTES : 0);
    return `${stem.slice(0, keyBytesMax - 1)}\0`;
  }
  return undefined;
}
