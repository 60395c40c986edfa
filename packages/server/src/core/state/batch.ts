/**
 * The format of a group's log entries: the commands of one turn, and the time that has passed since the previous entry.
 *
 * An entry begins with the elapsed time, the part of it that was an outage (`uint` each), and the list of commands.
 * From cluster version 3, two limits on expiry may follow (`uint` each): the bytes of tombstones (2^34 for none) and
 * the number of keys (2^14 - 1 for none). The entry of a data group has both, and then a header. Each version adds
 * fields to that header:
 * - Version 3: the wall-clock time, the number of partitions, and optionally the disk space that is spare for history.
 * - Version 4: the cluster version (`uint`), and optionally the group's limit on kept replies (`uint`, 2^34 for none)
 *   and whether the group is busy (`bool`).
 * - Version 5: optionally a history span's first segment and the size of its deferred previous values (`uint` each).
 *   The group's limit on sessions (`uint`) may follow.
 * - Version 6: a `bool` if the cluster routes by whole keys.
 * - Version 8: optionally the most log time for which the entry sweeps (`uint`). That `bool` may then be false.
 *
 * From version 8, the leader's term, the credit for downtime and the lost time (`uint` each) come right after the
 * cluster version. After a split, the kind `after-splits` and a `uint` precede each `execute`.
 *
 * Before a later field, 2^53 - 1 stands for an absent span or an absent limit on sessions.
 */
import type { Arena, CommandBlock, Version } from '@kvorum/common';
import {
  decodeAll,
  DecodeError,
  OtherFormat,
  readCommandBlock,
  Reader,
  writeCommandBlock,
  Writer,
} from '@kvorum/common';
import { AUTHOR_BYTES_MAX, hasRule, shareOf, SPLITS_MAX } from '@kvorum/common/internal';
import type { CutCommand } from './splits/cut-command.ts';
import { readCounts, readCut, writeCounts, writeCut } from './splits/cut-command.ts';
import { readPrefixes, writePrefixes } from './token-prefixes-codec.ts';

/**
 * `principal` is the authenticated sender, who must own the session. It is absent for an anonymous client, and needs
 * cluster version 2.
 */
export type LoggedCommand =
  | { readonly type: 'open-session'; readonly principal?: number }
  /** The commands of a session. Session 0 is the node's own. Its commands are idempotent, and are not deduplicated. */
  | {
      readonly type: 'execute';
      readonly session: number;
      readonly floor: number;
      /** The revision that those of the commands must exceed. It may come from any group. */
      readonly after: Version;
      readonly commands: CommandBlock;
      readonly principal?: number;
      /** The name of the principal's token. It needs cluster version 3. @internal */
      readonly author?: string;
      /** The prefixes of that token, if the commands name attachments. They need cluster version 8. @internal */
      readonly prefixes?: readonly Uint8Array[];
      /** The number of splits by which the commands were routed. Undefined stands for 0. @internal */
      readonly splits?: number | undefined;
    }
  /** Only raises the revision above `after`. */
  | { readonly type: 'advance'; readonly after: Version }
  /** The last command before an unsafe recovery. It drops the sessions, and raises the revision far above `after`. */
  | { readonly type: 'recover'; readonly after: Version }
  /** Gives the cluster's counts to a group that a recovery restarts without a state. It needs cluster version 8. */
  | { readonly type: 'counts'; readonly counts: readonly number[] }
  /** Divides the group. It is the only command of its entry, and needs cluster version 8. */
  | CutCommand;

/** Log time that passed between two entries, in whole milliseconds. It includes any credit for downtime. */
export interface Elapsed {
  readonly elapsedMs: number;
  /** The part of `elapsedMs` in which the group could serve no request. */
  readonly outageMs: number;
}

export const noTime: Elapsed = { elapsedMs: 0, outageMs: 0 };

