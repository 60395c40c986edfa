/** Backups as bytes: what is not whole is refused, wherever it is damaged. */
import { gzipSync } from 'node:zlib';
import { encodeUtf8, KvorumError } from '@kvorum/common';
import { expect, it } from 'vitest';
import type { Block } from '../src/backup/backup-file.ts';
import { ALL_GROUPS, encodeBlock, readBlocks } from '../src/backup/backup-file.ts';
import { checkBackup } from '../src/backup/check-backup.ts';

const entries = (names: string): Block => ({
  type: 'entries',
  entries: names
    .split(' ')
    .map((name, place) => ({ key: encodeUtf8(name), version: place + 1, value: encodeUtf8('v') })),
});

const blocks: readonly Block[] = [
  { type: 'begin', clusterId: 'c', madeMs: 5 },
  { type: 'group', group: 1 },
  entries('a b'),
  // It broke off, and began again.
  { type: 'group', group: 1 },
  entries('a b c'),
  { type: 'group-end', revision: 9, keys: 3 },
  { type: 'group', group: 2 },
  { type: 'group-end', revision: 4, keys: 0 },
  { type: 'end', groups: 2, keys: 3 },
];

const bytesOf = (list: readonly Block[]): Buffer => Buffer.concat(list.map(encodeBlock));

/** In pieces of that size. */
async function* chunks(bytes: Uint8Array, size = 7): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield await Promise.resolve(bytes.subarray(at, at + size));
}

it('encoded blocks are read back at any chunk size', async () => {
  for (const size of [1, 7, 1000]) {
    const read: Block[] = [];
    for await (const block of readBlocks(chunks(bytesOf(blocks), size))) read.push(block);
    expect(read).toHaveLength(blocks.length);
    expect(read[4]).toMatchObject({ type: 'entries', entries: [{ version: 1 }, { version: 2 }, { version: 3 }] });
  }
});

it('a block with a TTL round-trips and declares format 2, while other blocks do not', async () => {
  const [key, value] = [encodeUtf8('k'), encodeUtf8('v')];
  const block: Block = {
    type: 'entries',
    entries: [
      { key, version: 1, value, expiresInMs: 5 },
      { key, version: 2, value },
    ],
  };
  const read: Block[] = [];
  for await (const each of readBlocks(chunks(encodeBlock(block)))) read.push(each);
  expect(read).toEqual([block]);
  expect(Buffer.from(encodeBlock(block)).includes('\x00\x0dkvorum backup\x02')).toBe(true);
  expect(bytesOf(blocks).includes('kvorum backup\x02')).toBe(false);
});

it('only a backup with tokens has format 3, and it is truncated without them', async () => {
  const token = { name: 'app', role: 'reader', prefixes: [], createdAtMs: 1, hash: 'ab'.repeat(32) } as const;
  const tokens = { tokens: [token], revoked: [7], seeded: [8] };
  const keys = blocks.slice(0, -1);
  const whole = bytesOf([...keys, { type: 'end', groups: 2, keys: 3, tokens }]);
  expect(await checkBackup(chunks(whole))).toMatchObject({ keys: 3, tokens });
  expect([whole, bytesOf(blocks)].map((bytes) => bytes.includes('kvorum backup\x03'))).toEqual([true, false]);
  await expect(checkBackup(chunks(bytesOf(keys)))).rejects.toThrow('truncated');
});

it("only the last attempt counts if a group's section was restarted", async () => {
  const facts = await checkBackup(chunks(bytesOf(blocks)));
  expect(facts).toEqual({
    clusterId: 'c',
    madeMs: 5,
    userKeys: 3,
    kind: 'per-partition',
    keys: 3,
    revision: 9,
    sections: new Set([2, 3]),
  });
});

it('a backup is a snapshot if one section of all groups is complete', async () => {
  const [begin, ...perPartition] = blocks as [Block, ...Block[]];
  const broken: Block[] = [begin, { type: 'group', group: ALL_GROUPS }, entries('x')];
  const complete: Block[] = [
    ...broken,
    { type: 'group-end', revision: 9, keys: 1 },
    { type: 'end', groups: 1, keys: 1 },
  ];
  expect(await checkBackup(chunks(bytesOf(complete)))).toMatchObject({ kind: 'snapshot', keys: 1 });
  const fallback = bytesOf([...broken, ...perPartition]);
  expect(await checkBackup(chunks(fallback))).toMatchObject({ kind: 'per-partition', keys: 3 });
});

it('a backup truncated at any byte is refused', async () => {
  const whole = bytesOf(blocks);
  for (let length = 0; length < whole.length; length += 1)
    await expect(checkBackup(chunks(whole.subarray(0, length)))).rejects.toThrow('invalid or corrupt backup');
});

it('a gzipped backup is refused with the advice to decompress it', async () => {
  await expect(checkBackup(chunks(gzipSync(bytesOf(blocks))))).rejects.toThrow(
    'a gzip file, not a backup; decompress it first',
  );
});

it('a backup with any one bit flipped is refused', async () => {
  const whole = bytesOf(blocks);
  for (let bit = 0; bit < whole.length * 8; bit += 1) {
    const damaged = Buffer.from(whole);
    damaged[bit >> 3] = (damaged[bit >> 3] as number) ^ (1 << (bit & 7));
    await expect(checkBackup(chunks(damaged, 1000))).rejects.toBeInstanceOf(KvorumError);
  }
});

it.each([
  ['blocks that are missing', blocks.filter((_, place) => place !== 4), /a group has 0 keys, expected 3/],
  ['a group that is missing', [...blocks.slice(0, 6), ...blocks.slice(8)], /3 keys in 1 groups, expected 3 in 2/],
  ['two of them', [...blocks, ...blocks], /data after the end marker/],
  ['no beginning', blocks.slice(1), /missing header/],
])('an invalid sequence of blocks is refused: %s', async (_what, list, why) => {
  await expect(checkBackup(chunks(bytesOf(list)))).rejects.toThrow(why);
});
