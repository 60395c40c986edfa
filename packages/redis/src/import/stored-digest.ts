/** Digests a key of the cluster in bounded memory, for a comparison with the source. Stateless. */
import { parseItems } from '../data/items.ts';
import { decodeNode, headKeyOf, pageKeyOf, STAMP_BYTES } from '../data/pages.ts';
import type { Entry, Node } from '../data/tree.ts';
import { decodeLink, decodeValue } from '../data/value.ts';
import { digestOf, digestOfValue } from './content.ts';

/** The size of the leaves that are read at once. A leaf with one large element far exceeds a page. */
const WINDOW_BYTES = 256 * 1024;

/** Returns the digest of a stored value; undefined for a void link, which counts as absent. */
export async function storedDigest(
  key: string,
  stored: string,
  get: (key: string) => Promise<string>,
): Promise<string | undefined> {
  const link = decodeLink(stored);
  if (link === undefined) return digestOfValue(decodeValue(stored));
  const { id, type } = link;
  async function* leavesOf(height: number, text: string): AsyncIterable<Entry[]> {
    const items = decodeNode(height, text, 0);
    if (height === 0) yield items as Entry[];
    else
      for (const nodes of height === 1 ? inWindows(items as Node[]) : [items as Node[]])
        for (const child of await Promise.all(nodes.map(({ page }) => get(pageKeyOf(id, page)))))
          yield* leavesOf(height - 1, child.slice(STAMP_BYTES));
  }
  const [owner, , lastId = '', height, top = ''] = parseItems(await get(headKeyOf(id))) ?? [];
  return owner === key ? digestOf(type, lastId, leavesOf(Number(height), top)) : undefined;
}

function* inWindows(leaves: readonly Node[]): Iterable<Node[]> {
  let window: Node[] = [];
  let bytes = 0;
  for (const leaf of leaves) {
    window.push(leaf);
    bytes += leaf.bytes;
    if (bytes < WINDOW_BYTES) continue;
    yield window;
    window = [];
    bytes = 0;
  }
  yield window;
}
