/**
 * The write-ahead log (WAL) of a node: the entries and hard states of all its groups, in segment files of a fixed size.
 * A commit is one write, which is on disk when it resolves. Segments are preallocated, so that a commit changes no file
 * metadata.
 *
 * State: each group's log as of the last completed commit, the active segment, and spare files. Invariants: one commit
 * is in flight at a time; nothing is written after a failure, because the file's contents are then unknown.
 */
import type { GroupId } from '@kvorum/common';
import { copyBytes, Writer } from '@kvorum/common';
import type { GroupLog, LogRecord, LogWrite, StoredLog } from '../../../core/index.ts';
import { bytesOf } from '../../../core/index.ts';
import type { StorageFile, StorageFiles } from '../storage-files.ts';
import { writeAll } from '../storage-files.ts';
import type { KnownLog, RecoveredLog } from './recovery.ts';
import { groupLog, recoverLog, segmentName, SegmentReader } from './recovery.ts';
import type { Retention } from './retention.ts';
import { retention } from './retention.ts';
import { encodeHeader, HEADER_BYTES, writeCommit } from './segment-format.ts';

/** The name of a segment while it is being preallocated. A crash may leave such a file behind. */
const FRESH_NAME = 'fresh';

/**
 * The minimum that a commit copies from the oldest segment, as a share of a segment. A few hundred kilobytes cause no
 * noticeable delay.
 */
const COPIED_PART_MIN = 1 / 8;

/** A generous estimate of what a record adds to a commit besides its entries. */
const RECORD_HEAD_BYTES = 1024;

export interface LogOptions {
  /** The log that is expected in the directory; undefined if there is none yet. */
  readonly known: KnownLog | undefined;
  /** The id to give a new log: at least 1, and below 2^32. */
  readonly newId: number;
  /** The size of a segment. A segment is larger if a single commit needs that. */
  readonly segmentBytes: number;
}

type Head = Pick<GroupLog, 'hardState' | 'compactedIndex' | 'length'>;

const EMPTY: Head = { hardState: undefined, compactedIndex: 0, length: 0 };

export class WriteAheadLog {
  /** A random number that distinguishes this log from others. */
  readonly #id: number;
  readonly #files: StorageFiles;
  readonly #segmentBytes: number;
  readonly #groups: Map<GroupId, GroupLog>;
  /** The number of the active segment. */
  #segment: number;
  /** The oldest needed segment. Older ones are free. */
  #oldest: number;
  /** Undefined until there is a segment. */
  #file: StorageFile | undefined;
  #fileBytes: number;
  /** The offset of the next commit. */
  #end: number;
  /** The sequence number of the next commit. */
  #sequence: number;
  /** The sequence number of the first commit in the active segment. */
  #firstSequence: number;
  /** The names of the files that can be recycled. */
  readonly #free: string[] = [];
  /** The preallocation of a new file, for when none is free. Resolves to whether it succeeded. */
  #fresh: Promise<boolean> | undefined;
  /** Whether commits should copy the live records out of the oldest segment. */
  #copiesOldest = false;
  /** The last of the segments that a purge bars from recycling. A recycled file keeps old entries after its header. */
  #purgedThrough = 0;

  private constructor(files: StorageFiles, segmentBytes: number, recovered: RecoveredLog) {
    this.#id = recovered.header.log;
    this.#files = files;
    this.#segmentBytes = segmentBytes;
    this.#groups = recovered.groups;
    this.#segment = recovered.header.segment;
    this.#oldest = recovered.header.oldest;
    this.#fileBytes = recovered.header.bytes;
    this.#end = recovered.end;
    this.#sequence = recovered.sequence;
    this.#firstSequence = recovered.header.sequence;
  }

  /** Reads the log, or begins one. Throws CorruptRecord or UnknownFormat. */
  static async open(files: StorageFiles, { known, newId, segmentBytes }: LogOptions): Promise<WriteAheadLog> {
    const recovered = await recoverLog(files, known);
    const log = new WriteAheadLog(files, segmentBytes, recovered ?? nothingYet(newId));
    if (recovered === undefined) {
      await log.#beginSegment(0);
    } else {
      log.#file = await files.open(segmentName(log.#segment));
      const { filesMax } = log.#retention();
      for (const name of recovered.free) await log.#release(name, filesMax);
    }
    return log;
  }

