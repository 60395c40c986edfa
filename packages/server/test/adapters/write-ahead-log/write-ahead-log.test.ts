/** The write-ahead log on a directory that nothing happens to but what the test does: damage, foreign files, room. */
import { asNewerFormat, Noise } from '@kvorum/testing';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { b, entries } from '@kvorum/test-support/core/values';
import { systemError } from '@kvorum/test-support/system-error';
import type { KnownLog } from '../../../src/adapters/storage/write-ahead-log/recovery.ts';
import type { LogOptions } from '../../../src/adapters/storage/write-ahead-log/write-ahead-log.ts';
import { asNoRoom } from '../../../src/adapters/storage/disk-room.ts';
import { WriteAheadLog } from '../../../src/adapters/storage/write-ahead-log/write-ahead-log.ts';
import type { LogWrite } from '../../../src/core/index.ts';
import { CorruptRecord, UnknownFormat } from '../../../src/core/index.ts';
import { showStored } from './log-model.ts';
import { SimulatedDirectory, SimulatedFiles } from '../simulated-files.ts';

const SEGMENT_BYTES = 1024;
const noise = new Noise(1);

function openLog(directory: SimulatedDirectory, options: Partial<LogOptions> = {}): Promise<WriteAheadLog> {
  const files = new SimulatedFiles(directory, noise);
  return WriteAheadLog.open(files, { known: undefined, newId: 7, segmentBytes: SEGMENT_BYTES, ...options });
}

const write = (group: number, change: Partial<LogWrite>): LogWrite => ({
  group,
  hardState: undefined,
  compactedIndex: undefined,
  append: undefined,
  ...change,
});
const append = (from: number, names: string): Partial<LogWrite> => ({ append: { from, entries: entries(names) } });

/** A log whose commits all count from this one on. */
const known = (sequence = 1): KnownLog => ({ id: 7, sequence });

const nameOf = (segment: number): string => `segment-00000000000${segment}`;

describe('damage', () => {
  let directory: SimulatedDirectory;
  /** What the log held before its last commit, and after it. */
  let before: string;
  let after: string;
  /** What could be noted of it then. */
  let end: KnownLog;

  /** Three segments, the last of which has several commits. */
  beforeEach(async () => {
    directory = new SimulatedDirectory(noise);
    const log = await openLog(directory);
    for (let index = 0; !directory.names.has(nameOf(3)) || index % 8 !== 0; index += 1) {
      before = showStored(log.read(1));
      await log.commit([write(1, { ...append(index, `entry-${index}-${'.'.repeat(40)}`), hardState: b(`h${index}`) })]);
    }
    after = showStored(log.read(1));
    end = log.known;
    await log.close();
  });

  const found = async (noted = known()): Promise<string> =>
    showStored((await openLog(directory, { known: noted })).read(1));

  it('to any byte is refused, except in the last commit, which is discarded', async () => {
    const last = directory.names.get(nameOf(3))?.shown ?? Buffer.alloc(0);
    const end = last.lastIndexOf('.') + 1;
    const lastCommit = last.lastIndexOf(Buffer.of(0, 0, 0, 7), end);
    for (const segment of [1, 2, 3]) {
      const used = segment === 3 ? end : (directory.names.get(nameOf(segment))?.shown.lastIndexOf('.') ?? 0);
      for (let at = 0; at < used; at += 1) {
        const flip = (bytes: Buffer): Buffer => {
          bytes[at] = (bytes[at] ?? 0) ^ (1 << noise.below(8));
          return bytes;
        };
        const whole = Buffer.from(directory.names.get(nameOf(segment))?.shown ?? []);
        directory.rewrite(nameOf(segment), flip);
        const outcome = await found().catch((error: unknown) => error);
        if (segment === 3 && at >= lastCommit) expect(outcome, `byte ${at} of the last commit`).toBe(before);
        else expect(outcome, `byte ${at} of segment ${segment}`).toSatisfy(isRefusal);
        directory.rewrite(nameOf(segment), () => whole);
      }
    }
    expect(await found()).toBe(after);
  });

  const isRefusal = (error: unknown): boolean =>
    (error instanceof CorruptRecord || error instanceof UnknownFormat) && /\/data\/log\//.test(error.message);

  it('to the last commit is refused if the saved WAL position includes that commit', async () => {
    expect(await found(end)).toBe(after);
    directory.rewrite(nameOf(3), (bytes) => bytes.fill(0, bytes.lastIndexOf('.')));
    expect(await found(known(end.sequence - 1))).toBe(before);
    await expect(found(end)).rejects.toThrow(
      new RegExp(
        `ends at offset \\d+ of \\S+segment-0+3 with commit ${end.sequence - 2}, but had reached commit ${end.sequence - 1}:`,
      ),
    );
  });

  it('that removed the newest segment is refused if the saved WAL position lies in it', async () => {
    directory.change((names) => names.delete(nameOf(3)));
    await expect(found(end)).rejects.toThrow(
      /ends at offset \d+ of \S+segment-0+2 .*: the rest is corrupt or missing$/,
    );
  });

  it('in the middle is refused with the file and the offset', async () => {
    directory.rewrite(nameOf(3), (bytes) => bytes.fill(0, 64, 80));
    await expect(found()).rejects.toThrow(
      /^\/data\/log\/segment-0+3 is corrupt at offset 64: a later commit follows at \d+$/,
    );
  });

  it('that lost the end of a segment is refused', async () => {
    directory.rewrite(nameOf(1), (bytes) => bytes.fill(0, 600));
    await expect(found()).rejects.toThrow(/segment-0+1 is corrupt: it ends before commit \d+, \S+2 begins with \d+$/);
  });

  it.each([1, 2, 3])('that shortened segment %i is refused', async (segment) => {
    directory.rewrite(nameOf(segment), (bytes) => bytes.subarray(0, 1000));
    await expect(found()).rejects.toThrow(`${nameOf(segment)} is corrupt: it has 1000 bytes instead of 1024`);
  });

  it.each([0, 5, 40])('that left %i bytes of a segment is refused', async (length) => {
    directory.rewrite(nameOf(3), (bytes) => bytes.subarray(0, length));
    await expect(found()).rejects.toSatisfy(isRefusal);
  });

  it.each([1, 2])('that took segment %i away is refused', async (segment) => {
    directory.change((names) => names.delete(nameOf(segment)));
    await expect(found()).rejects.toThrow(`/data/log/${nameOf(segment)} is missing`);
  });

  it('that removed all segments is refused if the node records refer to a WAL', async () => {
    directory.change((names) => names.clear());
    await expect(found()).rejects.toThrow('the segments of the log in /data/log/ are missing');
  });

  it('that left the node records without a reference to the WAL is refused', async () => {
    await expect(openLog(directory)).rejects.toThrow('the node records do not refer to it');
  });

  it('that replaced one or all segments with those of another WAL is refused', async () => {
    const other = new SimulatedDirectory(noise);
    const log = await openLog(other, { newId: 8 });
    for (let index = 0; !other.names.has(nameOf(3)); index += 1)
      await log.commit([write(1, append(index, 'x'.repeat(50)))]);
    const foreign = other.names.get(nameOf(2))?.shown ?? Buffer.alloc(0);
    directory.rewrite(nameOf(2), () => foreign);
    await expect(found()).rejects.toThrow(`${nameOf(2)} belongs to another log`);
    await expect(openLog(other, { known: known() })).rejects.toThrow(
      /belong to another node or another point in time$/,
    );
  });

  it('is distinguished from a segment of a newer format, whose error names both formats', async () => {
    directory.rewrite(nameOf(3), (bytes) =>
      Buffer.concat([bytes.subarray(0, 11), asNewerFormat(bytes.subarray(11, 64)), bytes.subarray(64)]),
    );
    await expect(found()).rejects.toThrow(/segment-0+3 has format 2; this version of Kvorum reads format 1/);
  });
});

