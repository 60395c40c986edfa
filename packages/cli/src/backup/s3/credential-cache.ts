/**
 * Keeps the credentials of a source, and renews them when a request needs them shortly before they expire.
 *
 * State: the latest credentials, how long before their end they are due, and the running fetch, which concurrent
 * requests share.
 */
import { addAbortListener } from 'node:events';
import { KvorumError, showDuration } from '@kvorum/common';
import { runAbortable } from './abortable.ts';
import type { Credentials } from './aws-providers.ts';
import { credentialError } from './credential-error.ts';
import type { CredentialSource } from './credential-source.ts';

/** AWS has the next credentials ready this long before the end. */
const RENEWAL_MS = 300_000;

export class CredentialCache {
  readonly source: CredentialSource;
  readonly #silenceMs: number;
  readonly #nowMs: () => number;
  #latest: Credentials | undefined;
  #renewalMs = RENEWAL_MS;
  #fetching: Promise<Credentials> | undefined;

  /** `nowMs` is the store's clock, which decides whether credentials have expired. */
  constructor(source: CredentialSource, silenceMs: number, nowMs: () => number) {
    this.source = source;
    this.#silenceMs = silenceMs;
    this.#nowMs = nowMs;
  }

  /** While the source fails, the latest credentials serve until they expire. */
  async get(signal: AbortSignal): Promise<Credentials> {
    try {
      return this.#validFor(this.#renewalMs) ?? (await this.#renew(signal));
    } catch (error) {
      const latest = this.#validFor(0);
      if (latest === undefined) throw error;
      return latest;
    }
  }

  /** Asks the source again, since the store has refused credentials. Returns whether it has others. */
  async replace(refused: Credentials, signal: AbortSignal): Promise<boolean> {
    const renewed = this.#latest === refused ? this.#renew(signal) : this.get(signal);
    const { accessKeyId, secretAccessKey, sessionToken } = await renewed;
    return (
      accessKeyId !== refused.accessKeyId ||
      secretAccessKey !== refused.secretAccessKey ||
      sessionToken !== refused.sessionToken
    );
  }

  #validFor(durationMs: number): Credentials | undefined {
    return durationMs < this.#leftMs() ? this.#latest : undefined;
  }

  #leftMs(): number {
    const endMs = this.#latest?.expiration?.getTime() ?? Infinity;
    return Math.max(0, endMs - this.#nowMs());
  }

  #renew(signal: AbortSignal): Promise<Credentials> {
    signal.throwIfAborted();
    this.#fetching ??= this.#fetchInTime(signal).finally(() => {
      this.#fetching = undefined;
      // Otherwise each request would wait for a source that is silent, or whose credentials are short-lived.
      this.#renewalMs = Math.min(RENEWAL_MS, this.#leftMs() / 2);
    });
    return this.#fetching;
  }

  /** The SDK does not limit every wait. */
  async #fetchInTime(signal: AbortSignal): Promise<Credentials> {
    const over = new AbortController();
    let timer: NodeJS.Timeout | undefined;
    let listener: Disposable | undefined;
    const abandoned = new Promise<never>((_, reject) => {
      const silence =
        `cannot get ${this.source.name}: no answer for ${showDuration(this.#silenceMs)}; ` +
        'a slow source needs a longer --timeout';
      timer = setTimeout(() => reject(new KvorumError('unavailable', silence)), this.#silenceMs);
      listener = addAbortListener(signal, () => reject(new KvorumError('cancelled', 'it was cancelled')));
    });
    try {
      this.#latest = await Promise.race([runAbortable(() => this.#fetch(over.signal), over.signal), abandoned]);
      return this.#latest;
    } finally {
      clearTimeout(timer);
      listener?.[Symbol.dispose]();
      over.abort();
    }
  }

  async #fetch(signal: AbortSignal): Promise<Credentials> {
    const credentials = await this.source.fetch(signal).catch((error: unknown) => {
      throw credentialError(this.source.name, error);
    });
    if (!credentials.accessKeyId || !credentials.secretAccessKey)
      throw new KvorumError('forbidden', `${this.source.name} hold an empty key; check their configuration`);
    // The error about an invalid header would quote the value.
    if (/[^ -~]/.test(`${credentials.accessKeyId}${credentials.sessionToken ?? ''}`))
      throw new KvorumError('forbidden', `${this.source.name} hold a line break or a character outside ASCII`);
    return credentials;
  }
}
