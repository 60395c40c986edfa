/**
 * Finds out whether this node's disk is much slower than those of its group peers. A replica applies only what its own
 * WAL holds, so such a leader delays every write, although the others form a fast majority.
 *
 * 1. After a second whose syncs took more than `SLOW_MS` (`SyncTimes`), the node asks its peers for their _sync
 *    time_: the second highest figure of the recent seconds, which ignores a single stall.
 * 2. The disk is _slow_ once `SLOW_SECONDS` recent figures exceed `SLOW_MS`, and `SLOW_RATIO` times the sync time that
 *    most live peers achieve. It stays so until its sync time is within half of that limit, or for as long as no peer
 *    is there to compare with.
 * 3. A node with a slow disk goes on asking, and its requests tell the peers that it must not lead.
 * 4. While a disk is slow or has just exceeded the limit, idle nodes make one empty commit per second to have figures.
 * 5. A disk is also slow from a stalled read until it reads fast again (read-stalls.ts).
 *
 * State: the recent figures, and the result. Invariant: nodes with fast disks send nothing, and nodes with equal disks
 * soon stop their empty commits.
 */
import type { Clock, Logger, NodeId } from '@kvorum/common';
import type { NodeStatus } from '@kvorum/common/internal';
import type { PeerMessage, PeerMessageOf } from '../../messages/peer-protocol.ts';
import type { Heartbeats } from './heartbeats.ts';
import type { ReadStalls } from './read-stalls.ts';

const SLOW_MS = 100;
const SLOW_RATIO = 4;
const SLOW_SECONDS = 4;
const SECOND_MS = 1000;
export const SYNC_WINDOW_MS = 20_000;
/** A peer's disk counts as slow until this many of its requests are missing. */
const MISSED_REQUESTS_MAX = 3;

interface DiskSpeedHost {
  readonly heartbeats: Pick<Heartbeats, 'healthOf' | 'suspects' | 'delayMs'>;
  readonly loop: { readonly hungCommitMs: number | undefined; probeDisk(): void };
  readonly readStalls: ReadStalls;
  groupPeers(): readonly NodeId[];
  send(to: NodeId, message: PeerMessage): void;
}

export class DiskSpeed {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #host: DiskSpeedHost;
  readonly #syncTimes = new SyncTimes();
  #secondEndMs = 0;
  #hasSlowSyncs = false;

  constructor(clock: Clock, logger: Logger, host: DiskSpeedHost) {
    this.#clock = clock;
    this.#logger = logger;
    this.#host = host;
  }

  get isSlow(): boolean {
    return this.#hasSlowSyncs || this.#host.readStalls.slowReadMs !== undefined;
  }