describe('disk space', () => {
  it('stays bounded while some groups are idle, and their entries survive', async () => {
    const directory = new SimulatedDirectory(noise);
    const log = await openLog(directory);
    const names = Array.from({ length: 30 }, (_, place) => `seldom-${place}`).join(' ');
    await log.commit([write(1, append(0, names)), write(2, { hardState: b('promised') }), write(3, append(0, 'gone'))]);
    await log.commit([write(1, { hardState: b('h') }), write(3, { compactedIndex: 1 })]);
    const idle = [1, 2, 3].map((group) => showStored(log.read(group)));
    let filesMax = 0;
    for (let index = 0; index < 1000; index += 1) {
      await log.commit([write(4, { ...append(index, `often-${index}`), compactedIndex: Math.max(0, index - 5) })]);
      filesMax = Math.max(filesMax, directory.names.size);
    }
    // Four and twice a segment of entries; the one that is too many, and one that is made ahead of time.
    expect(filesMax).toBeLessThanOrEqual(4 + 2 + 2);
    const again = await openLog(directory, { known: log.known });
    expect([1, 2, 3].map((group) => showStored(again.read(group)))).toEqual(idle);
  });

  it('that runs out once while the next segment is preallocated fails no commit', async () => {
    const files = new SimulatedFiles(new SimulatedDirectory(noise), noise);
    const log = await WriteAheadLog.open(files, { known: undefined, newId: 7, segmentBytes: SEGMENT_BYTES });
    const create = vi.spyOn(files, 'create').mockRejectedValueOnce(asNoRoom(systemError('ENOSPC', 'write')));
    for (let index = 0; index < 50; index += 1) await log.commit([write(1, append(index, `entry-${index}`))]);
    expect(create).toHaveBeenCalled();
  });

  it('is reused: once there are enough segments, the WAL recycles them and still reopens unchanged', async () => {
    const directory = new SimulatedDirectory(noise);
    const log = await openLog(directory);
    const work = async (from: number, to: number): Promise<void> => {
      for (let index = from; index < to; index += 1) {
        await log.commit([write(1, { ...append(index, `entry-${index}`), compactedIndex: Math.max(0, index - 5) })]);
      }
    };
    await work(0, 200);
    const contents = new Set(directory.names.values());
    await work(200, 1000);
    expect([...directory.names.values()].filter((content) => !contents.has(content))).toEqual([]);
    // What a file had before is not taken for what was written last.
    const again = await openLog(directory, { known: log.known });
    expect(showStored(again.read(1))).toBe(showStored(log.read(1)));
  });
});
