/**
 * Finds the members of a sorted set within an area, by a best-first search of its tree (Hjaltason and Samet, "Distance
 * Browsing in Spatial Databases", 1999). A node's range of scores lies in a few squares of the grid. Those tell whether
 * the node can have a match, and how early in the reply. So a search reads only the pages near its results, however
 * many members the set or the area has. Stateless.
 */
import { checkResultBytes } from '../../resp/encode-reply.ts';
import { MEMBER_BYTES } from '../algebra.ts';
import type { DraftHost } from '../draft-host.ts';
import type { Scored, SortedSet } from '../sorted-set.ts';
import { leastScoreAt, scoredOf } from '../sorted-set.ts';
import type { Node } from '../tree.ts';
import type { Bounds } from './geohash.ts';
import { boundsOf, positionOf, SCORE_END } from './geohash.ts';
import { scanOrderOf } from './scan-order.ts';
import type { Area } from './sphere.ts';
import { distanceAtLeast, distanceAtMost, distanceWithin, mayOverlap } from './sphere.ts';

export type Order = 'nearest' | 'farthest' | 'scan';

export interface Match extends Scored {
  readonly distance: number;
}

/** A node with the range of its scores. No match in it has a lower `priority`. */
interface Span {
  readonly node: Node;
  readonly low: number;
  readonly high: number;
  readonly priority: number;
}

/** The nodes of the first and of the largest round of reads. Each round has twice as many as the one before. */
const ROUND_NODES = { first: 8, max: 256 };

export class GeoSearch {
  readonly #host: DraftHost;
  readonly #area: Area;
  readonly #scanPlace: (low: number, high: number) => number;

  constructor(host: DraftHost, area: Area) {
    this.#host = host;
    this.#area = area;
    this.#scanPlace = scanOrderOf(area);
  }

  /** Returns the first `limit` matches in the order. Throws `too-large`. */
  find({ order: tree }: SortedSet, order: Order, limit: number): Match[] {
    let unread: Span[] = [{ node: tree.top, low: 0, high: SCORE_END, priority: -Infinity }];
    let matches: Match[] = [];
    let roundNodes = limit === Infinity ? ROUND_NODES.max : ROUND_NODES.first;
    while (unread.length > 0) {
      const round = unread.sort((a, b) => a.priority - b.priority).splice(0, roundNodes);
      const parents = round.filter(({ node }) => node.height > 0);
      const leaves = round.map(({ node }) => node).filter(({ height }) => height === 0);
      for (const [at, children] of tree.childrenOfAll(parents.map(({ node }) => node)).entries())
        unread.push(...this.#spansOf(parents[at] as Span, children, order));
      if (leaves.length > 0) roundNodes = Math.min(2 * roundNodes, ROUND_NODES.max);
      this.#host.expectWork?.(leaves.reduce((sum, { count }) => sum + count, 0));
      for (const entries of tree.entriesOfAll(leaves)) for (const [key] of entries) this.#addIfInside(matches, key);
      if (matches.length >= limit) {
        matches = this.sort(matches, order).slice(0, limit);
        const last = this.#priorityOf(matches.at(-1) as Match, order);
        unread = unread.filter(({ priority }) => priority <= last);
      }
      checkResultBytes(bytesOf(matches), this.#host.resultBytesMax);
    }
    return this.sort(matches, order);
  }

  /** Sorts the matches in place. Those at the same distance keep the order of a scan, as in Redis. */
  sort(matches: Match[], order: Order): Match[] {
    const compareIn = (each: Order, a: Match, b: Match): number =>
      this.#priorityOf(a, each) - this.#priorityOf(b, each);
    return matches.sort(
      (a, b) =>
        compareIn(order, a, b) || compareIn('scan', a, b) || a.score - b.score || (a.member < b.member ? -1 : 1),
    );
  }

  #priorityOf({ distance, score }: Match, order: Order): number {
    if (order === 'scan') return this.#scanPlace(score, score);
    return order === 'nearest' ? distance : -distance;
  }

  #addIfInside(matches: Match[], key: string): void {
    const { member, score } = scoredOf(key);
    const distance = score >= 0 && score < SCORE_END ? distanceWithin(this.#area, positionOf(score)) : undefined;
    if (distance !== undefined) matches.push({ member, score, distance });
  }

  /** The children that may have a match. */
  #spansOf(parent: Span, children: readonly Node[], order: Order): Span[] {
    const { centre } = this.#area;
    const startOf = (child: Node | undefined): number =>
      child === undefined ? parent.high : Math.min(parent.high, Math.max(parent.low, leastScoreAt(child.separator)));
    return children.flatMap((node, at) => {
      const [low, high] = [at === 0 ? parent.low : startOf(node), startOf(children[at + 1])];
      const squares = squaresOver(low, high).filter((square) => mayOverlap(this.#area, square));
      if (squares.length === 0) return [];
      const priorityIn = (square: Bounds): number =>
        order === 'nearest' ? distanceAtLeast(centre, square) : -distanceAtMost(centre, square);
      const priority = order === 'scan' ? this.#scanPlace(low, high) : Math.min(...squares.map(priorityIn));
      return { node, low, high, priority };
    });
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
