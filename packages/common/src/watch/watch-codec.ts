/**
 * Encodes and decodes the messages of a watch. Stateless.
 *
 * Invariants: the decoders throw only DecodeError, whatever the input. A kind's index in its table is its tag on the
 * wire.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import { DecodeError } from '../encoding/codec.ts';
import { readKind, readOptionalUint, writeOptionalUint } from '../encoding/fields.ts';
import { SPLITS_MAX } from '../layout/splits.ts';
import { FRAME_BYTES_MAX, PARTITIONS_MAX } from '../settings/limits.ts';
import { checkChanges } from './changes.ts';
import type { LargeCommit, WatchEnd, WatchPart, WatchReply, WatchRequest, WatchTarget } from './watch-protocol.ts';
import { floorReasons, LARGE_COMMITS_MAX } from './watch-protocol.ts';

/** `after-splits` and a number precede the target if the sender's layout has had that many splits. */
const targetKinds = ['key', 'range', 'lock', 'expiries', 'after-splits'] as const;
const partKinds = ['progress', 'ended', 'large-progress'] as const;
const endKinds = ['compacted', 'future', 'moved', 'unavailable'] as const;

export function writeWatchRequest(writer: Writer, { target, groups, splits = 0 }: WatchRequest): void {
  if (splits > 0) writer.u8(targetKinds.indexOf('after-splits')).uint(splits);
  writeTarget(writer, target);
  writer.list(groups, (_, { group, from }) => writeOptionalUint(writer.uint(group), from));
}

export function readWatchRequest(reader: Reader): WatchRequest {
  const first = readKind(reader, targetKinds);
  const splits = first === 'after-splits' ? reader.uint(SPLITS_MAX) : undefined;
  const target = readTarget(reader, splits === undefined ? first : readKind(reader, targetKinds));
  const groups = reader.list(PARTITIONS_MAX, () => ({
    group: reader.uint(PARTITIONS_MAX),
    from: readOptionalUint(reader),
  }));
  return { type: 'watch', target, groups, splits };
}

export function writeWatchReply(writer: Writer, { parts }: WatchReply): void {
  writer.list(parts, writePart);
}

export function readWatchReply(reader: Reader): WatchReply {
  return { type: 'watched', parts: reader.list(PARTITIONS_MAX, readPart) };
}

/** @internal */
export function writeLargeCommits(writer: Writer, commits: readonly LargeCommit[]): void {
  writer.list(commits, (_, { first, last }) => writer.uint(first).uint(last));
}

/** @internal */
export function readLargeCommits(reader: Reader): LargeCommit[] {
  return reader.list(LARGE_COMMITS_MAX, () => ({ first: reader.uint(), last: reader.uint() }));
}

function writeTarget(writer: Writer, target: WatchTarget): void {
  writer.u8(targetKinds.indexOf(target.type));
  switch (target.type) {
    case 'key':
      writer.bytes(target.key);
      return;
    case 'range':
      writer.bytes(target.start).bool(target.end !== undefined);
      if (target.end !== undefined) writer.bytes(target.end);
      return;
    case 'lock':
      writeOptionalUint(writer.bytes(target.name), target.token);
      return;
    case 'expiries':
      return;
  }
}

/** Copies the keys: a watch lasts long, and must not keep its frame in memory. */
function readTarget(reader: Reader, type: (typeof targetKinds)[number]): WatchTarget {
  if (type === 'after-splits') throw new DecodeError('a watch names its splits twice');
  if (type === 'expiries') return { type };
  const key = reader.keptBytes(FRAME_BYTES_MAX);
  switch (type) {
    case 'key':
      return { type, key };
    case 'range':
      return { type, start: key, end: reader.bool() ? reader.keptBytes(FRAME_BYTES_MAX) : undefined };
    case 'lock':
      return { type, name: key, token: readOptionalUint(reader) };
  }
}

function writePart(writer: Writer, part: WatchPart): void {
  const commits = part.type === 'progress' ? part.largeCommits : undefined;
  writer.u8(partKinds.indexOf(commits === undefined ? part.type : 'large-progress')).uint(part.group);
  if (part.type === 'ended') return writeEnd(writer, part.end);
  writer.uint(part.from).uint(part.to - part.from);
  writeOptionalUint(writer.bytes(part.changes), part.ageMs);
  if (commits !== undefined) writeLargeCommits(writer, commits);
}

function readPart(reader: Reader): WatchPart {
  const type = readKind(reader, partKinds);
  const group = reader.uint(PARTITIONS_MAX);
  if (type === 'ended') return { type, group, end: readEnd(reader) };
  const from = reader.uint();
  const to = from + reader.uint();
  if (!Number.isSafeInteger(to)) throw new DecodeError('revision longer than 53 bits');
  const changes = reader.bytes(FRAME_BYTES_MAX);
  checkChanges(changes, from, to);
  const part = { type: 'progress', group, from, to, changes, ageMs: readOptionalUint(reader) } as const;
  return type === 'progress' ? part : { ...part, largeCommits: readLargeCommits(reader) };
}

function writeEnd(writer: Writer, end: WatchEnd): void {
  writer.u8(endKinds.indexOf(end.type));
  if (end.type === 'compacted') writer.uint(end.floor).u8(floorReasons.indexOf(end.reason));
  else if (end.type === 'future') writer.uint(end.revision);
  else if (end.type === 'moved') writer.uint(end.epoch);
}

function readEnd(reader: Reader): WatchEnd {
  const type = readKind(reader, endKinds);
  switch (type) {
    case 'compacted':
      return { type, floor: reader.uint(), reason: readKind(reader, floorReasons) };
    case 'future':
      return { type, revision: reader.uint() };
    case 'moved':
      return { type, epoch: reader.uint() };
    case 'unavailable':
      return { type };
  }
}
