/**
 * The registers of a HyperLogLog, with Redis's parameters. The low 14 bits of an element's hash choose a register. The
 * element's rank is the position of the lowest 1 among the other 50 bits, and a register keeps the highest rank.
 */
import { murmurHash } from './murmur-hash.ts';

const SEED = 0xadc83b19;
const INDEX_BITS = 14;

export const REGISTERS = 2 ** INDEX_BITS;
/** The rank of an element whose 50 bits are all 0. */
export const RANK_MAX = 64 - INDEX_BITS + 1;

/** The rank in each of the `REGISTERS` registers; 0 in one that no element has chosen. */
export type Registers = Uint8Array;

export function emptyRegisters(): Registers {
  return new Uint8Array(REGISTERS);
}

export function placeOf(element: string): { readonly index: number; readonly rank: number } {
  const { high, low } = murmurHash(element, SEED);
  const rest = low >>> INDEX_BITS;
  const zeros = rest === 0 ? 32 - INDEX_BITS + trailingZeros(high) : trailingZeros(rest);
  return { index: low & (REGISTERS - 1), rank: zeros + 1 };
}

/** Raises a register to at least this rank. Returns whether it has changed. */
export function raise(registers: Registers, index: number, rank: number): boolean {
  if (rank <= (registers[index] as number)) return false;
  registers[index] = rank;
  return true;
}

function trailingZeros(bits: number): number {
  return 32 - Math.clz32(~bits & (bits - 1));
}
