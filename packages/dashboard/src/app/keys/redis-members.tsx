/**
 * The members of a Redis value, read-only and a page at a time. State: the position of each page up to the shown one.
 */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { ExcerptView, MemberView, PositionView, RedisValueView } from '../../view/keys-view.ts';
import { explainListError } from '../api-errors.ts';
import { formatBytes } from '../format.ts';
import { Pager } from '../pager.tsx';
import { usePolled } from '../use-polled.ts';
import { BytesText } from './bytes-text.tsx';
import type { Bytes } from './bytes.ts';
import { fromBase64 } from './bytes.ts';
import { describeRedisValue, FIRST_MEMBER, readRedisValue } from './redis-api.ts';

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
  const [positions, setPositions] = useState<readonly PositionView[]>([]);
  const position = positions.at(-1) ?? FIRST_MEMBER;
  const { value, error, isCurrent } = usePolled(JSON.stringify(position), (signal) =>
    readRedisValue(name, position, PAGE_MEMBERS, signal),
  );
  const next = isCurrent ? value?.next : undefined;
  return (
    <div class="members">
      <p role="status" class={error === undefined ? undefined : 'notice'}>
        {value ? summaryOf(value) : error === undefined ? 'Loading…' : explainListError('Members', error)}
      </p>
      {value !== undefined && value.members.length > 0 && (
        <div key={positions.length} class="scroll" tabIndex={0} role="group" aria-label="Members">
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
        page={positions.length + 1}
        onPrevious={positions.length > 0 ? () => setPositions(positions.slice(0, -1)) : undefined}
        onNext={next && (() => setPositions([...positions, next]))}
      />
    </div>
  );
}

function summaryOf(value: RedisValueView): string {
  const { type, size, members, rank } = value;
  const summary = `${describeRedisValue(value)}, read-only here.`;
  if (type === 'string' || members.length === size) return summary;
  if (members.length === 0) return `${summary} This page is past its end.`;
  const [first, last] = [rank + 1, rank + members.length].map((each) => each.toLocaleString('en'));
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
      {start.length < length && (
        <small class="muted">
          The first {formatBytes(start.length)} of {formatBytes(length)}. The rest is left out.
        </small>
      )}
      <BytesText bytes={start} lengthMax={Infinity} />
    </>
  );
}
