/**
 * Records how a watch advances, so that every event can carry a cursor that costs nothing until it is read. A step only
 * appends to an array, and so leaves no long-lived object for the garbage collector.
 *
 * State: each group's current position, and the open segment. Invariants: a trail's cursor never changes, except that
 * it gains the starting points that were still unknown; a trail retains one segment.
 */
import type { GroupId, Version } from '@kvorum/common';
import type { Cursor, GroupPosition, Load } from './cursor.ts';

/**
 * Where the watch started in each group. All segments share it. A group's entry is replaced when its starting point
 * becomes known.
 */
interface Origin {
  readonly clusterId: string;
  readonly isLoading: boolean;
  readonly groups: Map<GroupId, GroupPosition>;
}

interface Segment {
  readonly origin: Origin;
  /** The positions of the groups that had started before the segment's first step. */
  readonly before: readonly GroupPosition[];
  /** The four fields of each step's position. */
  readonly steps: (number | Load | undefined)[];
}

type Step = [group: GroupId, revision: Version, skip: number, load: Load | undefined];
type Mutable<T> = { -readonly [Name in keyof T]: T[Name] };

const STEP_FIELDS = 4;
/**
 * A segment has this many steps, or one per group if that is more, so that copying the positions takes constant time
 * per step.
 */
const SEGMENT_STEPS = 128;

/** The position of a watch after one of its steps. */
export class Trail {
  readonly #segment: Segment;
  readonly #end: number;
  readonly #last: GroupPosition | undefined;

  constructor(segment: Segment, end = segment.steps.length, last?: GroupPosition) {
    this.#segment = segment;
    this.#end = end;
    this.#last = last;
  }

  /** The trail after one more step, which the journal has not recorded. */
  with(position: GroupPosition): Trail {
    return new Trail(this.#segment, this.#end, position);
  }

  get cursor(): Cursor {
    const { origin, before, steps } = this.#segment;
    const positions = new Map(origin.groups);
    for (const position of before) positions.set(position.group, position);
    const lastSteps = new Map<unknown, number>();
    for (let at = 0; at < this.#end; at += STEP_FIELDS) lastSteps.set(steps[at], at);
    for (const at of lastSteps.values()) {
      const [group, revision, skip, load] = steps.slice(at, at + STEP_FIELDS) as Step;
      positions.set(group, { group, revision, skip, load });
    }
    if (this.#last !== undefined) positions.set(this.#last.group, this.#last);
    return { clusterId: origin.clusterId, isLoading: origin.isLoading, groups: [...positions.values()] };
  }
}

export class Journal {
  readonly #origin: Origin;
  readonly #positions = new Map<GroupId, Mutable<GroupPosition>>();
  #segment: Segment;

  constructor({ clusterId, isLoading, groups }: Cursor) {
    this.#origin = { clusterId, isLoading, groups: new Map() };
    this.#segment = { origin: this.#origin, before: [], steps: [] };
    for (const position of groups) this.#setOrigin(position);
  }

  /** The current position. */
  get trail(): Trail {
    return new Trail(this.#segment);
  }

  /** The result changes with the group's next step. */
  positionOf(group: GroupId): GroupPosition {
    return this.#positions.get(group) as GroupPosition;
  }

  /** Records a group's starting point, also for the earlier trails. */
  start(group: GroupId, revision: Version): void {
    const load = this.#origin.isLoading ? { base: revision, next: new Uint8Array(0), until: revision } : undefined;
    this.#setOrigin({ group, revision, skip: 0, load });
  }

  advance(group: GroupId, revision: Version, skip: number, load: Load | undefined): void {
    if (this.#segment.steps.length >= STEP_FIELDS * Math.max(SEGMENT_STEPS, this.#positions.size)) this.#openSegment();
    this.#segment.steps.push(group, revision, skip, load);
    const position = this.#positions.get(group) as Mutable<GroupPosition>;
    position.revision = revision;
    position.skip = skip;
    position.load = load;
  }

  #setOrigin(position: GroupPosition): void {
    this.#origin.groups.set(position.group, position);
    this.#positions.set(position.group, { ...position });
  }

  #openSegment(): void {
    const started = [...this.#positions.values()].filter(({ revision }) => revision !== undefined);
    this.#segment = { origin: this.#origin, before: started.map((position) => ({ ...position })), steps: [] };
  }
}
