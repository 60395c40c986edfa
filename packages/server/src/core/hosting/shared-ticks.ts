/**
 * Has the idle groups that this node leads tick in the same turn, so that their entries share one sync on each node.
 * Stateless.
 */
import type { Clock, GroupId } from '@kvorum/common';
import type { GroupReplica } from '../replication/group-replica.ts';

interface TicksHost {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  heartbeatDelayMs(): number;
}

/** The groups tick if a tick would be due within this many heartbeat rounds, since the next round may be late. */
const LOOK_AHEAD_ROUNDS = 1.5;

export class SharedTicks {
  readonly #host: TicksHost;

  constructor(host: TicksHost) {
    this.#host = host;
  }

  onHeartbeatRound(): void {
    const nowMs = this.#host.clock.monotonicMs();
    const soonMs = nowMs + LOOK_AHEAD_ROUNDS * this.#host.heartbeatDelayMs();
    const led = [...this.#host.replicas.values()].filter((replica) => replica.serves);
    if (!led.some(({ core }) => core.tickNeed(soonMs) === 'due')) return;
    const ticking = led.filter(({ core }) => core.tickNeed(nowMs) !== 'none');
    if (ticking.length > 1) for (const { core } of ticking) core.tickEarly();
  }
}
