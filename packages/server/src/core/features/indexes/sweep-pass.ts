/**
 * One pass of a leader over what the indexes have left in its group. docs/internals/indexes.md has the context.
 *
 * 1. A registration whose marker is gone ends in all groups. It ends last in the marker's group, which alone notices
 *    the loss, so that a later leader can take over. Another group looks for the marker once after each registration,
 *    which may have come too late for that.
 * 2. What ended registrations have left behind is removed.
 * 3. An orphan's entry is deleted if it still names the record, in a transaction that checks that the record has
 *    neither listed the entry again nor got a mark. The orphan of a marked record returns to the record's list.
 * 4. The marks of an absent record are dropped, together with any entry that has caused them.
 * 5. The mark of an entry is dropped if the entry does not name the record, and the record does not list the entry.
 *    A record that needs that entry has a mark of its own, and the cover that removes it puts or checks the entry.
 * 6. A mark is examined when it is new. No group hears of a change in another one, so all marks are examined again
 *    whenever their number has doubled. Useless marks thus stay in proportion to the others, even if no client settles.
 *
 * Every step is conditional, so a pass may be abandoned or repeated at any point. No step changes a record.
 *
 * State: how far the registrations and their marks are examined, which outlives a pass.
 */
import type { GroupId, GroupRequest, Version } from '@kvorum/common';
import { equalBytes, groupOfKey, NO_KEY, PAGE_KEYS_MAX } from '@kvorum/common';
import type { IndexMark, Plan } from '@kvorum/common/internal';
import { dataGroups } from '@kvorum/common/internal';
import { nodeRequest } from '../../messages/sole-command.ts';
import type { Work } from '../../scheduling/job.ts';
import { readStored, sleep } from '../../scheduling/job.ts';
import type { Orphan } from '../../state/indexes/index-records.ts';
import { holderOf } from '../../state/indexes/index-records.ts';
import type { IndexView } from '../../state/indexes/index-table.ts';
import type { Registration } from '../../state/indexes/registration-table.ts';
import type { CoordinationView } from '../../state/key-value-machine.ts';
import { overlap } from '../../storage/cold-read.ts';
import type { FeatureHost } from '../feature-host.ts';
import type { SweepRequests } from './sweep-requests.ts';

/** The most registrations that end at once. Each takes a request per group. */
const ENDED_AT_ONCE_MAX = 64;
const NOTHING = { orphans: [], marks: [], next: undefined };

/** How far the marks of a registration are examined. */
interface Examined {
  /** The sequence number of the newest examined mark. */
  after: number;
  /** The lowest number of marks that a pass has found since the examination began with the first mark. */
  marksMin: number;
}

export class SweepPass {
  readonly #host: FeatureHost;
  readonly #group: GroupId;
  readonly #indexes: IndexView;
  readonly #keys: CoordinationView['keys'];
  readonly #requests: SweepRequests;
  /** By the id of the registration. */
  readonly #examined = new Map<Version, Examined>();
  /** The registrations up to this revision had their markers. */
  #checkedUpTo: Version = 0;

  constructor(host: FeatureHost, group: GroupId, { indexes, keys }: CoordinationView, requests: SweepRequests) {
    this.#host = host;
    this.#group = group;
    this.#keys = keys;
    this.#indexes = indexes;
    this.#requests = requests;
  }

  /** Returns whether the pass has left work that no later change may announce. */
  *run(): Work<boolean> {
    const indexes = this.#indexes;
    yield* this.#unregisterAll(this.#lostMarkers());
    while (indexes.hasEnded)
      yield* this.#requests.ask([nodeRequest(this.#group, { type: 'index-clean', key: NO_KEY })]);
    yield* this.#deleteOrphans();
    yield* this.#dropMarks();
    yield* this.#checkRemoteMarkers();
    return indexes.backlog.orphans > 0 || this.#lostMarkers().length > 0;
  }

  #lostMarkers(): Uint8Array[] {
    const layout = this.#host.layout();
    return this.#indexes.registrations
      .filter(({ marker, hasMarker }) => !hasMarker && groupOfKey(layout, marker) === this.#group)
      .map(({ marker }) => marker);
  }

