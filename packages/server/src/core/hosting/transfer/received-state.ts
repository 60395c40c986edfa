/**
 * What a node has received of one group's replica snapshot, from one transfer or from several.
 *
 * State: the install that stores the records, the point that they have reached, and a copy of those that a replica
 * reads when it opens. Invariant: the install has no record beyond `#lastKey`, unless a comparison has yet to list it.
 */
import type { GroupId } from '@kvorum/common';
import { copyBytes, METADATA_GROUP } from '@kvorum/common';
import type { SnapshotProgress } from '../../messages/peer-protocol.ts';
import { precedesParts } from '../../state/history/previous-records.ts';
import { isReadOnDemand } from '../../state/side-records.ts';
import { compareKey } from '../../storage/key-order.ts';
import { SkipBudget } from '../../storage/skip-budget.ts';
import type { StateInstall, StateRecord } from '../../storage/storage-ports.ts';
import type { Part } from './parts.ts';
import { copiedBytesOf, isPlain, recordBytes } from './parts.ts';
import type { Position } from './snapshot-source.ts';
import { TrialRecords } from './trial-records.ts';

export class ReceivedState {
  readonly group: GroupId;
  readonly install: StateInstall;
  #isEmpty: boolean;
  #position: Position | undefined;
  #lastKey: Uint8Array = new Uint8Array();
  /** Whether the records are exactly those of `#position`. Amid changes or differences, more may be due. */
  #isExact = false;
  #loaded = new TrialRecords();
  #bytes = 0;
  #listedBytes = 0;

  constructor(group: GroupId, install: StateInstall, { isEmpty }: { isEmpty: boolean }) {
    this.group = group;
    this.install = install;
    this.#isEmpty = isEmpty;
  }

  get isEmpty(): boolean {
    return this.#isEmpty;
  }

  /** The position of the last part. */
  get position(): Position | undefined {
    return this.#position;
  }

  /** The size of the snapshot so far. */
  get bytes(): number {
    return Math.max(this.#bytes, this.#listedBytes);
  }

  /**
   * The point from which a sender with the same position can go on without a comparison. Previous values may be
   * written ahead of a flush, so two states of one position are equal only before them.
   */
  get resumePoint(): SnapshotProgress | undefined {
    const lastKey = this.#lastKey;
    return this.#position && this.#isExact && precedesParts(lastKey)
      ? { index: this.#position.index, lastKey }
      : undefined;
  }

  /** The received records that a replica reads when it opens: all but the users' keys and their timers. */
  get loaded(): StateRecord[] {
    return this.#loaded.inOrder();
  }

  /** Notes a part that is about to be written. */
  onPart(part: Part): void {
    this.#isEmpty = false;
    this.#position = { index: part.index, proof: copyBytes(part.proof) };
    this.#isExact = isPlain(part);
    this.#bytes = this.bytes + copiedBytesOf(part);
    this.#note(part.records);
  }

  /** Forgets all that is held in memory about the records. Only a comparison can then go on from them. */
  unload(): void {
    this.#position = undefined;
    this.#lastKey = new Uint8Array();
    this.#loaded = new TrialRecords();
    this.#listedBytes = 0;
  }

  /** The stored records from this key on, tombstones included; none at the end. */
  read(start: Uint8Array, bytesMax: number): readonly StateRecord[] {
    const view = this.install.snapshot?.({ start, end: undefined });
    if (view === undefined) throw new Error(`the install of group ${this.group} cannot be read`);
    try {
      return view.next(bytesMax, new SkipBudget());
    } finally {
      view.close();
    }
  }

  /** Notes stored records that a comparison has listed. */
  onListed(records: readonly StateRecord[]): void {
    this.#listedBytes += recordBytes(records);
    this.#note(records);
  }

  #note(records: readonly StateRecord[]): void {
    const last = records.at(-1)?.key;
    // A sender that resumes sends the changes up to this key only, so it must be the highest one that is stored.
    if (last !== undefined && compareKey(last, this.#lastKey) > 0) this.#lastKey = copyBytes(last);
    for (const record of records)
      if (!isReadOnDemand(record) || this.group === METADATA_GROUP) this.#loaded.write(record);
  }
}
