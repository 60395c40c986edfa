/**
 * Keeps client writes out of the disk reserve. It decides before a write is proposed, so applying an entry never
 * depends on local space.
 *
 * 1. Writes that add no data are never refused, and neither is anything for the metadata group.
 * 2. A growing write is refused while a member is low on space and the others are no majority.
 * 3. A leader that is low hands over if the others are a majority, and refuses otherwise.
 * 4. A growing write is delayed as `busy` while writes that are not on disk yet would use up the space above the
 *    reserve. A minority delays it only briefly, until it has either caught up with its writes or is low.
 * 5. A write is refused only after a quorum has confirmed the leader, and only if the group has not seen it before. So
 *    `not-applied` also holds for earlier attempts.
 * 6. Deletes are delayed as `busy` while their tombstones would take the space that a member needs for its compaction.
 *    Expiry and revocations pause likewise, and proceed in small steps while a member has little to spare
 *    (expiry-pacer.ts).
 * 7. History is dropped first: a group's budget shrinks with the space of its fullest member, and ends before any other
 *    rule applies.
 * 8. A sole member whose WAL waits for space serves only reads. Despite rule 1, other requests get a retryable refusal.
 *
 * State: the peers' last reports, and the bytes of the growing writes that were admitted and that have completed.
 */
import type { ExecuteRequest, GroupId, GroupReply, NodeId } from '@kvorum/common';
import { METADATA_GROUP, nodeName } from '@kvorum/common';
import { DISK_REFUSAL } from '@kvorum/common/internal';
import type { PeerMessageOf } from '../../messages/peer-protocol.ts';
import type { Refused } from '../../messages/replies.ts';
import { limitRefusal, refusal } from '../../messages/replies.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { NextStage, Waiter } from '../../messages/waiter.ts';
import { growingCommands, onlyDeletes } from '../../state/growing-commands.ts';
import { describeBytes } from '../../storage/describe-bytes.ts';
import { refuseUnlessRepeat } from '../../requests/refuse-unless-repeat.ts';
import type { FeatureHost } from '../feature-host.ts';

type SpaceReport = PeerMessageOf<'disk-space'>;

interface PeerSpace {
  readonly report: SpaceReport;
  /** The guard's `#completedBytes` when the report arrived. */
  readonly completedBytes: number;
  /** The consecutive reports with nothing to spare. */
  readonly emptyReports: number;
  roundsLeft: number;
}

/** The spare space from which a node checks and reports nothing. No writer can use it up between two measurements. */
const AMPLE_BYTES = 2 ** 30;
/** Writes in flight may take this share of the reserve, so that the measured space does cross the reserve. */
const OVERDRAFT_SHARE = 1 / 4;
/** Deletes slow down when the next flush would reach the reserve and take this share of the free space. */
const UNWRITTEN_SHARE = 1 / 4;
/** With less to spare on any member, entries limit their tombstones. */
const LIMITED_BELOW_BYTES = 64 * 2 ** 20;
/**
 * The largest limit. An entry in flight counts as this much, because a lease ends as a whole and can exceed a smaller
 * one.
 */
const ENTRY_TOMBSTONE_BYTES = 2 ** 20;
/** The limit while a peer has nothing to spare; its report does not say how much of its reserve is left. */
const LOW_PEER_TOMBSTONE_BYTES = 64 * 1024;
/** A write is stored in the WAL and in a table. */
const COPIES = 2;
/** The number of heartbeat rounds for which a report stays valid. */
const REPORT_ROUNDS = 10;
/** Clients do not retry a refusal, so a member that is suspected only this briefly delays writes instead. */
const BRIEF_SUSPICION_MS = 2000;

export class DiskGuard {
  /** Whether this node's disk was full or had less than ample space in the last round, or a peer has reported so. */
  isSpaceScarce = true;
  readonly #host: FeatureHost;
  readonly #reports = new Map<NodeId, PeerSpace>();
  readonly #spareForHistory = new Map<GroupId, number>();
  #admittedBytes = 0;
  #completedBytes = 0;
  #isAmple = false;
  #hadSpace = true;
  #isFlushing = false;

  constructor(host: FeatureHost) {
    this.#host = host;
  }

  get isLow(): boolean {
    return this.#host.logStorage.space?.isLow === true;
  }

  /** Rule 7. Undefined while every member has ample space. */
  spareForHistory(group: GroupId): number | undefined {
    return this.#spareForHistory.get(group);
  }

  /** Rule 3. */
  shouldHandOver({ members, protocol }: GroupReplica): boolean {
    if (!this.isLow || protocol.traits.leader !== 'one') return false;
    return isMajority(
      members,
      (node) => node !== this.#host.self && this.#host.isAvailable(node) && !this.#isLow(node),
    );
  }

