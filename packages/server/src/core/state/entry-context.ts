/**
 * The time, sender and revision of the log entry that is being applied. Invariant: the revision only grows.
 */
import type { Version } from '@kvorum/common';
import { FENCE_REVISION_JUMP } from '@kvorum/common';
import type { Batch, EntryHeader } from './batch.ts';
import type { ApplyContext } from './state-machine.ts';
import { EXPIRED_KEYS_MAX } from './state-machine.ts';

export class EntryContext implements ApplyContext {
  logMs = 0;
  leaseMs = 0;
  principal = 0;
  author = '';
  prefixes: readonly Uint8Array[] | undefined;
  isLarge = false;
  header: EntryHeader | undefined;
  workBytes = 0;
  tombstoneBytesLeft = Infinity;
  expiredKeys = 0;
  expiredKeysMax = EXPIRED_KEYS_MAX;
  isExpiryCut = false;
  lastLink: ApplyContext['lastLink'];
  #revision: Version = 0;

  get revision(): Version {
    return this.#revision;
  }

  begin(
    revision: Version,
    logMs: number,
    leaseMs: number,
    limits?: Pick<Batch, 'tombstoneBytesMax' | 'expiredKeysMax' | 'header'>,
  ): void {
    this.#revision = revision;
    this.logMs = logMs;
    this.leaseMs = leaseMs;
    this.author = '';
    this.isLarge = false;
    this.workBytes = 0;
    this.header = limits?.header;
    this.expiredKeysMax = Math.min(limits?.expiredKeysMax ?? Infinity, EXPIRED_KEYS_MAX);
    this.expiredKeys = 0;
    this.isExpiryCut = false;
    this.tombstoneBytesLeft = limits?.tombstoneBytesMax ?? Infinity;
  }

  /** `after` is the highest revision that the command's client had seen in any group. */
  nextRevision(after: Version = 0): Version {
    this.#revision = Math.max(this.#revision, after) + 1;
    return this.#revision;
  }

  /** Skips more revisions than a recovery can lose, so that no version, session id or fencing token repeats. */
  jump(after: Version): Version {
    this.#revision = Math.max(this.#revision, after) + FENCE_REVISION_JUMP;
    return this.#revision;
  }
}
