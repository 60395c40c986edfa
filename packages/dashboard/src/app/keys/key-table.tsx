/** One page of the key browser: its folders, then its keys. Names are relative to the open folder. */
import type { JSX } from 'preact';
import { formatBytes } from '../format.ts';
import { BytesText } from './bytes-text.tsx';
import type { Bytes } from './bytes.ts';
import { percentEncode } from './bytes.ts';
import { ExpiryCell } from './expiry-text.tsx';
import type { Entry, KeyPage } from './key-api.ts';
import { LargeRedisValue } from './large-redis-value.tsx';

export function KeyTable({
  page: { folders, entries, parentLength },
  onFolder,
  onOpen,
  onHistory,
}: {
  readonly page: KeyPage;
  readonly onFolder: (prefix: Bytes) => void;
  readonly onOpen: (entry: Entry) => void;
  readonly onHistory: (key: Bytes) => void;
}): JSX.Element {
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
        {entries.map((entry) => (
          <tr key={percentEncode(entry.key)}>
            <th scope="row">
              <button class="link" onClick={() => onOpen(entry)}>
                <BytesText bytes={entry.key.length > parentLength ? entry.key.subarray(parentLength) : entry.key} />
              </button>
            </th>
            <td>{entry.isLargeRedisValue ? <LargeRedisValue /> : <BytesText bytes={entry.value} />}</td>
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
