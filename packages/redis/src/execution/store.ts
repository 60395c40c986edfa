/** The cluster as the gateway's transactions use it, with one caller's rights. State: the keys that have had conflicts. */
import type { Client } from '@kvorum/client';
import type { RecordRead, Reservation, TransactionParts } from '@kvorum/client/internal';
import { transactionPartsOf } from '@kvorum/client/internal';
import type { Expiry, TransactionOperation, Version } from '@kvorum/common';
import { KEEP_EXPIRY, KEY_TTL_MS_MIN, KvorumError, NO_EXPIRY } from '@kvorum/common';
import type { Change, Ttl } from '../data/draft.ts';
import { checkResultBytes } from '../resp/encode-reply.ts';
import { toBytes } from '../resp/reply.ts';
import { HotKeys } from './hot-keys.ts';
import type { Hold, ReadBudget } from './read-budget.ts';

/** The sizes of values are unknown before they arrive, so only so many are asked for at once. */
const READS_AT_ONCE = 512;
/** About the memory of a read, besides its value. */
const READ_BYTES = 256;

export class Store {
  readonly client: Client;
  readonly budget: ReadBudget;
  readonly parts: TransactionParts;
  readonly hotKeys = new HotKeys();

  constructor(client: Client, budget: ReadBudget) {
    this.budget = budget;
    this.client = client;
    this.parts = transactionPartsOf(client);
  }

  /** Each key at some time during the call. Rejects with `too-large`. */
  read(keys: readonly string[], withTtl: boolean, hold: Hold, reservation?: Reservation): Promise<RecordRead[]> {
    return this.#read(keys.map(toBytes), withTtl, hold, reservation);
  }

  /** All keys at one instant. */
  snapshot(keys: readonly string[], withTtl: boolean, hold: Hold, mayPause: boolean): Promise<RecordRead[]> {
    return this.parts.snapshot(keys.map(toBytes), (each) => this.#read(each, withTtl, hold), { withTtl, mayPause });
  }

  /** Returns the keys that do not have these versions. If there is one, nothing has changed. */
  async commit(
    versions: readonly (readonly [string, Version])[],
    changes: readonly Change[],
    reservation: Reservation,
  ): Promise<string[]> {
    const checks = versions.map(([key, version]) => ({ type: 'version', key: toBytes(key), version }) as const);
    try {
      const verdict = await this.parts.commit(checks, changes.map(operationOf), reservation);
      return verdict.type === 'committed' ? [] : verdict.failed.map(({ index }) => versions[index]?.[0] as string);
    } catch (cause) {
      if (!changes.some(hasShortTtl) || !mayRefuseShortTtl(cause)) throw cause;
      const lengthened = changes.map((change) => (hasShortTtl(change) ? { ...change, ttl: KEY_TTL_MS_MIN } : change));
      return this.commit(versions, lengthened, reservation);
    }
  }

  async #read(
    keys: readonly Uint8Array[],
    withTtl: boolean,
    hold: Hold,
    reservation?: Reservation,
  ): Promise<RecordRead[]> {
    const reads: RecordRead[] = [];
    let bytes = 0;
    const count = (read: RecordRead): RecordRead => {
      checkResultBytes((bytes += READ_BYTES + (read.found?.value.length ?? 0)));
      hold(bytes);
      return read;
    };
    while (reads.length < keys.length) {
      const next = keys.slice(reads.length, reads.length + READS_AT_ONCE);
      reads.push(...(await Promise.all(next.map((key) => this.parts.read(key, withTtl, reservation).then(count)))));
    }
    return reads;
  }
}

function hasShortTtl(change: Change): boolean {
  return 'ttl' in change && typeof change.ttl === 'number' && change.ttl < KEY_TTL_MS_MIN;
}

/** Short TTLs need cluster version 4. A node of release 0.3 takes them for invalid. */
function mayRefuseShortTtl(cause: unknown): boolean {
  if (!(cause instanceof KvorumError) || cause.outcome !== 'not-applied') return false;
  return cause.code === 'unsupported-version' || cause.code === 'bad-request';
}

function operationOf(change: Change): TransactionOperation {
  const key = toBytes(change.key);
  if (change.type === 'delete') return { type: 'delete', key };
  const expiry = expiryOf(change.ttl);
  return change.type === 'put'
    ? { type: 'put', key, value: toBytes(change.value), expiry }
    : { type: 'expire', key, expiry };
}

function expiryOf(ttl: Ttl): Expiry {
  return ttl === 'none' ? NO_EXPIRY : ttl === 'keep' ? KEEP_EXPIRY : { type: 'ttl', ttlMs: ttl };
}
