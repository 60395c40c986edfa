/**
 * Checks every cut that a replica commits to its disk, and that the groups then keep to their ranges.
 *
 * State: the violations so far, and each heir as the first replica to make its cut stored it.
 */
import type { GroupId } from '@kvorum/common';
import { countsOf, plannedCountsOf } from '@kvorum/common/internal';
import type { StoredState } from '../checkers/index.ts';
import { agreementComplaints, divisionComplaints, positionOf, rangeComplaints } from '../checkers/index.ts';
import type { StoredCut } from '../world/disk.ts';
import type { ProcessId } from '../world/network.ts';
import { processName } from '../world/process-name.ts';
import type { Roster } from '../world/roster.ts';
import type { World, WorldWatcher } from '../world/world.ts';

export class Divisions implements WorldWatcher {
  readonly #world: World;
  readonly #roster: Roster;
  readonly #complaints: string[] = [];
  readonly #firstHeirs = new Map<string, StoredState>();

  constructor(world: World, roster: Roster) {
    this.#world = world;
    this.#roster = roster;
    world.watch(this);
  }

  /** The members must have caught up. */
  get complaints(): readonly string[] {
    const { layout, members } = this.#roster;
    if (layout.formerCounts === undefined) return this.#complaints;
    const partitioning = { routing: layout.routing, counts: countsOf(layout) };
    const sound = members.filter((process) => this.#world.sound.includes(process));
    const stored = sound.flatMap((process) => {
      const disk = this.#world.disk(process);
      const ofGroup = (group: GroupId): string[] => [
        ...rangeComplaints(partitioning, group, disk.storedState(group)),
        ...(disk.hasShadows(group) && !plannedCountsOf(layout) ? [`division: group ${group} keeps its shadows`] : []),
      ];
      return layout.groups
        .slice(1)
        .flatMap(({ id }) => ofGroup(id).map((each) => `${each} on ${processName(process)}`));
    });
    return [...this.#complaints, ...stored];
  }

  onUp(process: ProcessId): void {
    this.#world.disk(process).onCut = (cut) => {
      this.#complaints.push(...this.#complaintsOf(cut).map((each) => `${each} on ${processName(process)}`));
    };
  }

  #complaintsOf({ parent, counts, whole, heirs, overwritten }: StoredCut): string[] {
    const partitioning = { routing: this.#roster.layout.routing, counts };
    const disagreements = [...heirs].flatMap(([heir, state]) => {
      const name = JSON.stringify([heir, counts, positionOf(state)]);
      const first = this.#firstHeirs.get(name) ?? state;
      this.#firstHeirs.set(name, first);
      return agreementComplaints(partitioning, parent, first, state);
    });
    return [
      ...divisionComplaints(partitioning, parent, whole, heirs),
      ...disagreements,
      ...overwritten.map((child) => `division: the cut of group ${parent} overwrote group ${child}`),
    ];
  }
}
