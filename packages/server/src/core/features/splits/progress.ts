/** How far a group's shadows are. The storage keeps this as their note, and commits it with every change to them. */
import type { GroupId, Reader } from '@kvorum/common';
import { copyBytes, decodeUtf8, encodeUtf8, PARTITIONS_MAX } from '@kvorum/common';
import type { Counts } from '@kvorum/common/internal';
import { SPLITS_MAX } from '@kvorum/common/internal';
import { readSealed, seal } from '../../storage/sealed-record.ts';
import type { AppliedStateStorage } from '../../storage/storage-ports.ts';

export interface Progress {
  /** Every count of partitions, including the one that the shadows are for. */
  readonly counts: Counts;
  /** The shadows hold the group's records below this key. Undefined once they hold all, and the replica is _ready_. */
  readonly cursor: Uint8Array | undefined;
  /** The size of the records that the copy has read. */
  readonly copiedBytes: number;
  /** The tallies of each heir's shadow, without those that are 0. */
  readonly tallies: Map<GroupId, Map<string, number>>;
}

const FORMAT = 1;

export function noProgress(counts: Counts): Progress {
  return { counts, cursor: new Uint8Array(), copiedBytes: 0, tallies: new Map() };
}

/** Returns undefined if the group has no shadows. Throws CorruptRecord or UnknownFormat. */
export function storedProgress(storage: Pick<AppliedStateStorage, 'shadowNote'>, group: GroupId): Progress | undefined {
  const note = storage.shadowNote?.(group);
  return note && readSealed(note, `the progress of the split of group ${group}`, FORMAT, readProgress);
}

export function addToTally({ tallies }: Progress, heir: GroupId, name: string, change: number): void {
  const own = tallies.get(heir) ?? new Map<string, number>();
  tallies.set(heir, own);
  const count = (own.get(name) ?? 0) + change;
  if (count === 0) own.delete(name);
  else own.set(name, count);
}

export function encodeProgress({ counts, cursor, copiedBytes, tallies }: Progress): Uint8Array {
  return seal(FORMAT, (writer) => {
    writer.list(counts, (w, count) => w.uint(count)).uint(copiedBytes);
    writer.list([...tallies], (_, [heir, own]) =>
      writer.uint(heir).list([...own], (w, [name, count]) => w.bytes(encodeUtf8(name)).uint(count)),
    );
    writer.bool(cursor !== undefined);
    if (cursor !== undefined) writer.raw(cursor);
  });
}

function readProgress(reader: Reader): Progress {
  const counts = reader.list(SPLITS_MAX + 1, (r) => r.uint());
  const copiedBytes = reader.uint();
  const tallies = new Map(reader.list(PARTITIONS_MAX, (r) => [r.uint(), readTallies(r)] as const));
  const cursor = reader.bool() ? copyBytes(reader.raw(reader.remaining)) : undefined;
  return { counts, cursor, copiedBytes, tallies };
}

function readTallies(reader: Reader): Map<string, number> {
  return new Map(reader.list(reader.remaining, (r) => [decodeUtf8(r.bytes(r.remaining)), r.uint()] as const));
}
