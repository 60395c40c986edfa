/**
 * Replays the WAL, starting at the oldest needed segment. The log ends at the last complete commit: a commit that was
 * torn by a power failure is ignored, as if it had never been submitted. Any other failed check is corruption.
 */
import { setImmediate } from 'node:timers/promises';
import type { GroupId } from '@kvorum/common';
import { CorruptRecord, GroupLog } from '../../../core/index.ts';
import { decodeStored } from '../../../core/storage/storage-ports.ts';
import { findFrame, frameAt } from '../frames.ts';
import type { StorageFiles } from '../storage-files.ts';
import { numberedName, writeAll } from '../storage-files.ts';
import type { SegmentHeader } from './segment-format.ts';
import { decodeHeader, HEADER_BYTES, recordsOf } from './segment-format.ts';

const SEGMENT_NAME = /^segment-(\d{12})$/;

/** The number of commits that a scrub verifies before it yields to the event loop. */
const COMMITS_PER_TURN = 1000;

export function segmentName(segment: number): string {
  return numberedName('segment', segment);
}

/** The numbers of the segments among these files, in ascending order. */
export function segmentsIn(names: readonly string[]): number[] {
  return names.flatMap((name) => SEGMENT_NAME.exec(name)?.slice(1).map(Number) ?? []).sort((a, b) => a - b);
}

/** The WAL's identity and position, as saved in the node records. */
export interface KnownLog {
  /** The id that all segments of the WAL carry. */
  readonly id: number;
  /** The sequence number before which all commits were on disk. */
  readonly sequence: number;
}

export interface RecoveredLog {
  /** The header of the active segment. */
  readonly header: SegmentHeader;
  /** The offset and the sequence number of the next commit. */
  readonly end: number;
  readonly sequence: number;
  readonly groups: Map<GroupId, GroupLog>;
  /** Names of files that the log does not need. */
  readonly free: readonly string[];
}

/**
 * Returns undefined if the directory has no WAL and none is expected. Rejects with CorruptRecord or UnknownFormat, and
 * then leaves the commits before the damage in `groups`.
 */
export async function recoverLog(
  files: StorageFiles,
  known: KnownLog | undefined,
  groups = new Map<GroupId, GroupLog>(),
): Promise<RecoveredLog | undefined> {
  const segments = segmentsIn(await files.names());
  const newest = segments.at(-1);
  const directory = files.pathOf('');
  if (newest === undefined) {
    if (known === undefined) return undefined;
    throw new CorruptRecord(`the segments of the log in ${directory} are missing`);
  }
  const { oldest, log } = await readHeader(files, newest);
  if (known !== undefined && known.id !== log) {
    throw new CorruptRecord(`the segments of the log in ${directory} belong to another node or another point in time`);
  }
  const reader = new SegmentReader(files);
  let sequence: number | undefined;
  for (let segment = oldest; ; segment += 1) {
    if (!segments.includes(segment)) throw new CorruptRecord(`${files.pathOf(segmentName(segment))} is missing`);
    const read = await reader.read(segment);
    checkFollows(files, read.header, { log, sequence });
    const replayed = replay(files, read, groups);
    sequence = replayed.sequence;
    if (segment < newest) continue;
    if (known === undefined && sequence > 1) {
      throw new CorruptRecord(`the log in ${directory} contains writes, but the node records do not refer to it`);
    }
    checkEnd(files, read, replayed, known);
    await secure(files, read, replayed);
    const free = segments.filter((each) => each < oldest).map(segmentName);
    return { header: read.header, end: replayed.end, sequence, groups, free };
  }
}

interface Segment {
  readonly header: SegmentHeader;
  readonly bytes: Buffer;
}

/** Reads one segment after another into the same buffer. */
export class SegmentReader {
  readonly #files: StorageFiles;
  #memory = Buffer.alloc(0);

  constructor(files: StorageFiles) {
    this.#files = files;
  }

