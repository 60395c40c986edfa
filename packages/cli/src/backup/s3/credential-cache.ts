/**
 * Keeps the credentials of a source, and renews them when a request needs them shortly before they expire.
 *
 * State: the latest credentials, and the running fetch, which concurrent requests share.
 */
import { addAbortListener } from 'node:events';
import { KvorumError, showDuration } from '@kvorum/common';
import { credentialError } from './credential-error.ts';
import type { Credentials, CredentialSource } from './credential-source.ts';

/** AWS has the next credentials ready this long before the end. */
const RENEWAL_MS = 300_000;

export class CredentialCache {
  readonly source: CredentialSource;
  readonly #silenceMs: number;
  readonly #nowMs: () => number;
  #latest: Credentials | undefined;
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
      return this.#validFor(RENEWAL_MS) ?? (await this.#renew(signal));
    } catch (error) {
      const latest = this.#validFor(0);
      if (latest === undefined) throw error;
      return latest;
    }
  }

  /** Drops credentials that the store has refused. Returns whether the source has others. */
  async replace(refused: Credentials, signal: AbortSignal): Promise<boolean> {
    if (this.#latest === refused) this.#latest = undefined;
    const { accessKeyId, secretAccessKey, sessionToken } = await this.get(signal);
    return (
      accessKeyId !== refused.accessKeyId ||
      secretAccessKey !== refused.secretAccessKey ||
      sessionToken !== refused.sessionToken
    );
  }

  #validFor(durationMs: number): Credentials | undefined {
    const endMs = this.#latest?.expiration?.getTime() ?? Infinity;
    return this.#nowMs() + durationMs < endMs ? this.#latest : undefined;
  }

  /** The SDK takes no signal, and does not limit every wait. So a fetch may be abandoned. */
  async #renew(signal: AbortSignal): Promise<Credentials> {
    signal.throwIfAborted();
    const fetching = (this.#fetching ??= this.#fetch());
    let timer: NodeJS.Timeout | undefined;
    let listener: Disposable | undefined;
    const abandoned = new Promise<never>((_, reject) => {
      const silence = `cannot get ${this.source.name}: no answer for ${showDuration(this.#silenceMs)}`;
      timer = setTimeout(() => reject(new KvorumError('unavailable', silence)), this.#silenceMs);
      listener = addAbortListener(signal, () => reject(new KvorumError('cancelled', 'it was cancelled')));
    });
    try {
      this.#latest = await Promise.race([fetching, abandoned]);
      return this.#latest;
    } finally {
      clearTimeout(timer);
      listener?.[Symbol.dispose]();
      if (this.#fetching === fetching) this.#fetching = undefined;
    }
  }

  async #fetch(): Promise<Credentials> {
    const credentials = await this.source.fetch().catch((error: unknown) => {
      throw credentialError(this.source.name, error);
    });
    // The error about an invalid header would quote the value.
    if (/[^ -~]/.test(`${credentials.accessKeyId}${credentials.sessionToken ?? ''}`))
      throw new KvorumError('forbidden', `${this.source.name} hold a line break or a character outside ASCII`);
    return credentials;
  }
}
