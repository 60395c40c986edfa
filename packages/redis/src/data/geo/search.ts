/**
 * Finds the members of a sorted set within an area, by a best-first search of its tree (Hjaltason and Samet, "Distance
 * Browsing in Spatial Databases", 1999). A node's range of scores lies in a few squares of the grid. The squares show
 * whether the node can have a match, and how early in the reply. A search skips each node that has no match before the
 * last one that it returns. Stateless.
 */
import { checkResultBytes } from '../../resp/encode-reply.ts';
import { MEMBER_BYTES } from '../algebra.ts';
import type { DraftHost } from '../draft-host.ts';
import type { Scored } from '../sorted-set.ts';
import { decodeOrderKey, leastScoreAt } from '../sorted-set.ts';
import type { Node, Tree } from '../tree.ts';
import type { Bounds } from './geohash.ts';
import { boundsOf, positionOf, SCORE_END } from './geohash.ts';
import { scanOrderOf } from './scan-order.ts';
import type { Area } from './sphere.ts';
import { distanceAtLeast, distanceAtMost, distanceWithin, mayOverlap } from './sphere.ts';

export type Order = 'nearest' | 'farthest' | 'scan';

/** What orders a reply, the most significant field first. */
interface Rank {
  readonly distance: number;
  readonly scanPlace: number;
  /** The key in the tree. */
  readonly key: string;
}

export type Match = Scored & Rank;

/** A node with the range of its scores. No match in it ranks before it. */
interface Span extends Rank {
  readonly node: Node;
  readonly low: number;
  readonly high: number;
}

/** The nodes of the first and of the largest round of reads. Each round has twice as many as the one before. */
const ROUND_NODES = { first: 8, max: 256 };
const DISTANCE_WEIGHTS = { nearest: 1, farthest: -1, scan: 0 };

export function comparatorOf(order: Order): (a: Rank, b: Rank) => number {
  const weight = DISTANCE_WEIGHTS[order];
  return (a, b) => weight * (a.distance - b.distance) || a.scanPlace - b.scanPlace || (a.key < b.key ? -1 : 1);
}

export class GeoSearch {
  readonly #area: Area;
  readonly #order: Order;
  readonly #scanPlaceOf: (low: number, high: number) => number;

  constructor(area: Area, order: Order) {
    this.#area = area;
    this.#order = order;
    this.#scanPlaceOf = scanOrderOf(area);
  }

  /** Returns the first `limit` matches in a sorted set's tree by score. Throws `too-large`. */
  find(host: DraftHost, tree: Tree, limit: number): Match[] {
    const compare = comparatorOf(this.#order);
    let unread: Span[] = [{ node: tree.top, low: 0, high: SCORE_END, distance: 0, scanPlace: 0, key: '' }];
    let matches: Match[] = [];
    let roundNodes = limit === Infinity ? ROUND_NODES.max : ROUND_NODES.first;
    while (unread.length > 0) {
      const round = unread.sort(compare).splice(0, roundNodes);
      const parents = round.filter(({ node }) => node.height > 0);
      const leaves = round.map(({ node }) => node).filter(({ height }) => height === 0);
      for (const [at, children] of tree.childrenOfAll(parents.map(({ node }) => node)).entries())
        unread.push(...this.#spansOf(parents[at] as Span, children));
      if (leaves.length > 0) roundNodes = Math.min(2 * roundNodes, ROUND_NODES.max);
      host.expectWork?.(leaves.reduce((sum, { count }) => sum + count, 0));
      for (const entries of tree.entriesOfAll(leaves)) for (const [key] of entries) this.#addIfInside(matches, key);
      if (matches.length >= limit) {
        matches = matches.sort(compare).slice(0, limit);
        const last = matches.at(-1) as Match;
        unread = unread.filter((span) => compare(span, last) < 0);
      }
      checkResultBytes(bytesOf(matches), host.resultBytesMax);
    }
    return matches.sort(compare);
  }

  #addIfInside(matches: Match[], key: string): void {
    const { member, score } = decodeOrderKey(key);
    const distance = score >= 0 && score < SCORE_END ? distanceWithin(this.#area, positionOf(score)) : undefined;
    if (distance === undefined) return;
    matches.push({ member, score, distance, scanPlace: this.#scanPlaceOf(score, score), key });
  }

  /** The children that may have a match. */
  #spansOf(parent: Span, children: readonly Node[]): Span[] {
    const startOf = (child: Node | undefined): number =>
      child === undefined ? parent.high : Math.min(parent.high, Math.max(parent.low, leastScoreAt(child.separator)));
    return children.flatMap((node, at) => {
      const [key, low] = at === 0 ? [parent.key, parent.low] : [node.separator, startOf(node)];
      const high = startOf(children[at + 1]);
      const distance = this.#bestDistanceIn(low, high);
      return distance === undefined ? [] : { node, low, high, distance, scanPlace: this.#scanPlaceOf(low, high), key };
    });
  }

  /**
   * Bounds the distance of the first match with a score from `low` to `high`; undefined if there can be none. For a
   * single score the bound is exact, so that a search need not read all members at one position.
   */
  #bestDistanceIn(low: number, high: number): number | undefined {
    const area = this.#area;
    if (low === high) return distanceWithin(area, positionOf(low));
    const squares = squaresOver(low, high).filter((square) => mayOverlap(area, square));
    if (squares.length === 0) return undefined;
    if (this.#order === 'farthest') return Math.max(...squares.map((square) => distanceAtMost(area.centre, square)));
    return Math.min(...squares.map((square) => distanceAtLeast(area.centre, square)));
  }
}

/** Up to five equal squares that together have all scores from `low` to `high`. */
function squaresOver(low: number, high: number): Bounds[] {
  let side = 2;
  while (4 * side * side < high - low) side *= 2;
  const scores = side * side;
  const squares: Bounds[] = [];
  for (let start = low - (low % scores); start <= high && start < SCORE_END; start += scores)
    squares.push(boundsOf(start, side));
  return squares;
}

function bytesOf(matches: readonly Match[]): number {
  return matches.reduce((sum, { member }) => sum + 2 * MEMBER_BYTES + member.length, 0);
}
