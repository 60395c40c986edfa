/**
 * Finds the ranges that contain a key, in logarithmic time and without allocating: an interval tree on a treap (Seidel
 * and Aragon, 1996).
 *
 * Invariants: nodes are in the order of (start, end), and no two have the same range; a parent's priority is at least
 * its children's; `reach` is the highest end in a node's subtree.
 */
import type { KeyRange } from '@kvorum/common';
import { compareEnds, compareKey } from '../../storage/key-order.ts';

interface Node<Item> {
  readonly range: KeyRange;
  readonly item: Item;
  readonly priority: number;
  reach: KeyRange['end'];
  left: Tree<Item>;
  right: Tree<Item>;
}

type Tree<Item> = Node<Item> | undefined;

export class RangeTree<Item> {
  #root: Tree<Item>;
  /** The state of a xorshift generator: the core has no other randomness of its own. */
  #priority = 1;

  /** The range must not be in the tree. */
  add(range: KeyRange, item: Item): void {
    this.#priority ^= this.#priority << 13;
    this.#priority ^= this.#priority >>> 17;
    this.#priority ^= this.#priority << 5;
    const node = { range, item, priority: this.#priority, reach: range.end, left: undefined, right: undefined };
    const [before, after] = split(this.#root, range);
    this.#root = merge(merge(before, node), after);
  }

  delete(range: KeyRange): void {
    this.#root = without(this.#root, range);
  }

  /** Calls `visit` with the item of each range that contains the key between these offsets. */
  eachContaining(bytes: Uint8Array, start: number, end: number, visit: (item: Item) => void): void {
    search(this.#root, bytes, start, end, visit);
  }
}

function search<Item>(tree: Tree<Item>, bytes: Uint8Array, start: number, end: number, visit: (item: Item) => void) {
  for (let node = tree; node !== undefined && isAbove(node.reach, bytes, start, end); node = node.right) {
    search(node.left, bytes, start, end, visit);
    if (compareKey(node.range.start, bytes, start, end) > 0) return;
    if (isAbove(node.range.end, bytes, start, end)) visit(node.item);
  }
}

function isAbove(bound: KeyRange['end'], bytes: Uint8Array, start: number, end: number): boolean {
  return bound === undefined || compareKey(bound, bytes, start, end) > 0;
}

/** The nodes before the range, and the others. */
function split<Item>(tree: Tree<Item>, range: KeyRange): [Tree<Item>, Tree<Item>] {
  if (tree === undefined) return [undefined, undefined];
  if (compareRanges(tree.range, range) < 0) {
    const [before, after] = split(tree.right, range);
    return [link(tree, tree.left, before), after];
  }
  const [before, after] = split(tree.left, range);
  return [before, link(tree, after, tree.right)];
}

function merge<Item>(before: Tree<Item>, after: Tree<Item>): Tree<Item> {
  if (before === undefined || after === undefined) return before ?? after;
  return before.priority >= after.priority
    ? link(before, before.left, merge(before.right, after))
    : link(after, merge(before, after.left), after.right);
}

function without<Item>(tree: Tree<Item>, range: KeyRange): Tree<Item> {
  if (tree === undefined) return undefined;
  const order = compareRanges(range, tree.range);
  if (order === 0) return merge(tree.left, tree.right);
  return order < 0
    ? link(tree, without(tree.left, range), tree.right)
    : link(tree, tree.left, without(tree.right, range));
}

function link<Item>(node: Node<Item>, left: Tree<Item>, right: Tree<Item>): Node<Item> {
  node.left = left;
  node.right = right;
  node.reach = node.range.end;
  if (left !== undefined && compareEnds(left.reach, node.reach) > 0) node.reach = left.reach;
  if (right !== undefined && compareEnds(right.reach, node.reach) > 0) node.reach = right.reach;
  return node;
}

function compareRanges(a: KeyRange, b: KeyRange): number {
  return compareKey(a.start, b.start) || compareEnds(a.end, b.end);
}
