/** Digests that are equal for equal values, whatever their stored form. Stateless. */
import { createHash } from 'node:crypto';
import { consumerKey, decodePending } from '../data/group-records.ts';
import { encodeItems } from '../data/items.ts';
import { treesOf } from '../data/pages.ts';
import { headerOf, STREAM_HEADER_BYTES, STREAM_ID_BYTES } from '../data/stream.ts';
import type { Entry } from '../data/tree.ts';
import type { Value } from '../data/value.ts';
import type { Parts } from './content.ts';
import { partsOfString } from './content.ts';

/**
 * What a value is compared with. A digest for a `server` omits the times in consumer groups, which Redis reports only
 * as ages, and a stream's counters, which earlier imports did not copy.
 */
export type Counterpart = 'file' | 'server';

const CONSUMER_MARK = consumerKey(0).charAt(0);

export async function digestOf({ type, header, trees }: Parts, counterpart: Counterpart): Promise<string> {
  const isExact = counterpart === 'file';
  const hash = createHash('sha256').update(type + header.slice(0, isExact ? STREAM_HEADER_BYTES : STREAM_ID_BYTES));
  async function add(tree: Parts['trees'][number] | undefined, encode: (entry: Entry) => string): Promise<void> {
    hash.update('/');
    for await (const entries of tree?.() ?? []) hash.update(entries.map(encode).join(''), 'latin1');
  }
  // The other trees are indexes.
  const [elements, directory, pending] = trees;
  await add(elements, encodeItems);
  if (type === 'stream') {
    await add(directory, isExact ? encodeItems : withoutSeenTime);
    await add(pending, isExact ? encodeItems : withoutDeliveryTime);
  }
  return hash.digest('base64');
}

export function digestOfValue(value: Value, counterpart: Counterpart): Promise<string> {
  if (typeof value === 'string') return digestOf(partsOfString(value), counterpart);
  const header = value.type === 'stream' ? headerOf(value) : '';
  return digestOf({ type: value.type, header, trees: treesOf(value).map((tree) => () => [tree.slice()]) }, counterpart);
}

function withoutSeenTime([key, value]: Entry): string {
  return encodeItems([key, key.startsWith(CONSUMER_MARK) ? '' : value]);
}

function withoutDeliveryTime(entry: Entry): string {
  const { consumer, deliveries } = decodePending(entry);
  return encodeItems([entry[0], `${consumer} ${deliveries}`]);
}
