/** Reads and frees the pages of large collections, for gateways, purges, restores and reverts. Stateless. */
import type { KeyRange, ScanDetail, TransactionOperation, Versioned } from '@kvorum/common';
import { keysWith } from '@kvorum/common';
import type { KeyVersion, RetentionRecord } from '@kvorum/common/internal';
import { ATTACHMENT_ID_BYTES, keyOfId, linkOf, retentionKeyOf } from '@kvorum/common/internal';
import { RestoreMarkers } from '../cluster/restore-markers.ts';
import { resultIn, unexpected } from '../calls/boundary/results.ts';
import type { ClientContext } from '../calls/context.ts';
import type { CallOptions } from '../calls/key-value.ts';
import { sourceOf } from '../keys/reads/range-reads.ts';
import type { Scanned } from '../keys/reads/scan.ts';
import { scanGroups } from '../keys/reads/scan.ts';
import { atomicCommand, commit } from '../keys/writes/commit.ts';
import { Partition } from '../partitions/partition.ts';
import { inPartition } from '../partitions/walk.ts';

/** The size of the pages that one transaction frees. Each counts `PAGE_COST_BYTES` more, which bounds their number. */
const FREED_BYTES_MAX = 1024 * 1024;
const PAGE_COST_BYTES = 2048;
const COMMIT_ATTEMPTS_MAX = 3;

export class PageStore {
  readonly #context: ClientContext;
  readonly #options: CallOptions;

  constructor(context: ClientContext, { signal, timeoutMs }: CallOptions) {
    this.#context = context;
    this.#options = { signal, timeoutMs };
  }

  async get(key: Uint8Array): Promise<Versioned | undefined> {
    const { reply } = await this.#context.submit({ type: 'get', key }, this.#options);
    if (reply.type !== 'value') throw unexpected(reply);
    return reply.found;
  }

  /** Whether the key exists, and has a TTL or a lease. */
  async expires(key: Uint8Array): Promise<boolean> {
    const { reply } = await this.#context.submit({ type: 'ttl', key }, this.#options);
    if (reply.type !== 'ttl') throw unexpected(reply);
    return (reply.found?.expiresInMs ?? reply.found?.lease) !== undefined;
  }

  async *scanIn(
    partition: Partition,
    range: KeyRange,
    detail: ScanDetail = 'values',
    limit = Infinity,
  ): AsyncGenerator<Scanned, void, undefined> {
    const { ask } = await sourceOf(this.#context, this.#options);
    yield* scanGroups([partition], ask, { range, reverse: false, limit }, detail);
  }

  /** The entries under a prefix that contains a whole routing tag, and so lies in one group. */
  async *scanTagged(prefix: Uint8Array): AsyncGenerator<Scanned, void, undefined> {
    const layout = this.#context.core.layout ?? (await this.#context.ready(this.#options));
    yield* this.scanIn(Partition.ofKey(layout, prefix), keysWith(prefix));
  }

  /** The attachments of a collection. The head comes first, also if it is retained. */
  pagesOf(id: string): AsyncGenerator<Scanned, void, undefined> {
    return this.scanTagged(keyOfId('attachment', id));
  }

  /** Any one partition can tell: a restore marks all before its first write, and clears none before its last. */
  isRestoring({ group }: Partition): Promise<boolean> {
    return inPartition(this.#context, group, this.#options, async (partition) => {
      const markers = new RestoreMarkers([group], async (command) =>
        resultIn(await partition.submit(this.#context, command, this.#options)),
      );
      return (await markers.read()).size > 0;
    });
  }

  /**
   * Deletes the head first, and the collection's owner or retention record last. `evidence` has the keys whose versions
   * show that nothing links to the pages. Returns false if a write has interfered.
   */
  async free(id: string, record: KeyVersion, evidence: readonly KeyVersion[]): Promise<boolean> {
    const head = keyOfId('attachment', id);
    let checks = [record, ...evidence];
    let keys = [head];
    let bytes = 0;
    for await (const { key, value } of this.pagesOf(id)) {
      if (key.length === head.length) continue;
      keys.push(key);
      bytes += PAGE_COST_BYTES + (value?.length ?? 0);
      if (bytes < FREED_BYTES_MAX) continue;
      if (!(await this.#delete(checks, keys))) return false;
      checks = [record, { key: head, version: 0 }];
      keys = [];
      bytes = 0;
    }
    return this.#delete(checks, [...keys, record.key]);
  }

  /** Frees retained pages, or only their record if they are in use again. Returns false if a write has interfered. */
  async endRetention({ id, version }: Pick<RetentionRecord, 'id' | 'version'>): Promise<boolean> {
    const record = { key: retentionKeyOf(id), version };
    // A shorter id would name the pages of other collections too.
    if (id.length === ATTACHMENT_ID_BYTES) {
      const absent = [keyOfId('attachment', id), keyOfId('owner', id)].map((key) => ({ key, version: 0 }));
      if (await this.free(id, record, absent)) return true;
    }
    return this.#delete([record], [record.key]);
  }

  /** Returns whether the checks have held. A former owner that is busy with a new value gets further attempts. */
  async commit(given: readonly KeyVersion[], operations: readonly TransactionOperation[]): Promise<boolean> {
    const checks = given.map(({ key, version }) => ({ type: 'version' as const, key, version }));
    for (let attempt = 0; attempt < COMMIT_ATTEMPTS_MAX; attempt += 1) {
      const verdict = await commit(this.#context, atomicCommand(checks, operations, {}), this.#options, (each) => each);
      if (verdict.type === 'committed') return true;
      for (const { index } of verdict.failed) {
        const { key, unlinkedId } = given[index] as KeyVersion;
        if (unlinkedId === undefined) return false;
        const found = await this.get(key);
        if (found !== undefined && linkOf(found.value) === unlinkedId) return false;
        checks[index] = { type: 'version', key, version: found?.version ?? 0 };
      }
    }
    return false;
  }

  #delete(checks: readonly KeyVersion[], keys: readonly Uint8Array[]): Promise<boolean> {
    const operations = keys.map((key) => ({ type: 'delete', key }) as const);
    return this.commit(checks, operations);
  }
}