  /** Rule 1. */
  *#checkRemoteMarkers(): Work {
    const layout = this.#host.layout();
    const unchecked = this.#indexes.registrations
      .filter(
        ({ marker, registeredAt }) => registeredAt > this.#checkedUpTo && groupOfKey(layout, marker) !== this.#group,
      )
      .sort((a, b) => a.registeredAt - b.registeredAt);
    while (unchecked.length > 0) {
      const batch = unchecked.splice(0, PAGE_KEYS_MAX);
      const lost = yield* this.#absentAmong(batch, ({ marker }) => marker);
      yield* this.#unregisterAll(lost.map(({ marker }) => marker));
      this.#checkedUpTo = (batch.at(-1) as Registration).registeredAt;
    }
  }

  *#unregisterAll(markers: Uint8Array[]): Work {
    while (markers.length > 0) yield* this.#unregister(markers.splice(0, ENDED_AT_ONCE_MAX));
  }

  /**
   * Rule 1. A client writes the marker before it registers. So if the marker is absent after a group had some revision,
   * every registration up to that revision has lost its marker, and a later one is spared.
   */
  *#unregister(markers: readonly Uint8Array[]): Work {
    const groups = dataGroups(this.#host.layout());
    const replies = yield* this.#requests.ask(groups.map((group) => ({ type: 'revision', group, atLeast: 0 })));
    const gone = yield* this.#absentAmong(markers, (marker) => marker);
    const requests = groups.flatMap((group, at) => {
      const reply = replies[at];
      const upTo = reply?.type === 'revision' ? reply.served.revision : 0;
      return gone.map((key) => nodeRequest(group, { type: 'index-unregister', key, upTo }));
    });
    yield* this.#requests.ask(requests.filter(({ group }) => group !== this.#group));
    yield* this.#requests.ask(requests.filter(({ group }) => group === this.#group));
  }

  /** Rule 3. */
  *#deleteOrphans(): Work {
    const cleanups: Plan[] = [];
    for (const index of this.#indexes.registrations.filter(({ orphans }) => orphans > 0)) {
      let from: Uint8Array | undefined;
      do {
        const start = from;
        const page = yield* this.#read(() => (this.#isLive(index) ? this.#indexes.orphansFrom(index, start) : NOTHING));
        for (const orphan of page.orphans) cleanups.push(cleanupOfOrphan(index, orphan));
        if (cleanups.length >= PAGE_KEYS_MAX) yield* this.#requests.commit(cleanups.splice(0));
        from = page.next;
      } while (from !== undefined);
    }
    yield* this.#requests.commit(cleanups);
  }

  /** Rules 4 to 6. */
  *#dropMarks(): Work {
    const marked = this.#indexes.registrations.filter(({ marks }) => marks > 0);
    const ids = new Set(marked.map(({ id }) => id));
    for (const id of this.#examined.keys()) if (!ids.has(id)) this.#examined.delete(id);
    for (const index of marked) yield* this.#dropMarksOf(index);
  }

  /** Marks that come during the pass may wait for the next one. */
  *#dropMarksOf(index: Registration): Work {
    const examined = this.#examinedOf(index);
    while (examined.after < index.newestMark) {
      const { after } = examined;
      const page = yield* this.#read(() => (this.#isLive(index) ? this.#indexes.marksAfter(index, after) : NOTHING));
      const ofAbsent = new Set(yield* this.#absentAmong(page.marks, ({ record }) => record));
      const ofPresent = page.marks.filter((mark) => !ofAbsent.has(mark));
      const ofLost = yield* this.#read(() => this.#ofLostEntries(index, ofPresent));
      const cleanups = Array.from(ofAbsent, (mark) => cleanupOfMark(index, mark));
      yield* this.#requests.commit([...cleanups, ...ofLost.map((mark) => cleanupOfLostEntry(index, mark))]);
      examined.after = page.next ?? index.newestMark;
    }
  }

  /** Rule 6. */
  #examinedOf({ id, marks }: Registration): Examined {
    const known = this.#examined.get(id);
    const examined = known !== undefined && marks < 2 * known.marksMin ? known : { after: 0, marksMin: marks };
    examined.marksMin = Math.min(examined.marksMin, marks);
    this.#examined.set(id, examined);
    return examined;
  }

  /** The marks whose changed key is an entry that does not name their record. */
  #ofLostEntries(index: Registration, marks: readonly IndexMark[]): IndexMark[] {
    const keys = this.#keys.without(undefined);
    const lost: IndexMark[] = [];
    overlap(marks, (mark) => {
      if (equalBytes(mark.changedKey, mark.record)) return;
      const holder = keys.get(mark.changedKey)?.value;
      if (holder === undefined || !equalBytes(holder, holderOf(index, mark.record))) lost.push(mark);
    });
    return lost;
  }

  /** A client may end a registration during a pass. */
  #isLive({ id, marker }: Registration): boolean {
    return this.#indexes.registrationOf(marker)?.id === id;
  }

  /** Reads the group's own tables in a turn of its own. */
  *#read<Result extends object>(read: () => Result): Work<Result> {
    yield* sleep(0);
    return yield* readStored(this.#host.stateStorage, read);
  }

  /** The items whose key is absent. The query for a TTL waits for the key's lock, and returns no value. */
  *#absentAmong<Item>(items: readonly Item[], keyOf: (item: Item) => Uint8Array): Work<Item[]> {
    const layout = this.#host.layout();
    const readOf = (key: Uint8Array): GroupRequest => ({
      type: 'read',
      group: groupOfKey(layout, key),
      query: { type: 'ttl', key },
    });
    const replies = yield* this.#requests.ask(items.map(keyOf).map(readOf));
    const isAbsent = replies.map((reply) => reply.type === 'ttl' && reply.found === undefined);
    return items.filter((_, at) => isAbsent[at]);
  }
}

function cleanupOfOrphan({ marker }: Registration, { record, entry, holder, isMarked }: Orphan): Plan {
  const orphan = { key: record, marker, entry };
  if (isMarked) return { checks: [], operations: [{ type: 'relist-orphan', ...orphan }] };
  return {
    checks: [{ type: 'orphan', ...orphan }],
    operations: [
      { type: 'drop-orphan', ...orphan },
      { type: 'delete-entry', key: entry, holder },
    ],
  };
}

/** Rule 5. An uncovered put that gives the entry back renews the mark. */
function cleanupOfLostEntry({ marker }: Registration, { sequence, record, changedKey }: IndexMark): Plan {
  return {
    checks: [{ type: 'unlisted', key: record, marker, entry: changedKey }],
    operations: [{ type: 'unmark', key: changedKey, marker, record, sequence }],
  };
}

/** The record's own mark goes with its list, to which an orphan may have returned. */
function cleanupOfMark(index: Registration, { sequence, record, changedKey }: IndexMark): Plan {
  const { marker } = index;
  const checks = [{ type: 'version', key: record, version: 0 }] as const;
  if (equalBytes(changedKey, record))
    return { checks, operations: [{ type: 'cover', key: record, marker, entries: [] }] };
  return {
    checks,
    operations: [
      { type: 'unmark', key: changedKey, marker, record, sequence },
      { type: 'delete-entry', key: changedKey, holder: holderOf(index, record) },
    ],
  };
}
