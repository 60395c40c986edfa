/**
 * Changes one stored record of a stopped node: damage, as a disk would do it, or a format that is not read here yet.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { asNewerFormat, withFlippedBit } from '@kvorum/testing';
import { LsmTree } from '../../packages/server/src/adapters/storage/lsm-tree/lsm-tree.ts';
import { openFiles } from '../../packages/server/src/adapters/storage/storage-files.ts';

/** Tells the record from the others by its key. */
export type RecordKind = (key: Buffer) => boolean;

const named =
  (name: string): RecordKind =>
  (key) =>
    key[0] === 0 && key.subarray(1).toString() === name;

/** In the tree `records`. */
export const OwnRecord = { identity: named('identity'), layout: named('layout') } as const;

/** In the tree `state`: 1, group, generation, and then the group's own kinds of records. */
const KIND_AT = 3;
export const StateRecord = {
  applied: (key: Buffer) => key[0] === 1 && key[KIND_AT] === 0x6d,
  value: (key: Buffer) =>
    key[0] === 1 &&
    key[KIND_AT] === 0x6b &&
    key
      .subarray(KIND_AT + 1)
      .toString()
      .startsWith('key-'),
} as const;

/** Flips one bit in the last byte of the last such record; that is user data rather than the layout of group 0. */
export function flipByte(directory: string, kind: RecordKind): Promise<void> {
  return changeLast(directory, kind, withFlippedBit);
}

/** Flips one bit of a file, where this text stands first. */
export function flipBitAt(file: string, text: string): void {
  const bytes = readFileSync(file);
  const at = bytes.indexOf(text);
  if (at < 0) throw new Error(`${file} has no ${text}`);
  bytes[at] = (bytes[at] ?? 0) ^ 1;
  writeFileSync(file, bytes);
}

/** Flips one bit of the last byte that is not zero. */
export function flipLastBit(file: string): void {
  const bytes = readFileSync(file);
  const at = bytes.findLastIndex((byte) => byte !== 0);
  bytes[at] = (bytes[at] ?? 0) ^ 1;
  writeFileSync(file, bytes);
}

/** Gives the last such record the format after its own. */
export function makeNewer(directory: string, kind: RecordKind): Promise<void> {
  return changeLast(directory, kind, asNewerFormat);
}

/** The last such record is gone. */
export function removeLast(directory: string, kind: RecordKind): Promise<void> {
  return changeLast(directory, kind, () => undefined);
}

async function changeLast(
  directory: string,
  kind: RecordKind,
  change: (record: Uint8Array) => Uint8Array | undefined,
): Promise<void> {
  const tree = await LsmTree.open(openFiles(directory), {
    newId: () => 1,
    memoryBytesMax: 1024 * 1024,
    cacheBytesMax: 0,
    isObsolete: () => false,
    onFailure: (error) => {
      throw error;
    },
  });
  const all = tree.snapshot({ start: new Uint8Array(), end: undefined }, false);
  const record = all.next(Infinity).findLast(({ key }) => kind(Buffer.from(key)));
  all.close();
  if (record === undefined) throw new Error(`${directory} has no such record`);
  await tree.commit([{ key: record.key, value: change(record.value ?? Buffer.alloc(0)) }]);
  await tree.close();
}
