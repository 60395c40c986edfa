/** A value, as its difference from the one before if they can be compared. Always as text. */
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { formatBytes } from '../format.ts';
import { BytesText } from '../keys/bytes-text.tsx';
import type { Bytes } from '../keys/bytes.ts';
import { difference } from './difference.ts';
import { LargeRedisValue } from '../keys/large-redis-value.tsx';
import type { KeyVersion } from './history-api.ts';

const TAGS = { same: 'span', added: 'ins', removed: 'del' } as const;

interface Props {
  /** Undefined if the key was absent, or its earlier value is not loaded. */
  readonly before: KeyVersion | undefined;
  readonly after: KeyVersion;
}

export function ValueChange({ before, after }: Props): JSX.Element | undefined {
  const earlier = before?.isLargeRedisValue ? undefined : before?.value;
  const { value, isLargeRedisValue } = after;
  // The page renders twice a second, and a value can have 1 MiB.
  const change = useMemo(() => value && render(earlier, value), [earlier, value]);
  return isLargeRedisValue ? (
    <p class="value">
      <LargeRedisValue />
    </p>
  ) : (
    change
  );
}

function render(before: Bytes | undefined, after: Bytes): JSX.Element {
  const parts = before && difference(before, after);
  return (
    <>
      <p class="value" tabIndex={0}>
        {typeof parts === 'object' ? (
          <bdi class="mono">
            {parts.map(({ kind, text }) => {
              const Tag = TAGS[kind];
              return <Tag>{text}</Tag>;
            })}
          </bdi>
        ) : (
          <BytesText bytes={after} lengthMax={500} />
        )}
      </p>
      {typeof parts === 'string' && (
        <small class="muted">
          {formatBytes(after.length)}, {parts}
        </small>
      )}
    </>
  );
}
