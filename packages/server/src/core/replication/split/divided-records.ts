/** Records of a parent, sorted among its heirs. One buffer holds each record once, however many heirs get it. */
import type { GroupId } from '@kvorum/common';
import { Writer } from '@kvorum/common';
import type { Division } from '../../state/division.ts';
import { fateOf } from '../../state/record-fates.ts';
import { RecordSpan } from '../../storage/record-span.ts';

interface Share {
  /** The heir alone, so that `add` need not allocate its result. */
  readonly heirs: readonly GroupId[];
  /** Three offsets for each record: its start, the start of its value, and its end or `REMOVED`. */
  readonly offsets: number[];
}

const REMOVED = -1;
const nobody: readonly GroupId[] = [];

export class DividedRecords {
  /** The size of the records of all heirs together. */
  bytes = 0;
  readonly #division: Division;
  readonly #buffer = new Writer(new Uint8Array(0));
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
    const start = this.#buffer.length;
    const valueStart = start + record.valueStart - record.start;
    this.#buffer.raw(record.bytes.subarray(record.start, record.isRemoved ? record.valueStart : record.end));
    const end = this.#buffer.length;
    for (const heir of heirs) this.#shareOf(heir).offsets.push(start, valueStart, record.isRemoved ? REMOVED : end);
    this.bytes += heirs.length * (end - start);
    return heirs;
  }

  byHeir(): Map<GroupId, Iterable<RecordSpan>> {
    const bytes = this.#buffer.written;
    return new Map(
      [...this.#shares].map(([heir, { offsets }]) => [heir, { [Symbol.iterator]: () => spansAt(bytes, offsets) }]),
    );
  }

  #shareOf(heir: GroupId): Share {
    const share = this.#shares.get(heir);
    if (share === undefined) throw new Error(`group ${this.#division.parent} stores a key of group ${heir}`);
    return share;
  }
}

function* spansAt(bytes: Uint8Array, offsets: readonly number[]): Iterator<RecordSpan> {
  const span = new RecordSpan();
  for (let at = 0; at < offsets.length; at += 3) {
    const valueStart = offsets[at + 1] as number;
    const end = offsets[at + 2] as number;
    yield span.moveTo(bytes, offsets[at] as number, valueStart, Math.max(valueStart, end), end === REMOVED);
  }
}
