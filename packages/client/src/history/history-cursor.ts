/**
 * The cursor of a history entry as text. It lists `group.segment.offset` for each group that has changes left. After a
 * split, the number of splits comes first. Stateless.
 */
import type { GroupId } from '@kvorum/common';
import { encodeUtf8, fnv1a, KvorumError } from '@kvorum/common';
import type { HistoryPosition } from '@kvorum/common/internal';

/** The position before which a group's remaining changes lie; undefined if none has been read. */
export interface Place {
  readonly group: GroupId;
  readonly before: HistoryPosition | undefined;
}

/** The places of the groups that had changes left after this number of splits. */
export interface HistoryCursor {
  readonly splits: number;
  readonly places: readonly Place[];
}

/** Appends a checksum that ties the text to its subject. */
export function withChecksum(subject: string, text: string): string {
  return `${text}-${fnv1a(encodeUtf8(`${subject} ${text}`)).toString(36)}`;
}

/** Every place must have a position. */
export function formatHistoryCursor(subject: string, { splits, places }: HistoryCursor): string {
  const items = places.map(({ group, before }) => `${group}.${before?.segment}.${before?.offset}`);
  return withChecksum(subject, (splits === 0 ? items : [splits, ...items]).join('_'));
}

export function parseHistoryCursor(subject: string, cursor: unknown): HistoryCursor {
  const body = typeof cursor === 'string' ? cursor.slice(0, cursor.indexOf('-')) : '';
  if (cursor !== withChecksum(subject, body)) throw foreignCursor();
  const [prefix = '', splits = 0] = /^(\d{1,2})_/.exec(body) ?? [];
  const items = body.slice(prefix.length).split('_');
  return { splits: Number(splits), places: items.map(parsePlace) };
}

function parsePlace(text: string): Place {
  if (!/^\d{1,5}\.\d{1,15}\.\d{1,15}$/.test(text)) throw foreignCursor();
  const [group = 0, segment = 0, offset = 0] = text.split('.').map(Number);
  return { group, before: { segment, offset } };
}

export function foreignCursor(): KvorumError {
  const message = 'the cursor does not belong to this history; pass that of an entry for the same key or prefix';
  return new KvorumError('bad-cursor', message);
}
