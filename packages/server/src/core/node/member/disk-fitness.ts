/**
 * Judges in each heartbeat round whether this node's disk lets it lead. From worst to mildest:
 *
 * 1. A WAL write or a read hangs: the disk is _blocked_, and the node stops leading at once.
 * 2. A flush hangs, or a file is damaged: the node can still serve, so it leads until another member can.
 * 3. The disk is slow (disk-speed.ts) or low on space (disk-guard.ts).
 *
 * State: the findings of the last round.
 */
import type { NodeId, Settings } from '@kvorum/common';
import type { DiskSpeed } from '../../cluster/peers/disk-speed.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { HostPorts } from './host-options.ts';
import type { NodeLoop } from './node-loop.ts';

type DiskPorts = Pick<HostPorts, 'logStorage' | 'stateStorage' | 'scrub'>;

interface DiskFitnessHost {
  readonly self: NodeId;
  readonly settings: Settings;
  readonly loop: Pick<NodeLoop, 'onHeartbeatRound' | 'hungCommitMs'>;
  readonly diskSpeed: Pick<DiskSpeed, 'isSlow' | 'isDelayUsual' | 'onStalledRead'>;
  readonly flusher: { readonly hungMs: number | undefined };
}

/** An operation of the disk that is overdue, and how long it has taken so far. */
export interface Hang {
  readonly operation: 'commit' | 'read' | 'flush';
  readonly ms: number;
}

export class DiskFitness {
  readonly #ports: DiskPorts;
  readonly #host: DiskFitnessHost;
  #isBlocked = false;
  #isStalled = false;
  #walWaitsForSpace = false;
  #hang: Hang | undefined;

  constructor(ports: DiskPorts, host: DiskFitnessHost) {
    this.#ports = ports;
    this.#host = host;
  }

  /** Rule 1. A WAL write that waits for space blocks the disk too. */
  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  /** Rule 2. */
  get shouldHandOver(): boolean {
    return this.#hungFlushMs() !== undefined || this.#ports.scrub?.isDamaged === true;
  }

  get isLow(): boolean {
    return this.#ports.logStorage.space?.isLow === true;
  }

  /** Whether the disk is blocked or full, or a flush hangs. */
  get isStalled(): boolean {
    return this.#isStalled;
  }

  /** Whether the disk makes any other member a better one for clients. */
  get isImpaired(): boolean {
    return this.#isStalled || this.shouldHandOver || this.#host.diskSpeed.isSlow;
  }

  /** Whether the disk is slow, or is stalled for another reason than being full. */
  get isSlowOrHung(): boolean {
    return this.#host.diskSpeed.isSlow || (this.#isStalled && !this.#ports.logStorage.isFull);
  }

  /** The gravest overdue operation. A wait for space is not a hang. */
  get hang(): Hang | undefined {
    return this.#hang;
  }

  /**
   * Whether the replica is a sole member whose WAL waits for disk space. No other node can take over, so it keeps
   * serving reads.
   */
  leadsReadOnly(replica: Pick<GroupReplica, 'hosts' | 'leader'>): boolean {
    return this.#walWaitsForSpace && replica.hosts.length === 1 && replica.leader === this.#host.self;
  }

  onHeartbeatRound(): void {
    const { logStorage, stateStorage } = this.#ports;
    const { loop, diskSpeed } = this.#host;
    // A stalled read does not stop the heartbeats, so it must make the node unfit to lead, as a stalled WAL write does.
    const hungReadMs = this.#ifStalled(stateStorage.longestLoadMs);
    const stalledReadMs = this.#ifStalled(stateStorage.takeLongestReadMs?.()) ?? hungReadMs;
    if (stalledReadMs !== undefined) diskSpeed.onStalledRead(stalledReadMs);
    const isCommitOverdue = loop.onHeartbeatRound();
    const isWalStalled = isCommitOverdue && !diskSpeed.isDelayUsual;
    const hungFlushMs = this.#hungFlushMs();
    this.#isBlocked = isWalStalled || hungReadMs !== undefined;
    this.#isStalled = this.#isBlocked || hungFlushMs !== undefined || logStorage.isFull;
    this.#walWaitsForSpace = isWalStalled && logStorage.isFull && hungReadMs === undefined;
    const hungCommitMs = isWalStalled ? loop.hungCommitMs : undefined;
    this.#hang = hangOf('commit', hungCommitMs) ?? hangOf('read', hungReadMs) ?? hangOf('flush', hungFlushMs);
  }

  /** Returns the duration of a read if it is long enough to count as a stall. */
  #ifStalled(readMs = 0): number | undefined {
    const { stalledCommitRoundsMax, heartbeatRoundMs } = this.#host.settings.timings;
    return readMs > stalledCommitRoundsMax * heartbeatRoundMs ? readMs : undefined;
  }

  /** How long a stalled flush has lasted, if there is one. The disk guard handles waits for space. */
  #hungFlushMs(): number | undefined {
    return this.#ports.logStorage.isFull || this.isLow ? undefined : this.#host.flusher.hungMs;
  }
}

function hangOf(operation: Hang['operation'], ms: number | undefined): Hang | undefined {
  return ms === undefined ? undefined : { operation, ms };
}
