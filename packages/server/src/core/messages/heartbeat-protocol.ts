/**
 * Encodes the groups of a heartbeat reply. An idle node repeats the same list in every round, so the sender encodes it
 * once, and the receiver only compares its bytes.
 *
 * State: the encoding of each list that is still in use. Invariant: an unchanged list or body is read as the same
 * object.
 */
import type { GroupId, Reader, Writer } from '@kvorum/common';
import { copyBytes, PARTITIONS_MAX } from '@kvorum/common';
import { encodeAll } from '@kvorum/common/internal';

/** A member's heartbeat state for one group, encoded by the group's protocol. */
export interface GroupHeartbeat {
  readonly group: GroupId;
  readonly body: Uint8Array;
}

const BODY_BYTES_MAX = 1024;

const encodings = new WeakMap<readonly GroupHeartbeat[], Uint8Array>();

export function writeGroupHeartbeats(writer: Writer, groups: readonly GroupHeartbeat[]): void {
  let encoding = encodings.get(groups);
  if (encoding === undefined) {
    encoding = encodeAll((listWriter) => listWriter.list(groups, writeGroupHeartbeat));
    encodings.set(groups, encoding);
  }
  writer.raw(encoding);
}

/** `before` is the sender's previous list. */
export function readGroupHeartbeats(reader: Reader, before: readonly GroupHeartbeat[]): readonly GroupHeartbeat[] {
  const known = encodings.get(before);
  if (known !== undefined && reader.skipIfNext(known)) return before;
  const start = reader.offset;
  const groups = reader.list(PARTITIONS_MAX + 1, (r, place) => readGroupHeartbeat(r, before[place]));
  encodings.set(groups, copyBytes(reader.since(start)));
  return groups;
}

function writeGroupHeartbeat(writer: Writer, { group, body }: GroupHeartbeat): void {
  writer.uint(group).bytes(body);
}

function readGroupHeartbeat(reader: Reader, before: GroupHeartbeat | undefined): GroupHeartbeat {
  const group = reader.uint(PARTITIONS_MAX);
  const body = reader.bytesOr(before?.body, BODY_BYTES_MAX);
  // Copy the body: it is kept for as long as the sender repeats it, and a view would retain the whole frame.
  return group === before?.group && body === before.body ? before : { group, body: copyBytes(body) };
}
