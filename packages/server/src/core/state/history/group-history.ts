/**
 * The past changes of a group's keys, in numbered segments. docs/internals/history.md describes the design.
 *
 * 1. Segments are stored newest first. A replica snapshot is sent in key order, and would otherwise never catch up with
 *    the new segments of a busy group.
 * 2. Consecutive segments form a _span_. Before its commands, each entry drops the oldest spans while the history
 *    exceeds its budget or its age. The _floor_ rises to the last dropped revision.
 * 3. The changes of an intent are recorded at its prepare, as pending. An abort marks them as void.
 * 4. A change under an excluded prefix only extends the _omission_ of that prefix: the revision and time of its last
 *    unrecorded change.
 * 5. A fence or a recovery raises the floor, but drops no span. So earlier changes stay readable, though no watch
 *    resumes from them.
 * 6. A credit for downtime does not age the history, so the expiries that a wrong clock causes can be undone.
 * 7. A split leaves the segments with the parent (lineage.ts).
 *
 * `table` stores the history, `recorder` adds to it, `trimmer` drops from it, and `view` reads it. This class calls
 * them in order around each entry. Invariant: only the log decides what is recorded and trimmed.
 */
import type { Version } from '@kvorum/common';
import type { HistoryPolicyResult, HistorySetCommand } from '@kvorum/common/internal';
import { hasRule } from '@kvorum/common/internal';
import type { EntryHeader } from '../batch.ts';
import type { GroupStorage } from '../side-records.ts';
import type { ApplyContext } from '../state-machine.ts';
import { HistoryRecorder } from './history-recorder.ts';
import { HistoryTable } from './history-table.ts';
import { HistoryTrimmer } from './history-trimmer.ts';
import { HistoryView } from './history-view.ts';
import type { PreviousValues } from './previous-values.ts';
import { timelineAfterUpgrade } from './reach.ts';
import { Timeline } from './timeline.ts';

/** The age at which a segment is closed even if it is not full, because every flush writes the open segment again. */
const SEGMENT_MS = 10_000;

export class GroupHistory {
  readonly table: HistoryTable;
  readonly recorder: HistoryRecorder;
  readonly trimmer: HistoryTrimmer;
  readonly view: HistoryView;

  constructor(place: GroupStorage, previous: PreviousValues) {
    this.table = new HistoryTable(place, previous);
    this.trimmer = new HistoryTrimmer(this.table);
    this.recorder = new HistoryRecorder(this.table, this.trimmer);
    this.view = new HistoryView(this.table, this.trimmer);
  }

  /** Adopts the header and the time of an entry, before its commands. */
  begin(context: ApplyContext): void {
    const { header, logMs, revision } = context;
    const { table } = this;
    const { summary } = table;
    if (header?.creditMs) this.trimmer.exempt(header.creditMs);
    if (header !== undefined) this.#adopt(header, logMs, revision);
    this.recorder.begin(header);
    // Before cluster version 3, nothing may be stored that an older release cannot read.
    if (summary.header.shares === 0) return;
    if (logMs - summary.openSinceLogMs >= SEGMENT_MS) table.closeSegment();
    if (summary.defersFrom === undefined && hasRule(header, 'deferredHistory')) {
      table.closeSegment();
      summary.defersFrom = summary.openNumber;
    }
    this.trimmer.begin(context);
  }

  /**
   * Called after the commands of an entry. A large open segment would stay in memory, and be written again by every
   * flush.
   */
  end(): void {
    if (this.table.isOpenLarge && this.table.summary.timeline !== undefined) this.table.closeSegment();
  }

  configure(command: HistorySetCommand, revision: Version, logMs: number): HistoryPolicyResult {
    const { summary } = this.table;
    summary.policy = {
      isEnabled: command.isEnabled ?? summary.policy.isEnabled,
      ageMs: command.ageMs ?? summary.policy.ageMs,
      bytes: command.bytes ?? summary.policy.bytes,
      prefixes: command.prefixes ?? summary.policy.prefixes,
      excluded: summary.timeline && (command.excluded ?? summary.policy.excluded),
    };
    if (command.purges || command.isEnabled === false) this.trimmer.dropAll(revision);
    this.trimmer.trim(revision, logMs);
    const excluded = command.isDetailed && (summary.policy.excluded ?? []);
    const heldForMs = command.isDetailed && Math.max(logMs, ...summary.holds.values()) - logMs;
    return { type: 'history-policy', ...summary.policy, excluded, retainedBytes: this.table.bytes, heldForMs };
  }

  #adopt(header: EntryHeader, logMs: number, revision: Version): void {
    const { summary } = this.table;
    if (hasRule(header, 'undo') && summary.timeline === undefined) {
      const bornMs = Math.max(0, header.wallMs - logMs);
      summary.timeline = revision === 0 ? new Timeline(bornMs, 0) : timelineAfterUpgrade(summary);
    }
    summary.header = header;
    summary.timeline?.onHeader(header.wallMs, summary.spans.at(-1)?.through ?? summary.lineage?.inherited?.revision);
  }
}
