/** The held locks by prefix, a page at a time. */
import type { JSX } from 'preact';
import { explainListError } from './api-errors.ts';
import { getJson, parameter } from './api.ts';
import { formatDuration } from './format.ts';
import { BytesText } from './keys/bytes-text.tsx';
import type { Bytes } from './keys/bytes.ts';
import { fromText, percentEncode } from './keys/bytes.ts';
import { bytesOf, TIMEOUT_MS } from './keys/listing-api.ts';
import { homeOf, mayList, PrefixFilter, PrefixPager, TokenPrefixes, usePrefixQuery } from './prefix-query.tsx';
import { usePolled } from './use-polled.ts';

const PAGE_LOCKS = 10;
/** Further holders of a semaphore are only counted. */
const HOLDERS_MAX = 3;

interface Holder {
  readonly token: number;
  readonly label?: string;
  readonly lease?: string;
  readonly ageMs?: number;
}

interface Lock {
  readonly name?: string;
  readonly nameBase64?: string;
  readonly permits: number;
  readonly holders: readonly Holder[];
  readonly waiting: number;
}

export function Locks({ tokenPrefixes }: { readonly tokenPrefixes: readonly Bytes[] }): JSX.Element {
  const query = usePrefixQuery(homeOf(tokenPrefixes));
  const { prefix, pages } = query;
  const isAllowed = mayList(tokenPrefixes, prefix);
  const range = `prefix=${percentEncode(prefix)}&limit=${PAGE_LOCKS}&timeout=3s`;
  const path = `/v1/locks?${range}${parameter('page', pages.at(-1))}`;
  const { value, error, isCurrent } = usePolled(path, async (signal) =>
    isAllowed ? getJson<{ locks: Lock[]; next?: string }>(path, TIMEOUT_MS, signal) : undefined,
  );
  const next = isCurrent ? value?.next : undefined;
  return (
    <section class="card locks" aria-labelledby="locks-title">
      <header>
        <h2 id="locks-title">Locks</h2>
        <PrefixFilter label="Filter locks by prefix" query={query} />
      </header>
      {!isAllowed && <TokenPrefixes prefixes={tokenPrefixes} onOpen={query.open} />}
      {error !== undefined && (
        <p class="notice" role="status">
          {explainListError('Locks', error)}
        </p>
      )}
      {value?.locks.length === 0 && (
        <p class="empty">
          {pages.length > 0
            ? 'No more locks.'
            : prefix.length === 0
              ? 'No lock is held.'
              : 'No held lock has this prefix.'}
        </p>
      )}
      {value !== undefined && value.locks.length > 0 && (
        <table>
          <thead>
            <tr>
              <th>Lock</th>
              <th>Holders</th>
              <th class="number">Waiting</th>
            </tr>
          </thead>
          <tbody>
            {value.locks.map((lock) => (
              <LockRow lock={lock} />
            ))}
          </tbody>
        </table>
      )}
      <PrefixPager query={query} next={next} />
    </section>
  );
}

function LockRow({ lock: { name, nameBase64, permits, holders, waiting } }: { readonly lock: Lock }): JSX.Element {
  return (
    <tr>
      <th scope="row">
        <BytesText bytes={bytesOf(name, nameBase64)} />
        {permits > 1 && (
          <small class="muted">
            {holders.length} of {permits} permits
          </small>
        )}
      </th>
      <td>
        {holders.slice(0, HOLDERS_MAX).map(({ token, label, lease, ageMs }) => (
          <p key={token}>
            {label === undefined ? 'No label' : <BytesText bytes={fromText(label)} />}
            <small class="muted">
              {ageMs !== undefined && `held for ${formatDuration(ageMs)} · `}fencing token {token} · lease {lease}
            </small>
          </p>
        ))}
        {holders.length > HOLDERS_MAX && <p class="muted">and {holders.length - HOLDERS_MAX} more</p>}
      </td>
      <td class="number">{waiting}</td>
    </tr>
  );
}
