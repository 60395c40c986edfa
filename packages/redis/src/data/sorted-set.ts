/**
 * Members with scores.
 *
 * Invariant: for each member in `scores`, `order` has one key: the encoded score, and then the member.
 */
import { Dictionary, sorted } from './dictionary.ts';
import type { Entry } from './tree.ts';
import { nodeOf, Tree } from './tree.ts';

export interface Scored {
  readonly member: string;
  readonly score: number;
}

const SCORE_BYTES = 8;
const scratch = Buffer.alloc(SCORE_BYTES);

export class SortedSet {
  readonly type = 'zset';
  readonly scores: Dictionary;
  readonly order: Tree;

  constructor(scores = new Dictionary(), order = orderOf(scores)) {
    this.scores = scores;
    this.order = order;
  }

  get size(): number {
    return this.order.size;
  }

  scoreOf(member: string): number | undefined {
    const encoded = this.scores.get(member);
    return encoded === undefined ? undefined : decodeScore(encoded);
  }

  rankOf(member: string): number | undefined {
    const encoded = this.scores.get(member);
    return encoded === undefined ? undefined : this.order.rankOf(encoded + member);
  }

  /** The number of members with a lower score. */
  rankAt(score: number): number {
    return this.order.rankOf(encodeScore(score));
  }

  /** The number of members with at most this score. */
  rankAfter(score: number): number {
    scratch.write(encodeScore(score), 'latin1');
    scratch.writeBigUInt64BE(scratch.readBigUInt64BE() + 1n);
    return this.order.rankOf(scratch.toString('latin1'));
  }

  slice(start = 0, end = this.size): Scored[] {
    return this.order.slice(start, end).map(([key]) => decodeOrderKey(key));
  }

  /** Like `slice`, with ranks in the order of the members' names. */
  sliceByName(start: number, end: number): Scored[] {
    return this.scores.byName.slice(start, end).map(([member, encoded]) => ({ member, score: decodeScore(encoded) }));
  }

  /** Loads what `delete` needs for these members, and what `set` needs for those with a score. */
  prefetch(wanted: readonly { readonly member: string; readonly score?: number }[]): void {
    if (this.order.top.height === 0 && !this.scores.isSorted) return;
    this.scores.prefetch(wanted.map(({ member }) => member));
    const places: string[] = [];
    for (const { member, score } of wanted) {
      const former = this.scores.get(member);
      if (former !== undefined) places.push(former + member);
      if (score !== undefined) places.push(encodeScore(score) + member);
    }
    this.order.prefetch(places);
  }

  set(member: string, score: number): void {
    const [former, encoded] = [this.scores.get(member), encodeScore(score)];
    if (former !== undefined) this.order.delete(former + member);
    this.scores.set(member, encoded);
    this.order.put(encoded + member, '');
  }

  delete(member: string): boolean {
    const encoded = this.scores.get(member);
    return encoded !== undefined && this.order.delete(encoded + member) && this.scores.delete(member);
  }

  deleteRanks(start: number, end: number): Scored[] {
    const removed = this.slice(start, end);
    this.scores.prefetch(removed.map(({ member }) => member));
    this.order.deleteRanks(start, start + removed.length);
    for (const { member } of removed) this.scores.delete(member);
    return removed;
  }
}

/** Decodes a key of `order`. */
export function decodeOrderKey(key: string): Scored {
  return { member: key.slice(SCORE_BYTES), score: decodeScore(key) };
}

/** The lowest score that a key of `order` from this separator on can have. No earlier key has a higher one. */
export function leastScoreAt(separator: string): number {
  const score = decodeScore(separator.padEnd(SCORE_BYTES, '\0'));
  return Number.isNaN(score) ? -Infinity : score;
}

function orderOf(scores: Dictionary): Tree {
  return new Tree(nodeOf(0, sorted(scores.slice().map(([member, encoded]): Entry => [encoded + member, '']))));
}

/** Eight bytes that compare as the numbers do. -0 becomes 0. */
export function encodeScore(score: number): string {
  scratch.writeDoubleBE(score + 0);
  flip(score < 0);
  return scratch.toString('latin1');
}

/** Decodes the score at the start of the text. */
export function decodeScore(encoded: string): number {
  for (let at = 0; at < SCORE_BYTES; at += 1) scratch[at] = encoded.charCodeAt(at);
  flip(encoded.charCodeAt(0) < 0x80);
  return scratch.readDoubleBE();
}

function flip(isNegative: boolean): void {
  scratch.writeInt32BE(scratch.readInt32BE(0) ^ (isNegative ? -1 : 1 << 31), 0);
  if (isNegative) scratch.writeInt32BE(~scratch.readInt32BE(4), 4);
}
