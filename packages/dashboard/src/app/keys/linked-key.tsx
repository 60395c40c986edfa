/** Looks up the key that the URL names, and says why if it cannot be opened. */
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { explainListError } from '../api-errors.ts';
import { usePolled } from '../use-polled.ts';
import { BytesText } from './bytes-text.tsx';
import type { Bytes } from './bytes.ts';
import { percentEncode } from './bytes.ts';
import type { Entry } from './key-api.ts';
import { readEntry } from './key-api.ts';

interface Props {
  readonly name: Bytes;
  readonly onFound: (entry: Entry) => void;
}

export function LinkedKey({ name, onFound }: Props): JSX.Element | null {
  const { value, error, isCurrent } = usePolled(percentEncode(name), (signal) => readEntry(name, signal));
  useEffect(() => {
    if (isCurrent && value !== undefined) onFound(value);
  }, [value]);
  if (!isCurrent || value !== undefined) return null;
  return (
    <p class="notice" role="status">
      The key <BytesText bytes={name} />{' '}
      {error === undefined ? 'does not exist.' : `cannot be opened. ${explainListError('Keys', error)}`}
    </p>
  );
}