/** What the proposer of an entry knows of the cluster. @internal */
export interface EntryHeader {
  /** Annotates the entry's changes in the history, and decides nothing. */
  readonly wallMs: number;
  /**
   * The number of partitions at the proposer's latest cut. They share the history's budget, and until the first split
   * a purge routes the owners of pages by it.
   */
  readonly shares: number;
  /** The disk space that the fullest member can spare for history; undefined if all have ample space. */
  readonly spareBytes: number | undefined;
  /** The cluster version, from 4 on. The history stores neither this field nor the later ones. */
  readonly clusterVersion?: number | undefined;
  /** The number of the proposer's term. It needs cluster version 8, as do `creditMs` and `lostMs`. */
  readonly term?: number | undefined;
  /** The part of the entry's outage that no leader has measured, because the members were down or suspended. */
  readonly creditMs?: number | undefined;
  /** The total downtime that the group's credits may have left out so far. */
  readonly lostMs?: number | undefined;
  /** The group's share of memory for kept replies, at its smallest host. It needs `clusterVersion`. */
  readonly keptReplyBytesMax?: number | undefined;
  /**
   * Whether the entry's plain puts keep no previous values. Only a leader of release 0.4 sets it, with
   * `clusterVersion`.
   */
  readonly isBusy?: boolean | undefined;
  /** The size of the deferred previous values of the span that begins with this segment. It needs cluster version 5. */
  readonly deferred?: { readonly span: number; readonly bytes: number } | undefined;
  /** The group's share of memory for sessions, while they take too much of a host's. It needs cluster version 5. */
  readonly sessionBytesMax?: number | undefined;
  /** Set if the cluster routes by whole keys. It needs cluster version 6. */
  readonly ignoresTags?: boolean | undefined;
  /** The most log time for which the entry sweeps (sweep-pace.ts). It needs cluster version 8, and ends the entry. */
  readonly sweepMsMax?: number | undefined;
}

/**
 * The group's share of a limit on which replicas must agree. The entry's header alone decides it, so an old log replays
 * with its old limits. A later entry may have a lower limit than an earlier one.
 */
export function shareIn(header: EntryHeader | undefined, limit: number): number {
  return header !== undefined && hasRule(header, 'sharedLimits') ? shareOf(limit, Math.max(1, header.shares)) : limit;
}

export interface Batch extends Elapsed {
  readonly commands: readonly LoggedCommand[];
  /**
   * Bounds the tombstones of the entry's expiry and revocations. It follows the commands, and needs cluster version 3.
   *
   * @internal
   */
  readonly tombstoneBytesMax?: number | undefined;
  /**
   * Lowers the number of keys, and of idempotency results, that the entry expires. It comes next, and needs cluster
   * version 3.
   *
   * @internal
   */
  readonly expiredKeysMax?: number | undefined;
  /** The entry's header. It is encoded last, and needs cluster version 3. @internal */
  readonly header?: EntryHeader | undefined;
}

const kinds = [
  'open-session',
  'execute',
  'execute-after',
  'advance',
  'recover',
  'open-session-as',
  'execute-as',
  'execute-by',
  'execute-within',
  'after-splits',
  'cut',
  'counts',
] as const;
type Kind = (typeof kinds)[number];
/**
 * The cap on an entry's elapsed time: longer than any cluster lives, and small enough to keep the sum of all entries a
 * safe integer.
 */
