/**
 * The record that describes a group's history, and holds its open segment. A replica reads it when it opens.
 *
 * Stored form (side record 12, from cluster version 3): the settings, the last entry header, the floor, the list of
 * spans, the first stored segment, the open segment, and the open intents. Cluster version 4 appends the group's clock,
 * the omissions and the holds. Version 5 appends the first segment that defers previous values, and each span's counted
 * size of those values. A split appends the lineage (lineage.ts).
 */
import type { FloorReason, Reader, Version } from '@kvorum/common';
import { DecodeError, FRAME_BYTES_MAX, Writer } from '@kvorum/common';
import type { HistoryOmission, HistoryPolicy } from '@kvorum/common/internal';
import {
  floorReasons,
  DEFAULT_HISTORY_POLICY,
  readOmissions,
  readHistoryPolicy,
  writeOmissions,
  writeHistoryPolicy,
} from '@kvorum/common/internal';
import type { EntryHeader } from '../batch.ts';
import { readEntryHeader, writeEntryHeader } from '../batch.ts';
import type { RecordKind } from '../side-records.ts';
import { SIDE_RECORD, sideKinds } from '../side-records.ts';
import type { Lineage } from './lineage.ts';
import { readLineage, writeLineage } from './lineage.ts';
import { checkSegment } from './segment.ts';
import { Timeline } from './timeline.ts';

export const HOLDS_MAX = 16;

/** Consecutive segments, which are trimmed together. */
export interface Span {
  /** The number of its first segment. It ends where the next span begins, and the last span with the open segment. */
  readonly first: number;
  /** The log times of its first and last changes, plus the credits for downtime since. */
  fromLogMs: number;
  toLogMs: number;
  /** The revision of its last change. */
  through: Version;
  /** No change in it has a later wall-clock time. */
  wallMsMax: number;
  /** Includes `deferredBytes`. */
  bytes: number;
  /** The size of its deferred previous values, as far as the log has reported it. */
  deferredBytes: number;
}

export interface Summary {
  policy: HistoryPolicy;
  /** The header of the last entry that had one. */
  header: EntryHeader;
  isRecording: boolean;
  /** While the group is recording, it has every change above this revision. */
  floor: Version;
  floorReason: FloorReason;
  /** The spans, oldest first. */
  readonly spans: Span[];
  /** The segments from this number to the first span are trimmed, and still stored. */
  firstStored: number;
  openNumber: number;
  openSinceLogMs: number;
  open: Writer;
  /** The segment of each open intent that has changes, by the intent's revision. */
  readonly pending: Map<Version, number>;
  /** The history's clock, from the first entry of cluster version 4 on. The fields below are stored only with it. */
  timeline: Timeline | undefined;
  /** The omissions above the floor. */
  omissions: HistoryOmission[];
  /** The log time at which each hold lapses. */
  readonly holds: Map<string, number>;
  /**
   * From the first entry of cluster version 5 on: the first segment whose changes defer the previous values that they
   * lack.
   */
  defersFrom: number | undefined;
  /** Undefined until the first split. */
  lineage: Lineage | undefined;
}

export function emptySummary(): Summary {
  return {
    policy: DEFAULT_HISTORY_POLICY,
    header: { wallMs: 0, shares: 0, spareBytes: undefined },
    isRecording: false,
    floor: 0,
    floorReason: 'overtaken',
    spans: [],
    firstStored: 0,
    openNumber: 0,
    openSinceLogMs: 0,
    open: new Writer(new Uint8Array(0)),
    pending: new Map(),
    timeline: undefined,
    omissions: [],
    holds: new Map(),
    defersFrom: undefined,
    lineage: undefined,
  };
}

/** A bound on stored numbers that leaves them room to grow. */
const NUMBER_MAX = 2 ** 48;
const HOLD_NAME_BYTES_MAX = 64;

export const summaryRecord: RecordKind<Summary> = {
  prefix: [SIDE_RECORD, sideKinds.historySummary],
  what: (group) => `the summary of the history of group ${group}`,
  write: (writer, summary) => {
    writeHistoryPolicy(writer, summary.policy);
    writeEntryHeader(writer, summary.header);
    writer.bool(summary.isRecording).uint(summary.floor).u8(floorReasons.indexOf(summary.floorReason));
    writer.list(summary.spans, (w, { first, fromLogMs, toLogMs, through, wallMsMax, bytes }) =>
      w.uint(first).uint(fromLogMs).uint(toLogMs).uint(through).uint(wallMsMax).uint(bytes),
    );
    writer.uint(summary.firstStored).uint(summary.openNumber).uint(summary.openSinceLogMs).bytes(summary.open.written);
    writer.list([...summary.pending], (w, [revision, segment]) => w.uint(revision).uint(segment));
    if (summary.timeline === undefined) return;
    summary.timeline.write(writer);
    writeOmissions(writer, summary.omissions);
    writer.list([...summary.holds], (w, [name, untilLogMs]) => w.text(name).uint(untilLogMs));
    if (summary.defersFrom === undefined) return;
    writer.uint(summary.defersFrom);
    for (const { deferredBytes } of summary.spans) writer.uint(deferredBytes);
    if (summary.lineage !== undefined) writeLineage(writer, summary.lineage);
  },
  read: (reader) => {
    const summary = {
      policy: readHistoryPolicy(reader),
      header: readEntryHeader(reader),
      isRecording: reader.bool(),
      floor: reader.uint(),
      floorReason: floorReasons[reader.uint(floorReasons.length - 1)] as FloorReason,
      spans: reader.list(FRAME_BYTES_MAX, readSpan),
      firstStored: reader.uint(NUMBER_MAX),
      openNumber: reader.uint(NUMBER_MAX),
      openSinceLogMs: reader.uint(),
      open: new Writer(new Uint8Array(0)).raw(reader.bytes(FRAME_BYTES_MAX)),
      pending: new Map(reader.list(FRAME_BYTES_MAX, (r) => [r.uint(), r.uint(NUMBER_MAX)] as const)),
      ...readVersion4(reader),
      defersFrom: reader.remaining === 0 ? undefined : reader.uint(NUMBER_MAX),
    };
    if (summary.defersFrom !== undefined)
      for (const span of summary.spans) span.deferredBytes = reader.uint(span.bytes);
    const lineage = reader.remaining === 0 ? undefined : readLineage(reader);
    checkSegment(summary.open.written);
    const numbers = [summary.firstStored, ...summary.spans.map(({ first }) => first), summary.openNumber];
    if (numbers.some((number, place) => number < (numbers[place - 1] ?? 0)))
      throw new DecodeError('its segments are out of order');
    return { ...summary, lineage };
  },
};

function readVersion4(reader: Reader): Pick<Summary, 'timeline' | 'omissions' | 'holds'> {
  if (reader.remaining === 0) return { timeline: undefined, omissions: [], holds: new Map() };
  return {
    timeline: Timeline.read(reader),
    omissions: readOmissions(reader),
    holds: new Map(reader.list(HOLDS_MAX, (r) => [r.text(HOLD_NAME_BYTES_MAX), r.uint()] as const)),
  };
}

function readSpan(reader: Reader): Span {
  return {
    first: reader.uint(),
    fromLogMs: reader.uint(),
    toLogMs: reader.uint(),
    through: reader.uint(),
    wallMsMax: reader.uint(),
    bytes: reader.uint(NUMBER_MAX),
    deferredBytes: 0,
  };
}
