/**
 * The cursor of a history entry as text. It lists `group.segment.offset` for each group that has changes left. After a
 * split, the number of splits comes first, and each heir continues from the position of its ancestor. Stateless.
 */
import type { GroupId, Layout } from '@kvorum/common';
import { encodeUtf8, fnv1a, groupOfKey, KvorumError } from '@kvorum/common';
import type { HistoryPosition } from '@kvorum/common/internal';
import { dataGroups, layoutAfter, splitsOf } from '@kvorum/common/internal';
import { layoutWithSplits, Partition } from '../partitions/partition.ts';
import type { ClientContext } from '../calls/context.ts';
import type { CallOptions } from '../calls/key-value.ts';

/** The position before which a partition's remaining changes lie; undefined if none has been read. */
export interface Place {
  readonly partition: Partition;
  readonly before: HistoryPosition | undefined;
}

/** What a history is read for. */
export interface Subject {
  /** A cursor is valid only for the same text. */
  readonly text: string;
  /** Undefined for the history of a prefix. */
  readonly key: Uint8Array | undefined;
}

/** Appends a checksum that ties the text to its subject. */
export function withChecksum(subject: string, text: string): string {
  return `${text}-${fnv1a(encodeUtf8(`${subject} ${text}`)).toString(36)}`;
}

export function firstPlaces(layout: Layout, subject: Subject): Place[] {
  return Partition.all(layout, groupsIn(layout, subject)).map((partition) => ({ partition, before: undefined }));
}

/** Every place must have a position. */
export function formatHistoryCursor(layout: Layout, subject: Subject, places: readonly Place[]): string {
  const items = placesIn(layout, subject, places).map(
    ({ partition, before }) => `${partition.group}.${before?.segment}.${before?.offset}`,
  );
  const splits = splitsOf(layout);
  return withChecksum(subject.text, (splits === 0 ? items : [splits, ...items]).join('_'));
}

export async function parseHistoryCursor(
  context: ClientContext,
  options: CallOptions,
  subject: Subject,
  cursor: unknown,
): Promise<Place[]> {
  const body = typeof cursor === 'string' ? cursor.slice(0, cursor.indexOf('-')) : '';
  if (cursor !== withChecksum(subject.text, body)) throw foreignCursor();
  const [prefix = '', digits = 0] = /^(\d{1,2})_/.exec(body) ?? [];
  const splits = Number(digits);
  const layout = await layoutWithSplits(context, splits, options);
  const former = layoutAfter(layout, splits);
  const items = body.slice(prefix.length).split('_');
  const places = items.map((item) => parsePlace(former, item));
  const unnamed = new Set(groupsIn(former, subject));
  if (splits > splitsOf(layout) || !places.every(({ partition }) => unnamed.delete(partition.group)))
    throw foreignCursor();
  return placesIn(layout, subject, places);
}

function parsePlace(layout: Layout, text: string): Place {
  if (!/^\d{1,5}\.\d{1,15}\.\d{1,15}$/.test(text)) throw foreignCursor();
  const [group = 0, segment = 0, offset = 0] = text.split('.').map(Number);
  return { partition: Partition.of(layout, group), before: { segment, offset } };
}

function groupsIn(layout: Layout, { key }: Subject): GroupId[] {
  return key === undefined ? dataGroups(layout) : [groupOfKey(layout, key)];
}

/** Passes the places on to the partitions that have the subject's keys in this layout. */
function placesIn(layout: Layout, subject: Subject, places: readonly Place[]): Place[] {
  const groups = new Set(groupsIn(layout, subject));
  return places
    .flatMap(({ partition, before }) => partition.heirsIn(layout).map((heir) => ({ partition: heir, before })))
    .filter(({ partition }) => groups.has(partition.group))
    .sort((a, b) => a.partition.group - b.partition.group);
}

function foreignCursor(): KvorumError {
  const message = 'the cursor does not belong to this history; pass that of an entry for the same key or prefix';
  return new KvorumError('bad-cursor', message);
}
