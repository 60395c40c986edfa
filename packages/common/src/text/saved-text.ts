/**
 * Decodes the text that users save: scripts, configuration and files to import. It is UTF-8 or UTF-16, with or without
 * a byte order mark.
 *
 * State: the encoding, and the bytes of an unfinished character. Invariant: the text does not depend on where the
 * chunks end.
 */
declare const TextDecoder: new (
  encoding: Encoding,
  options: { ignoreBOM: boolean },
) => { decode(bytes: Uint8Array): string };

export type Encoding = 'UTF-8' | 'UTF-16LE' | 'UTF-16BE';

/** The input as a whole is in an encoding that is not supported. */
export class UnsupportedEncoding extends Error {}

/**
 * Matches the lone surrogates that the decoder yields for bytes that it cannot decode. Unlike U+FFFD, no valid text
 * contains one.
 */
const MALFORMED = /\p{Surrogate}/gu;
const SIGNATURE_BYTES = 4;

export class SavedTextDecoder {
  readonly #detect: (start: Uint8Array) => Encoding;
  readonly #sampleBytes: number;
  #encoding: Encoding | undefined;
  #rest: Uint8Array = new Uint8Array(0);
  #isAtStart = true;

  /** `detect` gets at least the first `sampleBytes` bytes, unless the input is shorter. */
  constructor(detect = encodingOf, sampleBytes = SIGNATURE_BYTES) {
    this.#detect = detect;
    this.#sampleBytes = sampleBytes;
  }

  get encoding(): Encoding {
    return this.#encoding ?? 'UTF-8';
  }

  /** Returns the text that this chunk completes, without a byte order mark. Throws an UnsupportedEncoding. */
  decode(chunk: Uint8Array, isLast: boolean): string {
    const bytes = new Uint8Array(this.#rest.length + chunk.length);
    bytes.set(this.#rest);
    bytes.set(chunk, this.#rest.length);
    this.#rest = bytes;
    if (this.#encoding === undefined && bytes.length < this.#sampleBytes && !isLast) return '';
    this.#encoding ??= this.#detect(bytes);
    const length = isLast ? bytes.length : wholeLength(bytes, this.#encoding);
    this.#rest = bytes.subarray(length);
    const text = decode(bytes.subarray(0, length), this.#encoding);
    if (!this.#isAtStart || text === '') return text;
    this.#isAtStart = false;
    return text.replace(/^\ufeff+/, '');
  }
}

/** The position of the first bytes that the decoder could not decode, or -1. */
export function malformedAt(text: string): number {
  return text.search(MALFORMED);
}

/** Replaces undecodable input with U+FFFD. */
export function replaceMalformed(text: string): string {
  return text.replaceAll(MALFORMED, '\ufffd');
}

/**
 * Detects the encoding. Without a byte order mark, the zero bytes of the first character identify it, because scripts,
 * TOML and JSON begin with ASCII.
 */
export function encodingOf(start: Uint8Array): Encoding {
  const signature = Array.from(start.subarray(0, SIGNATURE_BYTES), (byte) => byte.toString(16).padStart(2, '0')).join(
    '',
  );
  if (/^(?:fffe0000|0000feff|(?!00)..000000|000000(?!00)..)$/.test(signature))
    throw new UnsupportedEncoding('is UTF-32; save it as UTF-8');
  if (/^(?:fffe|(?!00)..00)/.test(signature)) return 'UTF-16LE';
  return /^(?:feff|00(?!00)..)/.test(signature) ? 'UTF-16BE' : 'UTF-8';
}

/** The length without a last character that may continue in the next chunk. */
function wholeLength(bytes: Uint8Array, encoding: Encoding): number {
  if (encoding === 'UTF-8') {
    for (let at = bytes.length - 1; at >= bytes.length - 3 && (bytes[at] ?? 0) >= 0x80; at -= 1)
      if ((bytes[at] as number) >= 0xc0) return at;
    return bytes.length;
  }
  const even = bytes.length - (bytes.length % 2);
  const high = bytes[encoding === 'UTF-16LE' ? even - 1 : even - 2] ?? 0;
  return high >= 0xd8 && high <= 0xdb ? even - 2 : even;
}

function decode(bytes: Uint8Array, encoding: Encoding): string {
  const decoder = new TextDecoder(encoding, { ignoreBOM: true });
  const text = decoder.decode(bytes);
  if (!text.includes('\ufffd')) return text;
  // In this copy a saved U+FFFD is U+FFFC, so each U+FFFD that remains stands for malformed bytes.
  const copy = decoder.decode(bytes.map((byte) => (byte === 0xbd || byte === 0xfd ? byte - 1 : byte)));
  return text.replaceAll('\ufffd', (found, at: number) => (copy[at] === found ? '\ud800' : found));
}
