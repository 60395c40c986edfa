/**
 * Lets the entries that several leaders propose for one cause share one sync on each node. Such a set of entries is a
 * _wave_: the prepares or the finishes of a transaction, or the ticks of idle groups. Otherwise a node syncs its own
 * entries, and again as those of each other leader arrive.
 *
 * 1. The _origin_ announces a wave to the leaders of its groups, in the frames that carry its requests.
 * 2. Each leader, the origin too, repeats the announcement to its followers, in the frames that carry its entries.
 * 3. A node holds its next WAL write until it has heard from the leaders of the groups that it hosts, for at most
 *    `HOLD_MS_MAX`.
 * 4. A node whose WAL is busy starts no wave, because its writes share syncs anyway.
 * 5. A wave leaves out the groups whose leader is dead, impaired, or too far away to be heard within a hold.
 * 6. An announcement without groups is a _notice_: its receiver holds until the origin's next wave. So the follower
 *    that a transaction's decision does not need syncs it together with the finishes. That hold spans two phases, and
 *    may last twice as long.
 *
 * State: the latest wave of each origin, when each peer last proved near, and the end of the hold. Invariant: a wave
 * only delays a write, as a slower disk could. So a lost or repeated announcement, or a wrong view of a leader, costs
 * at most one hold.
 */
import type { CancelTimer, Clock, GroupId, Layout, NodeId } from '@kvorum/common';
import type { PeerMessageOf } from '../messages/peer-protocol.ts';
import type { GroupReplica } from './group-replica.ts';

type Announcement = PeerMessageOf<'sync-wave'>;

interface WaveHost {
  readonly self: NodeId;
  readonly clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  readonly loop: { readonly isCommitting: boolean; holdCommits(isHeld: boolean): void };
  layout(): Layout;
  heartbeatDelayMs(): number;
  /** Whether the node is alive and need not step down. */
  servesWell(node: NodeId): boolean;
  send(to: NodeId, message: Announcement): void;
}

interface Wave {
  readonly number: number;
  /** The nodes whose announcement has not arrived yet. */
  readonly awaited: Set<NodeId>;
}

/** Enough for a round trip between the zones of a region, and small beside a commit between regions. */
const HOLD_MS_MAX = 10;
/** How long one quick heartbeat proves a peer near. A busy peer answers most of them late. */
const NEAR_MS = 5000;
/**
 * A wave of ticks starts if a tick would be due within this many heartbeat rounds, since the next round may be late.
 */
const LOOK_AHEAD_ROUNDS = 1.5;

export class SyncWaves {
  readonly #host: WaveHost;
  readonly #waves = new Map<NodeId, Wave>();
  readonly #nearUntilMs = new Map<NodeId, number>();
  #lastNumber: number;
  #lastNoticeReceiver: NodeId = 0;
  #cancelTimer: CancelTimer | undefined;

  /** `firstNumber` is above the numbers of this node's earlier incarnations. */
  constructor(host: WaveHost, firstNumber: number) {
    this.#host = host;
    this.#lastNumber = firstNumber;
  }

