/**
 * The replies that a session keeps for retries. Consecutive writes with consecutive versions form one range, so a batch
 * of puts of any size takes only its first sequence number, its last one and a version.
 *
 * State: the ranges, and the run: the latest range of writes, kept in plain fields because most sessions have no other.
 * Invariant: the ranges are ordered by sequence number, do not overlap, and precede the run.
 */
import type { CommandResult } from '@kvorum/common';
import { copyBytes, decodeAll, readCommandResult, writeCommandResult, Writer } from '@kvorum/common';
import { countBefore } from '../storage/key-order.ts';
import { ERASED_REPLY, holdsValues } from './erased-reply.ts';
import type { Invariants } from './invariants.ts';

/**
 * A result with lists is kept encoded, which makes it compact, gives it a size and detaches it from the memory that it
 * was read from.
 */
type Kept = CommandResult | { readonly type: 'encoded'; readonly bytes: Uint8Array };

interface Range {
  first: number;
  last: number;
  /** The result of the first command. Each later one was written with the next version. */
  result: Kept;
}

/**
 * What a reply counts against limits besides its value, even within a range, so that members evict the same sessions
 * however they keep replies.
 */
export const REPLY_BYTES = 32;

export class KeptReplies {
  readonly #ranges: Range[] = [];
  /**
   * The run has the sequences from `#runFirst` up to but excluding `#runEnd`; the first was written with `#runVersion`.
   */
  #runFirst = 0;
  #runEnd = 0;
  #runVersion = 0;
  #bytes = 0;
  #payloadBytes = 0;

  /** The size of the replies, as counted against limits. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The size of their values and lists. */
  get payloadBytes(): number {
    return this.#payloadBytes;
  }

