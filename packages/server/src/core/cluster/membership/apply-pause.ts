/**
 * Keeps a node that starts with known damage from applying its logs while a rebuild is in prospect. The write that
 * stopped the node is still in a log, and would stop it again before it could rebuild.
 *
 * State: until when the pause lasts. Invariant: it ends permanently soon after the rebuild meets an obstacle, since the
 * groups may then need this node.
 */
import type { Clock, GroupId, NodeId } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';
import type { Scrub } from '../../storage/scrub.ts';

interface PausePorts {
  readonly clock: Clock;
  readonly scrub?: Pick<Scrub, 'isDamaged'> | undefined;
}

interface PauseHost {
  readonly self: NodeId;
  readonly replicas: ReadonlyMap<GroupId, { readonly leader: NodeId }>;
  hasObstacle(): boolean;
  wake(group: GroupId): void;
}

/** How long an obstacle may last. A node that starts often suspects a peer for a moment. */
const GRACE_MS = 4000;

export class ApplyPause {
  readonly #ports: PausePorts;
  readonly #host: PauseHost;
  #untilMs: number | undefined;

  constructor(ports: PausePorts, host: PauseHost) {
    this.#ports = ports;
    this.#host = host;
    if (ports.scrub?.isDamaged === true) this.#untilMs = ports.clock.monotonicMs() + GRACE_MS;
  }

  /** Once the pause is over, it stays so. */
  get isOver(): boolean {
    return this.#untilMs === undefined;
  }

  /** Whether the replica must neither apply entries nor take new ones, which would pile up in memory. */
  isPaused(group: GroupId): boolean {
    if (this.#untilMs === undefined || group === METADATA_GROUP) return false;
    return this.#host.replicas.get(group)?.leader !== this.#host.self;
  }

  onHeartbeatRound(): void {
    if (this.#untilMs === undefined) return;
    const { clock, scrub } = this.#ports;
    const nowMs = clock.monotonicMs();
    if (scrub?.isDamaged === true && !this.#host.hasObstacle()) this.#untilMs = nowMs + GRACE_MS;
    if (nowMs < this.#untilMs) return;
    this.#untilMs = undefined;
    for (const group of this.#host.replicas.keys()) this.#host.wake(group);
  }
}
