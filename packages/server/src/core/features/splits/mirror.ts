/**
 * Extends each commit of a parent's flush to its shadows. The records below the copy's cursor go to the heirs,
 * tombstones too, and the copy finds the others later. Stateless.
 */
import type { GroupId } from '@kvorum/common';
import { bytesToMapKey, copyBytes, Writer } from '@kvorum/common';
import type { CutFlush, Division } from '../../state/splits/division.ts';
import { isCutFlush } from '../../state/splits/division.ts';
import { tallyOf } from '../../state/heirs/record-fates.ts';
import { compareKey } from '../../storage/key-order.ts';
import { FoundRecords } from '../../storage/look-up.ts';
import type { Flush, FlushStep, FlushSteps, RecordSpan, ShadowChange, StateRecord } from '../../storage/record-span.ts';
import { interleaved, spansOf } from '../../storage/record-span.ts';
import type { AppliedStateStorage } from '../../storage/storage-ports.ts';
import type { MirroredFlush } from '../../hosting/flusher.ts';
import { DividedRecords, TURN } from './divided-records.ts';
import type { Progress } from './progress.ts';
import { addToTally, encodeProgress, storedProgress } from './progress.ts';

export interface MirrorHost {
  readonly storage: Pick<AppliedStateStorage, 'shadowNote'>;
  readonly division: Division;
  /** Whether the node has data of this child already, which the cut must not overwrite. */
  has(child: GroupId): boolean;
}

/** The records for the shadows, and the progress that includes them. */
interface Mirrored {
  readonly divided: DividedRecords;
  readonly progress: Progress;
}

/** A written record that has a tally. */
interface Tallied {
  readonly key: Uint8Array;
  readonly tally: string;
  readonly heirs: readonly GroupId[];
  readonly isRemoved: boolean;
}

const nextTurn: FlushStep = { type: 'read', read: () => undefined };

/** The parent must have shadows, which must be complete for a cut. */
export function mirrored(flush: Flush, host: MirrorHost): MirroredFlush {
  let last: Mirrored | undefined;
  let change: ShadowChange | undefined;
  function* steps(): FlushSteps {
    if (flush.steps !== undefined) yield* withMirroredWrites(flush.steps, host);
    last = yield* divide(flush.records, host);
    change = isCutFlush(flush) ? yield* promotion(flush, last, host) : extension(last);
  }
  return {
    steps: steps(),
    isVoid: () => flush.isVoid?.() === true,
    // The cut discards the parent's old state.
    records: isCutFlush(flush) ? [] : flush.records,
    shadows: () => change,
    flushed: () => {
      last?.divided.onWritten();
      flush.flushed();
    },
  };
}

function* withMirroredWrites(steps: FlushSteps, host: MirrorHost): FlushSteps {
  for (let next = steps.next(); next.done !== true;) {
    const step = next.value;
    next = steps.next(step.type === 'write' ? yield* mirroredWrite(step.records, host) : yield step);
  }
}

function* mirroredWrite(records: Iterable<RecordSpan>, host: MirrorHost): FlushSteps<undefined> {
  const own = yield* divide(records, host);
  yield { type: 'write', records, shadows: extension(own) };
  own.divided.onWritten();
}

function* divide(records: Iterable<RecordSpan>, { storage, division }: MirrorHost): FlushSteps<Mirrored> {
  const progress = storedProgress(storage, division.parent);
  if (progress === undefined) throw new Error(`group ${division.parent} has lost its shadows during a flush`);
  const { cursor } = progress;
  const divided = new DividedRecords(division);
  let turn = { records: 0, bytes: 0, tallied: [] as Tallied[] };
  for (const record of records) {
    if (cursor !== undefined && compareKey(cursor, record.bytes, record.start, record.valueStart) <= 0) break;
    const heirs = divided.add(record);
    const tally = tallyOf(record);
    if (tally !== undefined)
      turn.tallied.push({ key: copyBytes(record.key), tally, heirs, isRemoved: record.isRemoved });
    turn.records += 1;
    turn.bytes += record.end - record.start;
    if (turn.records < TURN.records && turn.bytes < TURN.bytes) continue;
    yield* count(turn.tallied, progress);
    yield nextTurn;
    turn = { records: 0, bytes: 0, tallied: [] };
  }
  yield* count(turn.tallied, progress);
  return { divided, progress };
}

/** Updates the tallies. A write may replace a record, and a tombstone may find none, so this asks the parent. */
function* count(tallied: readonly Tallied[], progress: Progress): FlushSteps {
  for (let rest = tallied; rest.length > 0;) {
    const keys = new Writer();
    for (const { key } of rest) keys.bytes(key);
    const found = new FoundRecords((yield { type: 'look-up', keys: keys.finish() }) as Uint8Array);
    for (const [place, { tally, heirs, isRemoved }] of rest.slice(0, found.count).entries()) {
      const change = Number(!isRemoved) - Number(found.at(place) !== undefined);
      for (const heir of heirs) addToTally(progress, heir, tally, change);
    }
    rest = rest.slice(found.count);
  }
}

function extension({ divided, progress }: Mirrored): ShadowChange {
  return { type: 'extend', records: divided.byHeir(), note: encodeProgress(progress) };
}

function* promotion({ cut }: CutFlush, { divided, progress }: Mirrored, host: MirrorHost): FlushSteps<ShadowChange> {
  const { division } = host;
  const completed = new Map<GroupId, Iterable<RecordSpan>>();
  for (const [group, own] of divided.byHeir()) {
    const tallies = progress.tallies.get(group) ?? new Map<string, number>();
    completed.set(group, overlaid(own, yield* gather(cut.recordsOf({ group, division, tallies }))));
  }
  for (const group of division.heirs) if (group !== division.parent && host.has(group)) completed.delete(group);
  return { type: 'promote', records: completed };
}

/** Collects records by key, in several turns if they are many, as leases may be. Of equal keys, the last remains. */
function* gather(records: Iterable<StateRecord>): FlushSteps<ReadonlyMap<string, StateRecord>> {
  const byKey = new Map<string, StateRecord>();
  for (const { key, value } of records) {
    byKey.set(bytesToMapKey(key), { key, value });
    if (byKey.size % TURN.records === 0) yield nextTurn;
  }
  return byKey;
}

/** The records of both in key order. Of two with the same key, that of `byKey` remains. */
function overlaid(bottom: Iterable<RecordSpan>, byKey: ReadonlyMap<string, StateRecord>): Iterable<RecordSpan> {
  const sorted = spansOf([...byKey.values()].sort((a, b) => compareKey(a.key, b.key)));
  // This spares the users' keys a conversion while writes pause.
  const firstBytes = new Set([...byKey.values()].map(({ key }) => key[0]));
  function* uncovered(): Iterable<RecordSpan> {
    for (const record of bottom)
      if (!firstBytes.has(record.bytes[record.start]) || !byKey.has(bytesToMapKey(record.key))) yield record;
  }
  return { [Symbol.iterator]: () => interleaved(uncovered(), sorted) };
}
