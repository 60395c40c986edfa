/**
 * Finds keys that occur twice, in bounded memory: each pass sorts the hashes of one share of the keys, and compares the
 * keys whose hashes are equal.
 */
import { randomInt } from 'node:crypto';
import type { EntrySpool } from './entry-spool.ts';

export interface Duplicate {
  readonly key: Buffer;
  readonly lines: readonly [number, number];
}

/** A pass needs at most 16 bytes for each. */
const KEYS_PER_PASS = 4_000_000;
const SUSPECTS_PER_PASS = 10_000;

/** Returns up to `most` of them, and at least one if there is any. */
export async function findDuplicates(
  spool: EntrySpool,
  most: number,
  signal: AbortSignal,
  keysPerPass = KEYS_PER_PASS,
): Promise<Duplicate[]> {
  const passes = Math.ceil(spool.count / keysPerPass);
  const seed = randomInt(2 ** 31);
  // With a random seed, only repeated keys can make a share twice as large as the average. The part that fits has
  // repetitions too.
  const hashes = new Float64Array(Math.min(spool.count, 2 * keysPerPass));
  for (let pass = 0; pass < passes; pass += 1) {
    let count = 0;
    await spool.forEachKey(signal, (block, start, end) => {
      const hash = hashOf(seed, block, start, end);
      if (count < hashes.length && hash % passes === pass) hashes[count++] = hash;
    });
    const sorted = hashes.subarray(0, count).sort();
    const suspects = new Set<number>();
    for (let at = 1; at < count && suspects.size < SUSPECTS_PER_PASS; at += 1)
      if (sorted[at] === sorted[at - 1]) suspects.add(sorted[at] as number);
    const found =
      suspects.size === 0 ? [] : await confirm(spool, (key) => suspects.has(hashOf(seed, key)), most, signal);
    if (found.length > 0) return found;
  }
  return [];
}

async function confirm(
  spool: EntrySpool,
  isSuspect: (key: Buffer) => boolean,
  most: number,
  signal: AbortSignal,
): Promise<Duplicate[]> {
  const firstLines = new Map<string, number>();
  const found = new Map<string, Duplicate>();
  for await (const entries of spool.read(signal)) {
    for (const { key, line } of entries) {
      if (!isSuspect(key)) continue;
      const name = key.toString('latin1');
      const first = firstLines.get(name);
      if (first === undefined) firstLines.set(name, line);
      else if (!found.has(name)) found.set(name, { key, lines: [first, line] });
      if (found.size === most) return [...found.values()];
    }
  }
  return [...found.values()];
}

/** 52 bits, from two multiplicative hashes. */
function hashOf(seed: number, bytes: Uint8Array, start = 0, end = bytes.length): number {
  let [high, low] = [seed, ~seed];
  for (let at = start; at < end; at += 1) {
    high = Math.imul(high ^ (bytes[at] as number), 0x9e3779b1);
    high ^= high >>> 15;
    low = Math.imul(low ^ (bytes[at] as number), 0x85ebca6b);
    low ^= low >>> 13;
  }
  return (high >>> 12) * 2 ** 32 + (low >>> 0);
}
