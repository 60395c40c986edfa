/** Austin Appleby's MurmurHash64A. It computes with halves of 32 bits, because each BigInt would be an allocation. */

const FACTOR_HIGH = 0xc6a4a793;
const FACTOR_LOW = 0x5bd1e995;
const SHIFT_BITS = 47;
const BLOCK_BYTES = 8;

/** A mutable word of 64 bits. Its halves are signed. */
class Word {
  high = 0;
  low = 0;

  /** Loads a block in little-endian order. Bytes beyond the end are zeros. */
  load(bytes: string, start: number): this {
    this.low = readHalf(bytes, start);
    this.high = readHalf(bytes, start + BLOCK_BYTES / 2);
    return this;
  }

  xor(high: number, low: number): this {
    this.high ^= high;
    this.low ^= low;
    return this;
  }

  xorShifted(): this {
    return this.xor(0, this.high >>> (SHIFT_BITS - 32));
  }

  multiply(): this {
    const { high, low } = this;
    this.low = Math.imul(low, FACTOR_LOW);
    // The product of doubles is off by at most 2^10, so rounding recovers its exact upper half.
    const carry = Math.round(((low >>> 0) * FACTOR_LOW - (this.low >>> 0)) / 2 ** 32);
    this.high = (Math.imul(high, FACTOR_LOW) + Math.imul(low, FACTOR_HIGH) + carry) | 0;
    return this;
  }
}

/** The seed has 32 bits. */
export function murmurHash(bytes: string, seed: number): { readonly high: number; readonly low: number } {
  const hash = new Word().xor(0, bytes.length).multiply().xor(0, seed);
  const block = new Word();
  for (let start = 0; start < bytes.length; start += BLOCK_BYTES) {
    block.load(bytes, start);
    if (start + BLOCK_BYTES <= bytes.length) block.multiply().xorShifted().multiply();
    hash.xor(block.high, block.low).multiply();
  }
  return hash.xorShifted().multiply().xorShifted();
}

function readHalf(bytes: string, start: number): number {
  let half = 0;
  for (let at = Math.min(start + 4, bytes.length) - 1; at >= start; at -= 1) half = (half << 8) | bytes.charCodeAt(at);
  return half;
}
