/**
 * A group's keys as they were at one log position. It needs no flush and no disk space, and it outlives the replica that it was taken from.
 *
 * State: a view of the storage, a copy of the unflushed changes, and the intents, commit records and overdue leases of that moment.
 */
import type { GroupId, GroupReply, OrderedRecords, Served } from '@kvorum/common';
import { answerQuery } from '@kvorum/common';
import { refusal } from '../replies.ts';
import type { Overdue } from '../state/overdue.ts';
import type { Intent } from '../state/intents/intent-record.ts';
import type { KeyRecord } from '../state/key-value/key-record.ts';
import { withLifetime } from '../state/key-value/key-record.ts';
import type { KeyTable } from '../state/key-value/key-table.ts';
import type { Tables } from '../state/tables.ts';
import { overlap } from '../storage/cold-read.ts';
import type { PinnedState } from '../storage/storage-ports.ts';
import type { PinnedCommit } from '../pin-protocol.ts';
import type { SnapshotRead } from './snapshot-host.ts';

export class PinnedGroup {
  readonly served: Served;
  readonly commits: readonly PinnedCommit[];
  readonly #group: GroupId;
  readonly #stored: PinnedState;
  readonly #keys: KeyTable;
  readonly #intents: readonly Intent[];
  readonly #overdue: Overdue | undefined;
  readonly #logMs: number;

  constructor(tables: Tables, stored: PinnedState, served: Served, logMs: number) {
    const { group, keys, intents, decisions, overdue } = tables;
    this.served = served;
    this.commits = [...decisions.commits].map((commit) => ({ ...commit, home: group }));
    this.#group = group;
    this.#stored = stored;
    this.#keys = keys.table.copyOver(stored);
    this.#intents = [...intents.all];
    this.#overdue = overdue.pin();
    this.#logMs = logMs;
  }

  /** Applies the intents that have a commit record at their home. All others count as aborted. Can be repeated after `COLD`. */
  resolveIntents(commits: readonly PinnedCommit[]): this {
    const homes = new Map(
      commits.flatMap(({ group, revision, home }) => (group === this.#group ? [[revision, home]] : [])),
    );
    overlap(this.#intents, ({ revision, home, writes }) => {
      if (homes.get(revision) !== home) return;
      overlap(writes, ({ key, record }) => {
        // A touch is stored without its value.
        const value = record?.version === revision ? record.value : record && this.#keys.get(key)?.value;
        if (record === undefined || value === undefined) this.#keys.remove(key);
        else this.#keys.put(key, 0, key.length, record.version, value, 0, value.length, record);
      });
    });
    return this;
  }

  read(query: SnapshotRead['query']): GroupReply {
    const { served } = this;
    if (query.type !== 'get' && query.type !== 'scan')
      return refusal('bad-request', 'a snapshot answers only gets and scans');
    const lifetimes: KeyRecord[] = [];
    const keys = this.#keys.without(this.#overdue);
    const records: OrderedRecords = {
      get: (key) => keys.get(key),
      *inOrder(range, reverse, onPause) {
        for (const record of keys.inOrder(range, reverse, onPause)) {
          lifetimes.push(record);
          yield record;
        }
      },
    };
    const answer = answerQuery(records, query);
    if (answer.type === 'value') return { ...answer, served };
    const entries = answer.entries.map((entry, place) => withLifetime(entry, lifetimes[place], this.#logMs));
    return { ...answer, entries, served };
  }

  close(): void {
    this.#stored.close();
  }
}