  /** Reads a segment. The result is valid until the next segment is read. */
  async read(segment: number): Promise<Segment> {
    const header = await readHeader(this.#files, segment);
    if (this.#memory.length < header.bytes) this.#memory = Buffer.allocUnsafeSlow(header.bytes);
    const bytes = this.#memory.subarray(0, header.bytes);
    await this.#files.read(segmentName(segment), bytes);
    return { header, bytes };
  }

  /**
   * Rejects with CorruptRecord unless the segment has all its commits before `endSequence`, which defaults to the first
   * commit of the next segment. Returns the size of those commits.
   */
  async verify(segment: number, log: number, endSequence?: number): Promise<number> {
    const files = this.#files;
    endSequence ??= (await readHeader(files, segment + 1)).sequence;
    const { header, bytes } = await this.read(segment);
    checkFollows(files, header, { log, sequence: undefined });
    let end = HEADER_BYTES;
    for (let { sequence } = header; sequence < endSequence; sequence += 1) {
      const commit = frameAt(bytes, end, log);
      if (commit?.sequence !== sequence)
        throw new CorruptRecord(`${files.pathOf(segmentName(segment))} is corrupt at offset ${end}`);
      end = commit.end;
      if (sequence % COMMITS_PER_TURN === 0) await setImmediate();
    }
    return end;
  }
}

/** Reads a segment's header, and checks its number and size against the file. */
async function readHeader(files: StorageFiles, segment: number): Promise<SegmentHeader> {
  const name = segmentName(segment);
  const what = files.pathOf(name);
  const size = await files.size(name);
  const bytes = Buffer.alloc(Math.min(size, HEADER_BYTES));
  await files.read(name, bytes);
  const header = decodeHeader(bytes, what);
  if (header.segment !== segment) throw new CorruptRecord(`${what} is segment ${header.segment}`);
  if (header.bytes !== size) {
    throw new CorruptRecord(`${what} is corrupt: it has ${size} bytes instead of ${header.bytes}`);
  }
  return header;
}

/** `sequence` is undefined for the first segment. */
function checkFollows(
  files: StorageFiles,
  header: SegmentHeader,
  { log, sequence = header.sequence }: { readonly log: number; readonly sequence: number | undefined },
): void {
  const what = files.pathOf(segmentName(header.segment));
  if (header.log !== log) throw new CorruptRecord(`${what} belongs to another log`);
  if (header.sequence === sequence) return;
  const before = files.pathOf(segmentName(header.segment - 1));
  throw new CorruptRecord(
    `${before} is corrupt: it ends before commit ${sequence}, ${what} begins with ${header.sequence}`,
  );
}

interface Replayed {
  /** The offset of the segment's last commit; undefined if it has none. */
  readonly last: number | undefined;
  readonly end: number;
  readonly sequence: number;
}

/** Applies the commits of a segment. */
function replay(files: StorageFiles, { header, bytes }: Segment, groups: Map<GroupId, GroupLog>): Replayed {
  const path = files.pathOf(segmentName(header.segment));
  let { sequence } = header;
  let last: number | undefined;
  let end = HEADER_BYTES;
  for (;;) {
    const commit = frameAt(bytes, end, header.log);
    // A frame with another sequence number is left over from before the file was recycled.
    if (commit?.sequence !== sequence) return { last, end, sequence };
    decodeStored(`${path} is corrupt at offset ${end}`, () => {
      for (const record of recordsOf(commit)) groupLog(groups, record.group).apply(record, header.segment);
    });
    last = end;
    end = commit.end;
    sequence += 1;
  }
}

export function groupLog(groups: Map<GroupId, GroupLog>, group: GroupId): GroupLog {
  let log = groups.get(group);
  if (log === undefined) {
    log = new GroupLog(group);
    groups.set(group, log);
  }
  return log;
}

/** Throws CorruptRecord if there is evidence that the log continued beyond its apparent end. */
function checkEnd(
  files: StorageFiles,
  { header, bytes }: Segment,
  { end, sequence }: Replayed,
  known: KnownLog | undefined,
): void {
  const what = files.pathOf(segmentName(header.segment));
  const later = findFrame(bytes, end, header.log, sequence);
  if (later !== undefined) {
    throw new CorruptRecord(`${what} is corrupt at offset ${end}: a later commit follows at ${later}`);
  }
  if (known !== undefined && known.sequence > sequence) {
    const [last, former] = [sequence - 1, known.sequence - 1];
    throw new CorruptRecord(
      `the log ends at offset ${end} of ${what} with commit ${last}, but had reached commit ${former}: the rest is corrupt or missing`,
    );
  }
}

/**
 * Makes the recovered log durable. If the process was killed during a write, the bytes just read may exist only in the
 * page cache, yet the node is about to rely on them. Only the last commit and the header can be affected.
 */
async function secure(files: StorageFiles, { header, bytes }: Segment, { last, end }: Replayed): Promise<void> {
  const file = await files.open(segmentName(header.segment));
  // The header may have been rewritten to free older segments.
  await writeAll(file, bytes.subarray(0, HEADER_BYTES), 0);
  if (last !== undefined) await writeAll(file, bytes.subarray(last, end), last);
  await file.close();
  await files.syncNames();
}
