/**
 * The log of a node: what the protocols of all its groups must not forget, in segment files of a fixed size. A commit is one
 * write, which is on disk when it returns; the file was made before, so that nothing but those bytes has to be written.
 *
 * State: what the log holds of each group, as of the last commit that is done; the segment that is written to, and files to go on
 * with. Invariant: one commit at a time. After a failure nothing is written any more: what a file has then is not known.
 */
import type { GroupId } from '@kvorum/common';
import { copyBytes, Writer } from '@kvorum/common';
import type { GroupLog, LogRecord, LogWrite, StoredLog } from '../../../core/index.ts';
import { bytesOf } from '../../../core/index.ts';
import type { StorageFile, StorageFiles } from '../storage-files.ts';
import { writeAll } from '../storage-files.ts';
import type { KnownLog, RecoveredLog } from './recovery.ts';
import { groupLog, recoverLog, segmentName } from './recovery.ts';
import type { Retention } from './retention.ts';
import { retention } from './retention.ts';
import { encodeHeader, HEADER_BYTES, writeCommit } from './segment-format.ts';

/** A file that is being made, or was when the process ended. */
const FRESH_NAME = 'fresh';

/** The least that a commit copies, as a share of a segment: some hundred kilobytes, which hold nothing up. */
const COPIED_PART_MIN = 1 / 8;

export interface LogOptions {
  /** The log that must be there; undefined if there is none yet. */
  readonly known: KnownLog | undefined;
  /** For a new log: at least 1, below 2^32. */
  readonly newId: number;
  /** Of a file; one that a single commit does not fit into is larger. */
  readonly segmentBytes: number;
}

type Head = Pick<GroupLog, 'hardState' | 'compactedIndex' | 'length'>;

const EMPTY: Head = { hardState: undefined, compactedIndex: 0, length: 0 };

export class WriteAheadLog {
  /** A random number that tells this log from others. */
  readonly #id: number;
  readonly #files: StorageFiles;
  readonly #segmentBytes: number;
  readonly #groups: Map<GroupId, GroupLog>;
  /** The one that is written to. */
  #segment: number;
  /** Older ones are free. */
  #oldest: number;
  /** Undefined until there is a segment. */
  #file: StorageFile | undefined;
  #fileBytes: number;
  /** Where the next commit goes. */
  #end: number;
  /** Of the next commit. */
  #sequence: number;
  /** Of the first commit in the current segment. */
  #firstSequence: number;
  /** Names of files that can be written over. */
  readonly #free: string[] = [];
  /** A new one, for when none is free: whether it could be made. */
  #fresh: Promise<boolean> | undefined;
  /** What is needed of the oldest segment is to be copied. */
  #copiesOldest = false;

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

