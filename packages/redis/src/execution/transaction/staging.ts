/**
 * Writes the chunks of a transaction before its commit. The commit then fits one command, and does not queue behind the
 * cluster's large transactions.
 *
 * 1. A staged chunk has a TTL, which the commit removes. So the chunks of a gateway that has failed expire.
 * 2. Each write includes the owner record, so tokens and quotas apply. A check of the head would wait for reservations.
 * 3. The commit checks the first chunk of each id. That one expires first, and the collector frees it first.
 * 4. A later attempt keeps the chunks of an id if it writes the same ones. Otherwise they are deleted.
 * 5. A write with an unknown outcome ends the transaction, because it could still give a committed chunk a TTL.
 *
 * State: the staged chunks by id. Invariant: the state holds no chunk that a commit may have linked.
 */
import type { TransactionCheck, Version } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { isSpaceRefusal } from '@kvorum/common/internal';
import { CHUNK_BYTES, CHUNK_NONCE_BYTES, chunkKeyOf, idOfChunk } from '../../data/chunks.ts';
import type { Change, StagedNames } from '../../data/draft-host.ts';
import { headKeyOf, ownerKeyOf } from '../../data/pages.ts';
import { BATCH_BYTES_MAX } from '../../limits.ts';
import { fromBytes, toBytes } from '../../resp/reply.ts';
import { ignoreOutage } from '../../services/cluster/own-cluster.ts';
import type { Done } from '../run-batch.ts';
import type { Store } from './store.ts';
import { operationOf } from './store.ts';

export const STAGED_TTL_MS = 60_000;
/** The number of chunks per staging write. A commit with at most this many carries them itself, without staging. */
const CHUNKS_AT_ONCE = BATCH_BYTES_MAX / CHUNK_BYTES;

type Put = Extract<Change, { type: 'put' }>;

interface Staged {
  readonly chunks: readonly [Put, ...Put[]];
  /** The owner record, if the id is new. */
  readonly record: Change | undefined;
  /** The version of the first chunk; undefined until all are written. */
  version?: Version | undefined;
}

/** The changes that remain for the commit after staging, and the additional versions that it must check. */
export interface Remainder {
  readonly changes: readonly Change[];
  readonly versions: readonly (readonly [string, Version])[];
}

export class Staging {
  /** The names that the next attempt gives its chunks; undefined until an attempt has staged any. */
  names: StagedNames | undefined;
  readonly #store: Store;
  readonly #staged = new Map<string, Staged>();

  constructor(store: Store) {
    this.#store = store;
  }

  /**
   * Stages the chunks among the changes, or else leaves them to the commit. Rejects only with errors that are
   * `not-applied`.
   */
  async stage(done: Done): Promise<Remainder> {
    const { changes } = done;
    const wanted = chunksById(done);
    for (const [id, staged] of this.#staged) {
      if (!isReusable(staged, wanted.get(id))) await this.#discard(id, staged);
    }
    this.names = namesOf(wanted);
    try {
      for (const [id, staged] of wanted) {
        if (this.#staged.has(id)) continue;
        const wasWritten = await this.#write(id, staged);
        if (!wasWritten) return await this.#leaveToCommit(changes);
      }
    } catch (cause) {
      const lacksSpace = cause instanceof KvorumError && isSpaceRefusal(cause);
      if (!lacksSpace || !(done.mayUseSlack || changes.some(isChunkDelete))) throw cause;
      // Only the commit can offset the deleted chunks against the new ones, or ask for a quota's slack.
      return this.#leaveToCommit(changes);
    }
    const versions = Array.from(
      this.#staged.values(),
      ({ chunks, version }) => [chunks[0].key, version as Version] as const,
    );
    return { changes: withoutChunks(changes), versions };
  }

  /**
   * Forgets the chunks of these changes, so that `end` does not delete them. Must be called when a commit of these
   * changes was applied, or may have been.
   */
  onLinked(changes: readonly Change[]): void {
    for (const { key } of changes.filter(isChunkPut)) this.#staged.delete(idOfChunk(key) as string);
  }

  /** Marks the chunks whose check failed in the commit (rule 3), so that the next attempt stages them again. */
  onConflict(changed: readonly string[]): void {
    for (const staged of this.#staged.values()) {
      if (changed.includes(staged.chunks[0].key)) staged.version = undefined;
    }
  }

  /**
   * Deletes the chunks that no commit has linked, so that they stop counting against their quota before they expire.
   */
  end(): Promise<unknown> {
    return this.#discardAll().catch(ignoreOutage);
  }

  async #leaveToCommit(changes: readonly Change[]): Promise<Remainder> {
    await this.#discardAll();
    return { changes, versions: [] };
  }

