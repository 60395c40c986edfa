/**
 * What a group has decided as the home of transactions, all in memory.
 *
 * State: a commit record for each committed intent that its group may not have applied yet, and the watermark.
 * Invariant: an attempt whose base is below the watermark never commits from now on, so an abort needs no record.
 *
 * Stored form, from cluster version 3:
 * - Side record 10, a commit record: the name is the intent's group and revision. The body has the same two, the
 *   revision of the decision in this group and, from cluster version 4, the transaction's time.
 * - Side record 11, the watermark: the lowest base with which an attempt can still commit. From cluster version 5, the
 *   watermark of large transactions follows once it is above 0.
 */
import type { Version } from '@kvorum/common';
import type { Decision, IntentId } from '@kvorum/common/internal';
import { readDataGroup } from '@kvorum/common/internal';
import type { Flush } from '../../storage/record-span.ts';
import type { GroupStorage, RecordKind } from '../side-records.ts';
import {
  flushAll,
  numberToName,
  SIDE_RECORD,
  sideKinds,
  SideRecords,
  SingleRecord,
  storedRecords,
} from '../side-records.ts';
import type { Table } from '../state-machine.ts';

export interface CommitRecord extends IntentId {
  /** Home's revision of the decision. */
  readonly decidedAt: Version;
  /** The transaction's time in the history. It needs cluster version 4. */
  readonly timeMs?: number | undefined;
}

/** What the participant's history needs of these records. Undefined if none has a time. */
export function decisionsOf(records: readonly CommitRecord[]): Decision[] | undefined {
  const decisions = records
    .map(({ revision, decidedAt, timeMs }) => (timeMs === undefined ? undefined : { revision, decidedAt, timeMs }))
    .filter((decision) => decision !== undefined);
  return decisions.length === 0 ? undefined : decisions;
}

/** Named by the intent. */
const commitRecords: RecordKind<CommitRecord> = {
  prefix: [SIDE_RECORD, sideKinds.commit],
  what: (group) => `a commit record of group ${group}`,
  write: (writer, { group, revision, decidedAt, timeMs }) => {
    writer.uint(group).uint(revision).uint(decidedAt);
    if (timeMs !== undefined) writer.uint(timeMs);
  },
  read: (reader) => ({
    group: readDataGroup(reader),
    revision: reader.uint(),
    decidedAt: reader.uint(),
    timeMs: reader.remaining === 0 ? undefined : reader.uint(),
  }),
};

/** The watermarks of ordinary and of large transactions. The latter is stored only once it has risen. */
type Watermarks = Readonly<Record<'branches' | 'parts', Version>>;

const watermarkRecord: RecordKind<Watermarks> = {
  prefix: [SIDE_RECORD, sideKinds.watermark],
  what: (group) => `the transaction watermark of group ${group}`,
  write: (writer, { branches, parts }) => {
    writer.uint(branches);
    if (parts > 0) writer.uint(parts);
  },
  read: (reader) => ({ branches: reader.uint(), parts: reader.remaining === 0 ? 0 : reader.uint() }),
};

export class DecisionTable implements Table {
  readonly #records: SideRecords<CommitRecord>;
  readonly #commits: Map<string, CommitRecord>;
  readonly #watermark: SingleRecord<Watermarks>;

  constructor(place: GroupStorage) {
    this.#records = new SideRecords(place, commitRecords);
    this.#commits = new Map(storedRecords(place, commitRecords));
    this.#watermark = new SingleRecord(place, watermarkRecord, { branches: 0, parts: 0 });
  }

  /** The number of commit records. */
  get size(): number {
    return this.#commits.size;
  }

  get commits(): Iterable<CommitRecord> {
    return this.#commits.values();
  }

  get watermark(): Version {
    return this.#watermark.value.branches;
  }

  get partsWatermark(): Version {
    return this.#watermark.value.parts;
  }

  get unflushedBytes(): number {
    return this.#records.unflushedBytes;
  }

  recordOf(intent: IntentId): CommitRecord | undefined {
    return this.#commits.get(nameOf(intent));
  }

  commit({ group, revision }: IntentId, decidedAt: Version, timeMs?: number): void {
    const record = { group, revision, decidedAt, timeMs };
    const name = nameOf(record);
    if (this.#commits.has(name)) return;
    this.#commits.set(name, record);
    this.#records.create(name, record);
  }

  forget(intent: IntentId): void {
    const name = nameOf(intent);
    if (this.#commits.delete(name)) this.#records.remove(name);
  }

  raiseWatermark(to: Version, of: keyof Watermarks): void {
    const { value } = this.#watermark;
    if (to > value[of]) this.#watermark.set({ ...value, [of]: to });
  }

  startFlush(): Flush {
    return flushAll([this.#records, this.#watermark]);
  }
}

function nameOf({ group, revision }: IntentId): string {
  return String.fromCharCode(group >>> 8, group & 0xff) + numberToName(revision);
}
