/** A value, as its difference from the one before if they can be compared. Always as text. */
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { formatBytes } from '../format.ts';
import type { Bytes } from '../keys/bytes.ts';
import { toText } from '../keys/bytes.ts';
import { LargeRedisValue } from '../keys/large-redis-value.tsx';
import { isRedisValue, withoutRedisMarker } from '../keys/redis-api.ts';
import { ValueStart } from '../keys/value-start.tsx';
import { difference, OMISSION } from './difference.ts';
import type { KeyVersion } from './history-api.ts';

const TAGS = { same: 'span', added: 'ins', removed: 'del' } as const;

type Value = Omit<KeyVersion, 'version'>;

interface Props {
  /** Undefined if the key was absent, or its earlier value is not loaded. */
  readonly before: Value | undefined;
  readonly after: Value;
}

export function ValueChange({ before, after }: Props): JSX.Element | undefined {
  const earlier = before?.isLargeRedisValue ? undefined : before?.value;
  const { value, isLargeRedisValue } = after;
  // The page renders twice a second, and a value can have 1 MiB.
  const change = useMemo(
    () => value && render(earlier && withoutRedisMarker(earlier), withoutRedisMarker(value)),
    [earlier, value],
  );
  return isLargeRedisValue ? (
    <p class="value">
      <LargeRedisValue />
    </p>
  ) : (
    <>
      {value && isRedisValue({ value }) && (
        <p class="muted">A Redis value as stored: its type, then each item after its length.</p>
      )}
      {change}
    </>
  );
}

function render(before: Bytes | undefined, after: Bytes): JSX.Element {
  const parts = before && difference(before, after);
  if (typeof parts !== 'object')
    return (
      <>
        <p class="value" tabIndex={0}>
          <ValueStart bytes={after} />
        </p>
        {parts !== undefined && <small class="muted">{parts}</small>}
      </>
    );
  return (
    <>
      <p class="value" tabIndex={0}>
        {toText(after) === undefined && <span class="badge">hex</span>}{' '}
        <bdi class="mono">
          {parts.map(({ kind, text }) => {
            const Tag = TAGS[kind];
            return <Tag>{text}</Tag>;
          })}
        </bdi>
      </p>
      {parts.some(({ text }) => text.includes(OMISSION)) && (
        <small class="muted">
          The value has {formatBytes(after.length)};{OMISSION}marks what is left out.
        </small>
      )}
    </>
  );
}
