/** The encoding of a token's prefixes, which a forwarded command and its log entry can carry. Stateless. */
import type { Reader, Writer } from '@kvorum/common';
import { FRAME_BYTES_MAX, TOKEN_PREFIXES_MAX } from '@kvorum/common';

export function writePrefixes(writer: Writer, prefixes: readonly Uint8Array[]): void {
  writer.list(prefixes, (w, prefix) => w.bytes(prefix));
}

export function readPrefixes(reader: Reader): Uint8Array[] {
  return reader.list(TOKEN_PREFIXES_MAX, (r) => r.bytes(FRAME_BYTES_MAX));
}