  async #discardAll(): Promise<void> {
    for (const [id, staged] of this.#staged) await this.#discard(id, staged);
  }

  async #discard(id: string, { chunks }: Staged): Promise<void> {
    this.#staged.delete(id);
    const deletes: Change[] = chunks.map(({ key }) => ({ type: 'delete', key }));
    await this.#send([], deletes);
  }

  /** Writes the chunks of one id. Returns false if an existing id loses or changes its owner. */
  async #write(id: string, staged: Staged): Promise<boolean> {
    const { chunks } = staged;
    const checks: TransactionCheck[] = [];
    let { record } = staged;
    if (record === undefined) {
      const key = ownerKeyOf(id);
      const { found } = await this.#store.parts.read(toBytes(key), false);
      if (found === undefined) return false;
      checks.push({ type: 'value', key: toBytes(key), value: found.value });
      record = { type: 'put', key, value: fromBytes(found.value), ttl: 'none' };
    }
    this.#staged.set(id, staged);
    let firstVersion: Version | undefined;
    for (let at = 0; at < chunks.length; at += CHUNKS_AT_ONCE) {
      const puts: Change[] = chunks.slice(at, at + CHUNKS_AT_ONCE).map((put) => ({ ...put, ttl: STAGED_TTL_MS }));
      const version = await this.#send(checks, [...puts, record]);
      if (version === undefined) return false;
      firstVersion ??= version;
    }
    staged.version = firstVersion;
    return true;
  }

  /** Commits the changes and returns their version, or undefined if a check has failed. */
  async #send(checks: readonly TransactionCheck[], changes: readonly Change[]): Promise<Version | undefined> {
    const { parts } = this.#store;
    try {
      const verdict = await parts.commit(checks, changes.map(operationOf), parts.newReservation());
      return verdict.type === 'committed' ? verdict.version : undefined;
    } catch (cause) {
      if (!(cause instanceof KvorumError) || isSpaceRefusal(cause)) throw cause;
      // The staged chunks are left to expire, because a delete would fail too, after another long wait.
      this.#staged.clear();
      if (cause.outcome === 'not-applied') throw cause;
      throw new KvorumError('unavailable', `a long value was not stored: ${cause.detail}`, {
        cause,
        outcome: 'not-applied',
      });
    }
  }
}

export function needsStaging(changes: readonly Change[]): boolean {
  return changes.length > CHUNKS_AT_ONCE && changes.filter(isChunkPut).length > CHUNKS_AT_ONCE;
}

/** Returns the changes as a commit sends them once their chunks are staged. */
export function withoutChunks(changes: readonly Change[]): Change[] {
  return changes.map((change) => (isChunkPut(change) ? { type: 'touch', key: change.key, ttl: 'none' } : change));
}

function isChunkPut({ type, key }: Change): boolean {
  return type === 'put' && idOfChunk(key) !== undefined;
}

function isChunkDelete({ type, key }: Change): boolean {
  return type === 'delete' && idOfChunk(key) !== undefined;
}

function chunksById({ changes, used }: Done): Map<string, Staged> {
  const puts = changes.filter(isChunkPut) as Put[];
  const byId = new Map<string, Staged>();
  const ids = new Set(puts.map(({ key }) => idOfChunk(key) as string));
  for (const id of ids) {
    const chunks = puts.filter(({ key }) => idOfChunk(key) === id) as [Put, ...Put[]];
    const recordKey = ownerKeyOf(id);
    // A RENAME writes the record of an existing id, which must not change before the commit.
    const record = used.includes(headKeyOf(id)) ? undefined : changes.find(({ key }) => key === recordKey);
    byId.set(id, { chunks, record });
  }
  return byId;
}

function namesOf(byId: ReadonlyMap<string, Staged>): StagedNames {
  const ids = [...byId.keys()];
  const firstId = ids[0] as string;
  const { chunks } = byId.get(firstId) as Staged;
  const nonceStart = chunkKeyOf(firstId, '').length;
  const nonce = chunks[0].key.slice(nonceStart, nonceStart + CHUNK_NONCE_BYTES);
  const newIds = ids.filter((id) => byId.get(id)?.record !== undefined);
  return { nonce, newIds };
}

function isReusable({ chunks, version }: Staged, wanted: Staged | undefined): boolean {
  if (version === undefined || wanted?.chunks.length !== chunks.length) return false;
  return wanted.chunks.every(({ key, value }, at) => key === chunks[at]?.key && value === chunks[at].value);
}
