/**
 * The retentions that a fence has discarded. A restore skips the keys that exist, so it would mix retained pages into
 * the backup's state of their collection. Freeing them first could outlast the client's timeout. They therefore count
 * as absent from the fence on, and a sweep removes them in steps that log time paces.
 *
 * State: the fence's revision and the sweep's cursor. Invariant: the sweep changes nothing that a read can see.
 *
 * Stored form (side record 20, from cluster version 6, only while the sweep runs): the fence's revision, the sweep's
 * next key (`bytes`), and its log time.
 */
import type { KeyRange, Version } from '@kvorum/common';
import { copyBytes, FRAME_BYTES_MAX, keysWith, mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds, RETENTION_RECORDS } from '@kvorum/common/internal';
import type { Flush } from '../../storage/record-span.ts';
import { OWNER_RECORDS } from './attachments.ts';
import type { Step, StoredKeys } from './end-retentions.ts';
import { recordsFrom, STEP_WORK_BYTES } from './end-retentions.ts';
import type { GroupStorage, RecordKind } from '../side-records.ts';
import { SIDE_RECORD, sideKinds, SingleRecord, storedRecord } from '../side-records.ts';
import type { ApplyContext, Table } from '../state-machine.ts';
import { KEY_WORK_BYTES } from '../state-machine.ts';
import { stepsDue, SweepPace } from '../sweep-pace.ts';

interface Sweep {
  readonly fence: Version;
  readonly next: Uint8Array;
  /** The log time of the fence or of the last step. */
  readonly logMs: number;
}

interface DiscardedKeys extends StoredKeys {
  readonly table: { discardedBefore: Version; isDiscarded(key: Uint8Array, version: Version): boolean };
  hasAnyIn(range: KeyRange): boolean;
  removeDiscarded(key: Uint8Array): void;
}

const PAGES: KeyRange = keysWith(mapKeyToBytes(hiddenKinds.attachment));

const sweepRecord: RecordKind<Sweep> = {
  prefix: [SIDE_RECORD, sideKinds.discards],
  what: (group) => `the discarded pages of group ${group}`,
  write: (writer, { fence, next, logMs }) => void writer.uint(fence).bytes(next).uint(logMs),
  read: (reader) => ({ fence: reader.uint(), next: copyBytes(reader.bytes(FRAME_BYTES_MAX)), logMs: reader.uint() }),
};

/** The revision of the fence whose discarded pages the storage may still hold; 0 if there is none. */
export function storedDiscardFence(place: GroupStorage): Version {
  return storedRecord(place, sweepRecord, '')?.fence ?? 0;
}

export class DiscardTable implements Table {
  readonly #record: SingleRecord<Sweep | undefined>;
  readonly #keys: DiscardedKeys;
  readonly #pace = new SweepPace();

  constructor(place: GroupStorage, keys: DiscardedKeys) {
    this.#record = new SingleRecord<Sweep | undefined>(place, sweepRecord, undefined);
    this.#keys = keys;
    keys.table.discardedBefore = this.#record.value?.fence ?? 0;
  }

  get isSweeping(): boolean {
    return this.#record.value !== undefined;
  }

  /** Whether the group has retentions, and no collection that a revert may have taken from them. Throws `COLD`. */
  canDiscard(): boolean {
    return this.#keys.hasAnyIn(RETENTION_RECORDS) && !this.#keys.hasAnyIn(OWNER_RECORDS);
  }

  discardBefore(fence: Version, { logMs }: ApplyContext): void {
    this.#set({ fence, next: PAGES.start, logMs });
  }

  /** The time until the group needs an entry for a step. The last entry was `elapsedMs` ago. */
  tickInMs(elapsedMs: number): number {
    return this.isSweeping ? this.#pace.tickInMs(elapsedMs) : Infinity;
  }

  /** Reads what the step of this entry reads. Throws `COLD`. */
  probeStep(context: ApplyContext): void {
    const sweep = this.#record.value;
    if (sweep === undefined) return;
    const steps = stepsDue(sweep.logMs, context);
    if (steps > 0) this.#plan(sweep, steps);
  }

  /** Advances the sweep, before the commands of every entry. */
  step(context: ApplyContext): void {
    const sweep = this.#record.value;
    if (sweep === undefined) return;
    this.#pace.advance(sweep.logMs, context, (steps) => {
      const { freed, workBytes, next } = this.#plan(sweep, steps);
      context.workBytes += workBytes;
      context.nextRevision();
      for (const key of freed) this.#keys.removeDiscarded(key);
      this.#set(next && { fence: sweep.fence, next, logMs: context.logMs });
    });
  }

  /** Throws `COLD`. */
  #plan({ next }: Sweep, steps: number): Step {
    const freed: Uint8Array[] = [];
    let workBytes = 0;
    for (const { key, version, value } of recordsFrom(this.#keys, next, [PAGES, RETENTION_RECORDS])) {
      if (workBytes >= steps * STEP_WORK_BYTES) return { freed, workBytes, next: key };
      if (this.#keys.table.isDiscarded(key, version)) freed.push(key);
      workBytes += KEY_WORK_BYTES + value.length;
    }
    return { freed, workBytes, next: undefined };
  }

  startFlush(): Flush {
    return this.#record.startFlush();
  }

  #set(sweep: Sweep | undefined): void {
    this.#record.set(sweep);
    this.#keys.table.discardedBefore = sweep?.fence ?? 0;
  }
}
