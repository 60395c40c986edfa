/**
 * Drives changes and self-healing while this node leads the metadata group. It turns the failure detector's view into
 * the input of `coordinate`, and proposes the result.
 *
 * State: observations only; all intent is in the layout, so any leader can take over. Invariants: at most one proposal
 * is in flight; a deposed coordinator is harmless, because each proposal is a compare-and-swap.
 */
import type { Clock, Layout, Logger, NodeId, Settings } from '@kvorum/common';
import { METADATA_GROUP, nodeName } from '@kvorum/common';
import { newcomersOf } from '@kvorum/common/internal';
import type { CoordinatorView } from '../../layout/coordinate.ts';
import { coordinate } from '../../layout/coordinate.ts';
import { rollBack } from '../../layout/roll-back.ts';
import type { Member } from '../membership/member.ts';
import type { Arrivals } from './arrivals.ts';
import type { Planning } from './planning.ts';
import { proposeLayout } from './propose-layout.ts';
import type { Spares } from './spares.ts';
import type { SplitReports } from './split-reports.ts';
import type { Witnesses } from './witnesses.ts';

interface CoordinatorPorts {
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Observations {
  readonly spares: Spares;
  readonly arrivals: Arrivals;
  readonly witnesses: Witnesses;
  readonly splitReports: SplitReports;
}

/**
 * The heartbeat rounds without a report after which a node counts as having space again. It reports a full disk in
 * every round.
 */
const FULL_DISK_ROUNDS = 10;

export class Coordinator {
  readonly #ports: CoordinatorPorts;
  readonly #settings: Settings;
  readonly #groups: Member;
  readonly #observations: Observations;
  readonly #planning: Planning;
  /** When each node last reported a full disk. */
  readonly #fullMs = new Map<NodeId, number>();
  #leadingSinceMs: number | undefined;
  #isProposing = false;
  /** The last input for which there was nothing to do. */
  #idleInput = '';

  constructor(
    ports: CoordinatorPorts,
    settings: Settings,
    groups: Member,
    observations: Observations,
    planning: Planning,
  ) {
    this.#planning = planning;
    this.#ports = ports;
    this.#settings = settings;
    this.#groups = groups;
    this.#observations = observations;
  }

  onDiskFull(node: NodeId): void {
    this.#fullMs.set(node, this.#ports.clock.monotonicMs());
  }

  isFull(node: NodeId): boolean {
    return this.#msSince(this.#fullMs.get(node)) < this.#reportIntervalMs();
  }

  onHeartbeatRound(): void {
    if (this.#groups.replicas.get(METADATA_GROUP)?.serves !== true) {
      this.#leadingSinceMs = undefined;
      return;
    }
    this.#leadingSinceMs ??= this.#ports.clock.monotonicMs();
    // A new layout would also outdate the plan that an operator's change is waiting for.
    if (this.#isProposing || this.#planning.isBusy) return;
    const { layout } = this.#groups;
    const full = [...this.#fullMs.keys()].filter((node) => this.isFull(node));
    const rolledBack = this.#observations.splitReports.cancelIfShort(layout, full) ?? this.#rollBackIfFull(layout);
    if (rolledBack === undefined) this.#coordinate(layout, this.#msSince(this.#leadingSinceMs));
    else this.#propose(rolledBack);
  }

  #propose(next: Layout): void {
    this.#isProposing = true;
    proposeLayout(this.#groups, next, () => (this.#isProposing = false));
  }

  #coordinate(layout: Layout, leadingMs: number): void {
    const groups = this.#groups;
    const { limits, timings } = this.#settings;
    const { arrivals, witnesses } = this.#observations;
    const ids = layout.nodes.map(({ id }) => id);
    // A rollback frees space at its target. Healing would fill it again at once, whereas an operator may have freed
    // space.
    const isHealing =
      layout.goal === undefined ||
      layout.goal.partitions !== undefined ||
      layout.nodes.some(({ leaving }) => leaving === 'dead');
    const fullForMs = isHealing ? timings.fullDiskPauseMs : this.#reportIntervalMs();
    const suspects = ids.filter((id) => !groups.answers(id) && !arrivals.has(id));
    witnesses.ask(suspects);
    const down = suspects.filter((id) => !witnesses.reach(id));
    const unfit = ids.filter((id) => suspects.includes(id) || this.#msSince(this.#fullMs.get(id)) < fullForMs);
    // A new leader may have been cut off itself, so its suspicions count only after its links have had time to return.
    const mayJudge = timings.deadAfterMs > 0 && leadingMs >= Math.min(timings.deadAfterMs, timings.lostAfterMs);
    const dead = mayJudge ? down.filter((id) => witnesses.silentForMs(id) >= timings.deadAfterMs) : [];
    const lost = mayJudge ? down.filter((id) => witnesses.silentForMs(id) >= timings.lostAfterMs) : [];
    const spares = mayJudge ? this.#observations.spares.waiting(layout) : [];
    const split = this.#observations.splitReports.viewUnder(layout, (node) => this.#groups.answers(node));

    const input = [
      layout.epoch,
      down.join(),
      unfit.join(),
      lost.join(),
      dead.join(),
      spares.map(({ instance }) => instance).join(),
      split.splitStep,
      split.pinned?.join(),
    ].join(' ');
    if (input === this.#idleInput) return;
    const view: CoordinatorView = {
      isDown: (node) => down.includes(node),
      isUnfit: (node) => unfit.includes(node),
      isLost: (node) => lost.includes(node),
      isDead: (node) => dead.includes(node),
      spares,
      movesPerNodeMax: limits.movesPerNodeMax,
      ...split,
    };
    const isWanted = (): boolean => this.#leadingSinceMs !== undefined && groups.layout === layout;
    this.#planning.run(
      (plan) => coordinate(layout, view, plan),
      isWanted,
      (next) => {
        if (next !== undefined) return this.#propose(next);
        this.#idleInput = input;
        this.#warnOfUnhealed(layout, dead);
      },
    );
  }

  #rollBackIfFull(layout: Layout): Layout | undefined {
    for (const node of this.#fullMs.keys()) {
      if (!this.isFull(node) || !awaitsReplica(layout, node)) continue;
      const reason = `the disk of ${nodeName(node)} is full; free some space there and repeat the change, or drain that node`;
      return rollBack(layout, reason);
    }
    return undefined;
  }

  #warnOfUnhealed(layout: Layout, dead: readonly NodeId[]): void {
    for (const { id, leaving } of layout.nodes) {
      if (leaving !== undefined || !dead.includes(id)) continue;
      const peer = nodeName(id);
      this.#ports.logger.warn(
        `${peer} has been down for longer than --dead-after, but its replicas cannot be rebuilt now; restart it, or start a spare on a host that holds no other replica of its groups`,
        { event: 'healing.blocked', peer },
      );
    }
  }

  #reportIntervalMs(): number {
    return FULL_DISK_ROUNDS * this.#groups.heartbeatDelayMs;
  }

  #msSince(timeMs: number | undefined): number {
    return timeMs === undefined ? Infinity : this.#ports.clock.monotonicMs() - timeMs;
  }
}

/** Whether a move that is not cancelled makes the node a member of a group. */
function awaitsReplica({ groups }: Layout, node: NodeId): boolean {
  return groups.some((group) => group.move?.state !== 'cancelled' && newcomersOf(group).includes(node));
}