  get(sequence: number): CommandResult | undefined {
    if (sequence >= this.#runFirst && sequence < this.#runEnd)
      return { type: 'written', version: this.#runVersion + (sequence - this.#runFirst) };
    const range = this.#rangeOf(sequence);
    return range && resultAt(range, sequence);
  }

  /** The size of the reply's value or lists; 0 if it has none, or is not kept. */
  payloadBytesOf(sequence: number): number {
    const range = this.#rangeOf(sequence);
    return range === undefined ? 0 : bytesOf(range.result) - REPLY_BYTES;
  }

  /** Keeps the result of a sequence number that has none yet. */
  add(sequence: number, result: CommandResult): void {
    if (result.type === 'written' && this.#addToRun(sequence, result.version)) return;
    this.#endRun();
    const place = this.#placeOf(sequence);
    const before = place > 0 ? this.#ranges[place - 1] : undefined;
    const kept = copyOf(result);
    if (before !== undefined && continues(before, sequence, result)) before.last = sequence;
    else this.#ranges.splice(place, 0, { first: sequence, last: sequence, result: kept });
    this.#bytes += bytesOf(kept);
    this.#payloadBytes += bytesOf(kept) - REPLY_BYTES;
  }

  /** Returns false if a reply with a higher sequence is kept. */
  #addToRun(sequence: number, version: number): boolean {
    const length = this.#runEnd - this.#runFirst;
    if (length === 0 || sequence !== this.#runEnd || version !== this.#runVersion + length) {
      this.#endRun();
      if (this.#placeOf(sequence) < this.#ranges.length) return false;
      this.#runFirst = sequence;
      this.#runVersion = version;
    }
    this.#runEnd = sequence + 1;
    this.#bytes += REPLY_BYTES;
    return true;
  }

  #endRun(): void {
    if (this.#runFirst === this.#runEnd) return;
    const result = { type: 'written', version: this.#runVersion } as const;
    this.#ranges.push({ first: this.#runFirst, last: this.#runEnd - 1, result });
    this.#runFirst = this.#runEnd;
  }

  forgetBelow(floor: number): void {
    const forgotten = Math.max(0, Math.min(floor, this.#runEnd) - this.#runFirst);
    this.#runFirst += forgotten;
    this.#runVersion += forgotten;
    this.#bytes -= forgotten * REPLY_BYTES;
    if (this.#ranges.length === 0) return;
    for (const { first, last, result } of this.#ranges.splice(0, this.#placeOf(floor))) {
      this.#bytes -= (last - first + 1) * bytesOf(result);
      this.#payloadBytes -= bytesOf(result) - REPLY_BYTES;
    }
    const [range] = this.#ranges;
    if (range === undefined || range.first >= floor) return;
    this.#bytes -= (floor - range.first) * REPLY_BYTES;
    range.result = resultAt(range, floor);
    range.first = floor;
  }

  /** Returns whether any reply held values. */
  eraseValues(): boolean {
    const holding = this.#ranges.filter((range) => holdsValues(resultAt(range, range.first)));
    let freed = 0;
    for (const range of holding) {
      freed += bytesOf(range.result) - REPLY_BYTES;
      range.result = ERASED_REPLY;
    }
    this.#bytes -= freed;
    this.#payloadBytes -= freed;
    return holding.length > 0;
  }

  /** Yields each sequence number with its result, in order. */
  *entries(): Iterable<readonly [number, CommandResult]> {
    for (const range of this.#ranges)
      for (let sequence = range.first; sequence <= range.last; sequence += 1)
        yield [sequence, resultAt(range, sequence)];
    for (let sequence = this.#runFirst; sequence < this.#runEnd; sequence += 1)
      yield [sequence, this.get(sequence) as CommandResult];
  }

  audit(invariants: Invariants, floor: number): void {
    const inOrder = 'kept replies are in order, from the floor of their session on';
    let next = floor;
    let bytes = (this.#runEnd - this.#runFirst) * REPLY_BYTES;
    for (const { first, last, result } of this.#ranges) {
      invariants.check(next <= first && first <= last, inOrder);
      next = last + 1;
      bytes += (last - first + 1) * bytesOf(result);
    }
    invariants.check(this.#runFirst === this.#runEnd || next <= this.#runFirst, inOrder);
    invariants.check(bytes === this.#bytes, 'the size of the kept replies is their sum');
  }

  #rangeOf(sequence: number): Range | undefined {
    const place = this.#placeOf(sequence);
    const range = place < this.#ranges.length ? this.#ranges[place] : undefined;
    return range !== undefined && range.first <= sequence ? range : undefined;
  }

  /** The number of ranges below the sequence number, which is usually all of them. */
  #placeOf(sequence: number): number {
    const { length } = this.#ranges;
    return length === 0 || (this.#ranges[length - 1] as Range).last < sequence ? length : this.#search(sequence);
  }

  #search(sequence: number): number {
    return countBefore(this.#ranges.length, (place) => (this.#ranges[place] as Range).last < sequence);
  }
}

function continues({ first, last, result }: Range, sequence: number, next: CommandResult): boolean {
  if (sequence !== last + 1 || result.type !== 'written' || next.type !== 'written') return false;
  return next.version - result.version === sequence - first;
}

function resultAt({ first, result }: Range, sequence: number): CommandResult {
  if (result.type === 'encoded') return decodeAll(result.bytes, readCommandResult);
  return result.type === 'written' ? { type: 'written', version: result.version + (sequence - first) } : result;
}

function bytesOf(result: Kept): number {
  if (result.type === 'encoded') return REPLY_BYTES + result.bytes.length;
  return REPLY_BYTES + (result.type === 'mismatch' ? (result.value?.length ?? 0) : 0);
}

/** Copies a result. Its value would otherwise keep its whole log entry in memory. */
function copyOf(result: CommandResult): Kept {
  switch (result.type) {
    case 'written':
    case 'deleted':
    case 'added':
      return result;
    case 'failed':
      return result.breach === undefined ? result : encoded(result);
    case 'mismatch':
      return result.value ? { ...result, value: copyBytes(result.value) } : result;
    default:
      return encoded(result);
  }
}

function encoded(result: CommandResult): Kept {
  const writer = new Writer();
  writeCommandResult(writer, result);
  return { type: 'encoded', bytes: writer.finish() };
}
