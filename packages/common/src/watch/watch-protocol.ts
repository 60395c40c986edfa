/**
 * The messages of a watch. A client opens one stream per watch and node, and names the groups that the node is to
 * serve. The node pushes `watched` replies while the stream has credit. Encodings are in watch-codec.ts.
 *
 * Invariants, for each group of a stream:
 * 1. The first part is sent as soon as the subscription is live, with or without changes. Its `from` is the request's,
 *    if that had one.
 * 2. The `from` of each further part is the `to` of the one before, and a revision is never split between parts.
 * 3. While the stream has credit, a part arrives about every `WATCH_PROGRESS_MS`, even if nothing changes. A node
 *    may omit it if the last part was caught up, nothing has changed since, and another stream of the connection gets
 *    a part of the group.
 * 4. `ended` is the group's last part, and may be its first. The reply that ends the last group ends the stream.
 * 5. A member sends progress only while its replica has had exactly the request's number of splits.
 *
 * A `refused` reply ends the stream for all groups, at its start or later (a revoked token).
 */
import type { GroupId } from '../ids.ts';
import type { KeyRange, Version } from '../keys/records.ts';

/** The interval of progress reports. @internal */
export const WATCH_PROGRESS_MS = 500;

/** True if the stream of this part may take its freshness from the other streams of its connection. @internal */
export function isCaughtUp({ ageMs }: WatchProgress): boolean {
  return ageMs !== undefined && ageMs <= 2 * WATCH_PROGRESS_MS;
}

/** @internal */
export type WatchTarget =
  | { readonly type: 'key'; readonly key: Uint8Array }
  | ({ readonly type: 'range' } & KeyRange)
  /**
   * The claims of a lock; with a token, only that claim, so that a handover wakes one waiter.
   *
   * The empty name is the group's lease feed. Its tokens are the revisions that created
   * subleases, which for a claim is its fencing token. It has `released` when a sublease ends, and `granted`, without a
   * value, when a waiter gets its lock.
   */
  | { readonly type: 'lock'; readonly name: Uint8Array; readonly token: Version | undefined }
  /** The expiry feed: only the `expired` changes, of ordinary and named keys. */
  | { readonly type: 'expiries' };

/** @internal */
export interface WatchStart {
  readonly group: GroupId;
  /**
   * The watch delivers the changes above this revision. If undefined, it starts at the revision that the leader
   * confirms after the request has arrived, like a linearizable read.
   */
  readonly from: Version | undefined;
}

/** Needs initial credit, and at least one group; no group may be named twice. @internal */
export interface WatchRequest {
  readonly type: 'watch';
  readonly target: WatchTarget;
  readonly groups: readonly WatchStart[];
  /** The number of splits in the layout that has given the groups. Undefined stands for 0. */
  readonly splits?: number | undefined;
}

/** Why a member has no changes at or below its floor. A reason's index is its tag on the wire. @internal */
export const floorReasons = [
  /** The member has trimmed its older changes to stay within its bounds. */
  'overtaken',
  /** The member was restarted, or is new to the group. */
  'restarted',
  /** The member installed a replica snapshot. */
  'snapshot',
  /** A restore or a recovery fenced the group. No member has the earlier changes. */
  'fenced',
  /** The group itself was recovered from a minority. No member has the earlier changes. */
  'recovered',
] as const;

/** @internal */
export type FloorReason = (typeof floorReasons)[number];

/** @internal */
export type WatchEnd =
  /** This member serves only cursors from `floor` on. Another member may reach further back. */
  | { readonly type: 'compacted'; readonly floor: Version; readonly reason: FloorReason }
  /**
   * The cursor is above `revision`, which the leader confirmed after the request had arrived: the group never issued
   * it.
   */
  | { readonly type: 'future'; readonly revision: Version }
  /** This node is not, or no longer, a member of the group in its layout of that epoch, or the group has split. */
  | { readonly type: 'moved'; readonly epoch: number }
  /** This member could not confirm or reach the starting revision in time, or lacks a split. Try another member. */
  | { readonly type: 'unavailable' };

/**
 * The revisions of the first and last part that a large transaction has written in a group. Other writes may lie
 * between.
 *
 * @internal
 */
export interface LargeCommit {
  readonly first: Version;
  readonly last: Version;
}

/** The number of large commits that a group remembers. @internal */
export const LARGE_COMMITS_MAX = 1024;

/** All changes of the target in (from, to]; a progress report if there are none. @internal */
export interface WatchProgress {
  readonly type: 'progress';
  readonly group: GroupId;
  readonly from: Version;
  readonly to: Version;
  /** Encoded; see `decodeChanges`. In a decoded reply, a view of the frame. */
  readonly changes: Uint8Array;
  /**
   * Every write that was acknowledged this many milliseconds before the part was sent has a revision up to `to`.
   * Undefined if the member has no such proof, as while the watcher catches up. The age grows while the member is cut
   * off from its leader.
   */
  readonly ageMs: number | undefined;
  /** The large commits that overlap (from, to], if there are any and the part has changes. */
  readonly largeCommits?: readonly LargeCommit[] | undefined;
}

/** @internal */
export type WatchPart = WatchProgress | { readonly type: 'ended'; readonly group: GroupId; readonly end: WatchEnd };

/** @internal */
export interface WatchReply {
  readonly type: 'watched';
  readonly parts: readonly WatchPart[];
}
