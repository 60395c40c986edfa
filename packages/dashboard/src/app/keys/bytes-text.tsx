/** A key or a value on one line, always as text. */
import type { JSX } from 'preact';
import type { Bytes } from './bytes.ts';
import { preview } from './bytes.ts';

export function BytesText({
  bytes,
  lengthMax = 200,
}: {
  readonly bytes: Bytes;
  readonly lengthMax?: number;
}): JSX.Element {
  if (bytes.length === 0) return <span class="badge">empty</span>;
  const { text, isHex } = preview(bytes, lengthMax);
  return (
    <>
      {isHex && <span class="badge">hex</span>} <bdi class="mono">{text}</bdi>
    </>
  );
}
