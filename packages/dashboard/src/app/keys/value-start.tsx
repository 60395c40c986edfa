/** A value as text. Of a long one, it shows the start and gives the size. */
import type { JSX } from 'preact';
import { formatBytes } from '../format.ts';
import { BytesText } from './bytes-text.tsx';
import type { Bytes } from './bytes.ts';
import { preview } from './bytes.ts';

const LENGTH_MAX = 500;

export function ValueStart({ bytes }: { readonly bytes: Bytes }): JSX.Element {
  const isShortened = preview(bytes, LENGTH_MAX).text.length > LENGTH_MAX;
  return (
    <>
      <BytesText bytes={bytes} lengthMax={LENGTH_MAX} />
      {isShortened && <small class="muted"> (the start of {formatBytes(bytes.length)})</small>}
    </>
  );
}
