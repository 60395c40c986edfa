/**
 * The position of a watch, and a persistent record of how it advances. Recording a step takes constant time and keeps earlier positions
 * readable, so every event can carry a cursor that costs nothing until it is read.
 *
 * Invariant: a trail retains at most `STEPS_MAX` steps, or one per group if that is more.
 */
import type { GroupId, Version } from '@kvorum/common';

/** How far the state of a group has been delivered. */
export interface Load {
  /** The revision from which changes are delivered. The state leaves out the keys that were written later. */
  readonly base: Version;
  /** Where the scan continues: empty for the start of the range, undefined once the scan is complete. */
  readonly next: Uint8Array | undefined;
  /** The highest revision of a page so far. The state is exact once the changes have been delivered up to here. */
  readonly until: Version;
}

export interface GroupPosition {
  readonly group: GroupId;
  /** All changes up to here have been delivered. Undefined while the starting point is unknown. */
  readonly revision: Version | undefined;
  /** So many changes of the next revision have been delivered too. */
  readonly skip: number;
  readonly load: Load | undefined;
}

export interface Cursor {
  readonly clusterId: string;
  /** True while `synced` is still to come. */
  readonly isLoading: boolean;
  readonly groups: readonly GroupPosition[];
}

/** Shared by all trails from the start of a watch, or a reset, on. A group's entry is replaced when its starting point becomes known. */
export interface Origin {
  readonly clusterId: string;
  readonly isLoading: boolean;
  readonly groups: Map<GroupId, GroupPosition>;
}

const STEPS_MAX = 64;

export class Trail {
  readonly #origin: Origin;
  /** The trail before the last step, or the outcome of all earlier steps. */
  readonly #before: Trail | ReadonlyMap<GroupId, GroupPosition>;
  readonly #step: GroupPosition | undefined;
  readonly #steps: number;

  constructor(origin: Origin, before: Trail | ReadonlyMap<GroupId, GroupPosition> = new Map(), step?: GroupPosition) {
    this.#origin = origin;
    this.#before = before;
    this.#step = step;
    this.#steps = before instanceof Trail ? before.#steps + 1 : 0;
  }

  get cursor(): Cursor {
    const { clusterId, isLoading, groups } = this.#origin;
    const moved = this.#moved();
    const positions = [...groups.values()].map((start) => moved.get(start.group) ?? start);
    return { clusterId, isLoading, groups: positions };
  }

  /** The trail after a group has advanced. */
  to(position: GroupPosition): Trail {
    const isLong = this.#steps >= Math.max(STEPS_MAX, this.#origin.groups.size);
    return new Trail(this.#origin, isLong ? this.#moved() : this, position);
  }

  /** The latest position of each group that has advanced. */
  #moved(): Map<GroupId, GroupPosition> {
    const moved = new Map<GroupId, GroupPosition>();
    let rest = this.#addStep(moved);
    while (rest instanceof Trail) rest = rest.#addStep(moved);
    for (const [group, position] of rest) if (!moved.has(group)) moved.set(group, position);
    return moved;
  }

  #addStep(moved: Map<GroupId, GroupPosition>): Trail | ReadonlyMap<GroupId, GroupPosition> {
    if (this.#step !== undefined && !moved.has(this.#step.group)) moved.set(this.#step.group, this.#step);
    return this.#before;
  }
}
