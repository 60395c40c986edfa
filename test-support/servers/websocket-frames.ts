/**
 * The payloads of the binary frames in what was read from a websocket, or written to it. Whatever else it is gives
 * none.
 */
const BINARY = 0x82;
/** Close, ping and pong. */
const CONTROL = [0x88, 0x89, 0x8a];
const MASKED = 0x80;

export function framesIn(bytes: Buffer): Buffer[] {
  return placedFrames(bytes).map(({ payload }) => payload);
}

/** Those of all that went one way on a connection, in pieces, and the piece that each frame begins in. */
export function framesOf<Piece extends { readonly bytes: Buffer }>(
  pieces: readonly Piece[],
): { readonly payload: Buffer; readonly piece: Piece }[] {
  const owners = pieces.flatMap((piece) => Array.from({ length: piece.bytes.length }, () => piece));
  return placedFrames(Buffer.concat(pieces.map(({ bytes }) => bytes))).map(({ payload, at }) => {
    return { payload, piece: owners[at] as Piece };
  });
}

function placedFrames(bytes: Buffer): { readonly payload: Buffer; readonly at: number }[] {
  const frames: { readonly payload: Buffer; readonly at: number }[] = [];
  for (let at = 0; at + 2 <= bytes.length;) {
    const [first = 0, second = 0] = bytes.subarray(at, at + 2);
    const short = second % MASKED;
    const extendedBytes = short === 126 ? 2 : short === 127 ? 8 : 0;
    const maskAt = at + 2 + extendedBytes;
    if ((first !== BINARY && !CONTROL.includes(first)) || maskAt > bytes.length) break;
    // Of eight bytes the upper two are zero.
    const length =
      extendedBytes === 0 ? short : bytes.readUIntBE(maskAt - Math.min(extendedBytes, 6), Math.min(extendedBytes, 6));
    const mask = second >= MASKED ? bytes.subarray(maskAt, maskAt + 4) : Buffer.alloc(0);
    const from = maskAt + mask.length;
    if (from + length > bytes.length) break;
    if (first === BINARY) frames.push({ payload: unmasked(bytes.subarray(from, from + length), mask), at });
    at = from + length;
  }
  return frames;
}

function unmasked(payload: Buffer, mask: Buffer): Buffer {
  return mask.length === 0 ? payload : Buffer.from(payload.map((byte, place) => byte ^ (mask[place % 4] ?? 0)));
}
