/**
 * Fits a group's leases and sessions to the smallest memory budget among its hosts, because a follower must hold
 * whatever its leader accepts.
 *
 * 1. A node divides its memory for them into equal _shares_, one per replica. It reports them to its groups' hosts.
 * 2. A share counts as exceeded once the mean of this node's replicas exceeds it, so a busy group can use what the
 *    others leave.
 * 3. A host's shares also hold while it is down, because it must catch up. Its report of full memory does not.
 * 4. The size of leases is an estimate, so it is held only against a host that is down or has a smaller share than this
 *    node. Otherwise the measured memory decides. The registrations of indexes count as leases here.
 *
 * State: the last report of each node, and the limits that followed from them in the last heartbeat round. Invariant: a
 * limit reaches the applied state only through a log entry.
 */
import type { GroupId, NodeId } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';
import { PARTS_HOME, shareOf } from '@kvorum/common/internal';
import type { PeerMessageOf } from '../../messages/peer-protocol.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { FeatureHost } from '../feature-host.ts';

type Report = PeerMessageOf<'memory'>;

interface GroupLimits {
  /** The limits that the leader writes into its entries; see `EntryHeader`. */
  readonly keptReplyBytesMax: number | undefined;
  readonly sessionBytesMax: number | undefined;
  /** A host that has no memory for further leases or registrations. */
  readonly fullHost: NodeId | undefined;
}

/** The interval at which a report is repeated, because it may be lost and its receiver may restart. */
const REPORT_ROUNDS = 10;

export class MemberBudgets {
  readonly #host: FeatureHost;
  readonly #reports = new Map<NodeId, Report>();
  readonly #limits: GroupLimits[] = [];
  #rounds = 0;
  #hasNewReport = false;

  constructor(host: FeatureHost) {
    this.#host = host;
  }

  /**
   * The limits for the group's entries; undefined for the metadata group, and before the replica's first heartbeat
   * round.
   */
  limitsOf(group: GroupId): GroupLimits | undefined {
    return this.#limits[group];
  }

  /**
   * The memory for the parts of a large transaction on the smallest node. All nodes report to the members of its home.
   */
  get partBytesMax(): number {
    const reported = this.#host.layout().nodes.flatMap(({ id }) => this.#reports.get(id)?.partBytes ?? []);
    return Math.min(this.#host.settings.limits.unwrittenBytesPerNodeMax, ...reported);
  }

  onReport(from: NodeId, report: Report): void {
    this.#reports.set(from, report);
    this.#hasNewReport = true;
  }

  onHeartbeatRound(): void {
    this.#rounds += 1;
    if (this.#host.quietRounds.isQuiet && !this.#hasNewReport && !this.#isReportDue()) return;
    this.#hasNewReport = false;
    const replicas = [...this.#host.replicas.values()].filter(({ group }) => group !== METADATA_GROUP);
    if (replicas.length === 0) return;
    const own = this.#report(replicas);
    const meanOf = (figure: (state: GroupReplica['applied']) => number): number =>
      replicas.reduce((sum, { applied }) => sum + figure(applied), 0) / replicas.length;
    const sessionBytes = meanOf((state) => state.sessionBytes);
    const leaseBytes = meanOf((state) => state.leaseBytes + (state.coordination?.indexes.bytes ?? 0));
    // A group that has not made its cut yet has a larger share than the present count gives.
    const { formerCounts, groups } = this.#host.layout();
    const replyBytesMax = shareOf(
      this.#host.settings.limits.sessionReplyBytesMax,
      formerCounts?.[0] ?? groups.length - 1,
    );
    for (const replica of replicas) {
      let shareBytes = Infinity;
      let fullHost: NodeId | undefined;
      for (const node of replica.hosts) {
        const report = this.#reports.get(node);
        if (report === undefined) continue;
        shareBytes = Math.min(shareBytes, report.sessionBytes);
        const isExceeded =
          leaseBytes > report.leaseBytes &&
          (report.leaseBytes < own.leaseBytes || (node !== this.#host.self && !this.#host.isAlive(node)));
        if (isExceeded || (report.isFull && this.#host.isAlive(node))) fullHost = node;
      }
      const keptReplyBytesMax = shareBytes < replyBytesMax ? shareBytes : undefined;
      const sessionBytesMax = sessionBytes > shareBytes ? shareBytes : undefined;
      this.#limits[replica.group] = { keptReplyBytesMax, sessionBytesMax, fullHost };
      if (sessionBytesMax !== undefined) proposeEviction(replica, sessionBytesMax);
    }
  }

  #isReportDue(): boolean {
    const isFull = this.#host.memory?.isFull ?? false;
    return this.#rounds % REPORT_ROUNDS === 0 || isFull !== this.#reports.get(this.#host.self)?.isFull;
  }

  /** Rule 1. */
  #report(replicas: readonly GroupReplica[]): Report {
    const { self, settings } = this.#host;
    const { isFull = false, leaseBytesMax = Infinity } = this.#host.memory ?? {};
    const sessionBytes = Math.floor(settings.limits.keptReplyBytesPerNodeMax / replicas.length);
    const report: Report = {
      type: 'memory',
      sessionBytes,
      leaseBytes: Math.floor(leaseBytesMax / replicas.length),
      partBytes: settings.limits.unwrittenBytesPerNodeMax,
      isFull,
    };
    const isDue = this.#isReportDue();
    this.#reports.set(self, report);
    if (!isDue || this.#host.memory === undefined) return report;
    const partsHome = this.#host.layout().groups[PARTS_HOME]?.members ?? [];
    for (const node of new Set([...partsHome, ...replicas.flatMap(({ hosts }) => hosts)]))
      if (node !== self) this.#host.send(node, report);
    return report;
  }
}

/**
 * Proposes an entry that merely takes a revision, if an idle group's sessions exceed the limit. Only an entry evicts
 * sessions.
 */
function proposeEviction(replica: GroupReplica, bytesMax: number): void {
  const { group, serves, log, applied } = replica;
  if (serves && applied.sessionBytes > bytesMax && applied.index === log.logLength)
    replica.submit({ type: 'revision', group, atLeast: applied.revision + 1 }, { reply: () => undefined });
}
