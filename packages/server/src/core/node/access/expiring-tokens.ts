/**
 * Warns of tokens that clients still use shortly before they expire. A token that nobody uses expires in silence.
 *
 * State: the hashes of those tokens. Invariant: a token counts only until it expires or is revoked.
 */
import type { Clock, Logger } from '@kvorum/common';
import { warningTimeMs } from './expiry-warning.ts';
import type { TableCopy } from './table-copy.ts';
import type { Token } from './token-table.ts';

export class ExpiringTokens {
  readonly #clock: Pick<Clock, 'wallMs'>;
  readonly #logger: Logger;
  readonly #copy: Pick<TableCopy, 'find'>;
  readonly #hashes = new Set<string>();

  constructor(clock: Pick<Clock, 'wallMs'>, logger: Logger, copy: Pick<TableCopy, 'find'>) {
    this.#clock = clock;
    this.#logger = logger;
    this.#copy = copy;
  }

  count(): number {
    this.#forgetInvalid();
    return this.#hashes.size;
  }

  onUse({ name, hash, createdAtMs, expiresAtMs }: Token, nowMs: number): void {
    if (expiresAtMs === undefined || nowMs < warningTimeMs(createdAtMs, expiresAtMs) || this.#hashes.has(hash)) return;
    this.#forgetInvalid();
    this.#hashes.add(hash);
    const hours = (expiresAtMs - nowMs) / 3_600_000;
    const left = hours < 1 ? `${Math.ceil(hours * 60)} min` : `${Math.round(hours)} h`;
    this.#logger.warn(`token ${name} is in use and expires in ${left}; give its clients a new token, then revoke it`, {
      token: name,
    });
  }

  #forgetInvalid(): void {
    const nowMs = this.#clock.wallMs();
    for (const hash of this.#hashes) if ((this.#copy.find(hash)?.expiresAtMs ?? 0) <= nowMs) this.#hashes.delete(hash);
  }
}
