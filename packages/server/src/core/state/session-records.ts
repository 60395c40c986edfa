/**
 * The stored form of a session. Stateless.
 *
 * A record is named by the session's id. It has the id, the revision and lease time of the last use, the floor, the
 * replies with their sequence numbers, and from cluster version 2 any owner. A session that would not fit into a
 * message takes several such records, each with some of the replies. The names of the further ones end with a number.
 */
import type { CommandResult } from '@kvorum/common';
import { bytesToMapKey, readCommandResult, writeCommandResult, Writer } from '@kvorum/common';
import type { StateRecord } from '../storage/storage-ports.ts';
import { KeptReplies, REPLY_BYTES } from './kept-replies.ts';
import type { GroupStorage, RecordKind } from './side-records.ts';
import { encodeRecord, GROUP_RECORD, storedValues } from './side-records.ts';

export interface StoredSession {
  readonly id: number;
  /** The principal that opened it; 0 for an anonymous client. */
  readonly owner: number;
  /** Revision and lease time of its last use. */
  usedRevision: number;
  usedMs: number;
  /** The sequence number below which replies have been dropped. */
  floor: number;
  readonly replies: KeptReplies;
}

type Reply = readonly [sequence: number, result: CommandResult];

interface SessionRecord extends Omit<StoredSession, 'replies'> {
  readonly replies: readonly Reply[];
}

/** The size of replies up to which a session takes one record. Before cluster version 8, no session has more. */
const WHOLE_BYTES_MAX = 3.75 * 1024 * 1024;
/** Each record of a larger session ends with the reply that reaches this size. */
const PORTION_BYTES = 1024 * 1024;
/** Only bounds the count: a list cannot be longer than its record anyway. */
const REPLIES_MAX = 2 ** 31;

const sessionRecords: RecordKind<SessionRecord> = {
  prefix: [GROUP_RECORD.session],
  what: (group) => `a session of group ${group}`,
  write: (writer, session) => {
    writer.uint(session.id).uint(session.usedRevision).uint(session.usedMs).uint(session.floor);
    writer.list(session.replies, (w, [sequence, result]) => {
      w.uint(sequence);
      writeCommandResult(w, result);
    });
    // Records of cluster version 1 end here.
    if (session.owner !== 0) writer.uint(session.owner);
  },
  read: (reader) => ({
    id: reader.uint(),
    usedRevision: reader.uint(),
    usedMs: reader.uint(),
    floor: reader.uint(),
    replies: reader.list(REPLIES_MAX, (r): Reply => [r.uint(), readCommandResult(r)]),
    owner: reader.remaining > 0 ? reader.uint() : 0,
  }),
};

/** The stored sessions, each with the number of its records. Throws CorruptRecord or UnknownFormat. */
export function storedSessions(place: GroupStorage): { session: StoredSession; records: number }[] {
  const found: { session: StoredSession; records: number }[] = [];
  for (const record of storedValues(place, sessionRecords)) {
    let last = found.at(-1);
    if (last?.session.id !== record.id) {
      last = { session: { ...record, replies: new KeptReplies() }, records: 0 };
      found.push(last);
    }
    last.records += 1;
    for (const [sequence, result] of record.replies) last.session.replies.add(sequence, result);
  }
  return found;
}

/** The records of the session, in key order. */
export function encodeSession({ id, owner, usedRevision, usedMs, floor, replies }: StoredSession): StateRecord[] {
  return portionsOf(replies).map((portion, number) =>
    encodeRecord(sessionRecords, nameOf(id, number), { id, owner, usedRevision, usedMs, floor, replies: portion }),
  );
}

/** The tombstone of the session's record with this number. */
export function sessionTombstone(id: number, number: number): StateRecord {
  return encodeRecord(sessionRecords, nameOf(id, number), undefined);
}

function nameOf(id: number, number: number): string {
  const writer = new Writer().f64(id);
  return bytesToMapKey((number === 0 ? writer : writer.u8(number)).finish());
}

function portionsOf(replies: KeptReplies): Reply[][] {
  if (replies.bytes <= WHOLE_BYTES_MAX) return [[...replies.entries()]];
  const portions: Reply[][] = [];
  let bytes = Infinity;
  for (const reply of replies.entries()) {
    if (bytes >= PORTION_BYTES) {
      portions.push([]);
      bytes = 0;
    }
    portions.at(-1)?.push(reply);
    bytes += REPLY_BYTES + replies.payloadBytesOf(reply[0]);
  }
  return portions;
}
