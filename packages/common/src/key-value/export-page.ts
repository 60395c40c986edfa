/** The encoding of an export's page that has expiring keys. Any other page has the encoding of a scan. */
import type { Reader, Writer } from '../encoding/codec.ts';
import { readOptionalUint, writeOptionalUint } from '../encoding/fields.ts';
import type { PageEntry } from '../keys/records.ts';
import type { Page } from './scan.ts';
import { readPage, writePage } from './scan.ts';

export function hasExpiringKeys({ entries }: Page): boolean {
  return entries.some(({ expiresInMs, lease }) => expiresInMs !== undefined || lease !== undefined);
}

export function writeExpiringPage(writer: Writer, page: Page): void {
  writePage(writer, page);
  for (const { expiresInMs, lease } of page.entries) {
    writeOptionalUint(writer, expiresInMs);
    writeOptionalUint(writer, lease);
  }
}

export function readExpiringPage(reader: Reader): Page {
  const page = readPage(reader);
  const entries = page.entries.map(({ key, version, value }): PageEntry => {
    return { key, version, value, expiresInMs: readOptionalUint(reader), lease: readOptionalUint(reader) };
  });
  return { ...page, entries };
}
