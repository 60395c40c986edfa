/**
 * The purges of a group. A purge hides its values at once. A sweep then erases them from the stored history and from
 * the idempotency results, newest first, in steps that log time paces. It also frees the retained pages of the purged
 * keys. Each node then erases the values from its files (eraser.ts).
 *
 * The client sends a purge to every data group, because the home of a transaction stores values of other groups' keys.
 * The sweep begins when the earlier intents have finished. After a RENAME into another partition, the group of a
 * collection's pages cannot see that its key is deleted until a gateway has retained the pages. If the purge comes
 * first, the gateway frees them instead.
 *
 * State: the purges whose sweep has not ended, and its cursors. Invariants: a new purge restarts the sweep, which
 * serves all of them; a purge is completed only when no live record holds one of its values.
 *
 * Stored form (side record 15, from cluster version 4): the open purges, each with a revision, the number of the first
 * idempotency result after it, and a range. Then come the sweep's next segment and next result, its log time, and the
 * last completed purge. From cluster version 6, the key of the next owner or retention record (`bytes`) follows until
 * those records are swept.
 */
import type { GroupId, KeyRange, Version } from '@kvorum/common';
import { copyBytes, FRAME_BYTES_MAX } from '@kvorum/common';
import type { Counts } from '@kvorum/common/internal';
import { hasRule } from '@kvorum/common/internal';
import type { Flush } from '../storage/record-span.ts';
import type { StateRecord } from '../storage/storage-ports.ts';
import { OWNER_RECORDS } from './attachments/attachments.ts';
import type { DiscardTable } from './attachments/discard-table.ts';
import { applyStep, planPurgeStep } from './attachments/end-retentions.ts';
import type { HistoryTable } from './history/history-table.ts';
import type { Purge } from './history/segment.ts';
import { planSweep, sweepSegments } from './history/sweep.ts';
import type { ResultPurge, ResultTable } from './idempotency/result-table.ts';
import type { IntentTable } from './intents/intent-table.ts';
import type { Keyspace } from './keyspace.ts';
import type { GroupStorage, RecordKind } from './side-records.ts';
import { encodeRecord, SIDE_RECORD, sideKinds, SingleRecord } from './side-records.ts';
import type { ApplyContext, Table } from './state-machine.ts';
import { stepsDue, SweepPace } from './sweep-pace.ts';

type OpenPurge = Purge & ResultPurge;

interface Sweep {
  /** The open purges, oldest first. */
  readonly purges: readonly OpenPurge[];
  /** The numbers below which segments and results are still to be swept. */
  readonly segment: number;
  readonly result: number;
  /** The key from which owner and retention records are still to be swept. It needs cluster version 6. */
  readonly retention?: Uint8Array | undefined;
  /** The log time of the last purge or step. */
  readonly logMs: number;
  /** The revision of the last completed purge. */
  readonly completed: Version;
}

interface Swept {
  readonly history: HistoryTable;
  readonly results: ResultTable;
  readonly intents: IntentTable;
  readonly keys: Keyspace;
  readonly group: GroupId;
  readonly counts: Counts | undefined;
  readonly discards: DiscardTable;
}

/** The most open purges. Each change of the history is compared with every one. */
const PURGES_MAX = 64;

const NO_SWEEP: Sweep = { purges: [], segment: 0, result: 0, logMs: 0, completed: 0 };

const sweepRecord: RecordKind<Sweep> = {
  prefix: [SIDE_RECORD, sideKinds.purges],
  what: (group) => `the purges of group ${group}`,
  write: (writer, { purges, segment, result, logMs, completed, retention }) => {
    // An empty `end` encodes an unbounded range, because no range ends before the empty key.
    writer.list(purges, (w, { revision, resultsEnd, start, end = new Uint8Array() }) =>
      w.uint(revision).uint(resultsEnd).bytes(start).bytes(end),
    );
    writer.uint(segment).uint(result).uint(logMs).uint(completed);
    if (retention !== undefined) writer.bytes(retention);
  },
  read: (reader) => ({
    purges: reader.list(PURGES_MAX, (r) => {
      const [revision, resultsEnd] = [r.uint(), r.uint()];
      return purgeOf({ start: r.bytes(FRAME_BYTES_MAX), end: r.bytes(FRAME_BYTES_MAX) }, revision, resultsEnd);
    }),
    segment: reader.uint(),
    result: reader.uint(),
    logMs: reader.uint(),
    completed: reader.uint(),
    retention: reader.remaining > 0 ? copyBytes(reader.bytes(FRAME_BYTES_MAX)) : undefined,
  }),
};

