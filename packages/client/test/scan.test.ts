/** Pages of several groups, merged into one order. */
import { describe, expect, it, vi } from 'vitest';
import type { Page, ScanQuery } from '@kvorum/common';
import { decodeUtf8, encodeUtf8, keysWith } from '@kvorum/common';
import type { AskForPage } from '../src/keys/reads/scan.ts';
import { countGroups, scanGroups } from '../src/keys/reads/scan.ts';
import { Partition } from '../src/partitions/partition.ts';

const served = { node: 1, ballot: 1, revision: 1, group: 1, level: 'linearizable', ageMs: 0 } as const;

/** Keys of groups by their numbers; a page has two, and every other page is empty. */
class Groups {
  readonly asked: (readonly [group: number, query: ScanQuery])[] = [];
  readonly #keys: readonly (readonly string[])[];

  constructor(...keys: readonly string[][]) {
    this.#keys = keys;
  }

  readonly ask: AskForPage = ({ group }, query) => {
    this.asked.push([group, query]);
    const [from, to] = [decodeUtf8(query.key), query.end && decodeUtf8(query.end)];
    const within = (this.#keys[group] ?? []).filter((key) => key >= from && (to === undefined || key < to));
    if (query.reverse) within.reverse();
    const isEmpty = this.asked.length % 2 === 0;
    const keys = within.slice(0, isEmpty ? 0 : Math.min(2, query.keysMax));
    const follows = within[keys.length];
    const behind = query.reverse ? (keys.at(-1) ?? `${follows}\0`) : follows;
    const page: Page = {
      entries:
        query.detail === 'count' ? [] : keys.map((key) => ({ key: encodeUtf8(key), version: 1, value: undefined })),
      count: keys.length,
      next: follows === undefined || behind === undefined ? undefined : encodeUtf8(behind),
    };
    return Promise.resolve({ ...page, served });
  };
}

const partitions = [0, 1, 2].map((group) => Partition.of({}, group));
const all = { range: keysWith(new Uint8Array()), reverse: false, limit: Infinity };

async function keysOf(groups: Groups, wanted: Partial<typeof all> = {}): Promise<string> {
  const keys: string[] = [];
  for await (const { key } of scanGroups(partitions, groups.ask, { ...all, ...wanted }, 'keys'))
    keys.push(decodeUtf8(key));
  return keys.join('');
}

describe('a scan of several groups', () => {
  const groups = (): Groups => new Groups(['a', 'd', 'e', 'f', 'k'], [], ['b', 'c', 'g', 'h', 'i', 'j']);

  it('has all keys in order, in either direction', async () => {
    expect(await keysOf(groups())).toBe('abcdefghijk');
    expect(await keysOf(groups(), { reverse: true })).toBe('kjihgfedcba');
  });

  it('reads one page ahead where that is allowed, and repeats such a read if it has failed', async () => {
    const one = groups();
    const ask = vi.fn(one.ask).mockImplementationOnce(one.ask).mockRejectedValueOnce(new Error('timeout'));
    const readAhead = { clock: { defer: setImmediate }, isAllowed: () => true };
    const scan = scanGroups(partitions.slice(0, 1), ask, { ...all, readAhead }, 'keys');
    await scan.next();
    expect(ask).toHaveBeenCalledTimes(2);
    const rest: string[] = [];
    for await (const { key } of scan) rest.push(decodeUtf8(key));
    expect(rest.join('')).toBe('defk');
  });

  it('ends at its limit, and asks for no more than that', async () => {
    const few = groups();
    expect(await keysOf(few, { limit: 1 })).toBe('a');
    expect(few.asked.slice(0, 3).map(([, { keysMax }]) => keysMax)).toEqual([1, 1, 1]);
    expect(await keysOf(groups(), { limit: 0 })).toBe('');
    expect(await keysOf(groups(), { limit: 5, reverse: true })).toBe('kjihg');
  });

  it('counts the keys of a range across all groups', async () => {
    expect(await countGroups(partitions, groups().ask, all)).toBe(11);
    expect(await countGroups(partitions, groups().ask, { ...all, range: keysWith(encodeUtf8('c')) })).toBe(1);
  });
});