  /**
   * Rule 6. Deletes can outrun even the flushes. If a flush waits for space, they pass, because they may cancel its
   * values.
   */
  shouldPaceDeletes(group: GroupId): boolean {
    const { logStorage, replicas } = this.#host;
    if (logStorage.space === undefined) return false;
    if (replicas.get(group)?.members.some((node) => this.#isBacklogged(node)) === true) return true;
    if (this.#isCrowded(0)) {
      this.#flush();
      return true;
    }
    if (this.#isAmple) return false;
    const expiring = [...replicas.values()].filter(({ healthy, applied }) => healthy && applied.expiryPacer.isInFlight);
    return this.#isCrowded(ENTRY_TOMBSTONE_BYTES * expiring.length);
  }

  /** Rule 8. */
  refusalIfReadOnly(replica: GroupReplica): Refused | undefined {
    if (!this.#host.leadsReadOnly(replica)) return undefined;
    const cause = `the disk of ${nodeName(this.#host.self)} is full, so group ${replica.group} serves only reads`;
    return refusal('unavailable', `${cause}; free disk space or raise the quota`);
  }

  /** The guard's stage of admission. */
  take(replica: GroupReplica, request: ExecuteRequest, waiter: Waiter, next: NextStage): void {
    const { group, commands } = request;
    const readOnly = this.refusalIfReadOnly(replica);
    if (readOnly !== undefined) return waiter.reply(readOnly);
    if (this.#host.logStorage.space === undefined || group === METADATA_GROUP) return next(request, waiter);
    if (onlyDeletes(commands) && this.shouldPaceDeletes(group))
      return waiter.reply(
        refusal('busy', `group ${group} is reclaiming the disk space of earlier deletes; retry later`),
      );
    if (growingCommands(commands).next().done === true) return next(request, waiter);
    const low = this.#blockingMembers(replica);
    if (low.length > 0)
      return refuseUnlessRepeat(this.#host, replica, request, this.#refusalFor(low, group), waiter, next);
    if (!this.#hasSpace(replica)) {
      this.#flush();
      return waiter.reply(refusal('busy', `group ${group} is nearly out of disk space; retry later`));
    }
    const { weight } = commands;
    this.#admittedBytes += weight;
    const reply = (answer: GroupReply): void => {
      this.#completedBytes += weight;
      waiter.reply(answer);
    };
    next(request, { reply });
  }

  onReport(from: NodeId, report: SpaceReport): void {
    const emptyReports = report.spareBytes > 0 ? 0 : (this.#reports.get(from)?.emptyReports ?? 0) + 1;
    this.#reports.set(from, { report, emptyReports, completedBytes: this.#completedBytes, roundsLeft: REPORT_ROUNDS });
    this.isSpaceScarce = true;
  }

  onHeartbeatRound(): void {
    for (const [peer, entry] of this.#reports) {
      entry.roundsLeft -= 1;
      if (entry.roundsLeft < 0) this.#reports.delete(peer);
    }
    const { isLow } = this;
    const spareBytes = this.#spareBytes();
    // A log may date from a release that kept more of it.
    if (spareBytes === 0 && this.#hadSpace) this.#host.flusher.trimLogs();
    this.#hadSpace = spareBytes > 0;
    this.#isAmple = spareBytes >= AMPLE_BYTES;
    this.isSpaceScarce = !this.#isAmple || this.#reports.size > 0 || this.#host.logStorage.isFull;
    const wasLimited = this.#spareForHistory.size > 0;
    if (wasLimited || !this.#isAmple || this.#reports.size > 0) this.#limitEntries(spareBytes);
    if (this.#isAmple) return;
    if ((spareBytes === 0 && !isLow) || this.#isCrowded(0)) this.#flush();
    const peers = new Set([...this.#host.replicas.values()].flatMap(({ members }) => members));
    peers.delete(this.#host.self);
    const isBacklogged = this.#isBacklogged(this.#host.self) || this.#isCrowded(0);
    for (const peer of peers) this.#host.send(peer, { type: 'disk-space', isLow, isBacklogged, spareBytes });
  }

  /** The disk space that this node can still use, beyond what its unflushed changes need. */
  #spareBytes(): number {
    const { flusher } = this.#host;
    const { space } = this.#host.logStorage;
    if (space === undefined) return Infinity;
    const { freeBytes, reserveBytes, isLow } = space;
    if (isLow || freeBytes < reserveBytes) return 0;
    return Math.max(0, Math.floor(freeBytes - (1 - OVERDRAFT_SHARE) * reserveBytes - flusher.unwrittenBytes));
  }

  /** The disk space that the next flush may use. */
  #flushableBytes(): number {
    const { freeBytes = Infinity, reserveBytes = 0 } = this.#host.logStorage.space ?? {};
    return Math.max(freeBytes - reserveBytes, UNWRITTEN_SHARE * freeBytes);
  }

  #isCrowded(furtherBytes: number): boolean {
    return this.#host.flusher.unwrittenBytes + furtherBytes > this.#flushableBytes() && !this.#host.logStorage.isFull;
  }

  /** Rules 6 and 7. Every member may lead groups, so each takes only its share of the space for tombstones. */
  #limitEntries(spareBytes: number): void {
    this.#spareForHistory.clear();
    for (const { group, members, applied } of this.#host.replicas.values()) {
      if (group === METADATA_GROUP) continue;
      let peerBytes = Infinity;
      for (const node of members)
        peerBytes = Math.min(peerBytes, this.#reports.get(node)?.report.spareBytes ?? Infinity);
      const ownBytes = this.#host.logStorage.isFull ? 0 : this.#flushableBytes() / 2 / members.length;
      const bytes = Math.min(ENTRY_TOMBSTONE_BYTES, ownBytes, Math.max(LOW_PEER_TOMBSTONE_BYTES, peerBytes));
      const leastBytes = Math.min(spareBytes, peerBytes);
      applied.expiryPacer.bytesMax = leastBytes < LIMITED_BELOW_BYTES ? Math.floor(bytes) : undefined;
      if (leastBytes < AMPLE_BYTES) this.#spareForHistory.set(group, Math.max(0, leastBytes - LIMITED_BELOW_BYTES));
    }
  }

  #isLow(node: NodeId): boolean {
    return node === this.#host.self ? this.isLow : this.#reports.get(node)?.report.isLow === true;
  }

  #isBacklogged(node: NodeId): boolean {
    return (
      (node === this.#host.self ? this.#host.logStorage.space : this.#reports.get(node)?.report)?.isBacklogged === true
    );
  }

  #isUp(node: NodeId): boolean {
    return node === this.#host.self || this.#host.isAlive(node);
  }

  /** Rules 2 and 3: the members whose disks stop growing writes; empty if none does. */
  #blockingMembers({ members }: GroupReplica): NodeId[] {
    const canGoOn = isMajority(
      members,
      (node) => this.#host.heartbeats.missedForMs(node) < BRIEF_SUSPICION_MS && !this.#isLow(node),
    );
    return canGoOn ? [] : members.filter((node) => this.#isLow(node));
  }

  /**
   * Rule 4. Every member may lead groups and admit writes at the same time, so each takes only its share of the space.
   */
  #hasSpace({ members }: GroupReplica): boolean {
    const fits = (spareBytes: number, completedBytes: number): boolean =>
      COPIES * members.length * (this.#admittedBytes - completedBytes) < spareBytes;
    const isShort = (node: NodeId): boolean => {
      const entry = this.#reports.get(node);
      return entry !== undefined && !fits(entry.report.spareBytes, entry.completedBytes);
    };
    if (!fits(this.#spareBytes(), this.#completedBytes)) return false;
    const isAwaited = (node: NodeId): boolean =>
      this.#isUp(node) && !this.#isLow(node) && (this.#reports.get(node)?.emptyReports ?? 0) <= REPORT_ROUNDS;
    const short = members.filter(isShort);
    if (short.some(isAwaited)) return false;
    return short.length === 0 || isMajority(members, (node) => this.#isUp(node) && !isShort(node));
  }

  /**
   * Clients do not retry `too-large`, and they split a batch, so that its deletes
   * succeed.
   */
  #refusalFor(low: readonly NodeId[], group: GroupId): GroupReply {
    const { self } = this.#host;
    const { space } = this.#host.logStorage;
    const describe = (node: NodeId): string =>
      node === self && space !== undefined
        ? `${nodeName(node)} (${describeBytes(space.freeBytes)} free, the reserve is ${describeBytes(space.reserveBytes)})`
        : nodeName(node);
    const disks = `${low.length === 1 ? 'the disk of' : 'the disks of'} ${low.map(describe).join(', ')}`;
    return limitRefusal(
      'disk',
      `${DISK_REFUSAL}: ${disks} ${low.length === 1 ? 'is' : 'are'} full, so group ${group} takes no writes that add data; ` +
        'delete keys or free disk space, and writes resume automatically',
    );
  }

  #flush(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    this.#host.flusher.flushAll(() => (this.#isFlushing = false));
  }
}

function isMajority(members: readonly NodeId[], counts: (node: NodeId) => boolean): boolean {
  return 2 * members.filter(counts).length > members.length;
}
