/** Records of a parent, sorted among its heirs. Each record is held once, however many heirs get it. */
import type { GroupId } from '@kvorum/common';
import type { Division } from '../../state/splits/division.ts';
import { SegmentMemory } from '../../state/history/segment-memory.ts';
import { fateOf } from '../../state/heirs/record-fates.ts';
import { RecordSpan } from '../../storage/record-span.ts';

interface Share {
  /** The heir alone, so that `add` need not allocate its result. */
  readonly heirs: readonly GroupId[];
  /** Four numbers for each record: its buffer, its start, the start of its value, and its end or `REMOVED`. */
  readonly offsets: number[];
}

/** About the most that one turn of the event loop divides. */
export const TURN = { records: 2048, bytes: 1024 * 1024 };

const REMOVED = -1;
const nobody: readonly GroupId[] = [];

export class DividedRecords {
  /** The size of the records of all heirs together. */
  bytes = 0;
  readonly #division: Division;
  readonly #memory = new SegmentMemory();
  readonly #buffers: Uint8Array[] = [];
  /** The bytes in use of the last buffer. */
  #used = 0;
  readonly #shares: ReadonlyMap<GroupId, Share>;

  constructor(division: Division) {
    this.#division = division;
    this.#shares = new Map(division.heirs.map((heir) => [heir, { heirs: [heir], offsets: [] }]));
  }

  /** Copies a record whose key is above all earlier ones, and returns the heirs that get it. Throws CorruptRecord. */
  add(record: RecordSpan): readonly GroupId[] {
    const fate = fateOf(record, this.#division);
    if (fate === 'left out') return nobody;
    const heirs = fate === 'copied' ? this.#division.heirs : this.#shareOf(fate).heirs;
    const bytes = record.bytes.subarray(record.start, record.isRemoved ? record.valueStart : record.end);
    const start = this.#append(bytes);
    const valueStart = start + record.valueStart - record.start;
    const end = record.isRemoved ? REMOVED : start + bytes.length;
    for (const heir of heirs) this.#shareOf(heir).offsets.push(this.#buffers.length - 1, start, valueStart, end);
    this.bytes += heirs.length * bytes.length;
    return heirs;
  }

  byHeir(): Map<GroupId, Iterable<RecordSpan>> {
    const buffers = this.#buffers;
    return new Map(
      [...this.#shares].map(([heir, { offsets }]) => [heir, { [Symbol.iterator]: () => spansAt(buffers, offsets) }]),
    );
  }

  /** Frees the memory of the records, once their commit has ended. */
  onWritten(): void {
    this.#memory.startFlush()();
  }

  /** Copies the bytes into the last buffer or a new one, and returns their offset. */
  #append(bytes: Uint8Array): number {
    let buffer = this.#buffers.at(-1);
    if (buffer === undefined || this.#used + bytes.length > buffer.length) {
      buffer = this.#memory.take(bytes.length);
      this.#buffers.push(buffer);
      this.#used = 0;
    }
    buffer.set(bytes, this.#used);
    this.#used += bytes.length;
    return this.#used - bytes.length;
  }

  #shareOf(heir: GroupId): Share {
    const share = this.#shares.get(heir);
    if (share === undefined) throw new Error(`group ${this.#division.parent} stores a key of group ${heir}`);
    return share;
  }
}

function* spansAt(buffers: readonly Uint8Array[], offsets: readonly number[]): Iterator<RecordSpan> {
  const span = new RecordSpan();
  for (let at = 0; at < offsets.length; at += 4) {
    const buffer = buffers[offsets[at] as number] as Uint8Array;
    const valueStart = offsets[at + 2] as number;
    const end = offsets[at + 3] as number;
    yield span.moveTo(buffer, offsets[at + 1] as number, valueStart, Math.max(valueStart, end), end === REMOVED);
  }
}
