/**
 * Estimates the number of distinct elements. Like Redis, it uses the improved estimator of Otmar Ertl, "New cardinality
 * estimation algorithms for HyperLogLog sketches" (arXiv:1702.01284): a harmonic mean of the registers, in which the
 * series sigma stands for the empty ones, and tau for the saturated ones.
 */
import type { Registers } from './registers.ts';
import { RANK_MAX, REGISTERS } from './registers.ts';

const ALPHA = 1 / (2 * Math.LN2);
/** The largest integer of a reply. Only forged registers yield more. */
const COUNT_MAX = 2n ** 63n - 1n;
/** A dense register has 6 bits. The ranks above `RANK_MAX` are forged, and add nothing to the sum. */
const STORED_RANKS = 64;

export function estimate(registers: Registers): bigint {
  const histogram = new Uint16Array(STORED_RANKS);
  for (let index = 0; index < REGISTERS; index += 1) (histogram[registers[index] as number] as number) += 1;
  const shareOf = (rank: number): number => (histogram[rank] as number) / REGISTERS;

  let mean = tau(1 - shareOf(RANK_MAX));
  for (let rank = RANK_MAX - 1; rank > 0; rank -= 1) mean = (mean + shareOf(rank)) / 2;
  const count = Math.round((ALPHA * REGISTERS) / (mean + sigma(shareOf(0))));
  return count > COUNT_MAX ? COUNT_MAX : BigInt(count);
}

function sigma(x: number): number {
  return x === 1 ? Infinity : sumOfSeries(x, (k) => x ** (2 ** k) * 2 ** (k - 1));
}

function tau(x: number): number {
  return x === 0 ? 0 : sumOfSeries(1 - x, (k) => -((1 - x ** (2 ** -k)) ** 2) * 2 ** -k) / 3;
}

/** Adds the terms from k = 1 on, until one no longer changes the sum. */
function sumOfSeries(start: number, termAt: (k: number) => number): number {
  let sum = start;
  for (let k = 1; ; k += 1) {
    const next = sum + termAt(k);
    if (next === sum) return sum;
    sum = next;
  }
}
