/**
 * SRANDMEMBER, ZRANDMEMBER and HRANDFIELD. They draw ranks, so every member is equally likely however full its page is,
 * and they read only the pages of those ranks.
 */
import { randomInt } from 'node:crypto';
import { MEMBER_BYTES } from '../data/algebra.ts';
import type { Dictionary } from '../data/dictionary.ts';
import type { DraftHost } from '../data/draft-host.ts';
import type { Draft } from '../data/draft.ts';
import { parseInt64 } from '../data/numbers.ts';
import { distinctRanks } from '../data/random-ranks.ts';
import { decodeScore } from '../data/sorted-set.ts';
import type { Entry } from '../data/tree.ts';
import { checkResultBytes } from '../resp/encode-reply.ts';
import type { Reply } from '../resp/reply.ts';
import { double, fail, syntaxError } from '../resp/reply.ts';
import type { Command } from './command.ts';
import { reading } from './command.ts';

/** The option that adds each member's value to the reply. */
interface ValueOption {
  readonly name: string;
  readonly replyOf: (value: string) => Reply;
}

const COUNT_MAX = 2n ** 63n - 1n;

export const srandmember = randomMembers((draft, key) => draft.collection(key, 'set').fields);

export const zrandmember = randomMembers((draft, key) => draft.collection(key, 'zset').scores, {
  name: 'withscores',
  replyOf: (score) => double(decodeScore(score)),
});

export const hrandfield = randomMembers((draft, key) => draft.collection(key, 'hash').fields, {
  name: 'withvalues',
  replyOf: (value) => value,
});

function randomMembers(membersAt: (draft: Draft, key: string) => Dictionary, option?: ValueOption): Command {
  return reading(-2, (draft, [key, ...words]) => {
    if (words.length === 0) return draw(draft.host, membersAt(draft, key), 1)[0]?.[0] ?? null;
    const count = parseSignedCount(words, option);
    const replyOf = words.length > 1 ? option?.replyOf : undefined;
    const items: Reply[] = [];
    let bytes = 0;
    // Accessing a long value reads it, so a reply without values must not.
    for (const entry of draw(draft.host, membersAt(draft, key), count)) {
      items.push(entry[0]);
      if (replyOf !== undefined) items.push(replyOf(entry[1]));
      bytes += entry[0].length + (replyOf === undefined ? 0 : MEMBER_BYTES + entry[1].length);
      checkResultBytes(bytes, draft.host.resultBytesMax);
    }
    return replyOf === undefined ? items : { type: 'pairs', items };
  });
}

/** Checks the words after the key, and returns the count. */
function parseSignedCount([given = '', word, ...more]: readonly string[], option: ValueOption | undefined): number {
  if (word !== undefined && option === undefined) syntaxError();
  const count = parseInt64(given);
  const magnitude = count < 0n ? -count : count;
  if (magnitude > COUNT_MAX) fail(`ERR value is out of range, value must between ${-COUNT_MAX} and ${COUNT_MAX}`);
  if (word !== undefined) {
    if (word.toLowerCase() !== option?.name || more.length > 0) syntaxError();
    if (2n * magnitude > COUNT_MAX) fail('ERR value is out of range');
  }
  return Number(count);
}

/** Draws up to `count` distinct entries, or `-count` entries that may repeat. */
function draw(host: DraftHost, members: Dictionary, count: number): Entry[] {
  const { size } = members;
  if (size === 0) return [];
  const length = count < 0 ? -count : Math.min(count, size);
  checkResultBytes(MEMBER_BYTES * length, host.resultBytesMax);
  host.expectWork?.(length);
  if (count >= size) return members.slice();
  return members.atRanks(count < 0 ? Array.from({ length }, () => randomInt(size)) : distinctRanks(length, size));
}
