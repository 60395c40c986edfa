/**
 * Takes a log replica through the splits of its layout, one cut at a time. docs/internals/splits.md has the context.
 *
 * 1. A leader whose layout has more splits than its state _drains_: it admits nothing that would leave an intent.
 * 2. It proposes the cut once it has no intent, and has applied the log of its election and its own latest cut. A cut
 *    that finds an intent does nothing, so it may have to propose several.
 * 3. A replica applies the cut once its layout has the split and its shadows are ready. It waits before the entry until
 *    then, and does not lead.
 * 4. The next flush stores the cut (group-state.ts), and the replica then reloads its state.
 * 5. A write that was routed before the cut goes straight to the log, where only its session can answer it.
 *
 * State: the latest durable layout, the log position of rule 2, and whether the replica waits under rule 3.
 */
import type { ExecuteRequest, Layout, OperationType, Problem } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';
import type { Counts } from '@kvorum/common/internal';
import { countsOf, firstSplitsOf, splitsOf, tryDecode } from '@kvorum/common/internal';
import type { LogTypes, ReplicatedLog } from '@kvorum/consensus';
import { continuesCounts } from '../layout/split.ts';
import { soleCommand } from '../messages/sole-command.ts';
import type { Batch } from '../state/batch.ts';
import { beginsWithCut, decodeBatch } from '../state/batch.ts';
import type { CutCommand } from '../state/splits/cut-command.ts';
import { nextCut } from '../state/splits/cut-command.ts';
import type { GroupState } from '../state/group-state.ts';
import { hasNotSplitYet, isExemptFromSplits } from '../state/splits/other-splits.ts';
import { mark } from '../support/marks.ts';
import type { NodeServices } from './node-services.ts';

type Log = Pick<ReplicatedLog<LogTypes>, 'compactedIndex' | 'logLength' | 'entries'>;

export class Cuts {
  readonly #seat: Pick<NodeServices, 'prepareCut'>;
  readonly #state: GroupState;
  readonly #log: Log;
  #layout: Layout | undefined;
  #layoutSplits = 0;
  #proposesFromIndex = 0;
  #isWaiting = false;

  constructor(seat: Pick<NodeServices, 'prepareCut'>, state: GroupState, log: Log) {
    this.#seat = seat;
    this.#state = state;
    this.#log = log;
  }

  onDurableLayout(layout: Layout): void {
    if (this.#state.group === METADATA_GROUP) return;
    this.#layout = layout;
    this.#layoutSplits = splitsOf(layout);
  }

  /** Undefined unless the layout has a split. */
  get layoutCounts(): Counts | undefined {
    return this.#layout?.formerCounts && countsOf(this.#layout);
  }

  /**
   * The counts of the log's last cut, whether it is applied, decided or neither. They prove that a layout has committed
   * that split, because no leader proposes a cut before.
   */
  get loggedCounts(): Counts | undefined {
    const { compactedIndex, logLength } = this.#log;
    const from = Math.max(compactedIndex, this.#state.applied.index);
    let { counts } = this.#state;
    for (const entry of from < logLength ? this.#log.entries(from, logLength) : []) {
      if (entry.kind !== 'command') continue;
      const command = tryDecode(() =>
        beginsWithCut(entry.payload) ? decodeBatch(entry.payload).commands[0] : undefined,
      );
      if (command?.type === 'cut') ({ counts } = command);
    }
    return counts;
  }

  /** Whether the layout has a split that the replica has not applied. */
  get isDue(): boolean {
    return this.#layoutSplits > this.#state.splits;
  }

  /** Whether the replica's next entry is a decided cut that it cannot apply yet. */
  get isWaiting(): boolean {
    return this.#isWaiting;
  }

  /** Whether the write, the state and the layout differ in their number of splits. */
  concerns({ splits = 0 }: ExecuteRequest): boolean {
    return splits !== this.#state.splits || splits !== this.#layoutSplits;
  }

  /** Rules 1 and 5, for a write that the cuts concern. Returns undefined if it takes the usual path. */
  judge(request: ExecuteRequest, type: OperationType | undefined): 'outdated' | Problem | undefined {
    const { splits = 0 } = request;
    const { group, splits: own } = this.#state;
    if (isExemptFromSplits(soleCommand(request)?.type)) return undefined;
    if (splits < own) return 'outdated';
    const isEarly = splits > Math.min(own, this.#layoutSplits);
    return isEarly || type === 'prepare' || type === 'part' ? hasNotSplitYet(group) : undefined;
  }

  /** Rule 2: the cut that a leader may propose now, if any. */
  proposal(): CutCommand | undefined {
    const { group, splits, applied, coordination, isBeingReplaced } = this.#state;
    if (!this.isDue || this.#layout === undefined || isBeingReplaced) return undefined;
    if (applied.index < this.#proposesFromIndex || coordination?.intents.size !== 0) return undefined;
    // A child that a recovery has restarted has yet to apply the entry with its counts.
    if (firstSplitsOf(countsOf(this.#layout), group) > splits) return undefined;
    return nextCut(this.#layout, group, splits);
  }

  /** The first `logLength` entries may hold a cut, so none is proposed until they are applied. */
  awaitEntries(logLength: number): void {
    this.#proposesFromIndex = logLength;
  }

  /** Rule 3. Called for the next entry to apply. */
  mayApply(batch: Batch): boolean {
    const cut = this.#state.cutIn(batch);
    const isCommitted = cut !== undefined && continuesCounts(this.layoutCounts ?? [], cut.counts);
    this.#isWaiting = cut !== undefined && !(isCommitted && this.#seat.prepareCut(cut.counts));
    if (this.#isWaiting && isCommitted) mark('split-cut-reached-unready');
    return !this.#isWaiting;
  }
}
