/** The reads and the commit of an optimistic transaction, for a gateway that decides itself what to batch and when to retry. Stateless. */
import type { TransactionCheck, TransactionOperation } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { readHost } from '../../core/procedures/read-host.ts';
import type { KeyRead, ReadHost } from '../../core/procedures/snapshot-read.ts';
import { readSnapshot } from '../../core/procedures/snapshot-read.ts';
import { awaiting } from '../bridge.ts';
import type { ClientContext } from '../context.ts';
import { unexpected } from '../results.ts';
import { runReads } from '../snapshot-reads.ts';
import type { Verdict } from '../writes/commit.ts';
import { atomicCommand, commit } from '../writes/commit.ts';

export interface RecordRead extends KeyRead {
  /** Undefined if the key never expires, or if its TTL was not read. */
  readonly expiresInMs?: number | undefined;
}

/**
 * What a snapshot read does when its keys keep changing. `pause` briefly pauses the writers, and then reads no TTLs. `fail` rejects with
 * `conflict` at once, and `repeat` after many more rounds.
 */
export type WhenStarved = 'pause' | 'repeat' | 'fail';

const NO_OPTIONS = {};

export class TransactionParts {
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /** A read without the TTL is cheaper, because the client sends such reads in blocks. */
  read(key: Uint8Array, withTtl: boolean): Promise<RecordRead> {
    return this.#context.call(
      () => ({ type: withTtl ? 'record' : 'get', key }),
      NO_OPTIONS,
      (reply, served) => {
        if (reply.type !== 'value' && reply.type !== 'record') throw unexpected(reply);
        const expiresInMs = reply.type === 'record' ? reply.expiresInMs : undefined;
        return { key, found: reply.found, expiresInMs, group: served.group, served };
      },
    );
  }

  /** Repeats `readAll` until its results are those of one instant. */
  async snapshot(
    keys: readonly Uint8Array[],
    readAll: (keys: readonly Uint8Array[]) => Promise<RecordRead[]>,
    whenStarved: WhenStarved,
  ): Promise<RecordRead[]> {
    const usual = readHost(this.#context.core);
    const host: ReadHost = {
      ...usual,
      read: (each) => awaiting(() => readAll(each)),
      *pin() {
        if (whenStarved === 'fail') throw new KvorumError('conflict', 'the keys keep changing');
        return whenStarved === 'pause' ? yield* usual.pin() : undefined;
      },
    };
    return runReads(this.#context, readSnapshot(host, keys), NO_OPTIONS);
  }

  commit(checks: readonly TransactionCheck[], operations: readonly TransactionOperation[]): Promise<Verdict> {
    return commit(this.#context, atomicCommand(checks, operations, NO_OPTIONS), NO_OPTIONS, (verdict) => verdict);
  }
}
