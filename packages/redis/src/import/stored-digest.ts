/** Digests a key of the cluster in bounded memory, for a comparison with the source. Stateless. */
import type { Reference } from '../data/chunks.ts';
import { chunkKeyOf } from '../data/chunks.ts';
import { parseItems } from '../data/items.ts';
import { decodeNode, headKeyOf, pageKeyOf, STAMP_BYTES } from '../data/pages.ts';
import type { Entry, Node } from '../data/tree.ts';
import { decodeLink, decodeValue } from '../data/value.ts';
import { inPairs } from '../resp/encode-reply.ts';
import { partsOfString } from './content.ts';
import type { Counterpart } from './digest.ts';
import { digestOf, digestOfValue } from './digest.ts';
import { longEntryIn, referenceIn } from './long-values.ts';

/** The size of the leaves that are read at once. A leaf with one large element far exceeds a page. */
const WINDOW_BYTES = 256 * 1024;

/** Returns the digest of a stored value; undefined for a void link, which counts as absent. */
export async function storedDigest(
  key: string,
  stored: string,
  counterpart: Counterpart,
  get: (key: string) => Promise<string>,
): Promise<string | undefined> {
  const link = decodeLink(stored);
  if (link === undefined) return digestOfValue(decodeValue(stored), counterpart);
  const { id, type } = link;
  async function textOf({ names }: Reference): Promise<string> {
    let text = '';
    for (const name of names) text += await get(chunkKeyOf(id, name));
    return text;
  }
  async function* leavesOf(height: number, text: string): AsyncIterable<Entry[]> {
    const long = height === 0 ? longEntryIn(text) : undefined;
    const items = long ? [[long.key, await textOf(long.reference)] as Entry] : decodeNode(height, text, 0);
    if (height === 0) yield items as Entry[];
    else
      for (const nodes of height === 1 ? inWindows(items as Node[]) : [items as Node[]])
        for (const child of await Promise.all(nodes.map(({ page }) => get(pageKeyOf(id, page)))))
          yield* leavesOf(height - 1, child.slice(STAMP_BYTES));
  }
  const [owner, , header = '', ...tops] = parseItems(await get(headKeyOf(id))) ?? [];
  if (owner !== key) return undefined;
  if (type === 'string') return digestOf(partsOfString(await textOf(referenceIn(header))), counterpart);
  const trees = inPairs(tops).map((top) => () => leavesOf(Number(top[0]), top[1]));
  return digestOf({ type, header, trees }, counterpart);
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