  /** The id and position to save, for the next start to check the log against. */
  get known(): KnownLog {
    return { id: this.#id, sequence: this.#sequence };
  }

  /** The number of commits on disk, since the log was created. */
  get commitCount(): number {
    return this.#sequence - 1;
  }

  /** The number of segments in use. */
  get segments(): number {
    return this.#segment - this.#oldest + 1;
  }

  /** The size of the entries that the groups still need. */
  get retainedBytes(): number {
    let bytes = 0;
    for (const group of this.#groups.values()) bytes += group.bytes;
    return bytes;
  }

  /**
   * Returns a check for each segment in use, which resolves to the bytes that it has verified. A check that runs beside
   * a commit may fail without cause, because the commit may recycle its file.
   */
  segmentChecks(): { segment: number; check: () => Promise<number> }[] {
    const reader = new SegmentReader(this.#files);
    const segments = Array.from({ length: this.segments }, (_, place) => this.#oldest + place);
    const verify = async (segment: number): Promise<number> => {
      if (segment < this.#oldest) return 0;
      return reader.verify(segment, this.#id, segment === this.#segment ? this.#sequence : undefined);
    };
    return segments.map((segment) => ({ segment, check: () => verify(segment) }));
  }

  read(group: GroupId): StoredLog | undefined {
    return this.#groups.get(group)?.read();
  }

  /**
   * Resolves to the number of bytes written, once they are on disk. After NoRoom, nothing has changed, and the commit
   * can be retried. After any other error the commit may or may not be on disk, and nothing more may be written.
   */
  async commit(writes: readonly LogWrite[]): Promise<number> {
    const own = this.#recordsOf(writes);
    const records = [...this.#copies(own), ...own];
    const writer = new Writer();
    // Growing by doubling would allocate up to four times the size of a large commit.
    writer.reserve(bytesOf(records) + records.length * RECORD_HEAD_BYTES);
    writeCommit(writer, this.#id, this.#sequence, records);
    const bytes = writer.written;
    const { length } = bytes;
    if (this.#end + length > this.#fileBytes) await this.#beginSegment(length);
    await writeAll(this.#file as StorageFile, bytes, this.#end);
    writer.release();
    this.#end += length;
    this.#sequence += 1;
    for (const record of records) groupLog(this.#groups, record.group).apply(record, this.#segment);
    if (this.#copiesOldest) this.#copiesOldest = this.#retention().copies;
    this.#prepareFile();
    return length;
  }

  /**
   * Begins to replace all files, which may hold entries that their groups have dropped. Commits may come between the
   * steps of a purge. Each step counts as a commit, and rejects like one.
   */
  async beginPurge(): Promise<void> {
    this.#purgedThrough = this.#segment;
    for (const name of this.#free.splice(0)) await this.#files.remove(name);
    await this.#beginSegment(0);
  }

  /** Copies some live records out of the former files. Returns true once those files are removed. */
  async continuePurge(): Promise<boolean> {
    await this.#dropUnneeded();
    if (this.#oldest > this.#purgedThrough) {
      await this.#files.syncNames();
      return true;
    }
    this.#copiesOldest = true;
    await this.commit([]);
    return false;
  }

  /**
   * Shrinks the files to little more than their live records, on a volume that is filling up. Counts as a commit, and
   * rejects like one.
   */
  async shrink(): Promise<void> {
    for (const name of this.#free.splice(0)) await this.#files.remove(name);
    for (const last = this.#segment; ;) {
      await this.#dropUnneeded();
      const oldest = this.#oldest;
      const pinning = [...this.#groups.values()].filter(({ oldestSegment }) => oldestSegment === oldest);
      const oldestBytes = pinning.reduce((sum, group) => sum + group.oldestBytes, 0);
      const sizes = await this.#segmentSizes();
      const isWasteful = (fileBytes: number, liveBytes: number): boolean =>
        fileBytes > 2 * (liveBytes + this.#segmentBytes);
      const allBytes = sizes.reduce((sum, bytes) => sum + bytes);
      if (oldest > last || !(isWasteful(allBytes, this.retainedBytes) || isWasteful(sizes[0] ?? 0, oldestBytes)))
        return;
      if (oldest === this.#segment) await this.#beginSegment(0);
      while (this.#retention().oldest === oldest) {
        this.#copiesOldest = true;
        await this.commit([]);
      }
    }
  }

  /**
   * Removes the segments that have become free since the current one began. That takes no space: its header is
   * rewritten in place.
   */
  async #dropUnneeded(): Promise<void> {
    const { oldest } = this.#retention();
    if (oldest <= this.#oldest) return;
    const header = { bytes: this.#fileBytes, log: this.#id, segment: this.#segment, sequence: this.#firstSequence };
    await writeAll(this.#file as StorageFile, encodeHeader({ ...header, oldest }), 0);
    for (; this.#oldest !== oldest; this.#oldest += 1) await this.#files.remove(segmentName(this.#oldest));
  }

  /** Returns the sizes of the segments, the oldest first. */
  #segmentSizes(): Promise<number[]> {
    const names = Array.from({ length: this.segments }, (_, place) => segmentName(this.#oldest + place));
    return Promise.all(names.map((name) => this.#files.size(name)));
  }

  async close(): Promise<void> {
    await this.#fresh;
    await this.#file?.close();
  }

  /** Turns the writes into complete records, by filling in the fields that they leave unchanged. */
  #recordsOf(writes: readonly LogWrite[]): LogRecord[] {
    const heads = new Map<GroupId, Head>();
    return writes.map((write) => {
      const { group, append } = write;
      const before = heads.get(group) ?? this.#groups.get(group) ?? EMPTY;
      const hardState = write.hardState === undefined ? before.hardState : copyBytes(write.hardState);
      const compactedIndex = write.compactedIndex ?? before.compactedIndex;
      const { from, entries } = append ?? { from: Math.max(before.length, compactedIndex), entries: [] };
      heads.set(group, { hardState, compactedIndex, length: Math.max(from + entries.length, compactedIndex) });
      return { group, hardState, compactedIndex, kind: 'append', from, entries };
    });
  }

  /**
   * Copies live records of the oldest segment, so that it becomes free: as many bytes as the commit writes, and at
   * least a minimum.
   */
  #copies(own: readonly LogRecord[]): LogRecord[] {
    if (!this.#copiesOldest) return [];
    const { oldest } = this.#retention();
    const copies: LogRecord[] = [];
    let room = Math.max(bytesOf(own), this.#segmentBytes * COPIED_PART_MIN);
    for (const group of this.#groups.values()) {
      const copy = room > 0 ? group.copyOf(oldest, room) : undefined;
      if (copy === undefined) continue;
      copies.push(copy);
      room -= bytesOf([copy]);
    }
    return copies;
  }

  #retention(): Retention {
    return retention(this.#groups.values(), this.#segment, this.#segmentBytes);
  }

  /** Switches to a new segment that is large enough for a commit of `commitBytes`. */
  async #beginSegment(commitBytes: number): Promise<void> {
    const bytes = Math.max(this.#segmentBytes, HEADER_BYTES + commitBytes);
    const name = await this.#takeFile(bytes);
    const file = await this.#files.open(name);
    const segment = this.#segment + 1;
    const { oldest, copies, filesMax } = retention(this.#groups.values(), segment, this.#segmentBytes);
    await writeAll(file, encodeHeader({ bytes, log: this.#id, segment, oldest, sequence: this.#sequence }), 0);
    // The rename must wait until the header is on disk, because a segment without a header counts as corrupt.
    await this.#files.rename(name, segmentName(segment));
    await this.#files.syncNames();
    await this.#file?.close();
    this.#file = file;
    this.#fileBytes = bytes;
    this.#end = HEADER_BYTES;
    this.#segment = segment;
    this.#firstSequence = this.#sequence;
    this.#copiesOldest = copies;
    // Old segments can be released only now that the new header declares them free.
    for (; this.#oldest < oldest; this.#oldest += 1)
      await this.#release(segmentName(this.#oldest), this.#oldest > this.#purgedThrough ? filesMax : 0);
  }

  async #takeFile(bytes: number): Promise<string> {
    const free = bytes === this.#segmentBytes ? this.#free.pop() : undefined;
    if (free !== undefined) return free;
    // If the preallocation found the disk full, there may be space now.
    const isMade = (await this.#fresh) === true;
    if (!isMade || bytes !== this.#segmentBytes) await this.#files.create(FRESH_NAME, bytes);
    this.#fresh = undefined;
    return FRESH_NAME;
  }

  /** Preallocates the next segment once the active one is half full. */
  #prepareFile(): void {
    if (this.#free.length > 0 || this.#fresh !== undefined || this.#end < this.#fileBytes / 2) return;
    // The file gets zeros, not a hole, so that its space is allocated before a commit needs it, and commits change no
    // metadata.
    this.#fresh = this.#files.create(FRESH_NAME, this.#segmentBytes).then(
      () => true,
      () => false,
    );
  }

  /** Keeps an unneeded file for recycling, or removes it. */
  async #release(name: string, filesMax: number): Promise<void> {
    const files = this.#segment - this.#oldest + 1 + this.#free.length;
    if (files < filesMax && (await this.#files.size(name)) === this.#segmentBytes) this.#free.push(name);
    else await this.#files.remove(name);
  }
}

/** A log before its first segment. */
function nothingYet(newId: number): RecoveredLog {
  const header = { bytes: 0, log: newId, segment: 0, oldest: 1, sequence: 1 };
  return { header, end: 0, sequence: 1, groups: new Map(), free: [] };
}
