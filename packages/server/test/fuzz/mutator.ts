/**
 * Changes one field of a message, at any depth, to a boundary value or to a value that contradicts the other fields.
 *
 * Encoded parts (commands, log entries, layouts, sealed records) are decoded, changed and encoded again, so that the
 * change passes the outer decoders and checksums and reaches the code behind them.
 */
import type { CommandBlock, Reader } from '@kvorum/common';
import {
  decodeAll,
  decodeCommands,
  decodeRestoreMarker,
  encodeCommands,
  encodeRestoreMarker,
  readLayout,
  writeLayout,
  Writer,
} from '@kvorum/common';
import type { Noise } from '@kvorum/testing';
import { decodeStopSign, encodeStopSign } from '../../../consensus/src/reconfiguration/stop-sign.ts';
import { encodeTable, readTable } from '../../src/core/node/access/token-table.ts';
import { decodeBatch, encodeBatch, seal, unseal } from '../../src/core/index.ts';

/** The limits of the codecs, and the sizes at which a varint grows. */
const BOUNDARIES = [7, 8, 10, 16, 24, 31, 32, 42, 48, 52].flatMap((bits) => [2 ** bits - 1, 2 ** bits]);
const LENGTHS = [0, 1, 1024, 1025, 2 ** 15, 2 ** 17];
const TEXTS = ['', 'h', '\n\u001b[2J', 'é'.repeat(32), 'x'.repeat(255), 'raft', 'abd', '__proto__'];
/** Values that may stand for each other. */
const CHOICES = [
  ['planned', 'copying', 'cancelled'],
  ['drained', 'dead', 'lost'],
  ['key', 'tag'],
  ['command', 'stop-sign'],
  ['values', 'keys', 'count'],
  ['admin', 'writer', 'reader', 'monitor'],
];

export interface Codec<T> {
  decode(bytes: Uint8Array): T;
  encode(value: T): Uint8Array;
}

export function codecOf<T>(read: (reader: Reader) => T, write: (writer: Writer, value: T) => void): Codec<T> {
  return {
    decode: (bytes) => decodeAll(bytes, read),
    encode: (value) => {
      const writer = new Writer();
      write(writer, value);
      return writer.finish();
    },
  };
}

/** The body of a state record, as a list of numbers. */
const sealedNumbers: Codec<{ format: number; numbers: number[] }> = {
  decode: (record) => ({
    format: record[4] ?? 0,
    numbers: decodeAll(unseal(record, 'a record', 255, 0), (reader) => {
      const numbers = [];
      while (reader.remaining > 0) numbers.push(reader.uint());
      return numbers;
    }),
  }),
  encode: ({ format, numbers }) => seal(format, (writer) => numbers.forEach((number) => writer.uint(number))),
};

/** What a byte string inside a message may be. */
const nestedCodecs: readonly Codec<unknown>[] = [
  sealedNumbers,
  codecOf(readLayout, writeLayout),
  { decode: (bytes) => decodeAll(bytes, readTable), encode: encodeTable },
  { decode: decodeRestoreMarker, encode: encodeRestoreMarker },
  { decode: decodeBatch, encode: encodeBatch },
  {
    decode: (payload) => decodeStopSign({ kind: 'stop-sign', payload }),
    encode: (sign: ReturnType<typeof decodeStopSign>) => encodeStopSign(sign).payload,
  },
];

/** The result of `make`; undefined if an encoder or decoder refuses the value. */
export function attempt<T>(make: () => T): T | undefined {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return make();
  } catch {
    return undefined;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

export class Mutator {
  readonly noise: Noise;

  constructor(noise: Noise) {
    this.noise = noise;
  }

  pick<T>(items: readonly T[]): T {
    return items[this.noise.below(items.length)] as T;
  }

  oneIn(count: number): boolean {
    return this.noise.below(count) === 0;
  }

  /** A copy with one or more fields changed. Throws if a nested encoder refuses the change. */
  mutate<T>(value: T): T {
    const changed = this.#change(value) as T;
    return this.oneIn(3) ? this.mutate(changed) : changed;
  }

  mutateEncoded<T>(bytes: Uint8Array, codec: Codec<T>): Uint8Array {
    return codec.encode(this.mutate(codec.decode(bytes)));
  }

  #change(value: unknown): unknown {
    if (typeof value === 'number' || value === undefined) return this.#number(value ?? 0);
    if (typeof value === 'bigint') return this.pick([0n, -1n, 2n ** 63n - 1n, -(2n ** 63n)]);
    if (typeof value === 'boolean') return !value;
    if (typeof value === 'string') return this.pick(CHOICES.find((choices) => choices.includes(value)) ?? TEXTS);
    if (value instanceof Uint8Array) return this.#bytes(value);
    return Array.isArray(value) ? this.#list(value) : this.#object(value as Record<string, unknown>);
  }

  #number(value: number): number {
    const near = Math.max(0, value + this.pick([-3, -1, 1, 1, 2, 40]));
    return this.pick([near, near, this.noise.below(5), this.pick(BOUNDARIES), Number.MAX_SAFE_INTEGER]);
  }

  #bytes(bytes: Uint8Array): Uint8Array {
    const codec = nestedCodecs.find((each) => attempt(() => each.decode(bytes)) !== undefined);
    if (codec !== undefined && !this.oneIn(5)) return codec.encode(this.#change(codec.decode(bytes)));
    return this.oneIn(2) ? this.noise.mutate(bytes) : new Uint8Array(this.pick(LENGTHS)).fill(bytes[0] ?? 0);
  }

  #list(items: readonly unknown[]): unknown[] {
    if (items.length === 0) return [];
    const place = this.noise.below(items.length);
    if (!this.oneIn(3)) return items.with(place, this.#change(items[place]));
    return this.pick([[], items.toSpliced(place, 1), [...items, items[place]], items.toReversed()]);
  }

  #object(object: Record<string, unknown>): unknown {
    if ('weight' in object) return encodeCommands(this.mutate(decodeCommands(object as unknown as CommandBlock)));
    const names = Object.keys(object).filter((name) => name !== 'type');
    if (names.length === 0) return object;
    // Nested parts have more fields to change.
    const first = this.pick(names);
    const name = typeof object[first] === 'object' ? first : this.pick(names);
    return { ...object, [name]: this.#change(object[name]) };
  }
}
