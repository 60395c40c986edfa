/**
 * Union, intersection and difference of sets and sorted sets. A member of a set has the score 1. Stateless.
 *
 * A union reads all its inputs. An intersection reads its smallest input and a difference its first one, and both look
 * those members up in the others, whose size therefore hardly matters.
 */
import { checkResultBytes } from '../resp/encode-reply.ts';
import type { Dictionary } from './dictionary.ts';
import type { DraftHost } from './draft-host.ts';
import type { Scored } from './sorted-set.ts';
import { decodeScore } from './sorted-set.ts';

export interface Input {
  /** The encoded score of each member, which is empty in a set. */
  readonly members: Dictionary;
  readonly weight: number;
}

/** Combines a member's score so far with its weighted score in the next input. */
export type Aggregate = (total: number, score: number) => number;

/** Returns distinct members in any order. There is at least one input. Throws `too-large`. */
export type Operation = (host: DraftHost, inputs: readonly Input[], aggregate: Aggregate) => Scored[];

/** About the memory of a member of a result, besides its text. */
export const MEMBER_BYTES = 64;
/** A look-up may have to decode a page, and so takes about as long as this many members of a union. */
const LOOKUP_COST = 16;

export const aggregates = {
  sum: (total, score) => zeroIfNaN(total + score),
  min: (total, score) => (score < total ? score : total),
  max: (total, score) => (score > total ? score : total),
} satisfies Record<string, Aggregate>;

export const union: Operation = (host, inputs, aggregate) => {
  host.expectWork?.(inputs.reduce((sum, { members }) => sum + members.size, 0));
  let inputBytes = 0;
  for (const { members } of inputs) {
    inputBytes += members.bytes;
    checkResultBytes(inputBytes, host.resultBytesMax);
  }
  const result = new Map<string, { member: string; score: number }>();
  let resultBytes = 0;
  for (const { members, weight } of smallestFirst(inputs))
    for (const [member, encoded] of members.slice()) {
      const score = zeroIfNaN(weight * scoreOf(encoded));
      const known = result.get(member);
      if (known === undefined) {
        resultBytes += MEMBER_BYTES + member.length;
        checkResultBytes(resultBytes, host.resultBytesMax);
        result.set(member, { member, score });
      } else known.score = aggregate(known.score, score);
    }
  return [...result.values()];
};

export const intersection: Operation = (host, inputs, aggregate) => {
  const [smallest, ...others] = smallestFirst(inputs);
  expectLookups(host, smallest.members.size, inputs);
  return keepCommon(weighted(smallest), others, aggregate);
};

export const difference: Operation = (host, inputs) => {
  const [first, ...others] = inputs as [Input, ...Input[]];
  expectLookups(host, first.members.size, inputs);
  let remaining = weighted(first);
  for (const { members } of others) {
    if (members.size === 0) continue;
    members.prefetch(membersOf(remaining));
    remaining = remaining.filter(({ member }) => members.get(member) === undefined);
  }
  return remaining;
};

/** Counts an intersection up to `limit`. It reads the smallest input in growing parts, so a low limit saves reads. */
export function intersectionSize(host: DraftHost, inputs: readonly Input[], limit: number): number {
  const [smallest, ...others] = smallestFirst(inputs);
  const { size } = smallest.members;
  let count = 0;
  let start = 0;
  while (start < size && count < limit) {
    const end = Math.min(size, 4 * start + limit);
    expectLookups(host, end, inputs);
    count += keepCommon(weighted(smallest, start, end), others, aggregates.sum).length;
    start = end;
  }
  return Math.min(count, limit);
}

export function membersOf(entries: readonly Scored[]): string[] {
  return entries.map(({ member }) => member);
}

function keepCommon(candidates: Scored[], others: readonly Input[], aggregate: Aggregate): Scored[] {
  let common = candidates;
  for (const { members, weight } of others) {
    members.prefetch(membersOf(common));
    const found: Scored[] = [];
    for (const { member, score } of common) {
      const encoded = members.get(member);
      // As in Redis, infinity times zero reaches the aggregate as NaN here.
      if (encoded !== undefined) found.push({ member, score: aggregate(score, weight * scoreOf(encoded)) });
    }
    common = found;
  }
  return common;
}

function expectLookups(host: DraftHost, count: number, inputs: readonly Input[]): void {
  const costIn = ({ members }: Input): number => Math.max(count, Math.min(members.size, LOOKUP_COST * count));
  host.expectWork?.(inputs.reduce((sum, input) => sum + costIn(input), 0));
}

/** Redis adds scores in this order too, which decides how a sum is rounded. */
function smallestFirst(inputs: readonly Input[]): [Input, ...Input[]] {
  return inputs.toSorted((a, b) => a.members.size - b.members.size) as [Input, ...Input[]];
}

function weighted({ members, weight }: Input, start?: number, end?: number): Scored[] {
  return members
    .slice(start, end)
    .map(([member, encoded]) => ({ member, score: zeroIfNaN(weight * scoreOf(encoded)) }));
}

function scoreOf(encoded: string): number {
  return encoded === '' ? 1 : decodeScore(encoded);
}

function zeroIfNaN(score: number): number {
  return Number.isNaN(score) ? 0 : score;
}