const ELAPSED_MS_MAX = 2 ** 42;
/** The cap on `after`, whatever a node forwards. It leaves more revisions above it than a group can need. */
const AFTER_MAX = 2 ** 52;
/** Only bounds the count: a list cannot be longer than its entry anyway. */
const COMMANDS_MAX = 2 ** 31;
/** Takes the place of an absent `tombstoneBytesMax` before an `expiredKeysMax`. No entry can reach it. */
const NO_TOMBSTONE_LIMIT = 2 ** 34;
/** The encoding of an absent `expiredKeysMax` before a header. */
const NO_EXPIRY_LIMIT = 2 ** 14 - 1;
/** Stands for an absent `keptReplyBytesMax` before `isBusy`. */
const NO_REPLY_LIMIT = 2 ** 34;
/** Stands for the span of an absent `deferred` before `sessionBytesMax`. */
const NO_SPAN = Number.MAX_SAFE_INTEGER;
/** Stands for an absent `sessionBytesMax` before `ignoresTags`. */
const NO_SESSION_LIMIT = Number.MAX_SAFE_INTEGER;
/** The largest size of a span's deferred values. It exceeds every budget of the history. @internal */
export const DEFERRED_BYTES_MAX = 2 ** 46;
/** The latest time that a `Date` can hold. */
const WALL_MS_MAX = 8.64e15;

/** @internal */
export function writeEntryHeader(writer: Writer, { wallMs, shares, spareBytes }: EntryHeader): void {
  writer
    .uint(Math.min(wallMs, WALL_MS_MAX))
    .uint(shares)
    .bool(spareBytes !== undefined);
  if (spareBytes !== undefined) writer.uint(spareBytes);
}

/** @internal */
export function readEntryHeader(reader: Reader): EntryHeader {
  return {
    wallMs: reader.uint(WALL_MS_MAX),
    shares: reader.uint(),
    spareBytes: reader.bool() ? reader.uint() : undefined,
  };
}

function readFullEntryHeader(reader: Reader, outageMs: number): EntryHeader {
  const { wallMs, shares, spareBytes } = readEntryHeader(reader);
  const clusterVersion = reader.remaining === 0 ? undefined : reader.uint();
  const hasCredit = hasRule({ clusterVersion }, 'downtimeCredits');
  const term = (hasCredit && reader.uint()) || undefined;
  const creditMs = (hasCredit && reader.uint(outageMs)) || undefined;
  const lostMs = (hasCredit && reader.uint()) || undefined;
  const replyBytes = reader.remaining === 0 ? NO_REPLY_LIMIT : reader.uint();
  const keptReplyBytesMax = replyBytes === NO_REPLY_LIMIT ? undefined : replyBytes;
  const isBusy = reader.remaining === 0 ? undefined : reader.bool();
  const span = reader.remaining === 0 ? NO_SPAN : reader.uint();
  const deferred = span === NO_SPAN ? undefined : { span, bytes: reader.uint(DEFERRED_BYTES_MAX) };
  const sessionBytes = reader.remaining === 0 ? NO_SESSION_LIMIT : reader.uint();
  const sessionBytesMax = sessionBytes === NO_SESSION_LIMIT ? undefined : sessionBytes;
  const ignoresTags = reader.remaining === 0 ? undefined : reader.bool() || undefined;
  const sweepMsMax = reader.remaining > 0 && hasRule({ clusterVersion }, 'sharedLimits') ? reader.uint() : undefined;
  return {
    wallMs,
    shares,
    spareBytes,
    clusterVersion,
    term,
    creditMs,
    lostMs,
    keptReplyBytesMax,
    isBusy,
    deferred,
    sessionBytesMax,
    ignoresTags,
    sweepMsMax,
  };
}