  /** What is to be known of it at the next start. */
  get known(): KnownLog {
    return { id: this.#id, sequence: this.#sequence };
  }

  /** Those that are on disk, since the log began. */
  get commitCount(): number {
    return this.#sequence - 1;
  }

  /** Files that it is in. */
  get segments(): number {
    return this.#segment - this.#oldest + 1;
  }

  /** Of the entries that its groups need. */
  get retainedBytes(): number {
    let bytes = 0;
    for (const group of this.#groups.values()) bytes += group.bytes;
    return bytes;
  }

  read(group: GroupId): StoredLog | undefined {
    return this.#groups.get(group)?.read();
  }

  /**
   * Returns how many bytes were written, once they are on disk. Rejects with NoRoom when nothing was done and the same can be asked for
   * again, otherwise when they may not be on disk: nothing can be written afterwards.
   */
  async commit(writes: readonly LogWrite[]): Promise<number> {
    const own = this.#recordsOf(writes);
    const records = [...this.#copies(own), ...own];
    const writer = new Writer();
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

  /** Removes the files with the entries of groups that have none left. Counts as a commit, and rejects like one. */
  async purge(): Promise<void> {
    const unchanged = { hardState: undefined, compactedIndex: undefined, append: undefined };
    await this.#beginCleanSegment();
    await this.commit([...this.#groups.keys()].map((group) => ({ group, ...unchanged })));
    await this.#beginCleanSegment();
  }

  /** A reused file would keep old entries behind its header. */
  async #beginCleanSegment(): Promise<void> {
    const removeFree = (): Promise<unknown> =>
      Promise.all(this.#free.splice(0).map((name) => this.#files.remove(name)));
    await removeFree();
    await this.#beginSegment(0);
    await removeFree();
  }

  /** Makes the files little larger than their live records, on a volume that is filling up. Counts as a commit, and rejects like one. */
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

  /** Removes the segments that have become free since the current one began. That takes no space: its header is rewritten in place. */
  async #dropUnneeded(): Promise<void> {
    const { oldest } = this.#retention();
    if (oldest <= this.#oldest) return;
    const header = { bytes: this.#fileBytes, log: this.#id, segment: this.#segment, sequence: this.#firstSequence };
    await writeAll(this.#file as StorageFile, encodeHeader({ ...header, oldest }), 0);
    for (; this.#oldest !== oldest; this.#oldest += 1) await this.#files.remove(segmentName(this.#oldest));
  }

  /** The oldest first. */
  #segmentSizes(): Promise<number[]> {
    const names = Array.from({ length: this.segments }, (_, place) => segmentName(this.#oldest + place));
    return Promise.all(names.map((name) => this.#files.size(name)));
  }

  async close(): Promise<void> {
    await this.#fresh;
    await this.#file?.close();
  }

  /** Completes the writes by what they leave unchanged. */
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

  /** Of the oldest segment, so that it becomes free: as much as is written besides, and not so little that it takes for ever. */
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

  /** Goes on in another file, which has room for a commit of so many bytes. */
  async #beginSegment(commitBytes: number): Promise<void> {
    const bytes = Math.max(this.#segmentBytes, HEADER_BYTES + commitBytes);
    const name = await this.#takeFile(bytes);
    const file = await this.#files.open(name);
    const segment = this.#segment + 1;
    const { oldest, copies, filesMax } = retention(this.#groups.values(), segment, this.#segmentBytes);
    await writeAll(file, encodeHeader({ bytes, log: this.#id, segment, oldest, sequence: this.#sequence }), 0);
    // Not before its header is on disk: a segment without one is damage.
    await this.#files.rename(name, segmentName(segment));
    await this.#files.syncNames();
    await this.#file?.close();
    this.#file = file;
    this.#fileBytes = bytes;
    this.#end = HEADER_BYTES;
    this.#segment = segment;
    this.#firstSequence = this.#sequence;
    this.#copiesOldest = copies;
    // Only now: the header says that they are not needed.
    for (; this.#oldest < oldest; this.#oldest += 1) await this.#release(segmentName(this.#oldest), filesMax);
  }

  async #takeFile(bytes: number): Promise<string> {
    const free = bytes === this.#segmentBytes ? this.#free.pop() : undefined;
    if (free !== undefined) return free;
    // Where there was no room for it, there may be now.
    const isMade = (await this.#fresh) === true;
    if (!isMade || bytes !== this.#segmentBytes) await this.#files.create(FRESH_NAME, bytes);
    this.#fresh = undefined;
    return FRESH_NAME;
  }

  /** Has the next file ready in time. */
  #prepareFile(): void {
    if (this.#free.length > 0 || this.#fresh !== undefined || this.#end < this.#fileBytes / 2) return;
    // Zeros rather than a hole: the room is there before a commit counts on it, and commits change nothing but their bytes.
    this.#fresh = this.#files.create(FRESH_NAME, this.#segmentBytes).then(
      () => true,
      () => false,
    );
  }

  /** Keeps a file that is not needed for a later segment, or removes it. */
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
