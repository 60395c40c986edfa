/**
 * The members of a Redis value, read-only and a page at a time. State: the first rank of each page up to the shown one,
 * because large members make a page shorter.
 */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { ExcerptView, MemberView, RedisValueView } from '../../view/keys-view.ts';
import { explainListError } from '../api-errors.ts';
import { formatBytes } from '../format.ts';
import { Pager } from '../pager.tsx';
import { usePolled } from '../use-polled.ts';
import { BytesText } from './bytes-text.tsx';
import type { Bytes } from './bytes.ts';
import { fromBase64 } from './bytes.ts';
import { describeRedisValue, readRedisValue } from './redis-api.ts';

const PAGE_MEMBERS = 20;

const COLUMNS = {
  string: ['Value'],
  hash: ['Field', 'Value'],
  list: ['Index', 'Element'],
  set: ['Member'],
  zset: ['Score', 'Member'],
  stream: ['ID', 'Fields'],
};

export function RedisMembers({ name }: { readonly name: Bytes }): JSX.Element {
  const [starts, setStarts] = useState<readonly number[]>([]);
  const wanted = starts.at(-1) ?? 0;
  const { value, error, isCurrent } = usePolled(String(wanted), async (signal) => ({
    ...(await readRedisValue(name, wanted, PAGE_MEMBERS, signal)),
    start: wanted,
  }));
  const end = wanted + (value?.members.length ?? 0);
  const hasNext = isCurrent && value !== undefined && value.type !== 'string' && end < value.size;
  return (
    <div class="members">
      <p role="status" class={error === undefined ? undefined : 'notice'}>
        {value ? summaryOf(value) : error === undefined ? 'Loading…' : explainListError('Members', error)}
      </p>
      {value !== undefined && value.members.length > 0 && (
        <div key={value.start} class="scroll" tabIndex={0} role="group" aria-label="Members">
          <table>
            <thead>
              <tr>
                {COLUMNS[value.type].map((title) => (
                  <th>{title}</th>
                ))}
              </tr>
            </thead>
            <tbody>
              {value.members.map((member) => (
                <MemberRow member={member} isStreamEntry={value.type === 'stream'} />
              ))}
            </tbody>
          </table>
        </div>
      )}
      <Pager
        page={starts.length + 1}
        onPrevious={starts.length > 0 ? () => setStarts(starts.slice(0, -1)) : undefined}
        onNext={hasNext ? () => setStarts([...starts, end]) : undefined}
      />
    </div>
  );
}

function summaryOf(value: RedisValueView & { readonly start: number }): string {
  const { type, size, members, start } = value;
  const summary = `${describeRedisValue(value)}, read-only here.`;
  if (type === 'string' || members.length === size) return summary;
  if (members.length === 0) return `${summary} This page is past its end.`;
  const [first, last] = [start + 1, start + members.length].map((rank) => rank.toLocaleString('en'));
  return `${summary} This page shows ${first === last ? `number ${first}` : `${first} to ${last}`}.`;
}

function MemberRow({
  member: { label, items, hasMoreItems },
  isStreamEntry,
}: {
  readonly member: MemberView;
  readonly isStreamEntry: boolean;
}): JSX.Element {
  const texts = items.map((item) => <Excerpt item={item} />);
  return (
    <tr>
      {label !== undefined && <td class="mono">{label}</td>}
      {isStreamEntry ? (
        <td>
          <dl>{texts.map((text, at) => (at % 2 === 0 ? <dt>{text}</dt> : <dd>{text}</dd>))}</dl>
          {hasMoreItems && <small class="muted">Further fields are left out.</small>}
        </td>
      ) : (
        texts.map((text) => <td>{text}</td>)
      )}
    </tr>
  );
}

function Excerpt({ item: { startBase64, length } }: { readonly item: ExcerptView }): JSX.Element {
  const start = fromBase64(startBase64);
  return (
    <>
      <BytesText bytes={start} lengthMax={Infinity} />
      {start.length < length && (
        <small class="muted">
          The first {formatBytes(start.length)} of {formatBytes(length)}. The rest is left out.
        </small>
      )}
    </>
  );
}
