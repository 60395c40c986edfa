/**
 * What a node knows about the health of one peer, and the verdict that follows from it. Heartbeats write the record,
 * and every decision about who leads reads the verdict.
 *
 * For example, a peer starts to lose packets. It stays alive throughout. Its second stall puts it on probation, so it
 * receives no more groups. After the fifth it must step down, and it may lead again once it has been well for a while.
 *
 * The followers of a peer that must step down object to it (leader-election.ts), if the members that may lead form a
 * majority. The lab's protocols cannot object, so the node withholds that leader's heartbeat replies from them.
 *
 * Invariant: a peer that may lead is alive, and need not step down.
 */
import type { Timings } from '@kvorum/common';
import type { PeerStatus } from '@kvorum/common/internal';
import { roundTripMsMax } from '@kvorum/common/internal';
import type { PeerMessageOf } from '../../messages/peer-protocol.ts';
import { LinkBacklog } from './link-backlog.ts';
import { Probation } from './probation.ts';

export class PeerHealth {
  /** The peer's latest heartbeat reply. */
  reply: PeerMessageOf<'heartbeat-reply'> | undefined;
  /** The highest incarnation that it has reported; 0 before its first reply. */
  incarnation = 0;
  /** When it last answered a request, or its link made progress. */
  heardMs: number | undefined;
  /** Since when the failure detector has suspected it; undefined while it does not. */
  suspectedMs: number | undefined;
  /** Whether its address has refused a connection, and it has not answered since. */
  hasEnded = false;
  /** Whether this process has ever seen it fit to lead. */
  hasBeenWell = false;
  /** The arrival times of its recent late replies, oldest first (late-replies.ts). */
  readonly lateMs: number[] = [];
  /** The silence before its link's last progress. */
  burstGapMs = 0;
  /** Whether it answers late far more often than the other peers. */
  isErratic = false;
  /** The shortest round trip of a heartbeat since its link opened. */
  fastestReplyMs = Infinity;
  /** Whether its distance explains its last late reply: twice its shortest round trip would have been late too. */
  isFarAway = false;
  /** When it last said that this node is erratic (complaints.ts). */
  complainedMs = -Infinity;
  /** The sync time that it last reported (disk-speed.ts). */
  syncMs = 0;
  /** Until when its last report of a slow disk holds. */
  slowDiskUntilMs = -Infinity;
  readonly backlog: LinkBacklog;
  readonly probation: Probation;

  constructor(timings: Timings) {
    this.backlog = new LinkBacklog(roundTripMsMax(timings));
    this.probation = new Probation(timings);
  }
}

export interface Verdict {
  /** The node has answered a heartbeat and is not suspected, so it counts in elections. */
  readonly isAlive: boolean;
  /** It may receive leadership. */
  readonly mayLead: boolean;
  /** It serves so badly that it must lose its groups, if other members can take them. */
  readonly mustStepDown: boolean;
}

export function judgePeer(peer: Readonly<PeerHealth>, nowMs: number): Verdict {
  const isAlive = peer.reply !== undefined && peer.suspectedMs === undefined;
  return {
    isAlive,
    mayLead: isAlive && !hasOutage(peer, nowMs) && !peer.probation.isActive(nowMs),
    mustStepDown: impairmentOf(peer, nowMs) !== undefined,
  };
}

/** Whether the peer is unfit to lead now. Its probation starts when that ends. */
function hasOutage(peer: Readonly<PeerHealth>, nowMs: number): boolean {
  const declinesToLead = peer.reply?.reaches.length === 0;
  return peer.suspectedMs !== undefined || declinesToLead || impairmentOf(peer, nowMs) !== undefined;
}

/**
 * To be called in each heartbeat round. The time before a peer is first seen well is no outage: in a new cluster it may
 * hand over a group just afterwards, which would count as a failure.
 */
export function updateProbation(peer: PeerHealth, nowMs: number): void {
  if (!hasOutage(peer, nowMs)) peer.hasBeenWell ||= peer.reply !== undefined;
  else if (peer.hasBeenWell) peer.probation.onOutage(nowMs);
  else peer.probation.onDoubt(nowMs);
}

/** What the status says about a peer's health, besides the suspicion. */
export function symptomsOf(
  peer: Readonly<PeerHealth>,
  nowMs: number,
): Pick<PeerStatus, 'refusesConnections' | 'impairment'> {
  return { refusesConnections: peer.hasEnded || undefined, impairment: impairmentOf(peer, nowMs) };
}

/** Why the peer serves badly even while it answers, if it does. */
function impairmentOf(peer: Readonly<PeerHealth>, nowMs: number): PeerStatus['impairment'] {
  if (nowMs < peer.slowDiskUntilMs) return 'slow-disk';
  if (peer.isErratic) return 'erratic';
  if (peer.backlog.isFlooded(nowMs)) return 'flooded';
  return undefined;
}
