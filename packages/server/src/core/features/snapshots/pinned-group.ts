/**
 * A group's keys as they were at one log position. It needs no flush and no disk space, and it outlives the replica
 * that it was taken from.
 *
 * While it is open, it keeps replaced tables on disk, and the memtable and the unflushed log entries in memory. It does
 * not survive a restart of the node.
 *
 * State: a view of the storage, a copy of the unflushed changes, and the intents, commit records and overdue leases of
 * that moment.
 */
import type { GroupReply, Served } from '@kvorum/common';
import { isIndexQuery } from '@kvorum/common/internal';
import { refusal, refusalOf } from '../../messages/replies.ts';
import { answerIndexQuery } from '../../state/indexes/index-answers.ts';
import type { CoordinationView } from '../../state/key-value-machine.ts';
import { answerWithLifetimes } from '../../state/key-value/answer-with-lifetimes.ts';
import { RESTORE_UNFINISHED } from '../../state/restore-gate.ts';
import type { PinnedTables } from '../../state/tables.ts';
import { overlap } from '../../storage/cold-read.ts';
import type { PinnedState } from '../../storage/storage-ports.ts';
import type { PinnedCommit } from '../../messages/pin-protocol.ts';
import type { SnapshotRead } from './snapshot-host.ts';

export class PinnedGroup {
  readonly served: Served;
  readonly commits: readonly PinnedCommit[];
  /**
   * The buffers that it keeps alive, and may share with other pins. A short value keeps the whole buffer of its log
   * entry.
   */
  readonly buffers: readonly ArrayBufferLike[];
  readonly #stored: PinnedState;
  readonly #copy: PinnedTables;
  readonly #logMs: number;
  readonly #hasExclusiveRestore: boolean;

  constructor(
    coordination: CoordinationView,
    stored: PinnedState,
    served: Served,
    logMs: number,
    entries: readonly Uint8Array[],
  ) {
    this.#copy = coordination.pin(stored);
    this.served = served;
    this.commits = this.#copy.commits;
    this.#stored = stored;
    this.#logMs = logMs;
    this.#hasExclusiveRestore = coordination.hasExclusiveRestore;
    const prepared = this.#copy.intents.flatMap(({ writes }) => writes.map(({ key, record }) => record?.value ?? key));
    this.buffers = [...new Set([...entries, ...prepared, ...(stored.retained ?? [])].map(({ buffer }) => buffer))];
  }

  /** The approximate memory of the unflushed changes. */
  get bytes(): number {
    return this.#copy.keys.unflushedBytes + this.#copy.indexes.unflushedBytes;
  }

  /**
   * Applies the intents that have a commit record at their home. All others count as aborted. Can be repeated after
   * `COLD`.
   */
  resolveIntents(commits: readonly PinnedCommit[]): this {
    applyCommitted(this.#copy, commits);
    return this;
  }

  read(query: SnapshotRead['query']): GroupReply {
    if (this.#hasExclusiveRestore) return refusalOf(RESTORE_UNFINISHED);
    const { served } = this;
    if (isIndexQuery(query)) {
      const hasStaleLists = this.#copy.intents.length > 0;
      return { ...answerIndexQuery({ ...this.#copy, hasStaleLists }, query), served };
    }
    if (query.type !== 'get' && query.type !== 'scan')
      return refusal('bad-request', 'a snapshot answers only gets and scans');
    const keys = this.#copy.keys.without(this.#copy.overdue);
    return { ...answerWithLifetimes(keys, query, this.#logMs), served };
  }

  close(): void {
    this.#stored.close();
  }
}

/** Writes into the copy's keys the intents that have one of these commit records. */
export function applyCommitted(copy: PinnedTables, commits: readonly PinnedCommit[]): void {
  const { keys, intents } = copy;
  const homes = new Map(
    commits.flatMap(({ group, revision, home }) => (group === copy.group ? [[revision, home]] : [])),
  );
  overlap(intents, ({ revision, home, writes }) => {
    if (homes.get(revision) !== home) return;
    overlap(writes, ({ key, record }) => {
      // A touch is stored without its value.
      const value = record?.version === revision ? record.value : record && keys.get(key)?.value;
      if (record === undefined || value === undefined) keys.remove(key);
      else keys.put(key, 0, key.length, record.version, value, 0, value.length, record);
    });
  });
}