  get status(): NodeStatus['slowDisk'] {
    if (!this.isSlow) return undefined;
    return { syncMs: this.#syncMs(), peerSyncMs: this.#peerSyncMs() ?? 0, readMs: this.#host.readStalls.slowReadMs };
  }

  /** Whether the overdue commit in flight is as long as syncs are on most nodes, so that no other leader would help. */
  get isDelayUsual(): boolean {
    const { hungCommitMs } = this.#host.loop;
    if (hungCommitMs === undefined) return false;
    const usualSyncMs = Math.min(this.#syncMs(), this.#peerSyncMs() ?? 0);
    return hungCommitMs < 2 * usualSyncMs;
  }

  /**
   * `rounds` heartbeat rounds ended during the sync. Time without rounds was a pause of the process, not of the disk.
   */
  onSynced(ms: number, rounds: number): void {
    if (ms <= SLOW_MS) return this.#syncTimes.add(ms);
    const unpausedMsMax = (rounds + 1) * this.#host.heartbeats.delayMs;
    this.#syncTimes.add(Math.min(ms, unpausedMsMax));
  }

  /** Rule 5. */
  onStalledRead(durationMs: number): void {
    const wasSlow = this.isSlow;
    this.#host.readStalls.onSlowRead(durationMs);
    if (!wasSlow) this.#warn(`a read has taken ${Math.round(durationMs)} ms`);
  }

  onHeartbeatRound(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#secondEndMs) return;
    this.#secondEndMs = nowMs + SECOND_MS;
    const latestMs = this.#syncTimes.endSecond(nowMs);
    const wasSlow = this.isSlow;
    if (!wasSlow && latestMs <= SLOW_MS) return;
    const limitMs = Math.max(SLOW_MS, SLOW_RATIO * (this.#peerSyncMs() ?? Infinity));
    this.#compareWith(limitMs);
    this.#host.readStalls.onSecond();
    if (wasSlow && !this.isSlow)
      this.#logger.info('the disk is no longer slower than those of the other nodes', { event: 'disk.no-longer-slow' });
    const wantsProbe = this.#hasSlowSyncs || latestMs > limitMs;
    if (wantsProbe) this.#host.loop.probeDisk();
    for (const peer of this.#host.groupPeers())
      this.#host.send(peer, { type: 'sync-time-request', isSlow: this.isSlow, wantsProbe });
  }

  onRequest(from: NodeId, { isSlow, wantsProbe }: PeerMessageOf<'sync-time-request'>): void {
    const { heartbeats, loop } = this.#host;
    const untilMs = this.#clock.monotonicMs() + MISSED_REQUESTS_MAX * (SECOND_MS + heartbeats.delayMs);
    heartbeats.healthOf(from).slowDiskUntilMs = isSlow ? untilMs : -Infinity;
    if (wantsProbe) loop.probeDisk();
    this.#host.send(from, { type: 'sync-time-reply', syncMs: this.#syncMs() });
  }

  onReply(from: NodeId, { syncMs }: PeerMessageOf<'sync-time-reply'>): void {
    this.#host.heartbeats.healthOf(from).syncMs = syncMs;
  }

  #syncMs(): number {
    return this.#syncTimes.reachedIn(2);
  }

  /** The sync time that most live peers achieve; undefined without any. */
  #peerSyncMs(): number | undefined {
    const { heartbeats } = this.#host;
    const live = this.#host.groupPeers().filter((peer) => !heartbeats.suspects.has(peer));
    const times = live.map((peer) => heartbeats.healthOf(peer).syncMs);
    times.sort((a, b) => a - b);
    return times[Math.floor(times.length / 2)];
  }

  /** Rule 2. A disk that has begun to hang has no figures, but has not recovered either. */
  #compareWith(limitMs: number): void {
    const suspectsAllPeers = this.#peerSyncMs() === undefined && this.#host.groupPeers().length > 0;
    if (suspectsAllPeers) return;
    if (this.#hasSlowSyncs) {
      this.#hasSlowSyncs = Math.max(this.#syncMs(), this.#host.loop.hungCommitMs ?? 0) > limitMs / 2;
    } else if (this.#syncTimes.reachedIn(SLOW_SECONDS) > limitMs) {
      this.#hasSlowSyncs = true;
      this.#warn(`a sync takes ${this.#syncMs()} ms, against ${this.#peerSyncMs()} ms on most other nodes`);
    }
  }

  #warn(facts: string): void {
    const message = `the disk is slow: ${facts}. This node lets others lead; check the disk of the data directory`;
    this.#logger.warn(message, { event: 'disk.slow', ...this.status });
  }
}

/**
 * How long this node's WAL syncs took, for each of the last seconds. A second's figure is the mean of its syncs, each
 * weighted by its duration, because a write is that much likelier to wait for a long one. For example, a stall of
 * 800 ms among a hundred syncs of 2 ms gives 640 ms, where the plain mean would hide it.
 *
 * State: the sums of the current second, and the recent figures. Invariant: a sync counts in one second only, however
 * long it took.
 */
class SyncTimes {
  #sumMs = 0;
  #sumOfSquares = 0;
  readonly #seconds: { readonly endMs: number; readonly syncMs: number }[] = [];

  add(ms: number): void {
    this.#sumMs += ms;
    this.#sumOfSquares += ms * ms;
  }

  /** Ends a second, and returns its figure; 0 if no sync completed in it. */
  endSecond(nowMs: number): number {
    const syncMs = this.#currentMs();
    this.#sumMs = 0;
    this.#sumOfSquares = 0;
    if (syncMs > 0) this.#seconds.push({ endMs: nowMs, syncMs });
    while ((this.#seconds[0]?.endMs ?? Infinity) < nowMs - SYNC_WINDOW_MS) this.#seconds.shift();
    return syncMs;
  }

  /** The highest figure that `count` of the recent seconds have reached, the current one included. */
  reachedIn(count: number): number {
    const figures = [this.#currentMs(), ...this.#seconds.map(({ syncMs }) => syncMs)];
    figures.sort((a, b) => b - a);
    return figures[count - 1] ?? 0;
  }

  #currentMs(): number {
    return this.#sumMs === 0 ? 0 : Math.round(this.#sumOfSquares / this.#sumMs);
  }
}
