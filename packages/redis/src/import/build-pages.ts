/** Builds the pages of a collection from its sorted entries, from the leaves up. State: the unfinished node of each height. */
import { encodeItems } from '../data/items.ts';
import { bytesOfItem, encodeNode, headKeyOf, PAGE_BYTES, pageKeyOf, STAMP_BYTES } from '../data/pages.ts';
import type { Entry, Node } from '../data/tree.ts';
import { nodeOf, shortestBetween } from '../data/tree.ts';
import { randomText } from '../data/writes.ts';
import type { Blocks, Content, Sorter } from './content.ts';

/** Yields the key and the text of each page, and the head last. `byScore` must be empty. */
export async function* buildPages(id: string, owner: string, content: Content, byScore: Sorter): AsyncIterable<Entry> {
  const stamp = randomText(STAMP_BYTES);
  const levels: { readonly items: (Entry | Node)[]; bytes: number; separator: string }[] = [];
  const finished: Entry[] = [];
  let lastPage = 0;
  const levelAt = (height: number) => (levels[height] ??= { items: [], bytes: 0, separator: '' });
  const take = (height: number): Node =>
    nodeOf(height, levelAt(height).items.splice(0) as Entry[] | Node[], levelAt(height).separator);

  function finish(height: number): void {
    const node = take(height);
    finished.push([pageKeyOf(id, (lastPage += 1)), stamp + encodeNode(node)]);
    add(height + 1, { ...node, page: lastPage, stamp, items: undefined });
  }

  function add(height: number, item: Entry | Node): void {
    const level = levelAt(height);
    // An inner node takes two children, so that long separators cannot stop the tree.
    if ((level.bytes += bytesOfItem(item)) > PAGE_BYTES && level.items.length > Math.min(height, 1)) {
      const separator = 'count' in item ? item.separator : shortestBetween((level.items.at(-1) as Entry)[0], item[0]);
      finish(height);
      [level.bytes, level.separator] = [bytesOfItem(item), separator];
    }
    level.items.push(item);
  }

  const trees: Blocks[] = [content.read()];
  if (content.type === 'zset') {
    for await (const block of content.read()) await byScore.add(block.map(([member, score]) => [score + member, '']));
    trees.push(byScore.read());
  }
  const tops: string[] = [];
  for (const blocks of trees) {
    for await (const block of blocks) {
      for (const entry of block) add(0, entry);
      yield* finished.splice(0);
    }
    let height = 0;
    do finish(height);
    while ((height += 1) < levels.length - 1);
    tops.push(String(height), encodeNode(take(height)));
    levels.length = 0;
  }
  yield* finished;
  yield [headKeyOf(id), encodeItems([owner, String(lastPage), content.lastId, ...tops])];
}