  /**
   * Starts a wave for the requests that this node sends to these groups in this turn (rules 1, 4 and 5). False if it
   * starts none.
   */
  start(candidates: readonly GroupId[]): boolean {
    const { self, loop } = this.#host;
    if (loop.isCommitting) return false;
    const groups = candidates.filter((group) => this.#isNear(this.#leaderOf(group)));
    const leaders = new Set(groups.map((group) => this.#leaderOf(group)));
    if (leaders.size < 2) return false;
    this.#lastNumber += 1;
    const announcement = { type: 'sync-wave', origin: self, number: this.#lastNumber, groups } as const;
    this.#propose(announcement, leaders);
    this.#await(self, announcement);
    return true;
  }

  /**
   * Sends a notice to the group's slowest follower, if the others make a majority (rule 6). Returns a function that
   * ends its hold, unless a wave has started since.
   */
  giveNotice({ group, members }: GroupReplica): (() => void) | undefined {
    const { self } = this.#host;
    const followers = members.filter((member) => member !== self);
    if (followers.length < 2 || !followers.every((follower) => this.#isNear(follower))) return undefined;
    const slowest = followers.reduce((a, b) => (this.#isSlower(a, b) ? a : b));
    this.#lastNoticeReceiver = slowest;
    const announce = (groups: readonly GroupId[]): void => {
      this.#lastNumber += 1;
      this.#host.send(slowest, { type: 'sync-wave', origin: self, number: this.#lastNumber, groups });
    };
    announce([]);
    const number = this.#lastNumber;
    return () => {
      // A wave with no other leader is complete on arrival.
      if (this.#lastNumber === number) announce([group]);
    };
  }

  onAnnouncement(from: NodeId, announcement: Announcement): void {
    if (!this.#host.layout().nodes.some(({ id }) => id === announcement.origin)) return;
    if (from === announcement.origin) this.#propose(announcement, []);
    this.#await(from, announcement);
  }

  onRoundTrip(peer: NodeId, ms: number): void {
    if (ms < HOLD_MS_MAX) this.#nearUntilMs.set(peer, this.#host.clock.monotonicMs() + NEAR_MS);
  }

  /** Starts a wave of ticks shortly before a group that this node leads would tick alone. */
  onHeartbeatRound(): void {
    const { clock, replicas } = this.#host;
    const nowMs = clock.monotonicMs();
    const soonMs = nowMs + LOOK_AHEAD_ROUNDS * this.#host.heartbeatDelayMs();
    const hosted = [...replicas.values()];
    if (!hosted.some((replica) => replica.serves && replica.tickNeed(soonMs) === 'due')) return;
    const ticking = hosted.filter((replica) => replica.tickNeed(nowMs) !== 'none');
    if (ticking.length < 2) return;
    for (const replica of ticking) replica.proposeNow();
    this.start(ticking.map(({ group }) => group));
  }

  stop(): void {
    this.#release();
  }

  /** Whether `a` has acknowledged fewer of this node's entries than `b`. A tie keeps the last choice. */
  #isSlower(a: NodeId, b: NodeId): boolean {
    let lead = 0;
    for (const { log } of this.#host.replicas.values()) {
      const acceptedByA = log?.acceptedIndexOf?.(a);
      const acceptedByB = log?.acceptedIndexOf?.(b);
      if (acceptedByA !== undefined && acceptedByB !== undefined) lead += acceptedByA - acceptedByB;
    }
    return lead === 0 ? a === this.#lastNoticeReceiver : lead < 0;
  }

  #isNear(node: NodeId): boolean {
    const { self, clock } = this.#host;
    if (node === self) return true;
    const nearUntilMs = this.#nearUntilMs.get(node) ?? 0;
    return this.#host.servesWell(node) && clock.monotonicMs() < nearUntilMs;
  }

  /** The leader that this node's replica sees; otherwise the preferred one. */
  #leaderOf(group: GroupId): NodeId {
    return this.#host.replicas.get(group)?.leader ?? this.#host.layout().groups[group]?.members[0] ?? 0;
  }

  /** Has this node's leaders propose in this turn, and announces that to their followers and to `others` (rule 2). */
  #propose(announcement: Announcement, others: Iterable<NodeId>): void {
    const { self, replicas } = this.#host;
    const receivers = new Set(others);
    for (const group of announcement.groups) {
      const replica = replicas.get(group);
      if (replica?.serves !== true) continue;
      replica.proposeNow();
      for (const node of replica.hosts) receivers.add(node);
    }
    for (const node of receivers) {
      if (node !== self) this.#host.send(node, announcement);
    }
  }

  /** Rule 3. */
  #await(from: NodeId, announcement: Announcement): void {
    const { clock, loop } = this.#host;
    const { origin, number } = announcement;
    const isNotice = announcement.groups.length === 0;
    let wave = this.#waves.get(origin);
    if (wave === undefined || wave.number < number) {
      wave = { number, awaited: isNotice ? new Set([origin]) : this.#sendersOf(announcement) };
      this.#waves.set(origin, wave);
    }
    if (wave.number === number && !isNotice) wave.awaited.delete(from);
    const hasHeardAll = [...this.#waves.values()].every(({ awaited }) => awaited.size === 0);
    if (hasHeardAll) return this.#release();
    loop.holdCommits(true);
    const holdMs = isNotice ? 2 * HOLD_MS_MAX : HOLD_MS_MAX;
    this.#cancelTimer ??= clock.setTimer(holdMs, () => this.#release());
  }

  /**
   * The nodes whose frames give this node something to write: the leaders of its groups, and the origin for those that
   * it leads.
   */
  #sendersOf({ origin, groups }: Announcement): Set<NodeId> {
    const { self, replicas } = this.#host;
    const leaders = groups.map((group) => replicas.get(group)?.leader ?? 0);
    const senders = leaders.map((leader) => (leader === self ? origin : leader));
    return new Set(senders.filter((node) => node !== self && node !== 0));
  }

  #release(): void {
    if (this.#cancelTimer === undefined) return;
    this.#cancelTimer();
    this.#cancelTimer = undefined;
    for (const { awaited } of this.#waves.values()) awaited.clear();
    this.#host.loop.holdCommits(false);
  }
}
