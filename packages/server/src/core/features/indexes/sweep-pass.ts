/**
 * One pass of a leader over what the indexes have left in its group. docs/internals/indexes.md has the context.
 *
 * 1. A registration whose marker is gone ends in all groups. It ends last in the marker's group, which alone notices
 *    the loss, so that a later leader can take over.
 * 2. What ended registrations have left behind is removed.
 * 3. An orphan's entry is deleted if it still names the record, in a transaction that checks that the record has
 *    neither listed the entry again nor got a mark. The orphan of a marked record returns to the record's list.
 * 4. The marks of an absent record are dropped, together with any entry that has caused them. Each mark is examined
 *    once per leader. If its record is removed later, a mark in another group stays until a client settles it.
 *
 * Every step is conditional, so a pass may be abandoned or repeated at any point. No step changes a record.
 *
 * State: the newest examined mark of each registration, which outlives a pass.
 */
import type { GroupId, GroupRequest, Layout, Version } from '@kvorum/common';
import { equalBytes, groupOfKey, NO_KEY } from '@kvorum/common';
import type { IndexMark } from '@kvorum/common/internal';
import { dataGroups } from '@kvorum/common/internal';
import { nodeRequest } from '../../messages/sole-command.ts';
import type { Orphan } from '../../state/indexes/index-records.ts';
import { holderOf } from '../../state/indexes/index-records.ts';
import type { IndexView } from '../../state/indexes/index-table.ts';
import type { Registration } from '../../state/indexes/registration-table.ts';
import type { Cleanup } from './cleanup-batch.ts';
import { CleanupBatch } from './cleanup-batch.ts';
import type { Sweeping } from './sweep-steps.ts';
import { ask, readTables } from './sweep-steps.ts';

/** The most registrations that end at once. Each takes a request per group. */
const ENDED_AT_ONCE_MAX = 64;
const NOTHING = { orphans: [], marks: [], next: undefined };

export class SweepPass {
  readonly #group: GroupId;
  readonly #indexes: IndexView;
  readonly #layout: () => Layout;
  /** The sequence number of the newest examined mark, by the id of its registration. */
  readonly #examined = new Map<Version, number>();

  constructor(group: GroupId, indexes: IndexView, layout: () => Layout) {
    this.#group = group;
    this.#indexes = indexes;
    this.#layout = layout;
  }

  /** Returns whether the pass has left work that no later change may announce. */
  *run(): Sweeping<boolean> {
    const indexes = this.#indexes;
    const lost = this.#lostMarkers();
    while (lost.length > 0) yield* this.#unregister(lost.splice(0, ENDED_AT_ONCE_MAX));
    while (indexes.hasEnded) yield* ask([nodeRequest(this.#group, { type: 'index-clean', key: NO_KEY })]);
    yield* this.#deleteOrphans();
    yield* this.#dropMarks();
    return indexes.backlog.orphans > 0 || this.#lostMarkers().length > 0;
  }

  #lostMarkers(): Uint8Array[] {
    const layout = this.#layout();
    return this.#indexes.registrations
      .filter(({ marker, hasMarker }) => !hasMarker && groupOfKey(layout, marker) === this.#group)
      .map(({ marker }) => marker);
  }

  /**
   * Rule 1. A client writes the marker before it registers. So if the marker is absent after a group had some revision,
   * every registration up to that revision has lost its marker, and a later one is spared.
   */
  *#unregister(markers: readonly Uint8Array[]): Sweeping {
    const groups = dataGroups(this.#layout());
    const replies = yield* ask(groups.map((group) => ({ type: 'revision', group, atLeast: 0 })));
    const gone = yield* this.#absentAmong(markers, (marker) => marker);
    const requests = groups.flatMap((group, at) => {
      const reply = replies[at];
      const upTo = reply?.type === 'revision' ? reply.served.revision : 0;
      return gone.map((key) => nodeRequest(group, { type: 'index-unregister', key, upTo }));
    });
    yield* ask(requests.filter(({ group }) => group !== this.#group));
    yield* ask(requests.filter(({ group }) => group === this.#group));
  }

  /** Rule 3. */
  *#deleteOrphans(): Sweeping {
    const batch = new CleanupBatch();
    for (const index of this.#indexes.registrations.filter(({ orphans }) => orphans > 0)) {
      let from: Uint8Array | undefined;
      do {
        const start = from;
        const page = yield* readTables(() => (this.#isLive(index) ? this.#indexes.orphansFrom(index, start) : NOTHING));
        for (const orphan of page.orphans) yield* batch.add(cleanupOfOrphan(index, orphan));
        from = page.next;
      } while (from !== undefined);
    }
    yield* batch.commit();
  }

  /** Rule 4. */
  *#dropMarks(): Sweeping {
    const marked = this.#indexes.registrations.filter(({ marks }) => marks > 0);
    const ids = new Set(marked.map(({ id }) => id));
    for (const id of this.#examined.keys()) if (!ids.has(id)) this.#examined.delete(id);
    for (const index of marked) yield* this.#dropMarksOf(index);
  }

  /** Marks that come during the pass may wait for the next one. */
  *#dropMarksOf(index: Registration): Sweeping {
    for (let after = this.#examined.get(index.id) ?? 0; after < index.newestMark;) {
      const page = yield* readTables(() => (this.#isLive(index) ? this.#indexes.marksAfter(index, after) : NOTHING));
      const batch = new CleanupBatch();
      for (const mark of yield* this.#absentAmong(page.marks, ({ record }) => record))
        yield* batch.add(cleanupOfMark(index, mark));
      yield* batch.commit();
      after = page.next ?? index.newestMark;
      this.#examined.set(index.id, after);
    }
  }

  /** A client may end a registration during a pass. */
  #isLive({ id, marker }: Registration): boolean {
    return this.#indexes.registrationOf(marker)?.id === id;
  }

  /** The items whose key is absent. The query for a TTL waits for the key's lock, and returns no value. */
  *#absentAmong<Item>(items: readonly Item[], keyOf: (item: Item) => Uint8Array): Sweeping<Item[]> {
    const layout = this.#layout();
    const readOf = (key: Uint8Array): GroupRequest => ({
      type: 'read',
      group: groupOfKey(layout, key),
      query: { type: 'ttl', key },
    });
    const replies = yield* ask(items.map(keyOf).map(readOf));
    const isAbsent = replies.map((reply) => reply.type === 'ttl' && reply.found === undefined);
    return items.filter((_, at) => isAbsent[at]);
  }
}

function cleanupOfOrphan({ marker }: Registration, { record, entry, holder, isMarked }: Orphan): Cleanup {
  const orphan = { key: record, marker, entry };
  if (isMarked) return { operations: [{ type: 'relist-orphan', ...orphan }] };
  return {
    check: { type: 'orphan', ...orphan },
    operations: [
      { type: 'drop-orphan', ...orphan },
      { type: 'delete-entry', key: entry, holder },
    ],
  };
}

/** The record's own mark goes with its list, to which an orphan may have returned. */
function cleanupOfMark(index: Registration, { sequence, record, changedKey }: IndexMark): Cleanup {
  const { marker } = index;
  const check = { type: 'version', key: record, version: 0 } as const;
  if (equalBytes(changedKey, record))
    return { check, operations: [{ type: 'cover', key: record, marker, entries: [] }] };
  return {
    check,
    operations: [
      { type: 'unmark', key: changedKey, marker, record, sequence },
      { type: 'delete-entry', key: changedKey, holder: holderOf(index, record) },
    ],
  };
}
