/**
 * Tells the user what a backup is waiting for, once its retries have lasted longer than an election.
 *
 * State: when the next notice is due. Progress resets it.
 */
import type { Clock, KvorumError } from '@kvorum/common';
import { readPhrase } from '@kvorum/common/internal';

const FIRST_NOTICE_MS = 1500;
const NOTICE_INTERVAL_MS = 30_000;

export class WaitNotices {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #onWait: (message: string) => void;
  #dueMs: number | undefined;

  constructor(clock: Pick<Clock, 'monotonicMs'>, onWait: (message: string) => void) {
    this.#clock = clock;
    this.#onWait = onWait;
  }

  onSetback({ detail }: KvorumError): void {
    const nowMs = this.#clock.monotonicMs();
    this.#dueMs ??= nowMs + FIRST_NOTICE_MS;
    if (nowMs < this.#dueMs) return;
    this.#dueMs = nowMs + NOTICE_INTERVAL_MS;
    const cause = readPhrase(detail, 'silent-pin') ?? detail;
    // The core calls this method, and must not see what the application's callback throws.
    queueMicrotask(() => this.#onWait(`the backup is waiting for the cluster: ${cause}`));
  }

  onProgress(): void {
    this.#dueMs = undefined;
  }
}
