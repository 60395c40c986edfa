/**
 * Finds the numbers in stored JSON that JavaScript rounds, such as a 64-bit id that another program has written, and
 * keeps a transaction from writing them back rounded.
 *
 * State: the values with such numbers that one attempt has read through buckets.
 */
import type { Versioned } from '@kvorum/common';
import { textDecoder } from '../../calls/boundary/results.ts';
import type { BucketFormat } from './bucket-format.ts';
import { InvalidValueError } from './invalid-value-error.ts';

/** A double holds every number that has at most 15 digits and an exponent of at most two digits. */
const MAY_BE_INEXACT = /[\d.]{16}|\d[eE][+-]?\d{3}/;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
const SHOWN_LENGTH_MAX = 40;

interface RoundedRead {
  readonly format: BucketFormat<unknown>;
  readonly key: string;
  readonly stored: Versioned;
  /** The stored text of each rounded number, by the number that the codec has made of it. */
  readonly literals: ReadonlyMap<number, string>;
}

export class RoundedReads {
  readonly #byFullKey = new Map<string, RoundedRead>();

  /** Records a value that the application is about to receive. */
  note(format: BucketFormat<unknown>, key: string, stored: Versioned): void {
    const inexact = inexactNumbersIn(stored.value);
    if (inexact.length === 0) return;
    const kept = new Set(numbersKeptBy(format, key, stored));
    const literals = new Map(inexact.filter((text) => !kept.has(text)).map((text) => [Number(text), text]));
    if (literals.size > 0) this.#byFullKey.set(format.fullKey(key), { format, key, stored, literals });
  }

  /**
   * Throws if a write replaces a value that was read rounded, or copies one of its rounded numbers to another key. The
   * new value need not contain the number to depend on it.
   */
  checkWrite(fullKey: string, value: Uint8Array): void {
    if (this.#byFullKey.size === 0) return;
    const written = numbersIn(textDecoder.decode(value)).map(Number);
    for (const [readKey, read] of this.#byFullKey) {
      const [number] = readKey === fullKey ? read.literals.keys() : written.filter((each) => read.literals.has(each));
      if (number !== undefined) throw wouldRound(read, number);
    }
  }
}

/** Returns the numbers of a JSON text that `JSON.parse` and `JSON.stringify` would change; none for any other bytes. */
export function inexactNumbersIn(bytes: Uint8Array): string[] {
  const text = textDecoder.decode(bytes);
  if (!MAY_BE_INEXACT.test(text)) return [];
  return numbersIn(text).filter((literal) => MAY_BE_INEXACT.test(literal) && !isExact(literal));
}

/** A codec of the application may keep numbers that JavaScript's own JSON cannot. */
function numbersKeptBy(format: BucketFormat<unknown>, key: string, stored: Versioned): string[] {
  try {
    return inexactNumbersIn(format.reencode(key, stored));
  } catch {
    return [];
  }
}

function numbersIn(text: string): string[] {
  if (!isJson(text)) return [];
  return (text.match(STRING_OR_NUMBER) ?? []).filter((token) => !token.startsWith('"'));
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** An integer must keep its text, because other languages read 1e+21 as a float. */
function isExact(literal: string): boolean {
  const number = Number(literal);
  if (!Number.isFinite(number)) return false;
  return /^-?\d+$/.test(literal) ? String(number) === literal : normalized(String(number)) === normalized(literal);
}

/** Returns the same text for all spellings of a magnitude, such as 1.50 and 15e-1. */
function normalized(literal: string): string {
  const [mantissa = '', exponent = '0'] = literal.replace(/^-/, '').split(/e/i);
  const [whole = '', fraction = ''] = mantissa.split('.');
  const digits = whole + fraction;
  const first = digits.search(/[1-9]/);
  if (first === -1) return '0';
  const last = digits.search(/[1-9]0*$/);
  return `0.${digits.slice(first, last + 1)}e${Number(exponent) + whole.length - first}`;
}

function wouldRound({ format, key, stored, literals }: RoundedRead, number: number): InvalidValueError {
  const literal = literals.get(number) as string;
  const shown = literal.length > SHOWN_LENGTH_MAX ? `${literal.slice(0, SHOWN_LENGTH_MAX)}...` : literal;
  const cause = `the codec would write its number ${shown} back as ${number}, so nothing was written`;
  const remedy = "store the number as a string, use a codec that keeps it, or replace the value with the bucket's put";
  return new InvalidValueError(format.name, key, [{ message: `${cause}; ${remedy}` }], stored);
}
