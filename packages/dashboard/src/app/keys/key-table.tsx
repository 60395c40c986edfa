/** One page of the key browser: its indexes, its folders, then its keys. Names are relative to the open folder. */
import type { JSX } from 'preact';
import { Badge } from '../badge.tsx';
import { formatBytes } from '../format.ts';
import { BytesText } from './bytes-text.tsx';
import type { Bytes } from './bytes.ts';
import { fromText, percentEncode } from './bytes.ts';
import { ExpiryCell } from './expiry-text.tsx';
import type { Index } from './index-api.ts';
import { belongsToIndex } from './index-api.ts';
import type { Entry, KeyPage } from './key-api.ts';
import { describeRedisValue, isRedisValue } from './redis-api.ts';

export function KeyTable({
  page: { indexes, folders, entries, parentLength },
  onFolder,
  onOpen,
  onHistory,
}: {
  readonly page: KeyPage;
  readonly onFolder: (prefix: Bytes) => void;
  readonly onOpen: (entry: Entry) => void;
  readonly onHistory: (key: Bytes) => void;
}): JSX.Element {
  const nameOf = (key: Bytes): Bytes => (key.length > parentLength ? key.subarray(parentLength) : key);
  return (
    <table>
      <thead>
        <tr>
          <th>Key</th>
          <th>Value</th>
          <th class="number">TTL</th>
          <th class="number wide-only">Size</th>
          <th class="number wide-only version">Version</th>
          <th class="number">
            <span class="visually-hidden">History</span>
          </th>
        </tr>
      </thead>
      <tbody>
        {indexes.map((index) => (
          <IndexRow index={index} bucket={nameOf(index.bucket)} />
        ))}
        {folders.map((folder) => (
          <tr key={`folder ${percentEncode(folder)}`}>
            <th scope="row">
              <button class="link" onClick={() => onFolder(folder)}>
                <svg class="icon" viewBox="0 0 16 16" role="img" aria-label="Folder">
                  <path d="M1.5 3h4.5l1.5 2h7v8h-13z" />
                </svg>
                <BytesText bytes={folder.subarray(parentLength)} />
              </button>
            </th>
          </tr>
        ))}
        {entries
          .filter(({ key }) => belongsToIndex(key))
          .map(({ key, value }) => (
            <tr key={percentEncode(key)}>
              <th scope="row">
                <BytesText bytes={nameOf(key)} />
              </th>
              <td colSpan={2}>
                <span class="badge">part of an index</span> <BytesText bytes={value} />
              </td>
            </tr>
          ))}
        {entries
          .filter(({ key }) => !belongsToIndex(key))
          .map((entry) => (
            <tr key={percentEncode(entry.key)}>
              <th scope="row">
                <button class="link" onClick={() => onOpen(entry)}>
                  <BytesText bytes={nameOf(entry.key)} />
                </button>
              </th>
              <td>
                {isRedisValue(entry) ? (
                  <span class="muted redis-summary">
                    {entry.redis ? describeRedisValue(entry.redis) : 'Redis value'}
                  </span>
                ) : (
                  <BytesText bytes={entry.value} />
                )}
              </td>
              <td class="number">
                <ExpiryCell expiry={entry.expiry} />
              </td>
              <td class="number muted wide-only">{!entry.isLargeRedisValue && formatBytes(entry.value.length)}</td>
              <td class="number muted wide-only">{entry.version}</td>
              <td class="number">
                <button class="link" onClick={() => onHistory(entry.key)}>
                  History
                </button>
              </td>
            </tr>
          ))}
      </tbody>
    </table>
  );
}

function IndexRow({ index, bucket }: { readonly index: Index; readonly bucket: Bytes }): JSX.Element {
  return (
    <tr class="index">
      <th scope="row">
        <BytesText bytes={fromText(index.name)} />
      </th>
      <td colSpan={2}>
        {index.isUnique ? 'Unique index' : 'Index'} of <BytesText bytes={bucket} />
        {index.isMultiValued && ', multi-valued'}{' '}
        {index.state === 'built' ? (
          <Badge tone="good">Built</Badge>
        ) : (
          <>
            <Badge tone="warn">{index.state === 'building' ? 'Building' : 'Not built'}</Badge>
            <small class="muted">Look-ups scan the bucket until the index is built.</small>
          </>
        )}
      </td>
    </tr>
  );
}
