/** The dense encoding: 6 bits for each register, from the lowest bit on. So a group of 3 bytes holds 4 registers. */
import { fromBytes, toBytes } from '../../resp/reply.ts';
import type { Registers } from './registers.ts';
import { placeOf, raise, REGISTERS } from './registers.ts';

const RANK_BITS = 6;
const RANK_MASK = 2 ** RANK_BITS - 1;
const GROUP_BYTES = 3;
const GROUP_REGISTERS = 4;

export const DENSE_BYTES = (REGISTERS / GROUP_REGISTERS) * GROUP_BYTES;

/** Raises the registers to those of the body. */
export function mergeDense(registers: Registers, body: string): void {
  const bytes = toBytes(body);
  for (let first = 0; first < REGISTERS; first += GROUP_REGISTERS) {
    const group = groupOf(bytes, first);
    raise(registers, first, group & RANK_MASK);
    raise(registers, first + 1, (group >> RANK_BITS) & RANK_MASK);
    raise(registers, first + 2, (group >> (2 * RANK_BITS)) & RANK_MASK);
    raise(registers, first + 3, group >> (3 * RANK_BITS));
  }
}

export function encodeDense(registers: Registers): string {
  const bytes = Buffer.alloc(DENSE_BYTES);
  registers.forEach((rank, index) => raisePacked(bytes, index, rank));
  return fromBytes(bytes);
}

/** Returns the body with the elements, or undefined if no register changes. It decodes only their registers. */
export function addToDense(body: string, elements: readonly string[]): string | undefined {
  const bytes = toBytes(body);
  let hasChanged = false;
  for (const element of elements) {
    const { index, rank } = placeOf(element);
    if (raisePacked(bytes, index, rank)) hasChanged = true;
  }
  return hasChanged ? fromBytes(bytes) : undefined;
}

/** Like `raise`, on encoded registers. */
function raisePacked(bytes: Buffer, index: number, rank: number): boolean {
  const group = groupOf(bytes, index);
  const shift = (index % GROUP_REGISTERS) * RANK_BITS;
  const increase = rank - ((group >> shift) & RANK_MASK);
  if (increase > 0) bytes.writeUIntLE(group + (increase << shift), groupOffsetOf(index), GROUP_BYTES);
  return increase > 0;
}

function groupOf(bytes: Buffer, index: number): number {
  const at = groupOffsetOf(index);
  return (bytes[at] as number) | ((bytes[at + 1] as number) << 8) | ((bytes[at + 2] as number) << 16);
}

function groupOffsetOf(index: number): number {
  return Math.floor(index / GROUP_REGISTERS) * GROUP_BYTES;
}
