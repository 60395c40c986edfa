/**
 * The sparse encoding: runs of equal registers, which together cover all registers. Lengths and ranks are stored
 * less 1.
 *
 *     00LLLLLL            up to 64 empty registers
 *     01LLLLLL LLLLLLLL   up to 16,384 empty registers
 *     1RRRRRLL            up to 4 registers with a rank of up to 32
 */
import { fail, fromBytes } from '../../resp/reply.ts';
import type { Registers } from './registers.ts';
import { raise, REGISTERS } from './registers.ts';

const LONG_GAP = 0x40;
const RANKED = 0x80;
const SHORT_GAP_MAX = 64;
const RANKED_RUN_MAX = 4;
const SPARSE_RANK_MAX = 32;

/** Raises the registers to those of the body. Fails unless its runs cover exactly all registers. */
export function mergeSparse(registers: Registers, body: string): void {
  let index = 0;
  let at = 0;
  for (; at < body.length && index < REGISTERS; at += 1) {
    const code = body.charCodeAt(at);
    if (code >= RANKED) {
      const rank = ((code - RANKED) >> 2) + 1;
      const end = index + (code % RANKED_RUN_MAX) + 1;
      if (end > REGISTERS) break;
      for (; index < end; index += 1) raise(registers, index, rank);
    } else if (code >= LONG_GAP) {
      at += 1;
      index += (((code - LONG_GAP) << 8) | body.charCodeAt(at)) + 1;
    } else index += code + 1;
  }
  if (index !== REGISTERS || at !== body.length) fail('INVALIDOBJ Corrupted HLL object detected');
}

/** Returns undefined if a rank is too high for this encoding, or the body would be longer than `bytesMax`. */
export function encodeSparse(registers: Registers, bytesMax: number): string | undefined {
  const codes: number[] = [];
  for (let index = 0; index < REGISTERS;) {
    const rank = registers[index] as number;
    const length = runLengthAt(registers, index, rank === 0 ? REGISTERS : RANKED_RUN_MAX);
    if (rank > 0) codes.push(RANKED | ((rank - 1) << 2) | (length - 1));
    else if (length > SHORT_GAP_MAX) codes.push(LONG_GAP | ((length - 1) >> 8), (length - 1) & 0xff);
    else codes.push(length - 1);
    if (rank > SPARSE_RANK_MAX || codes.length > bytesMax) return undefined;
    index += length;
  }
  return fromBytes(Buffer.from(codes));
}

function runLengthAt(registers: Registers, start: number, lengthMax: number): number {
  const rank = registers[start];
  const endMax = Math.min(start + lengthMax, REGISTERS);
  let end = start + 1;
  while (end < endMax && registers[end] === rank) end += 1;
  return end - start;
}
