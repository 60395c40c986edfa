/**
 * CRC-32 (IEEE 802.3, reflected, polynomial 0xEDB88320) for stored records. It detects torn writes and flipped bits,
 * but not tampering. The record format belongs to the server's core, which imports no Node.js module, so the function
 * is implemented here. The host may supply a faster implementation for long records.
 */

/** Below this length, the call into native code costs more than it saves. */
const NATIVE_BYTES_MIN = 256;

let native: ((bytes: Uint8Array) => number) | undefined;

/**
 * Installs a faster checksum. `implementation` must compute the same function, as `crc32` of node:zlib does. Undefined
 * restores the built-in one.
 *
 * @internal
 */
export function useNativeCrc32(implementation: ((bytes: Uint8Array) => number) | undefined): void {
  native = implementation;
}

/**
 * Table k gives the effect of a byte that is followed by k more: eight bytes are taken in one step (Kounavis and Berry,
 * "A Systematic Approach to Building High Performance Software-Based CRC Generators", 2005).
 */
const tables = createTables();

function createTables(): Uint32Array[] {
  const first = new Uint32Array(256).map((_, index) => {
    let value = index;
    for (let bit = 0; bit < 8; bit += 1) value = value & 1 ? (value >>> 1) ^ 0xedb88320 : value >>> 1;
    return value;
  });
  const all = [first];
  for (let k = 1; k < 8; k += 1) {
    const before = all[k - 1] as Uint32Array;
    all.push(before.map((value) => (value >>> 8) ^ (first[value & 0xff] as number)));
  }
  return all;
}

const [t0, t1, t2, t3, t4, t5, t6, t7] = tables as [
  Uint32Array,
  Uint32Array,
  Uint32Array,
  Uint32Array,
  Uint32Array,
  Uint32Array,
  Uint32Array,
  Uint32Array,
];

/**
 * Returns the checksum of the bytes in [from, to), as an unsigned 32-bit integer. The checksum of "123456789" is
 * 0xCBF43926.
 */
export function crc32(bytes: Uint8Array, from = 0, to = bytes.length): number {
  if (to - from >= NATIVE_BYTES_MIN && native !== undefined) return native(bytes.subarray(from, to));
  let crc = ~0;
  const blocksEnd = to - ((to - from) & 7);
  let i = from;
  for (; i < blocksEnd; i += 8) {
    const low =
      crc ^
      ((bytes[i] as number) |
        ((bytes[i + 1] as number) << 8) |
        ((bytes[i + 2] as number) << 16) |
        ((bytes[i + 3] as number) << 24));
    crc =
      (t7[low & 0xff] as number) ^
      (t6[(low >>> 8) & 0xff] as number) ^
      (t5[(low >>> 16) & 0xff] as number) ^
      (t4[low >>> 24] as number) ^
      (t3[bytes[i + 4] as number] as number) ^
      (t2[bytes[i + 5] as number] as number) ^
      (t1[bytes[i + 6] as number] as number) ^
      (t0[bytes[i + 7] as number] as number);
  }
  for (; i < to; i += 1) crc = (crc >>> 8) ^ (t0[(crc ^ (bytes[i] as number)) & 0xff] as number);
  return ~crc >>> 0;
}