function purgeOf({ start, end }: KeyRange, revision: Version, resultsEnd: number): OpenPurge {
  return {
    revision,
    resultsEnd,
    start: copyBytes(start),
    end: end === undefined || end.length === 0 ? undefined : copyBytes(end),
  };
}

export class PurgeTable implements Table {
  readonly #record: SingleRecord<Sweep>;
  readonly #swept: Swept;
  readonly #pace = new SweepPace();

  constructor(place: GroupStorage, swept: Swept) {
    this.#record = new SingleRecord(place, sweepRecord, NO_SWEEP);
    this.#swept = swept;
    swept.history.purges = this.open;
  }

  /** The purges whose values may still be stored. */
  get open(): readonly OpenPurge[] {
    return this.#record.value.purges;
  }

  get isSweeping(): boolean {
    return this.open.length > 0;
  }

  get isFull(): boolean {
    return this.open.length === PURGES_MAX;
  }

  /** The revision of the last purge; 0 if there was none. */
  get latest(): Version {
    return this.open.at(-1)?.revision ?? this.completed;
  }

  get completed(): Version {
    return this.#record.value.completed;
  }

  get logMs(): number {
    return this.#record.value.logMs;
  }

  /**
   * Opens a purge. Without a range, the purge covers all keys and so replaces the open ones. With a range, the table
   * must not be full.
   */
  add(range: KeyRange | undefined, revision: Version, { logMs, header }: ApplyContext): Purge {
    const { history, results } = this.#swept;
    const purge = purgeOf(range ?? { start: new Uint8Array(), end: undefined }, revision, results.end);
    const purges = range === undefined ? [purge] : [...this.open, purge];
    const retention = hasRule(header, 'retainedPages') ? OWNER_RECORDS.start : this.#record.value.retention;
    history.closeSegment();
    this.#set({
      purges,
      segment: history.summary.openNumber,
      result: results.end,
      retention,
      logMs,
      completed: this.completed,
    });
    return purge;
  }

  /** The time until the group needs an entry for a step. The last entry was `elapsedMs` ago. */
  tickInMs(elapsedMs: number): number {
    return this.#maySweep() ? this.#pace.tickInMs(elapsedMs) : Infinity;
  }

  /** Reads what the step of this entry reads. Throws `COLD`. */
  probeStep(context: ApplyContext): void {
    const steps = this.#maySweep() ? stepsDue(this.logMs, context) : 0;
    if (steps === 0) return;
    const { segment, result, retention, purges } = this.#record.value;
    planSweep(this.#swept, segment, steps, context);
    this.#swept.results.resultsToSweep(result, steps);
    planPurgeStep(this.#swept, retention, purges, steps, context);
  }

  /** Advances the open purges, before the commands of every entry. */
  step(context: ApplyContext): void {
    if (this.#maySweep()) this.#pace.advance(this.logMs, context, (steps) => this.#sweep(steps, context));
  }

  #sweep(steps: number, context: ApplyContext): void {
    const { results, keys } = this.#swept;
    const { logMs } = context;
    const sweep = this.#record.value;
    const segment = sweepSegments(this.#swept, sweep.segment, steps, context);
    const result = results.sweep(sweep.result, steps, sweep.purges, context);
    const freeing = planPurgeStep(this.#swept, sweep.retention, sweep.purges, steps, context);
    applyStep(keys, freeing, context);
    const retention = freeing.next;
    const isCompleted = segment === 0 && result === 0 && retention === undefined;
    this.#set(
      isCompleted ? { ...NO_SWEEP, logMs, completed: this.latest } : { ...sweep, segment, result, retention, logMs },
    );
  }

  /** The stored form of the purges, after these changes to their sweep. */
  recordsWith(changes: Partial<Sweep>): StateRecord[] {
    const sweep = this.#record.value;
    return sweep === NO_SWEEP ? [] : [encodeRecord(sweepRecord, '', { ...sweep, ...changes })];
  }

  startFlush(): Flush {
    return this.#record.startFlush();
  }

  #maySweep(): boolean {
    return this.isSweeping && !this.#awaitsIntents();
  }

  /** Whether an intent from before the purge is open. Its values are past ones if it aborts. */
  #awaitsIntents(): boolean {
    const [oldest] = this.#swept.intents.all;
    return oldest !== undefined && oldest.revision < this.latest;
  }

  #set(sweep: Sweep): void {
    this.#record.set(sweep);
    this.#swept.history.purges = sweep.purges;
  }
}
