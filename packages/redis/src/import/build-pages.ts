/**
 * Builds the pages of a collection from its sorted entries, from the leaves up. State: the unfinished node of each
 * height.
 */
import { CHUNK_NONCE_BYTES, chunkKeyOf, chunkNameOf, chunksOf, encodeReference } from '../data/chunks.ts';
import { encodeItems } from '../data/items.ts';
import { bytesOfItem, encodeNode, headKeyOf, PAGE_BYTES, pageKeyOf, STAMP_BYTES } from '../data/pages.ts';
import type { Entry, Node } from '../data/tree.ts';
import { nodeOf, shortestBetween } from '../data/tree.ts';
import { randomText } from '../data/random-text.ts';
import type { Parts, ReadTree, Sorter } from './content.ts';
import { needsChunks } from './long-values.ts';

/** Yields the key and the text of each page and chunk, and the head last. `byScore` must be empty. */
export async function* buildPages(id: string, owner: string, content: Parts, byScore: Sorter): AsyncIterable<Entry> {
  const stamp = randomText(STAMP_BYTES);
  const levels: { readonly items: (Entry | Node)[]; bytes: number; separator: string }[] = [];
  const finished: Entry[] = [];
  let lastPage = 0;
  const levelAt = (height: number) => (levels[height] ??= { items: [], bytes: 0, separator: '' });
  const take = (height: number): Node =>
    nodeOf(height, levelAt(height).items.splice(0) as Entry[] | Node[], levelAt(height).separator);

  /** Returns the reference to the chunks. */
  function addChunks(text: string): string {
    const nonce = randomText(CHUNK_NONCE_BYTES);
    const names: string[] = [];
    for (const chunk of chunksOf(text)) {
      const name = chunkNameOf(nonce, names.length);
      names.push(name);
      finished.push([chunkKeyOf(id, name), chunk]);
    }
    return encodeReference({ length: text.length, names });
  }

  function finish(height: number): void {
    const node = take(height);
    const [first] = height === 0 ? (node.items as Entry[]) : [];
    const text = first && needsChunks(first) ? encodeItems([first[0], '', addChunks(first[1])]) : encodeNode(node);
    lastPage += 1;
    finished.push([pageKeyOf(id, lastPage), stamp + text]);
    add(height + 1, { ...node, page: lastPage, stamp, items: undefined });
  }

  function add(height: number, item: Entry | Node): void {
    const level = levelAt(height);
    level.bytes += bytesOfItem(item);
    // An inner node takes two children, so that long separators cannot stop the tree.
    if (level.bytes > PAGE_BYTES && level.items.length > Math.min(height, 1)) {
      const separator = 'count' in item ? item.separator : shortestBetween((level.items.at(-1) as Entry)[0], item[0]);
      finish(height);
      [level.bytes, level.separator] = [bytesOfItem(item), separator];
    }
    level.items.push(item);
  }

  let { header, trees } = content;
  const elements = trees[0] as ReadTree;
  if (content.type === 'string') {
    for await (const block of elements()) for (const [, text] of block) header = addChunks(text);
    trees = [];
  } else if (content.type === 'zset') {
    for await (const block of elements()) await byScore.add(block.map(([member, score]) => [score + member, '']));
    trees = [elements, () => byScore.read()];
  }
  const tops: string[] = [];
  for (const read of trees) {
    for await (const block of read()) {
      for (const entry of block) add(0, entry);
      yield* finished.splice(0);
    }
    let height = 0;
    // The head takes the top node, unless that is a leaf with a large entry.
    while (height < levels.length - 1 || (height === 0 && levelAt(0).bytes > PAGE_BYTES)) {
      finish(height);
      height += 1;
    }
    tops.push(String(height), encodeNode(take(height)));
    levels.length = 0;
  }
  yield* finished;
  yield [headKeyOf(id), encodeItems([owner, String(lastPage), header, ...tops])];
}