function writeLoggedCommand(writer: Writer, logged: LoggedCommand, revision: Version): void {
  if (logged.type === 'open-session') {
    if (logged.principal === undefined) writer.u8(kinds.indexOf('open-session'));
    else writer.u8(kinds.indexOf('open-session-as')).uint(logged.principal);
    return;
  }
  if (logged.type === 'cut') return writeCut(writer.u8(kinds.indexOf('cut')), logged);
  if (logged.type === 'counts') return writeCounts(writer.u8(kinds.indexOf('counts')), logged.counts);
  const after = Math.min(logged.after, AFTER_MAX);
  if (logged.type === 'advance' || logged.type === 'recover') {
    writer.u8(kinds.indexOf(logged.type)).uint(after);
    return;
  }
  const { splits = 0 } = logged;
  if (splits > 0) writer.u8(kinds.indexOf('after-splits')).uint(splits);
  if (logged.principal !== undefined) {
    const { author, prefixes } = logged;
    const kind = author === undefined ? 'execute-as' : prefixes === undefined ? 'execute-by' : 'execute-within';
    writer
      .u8(kinds.indexOf(kind))
      .uint(after <= revision ? 0 : after)
      .uint(logged.principal);
    if (author !== undefined) writer.text(author);
    if (author !== undefined && prefixes !== undefined) writePrefixes(writer, prefixes);
  } else if (after <= revision) writer.u8(kinds.indexOf('execute'));
  else writer.u8(kinds.indexOf('execute-after')).uint(after);
  writer.uint(logged.session).uint(logged.floor);
  writeCommandBlock(writer, logged.commands);
}

/** The approximate size of the logged command in an entry. */
export function loggedBytes(logged: LoggedCommand): number {
  if (logged.type !== 'execute') return 1;
  return logged.commands.weight + (logged.prefixes?.reduce((sum, { length }) => sum + length, 0) ?? 0);
}

/** The number of commands that it holds. */
export function loggedCount(logged: LoggedCommand): number {
  return logged.type === 'execute' ? logged.commands.length : 1;
}

/**
 * Encodes the payload of an entry. `revision` is one that the group has reached. An `after` at or below it has no
 * effect, and is omitted.
 */
export function encodeBatch(
  { elapsedMs, outageMs, commands, tombstoneBytesMax, expiredKeysMax, header }: Batch,
  revision: Version = 0,
  arena?: Arena,
): Uint8Array {
  const writer = new Writer().uint(elapsedMs, ELAPSED_MS_MAX).uint(outageMs, elapsedMs).uint(commands.length);
  for (const command of commands) writeLoggedCommand(writer, command, revision);
  if (header !== undefined)
    writeEntryHeader(
      writer.uint(tombstoneBytesMax ?? NO_TOMBSTONE_LIMIT).uint(expiredKeysMax ?? NO_EXPIRY_LIMIT),
      header,
    );
  else if (expiredKeysMax !== undefined) writer.uint(tombstoneBytesMax ?? NO_TOMBSTONE_LIMIT).uint(expiredKeysMax);
  else if (tombstoneBytesMax !== undefined) writer.uint(tombstoneBytesMax);
  if (header !== undefined) writeOptionalFields(writer, header);
  return writer.finish(arena);
}

function writeOptionalFields(writer: Writer, header: EntryHeader): void {
  const { clusterVersion, keptReplyBytesMax, isBusy, deferred, ignoresTags, sweepMsMax } = header;
  const writesTags = ignoresTags === true || sweepMsMax !== undefined;
  const sessionBytes = header.sessionBytesMax ?? (writesTags ? NO_SESSION_LIMIT : undefined);
  if (clusterVersion !== undefined) writer.uint(clusterVersion);
  if (hasRule(header, 'downtimeCredits'))
    writer
      .uint(header.term ?? 0)
      .uint(header.creditMs ?? 0)
      .uint(header.lostMs ?? 0);
  if (isBusy === true || deferred !== undefined || sessionBytes !== undefined)
    writer.uint(keptReplyBytesMax ?? NO_REPLY_LIMIT).bool(isBusy === true);
  else if (keptReplyBytesMax !== undefined) writer.uint(keptReplyBytesMax);
  if (deferred !== undefined) writer.uint(deferred.span).uint(deferred.bytes);
  else if (sessionBytes !== undefined) writer.uint(NO_SPAN);
  if (sessionBytes !== undefined) writer.uint(sessionBytes);
  if (writesTags) writer.bool(ignoresTags === true);
  if (sweepMsMax !== undefined) writer.uint(sweepMsMax);
}

/** Whether the entry has neither commands nor time. @internal */
export function isBlank(payload: Uint8Array): boolean {
  return payload.every((byte) => byte === 0);
}

/** Reads an entry's elapsed time, without decoding its commands. @internal */
export function elapsedIn(payload: Uint8Array): Elapsed {
  const reader = new Reader(payload);
  return { elapsedMs: reader.uint(), outageMs: reader.uint() };
}

/** Whether the entry's first command is a cut. Only the start of the payload is read. @internal */
export function beginsWithCut(payload: Uint8Array): boolean {
  const reader = new Reader(payload);
  const [, , commands] = [reader.uint(), reader.uint(), reader.uint()];
  return commands > 0 && kinds[reader.u8()] === 'cut';
}

export function decodeBatch(payload: Uint8Array): Batch {
  return decodeAll(payload, (reader) => {
    const elapsedMs = reader.uint(ELAPSED_MS_MAX);
    const batch = {
      elapsedMs,
      outageMs: reader.uint(elapsedMs),
      commands: reader.list(COMMANDS_MAX, readLoggedCommand),
    };
    if (reader.remaining === 0) return batch;
    const bytes = reader.uint();
    const tombstoneBytesMax = bytes === NO_TOMBSTONE_LIMIT ? undefined : bytes;
    const keys = reader.remaining === 0 ? NO_EXPIRY_LIMIT : reader.uint();
    const expiredKeysMax = keys === NO_EXPIRY_LIMIT ? undefined : keys;
    const header = reader.remaining === 0 ? undefined : readFullEntryHeader(reader, batch.outageMs);
    return { elapsedMs, outageMs: batch.outageMs, commands: batch.commands, tombstoneBytesMax, expiredKeysMax, header };
  });
}

function readLoggedCommand(reader: Reader): LoggedCommand {
  const kind = readLoggedKind(reader);
  if (kind !== 'after-splits') return readLoggedBody(reader, kind);
  const splits = reader.uint(SPLITS_MAX);
  const inner = readLoggedKind(reader);
  const logged = inner === 'after-splits' ? undefined : readLoggedBody(reader, inner);
  if (logged?.type !== 'execute') throw new DecodeError(`splits before ${inner} in a log`);
  return Object.assign(logged, { splits });
}

function readLoggedKind(reader: Reader): Kind {
  const tag = reader.u8();
  const kind = kinds[tag];
  // Kinds are only ever added, so an unknown one comes from a newer version.
  if (kind === undefined) throw new OtherFormat('a command in a log', tag, kinds.length - 1);
  return kind;
}

function readLoggedBody(r: Reader, type: Exclude<Kind, 'after-splits'>): LoggedCommand {
  if (type === 'open-session') return { type };
  if (type === 'open-session-as') return { type: 'open-session', principal: r.uint() };
  if (type === 'cut') return readCut(r);
  if (type === 'counts') return { type, counts: readCounts(r) };
  const after = type === 'execute' ? 0 : r.uint(AFTER_MAX);
  if (type === 'advance' || type === 'recover') return { type, after };
  if (type === 'execute-as') {
    const principal = r.uint();
    return {
      type: 'execute',
      session: r.uint(),
      floor: r.uint(),
      after,
      commands: readCommandBlock(r),
      principal,
    };
  }
  if (type === 'execute-within') {
    const sender = { principal: r.uint(), author: r.text(AUTHOR_BYTES_MAX), prefixes: readPrefixes(r) };
    return {
      type: 'execute',
      session: r.uint(),
      floor: r.uint(),
      after,
      commands: readCommandBlock(r),
      ...sender,
    };
  }
  if (type === 'execute-by') {
    const [principal, author, session, floor] = [r.uint(), r.text(AUTHOR_BYTES_MAX), r.uint(), r.uint()];
    return { type: 'execute', session, floor, after, commands: readCommandBlock(r), principal, author };
  }
  return { type: 'execute', session: r.uint(), floor: r.uint(), after, commands: readCommandBlock(r) };
}
