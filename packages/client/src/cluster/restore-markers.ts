/**
 * The markers of a restore in all groups; restore-marker.ts in @kvorum/common has the rules for one group.
 *
 * Invariant: the first group's marker tells what a rerun has left to do. It is set before the others, and all are set
 * before any key is written. It is cleared before the others, after all keys are written. So without it, only markers
 * remain to be cleared.
 */
import type { CommandResult, GroupId, RestoreMarker, Version } from '@kvorum/common';
import { decodeRestoreMarker, encodeRestoreMarker, RESTORE_MARKER_KEY } from '@kvorum/common';
import { badRequest } from '../calls/options/arguments.ts';
import type { Execute } from '../calls/boundary/command-scope.ts';

export interface Marked {
  readonly version: Version;
  readonly marker: RestoreMarker;
}

export type MarkedGroups = ReadonlyMap<GroupId, Marked>;

export const FIRST_GROUP: GroupId = 1;
const NO_MARKER = new Uint8Array();

export class RestoreMarkers {
  readonly #groups: readonly GroupId[];
  readonly #execute: Execute;

  constructor(groups: readonly GroupId[], execute: Execute) {
    this.#groups = groups;
    this.#execute = execute;
  }

  /** Returns the groups that have a marker. */
  read(): Promise<MarkedGroups> {
    // This tests for a marker: clearing an absent one changes nothing, and a present one is returned as a mismatch.
    return this.#collect(async (group) => markedIn(await this.#swap(group, 0, NO_MARKER)));
  }

  /** Marks every group that is not `known` to be marked. Rejects if one has the marker of another backup. */
  async set(marker: RestoreMarker, known: MarkedGroups): Promise<MarkedGroups> {
    const mark = async (group: GroupId): Promise<Marked> => {
      // An existing marker must stay, because a new one would forget which keys have been deleted since.
      const present = known.get(group);
      if (present !== undefined) return present;
      const result = await this.#swap(group, 0, encodeRestoreMarker(marker));
      const marked = result.type === 'written' ? { version: result.version, marker } : markedIn(result);
      if (marked?.marker.digest === marker.digest) return marked;
      throw badRequest('a restore of another backup has begun at the same time');
    };
    const first = await mark(FIRST_GROUP);
    return this.#collect(async (group) => (group === FIRST_GROUP ? first : mark(group)));
  }

  /** Records that all keys are written. */
  async finish(marked: MarkedGroups): Promise<void> {
    await this.#clear(marked, (group) => group === FIRST_GROUP);
    await this.#clear(marked, (group) => group !== FIRST_GROUP);
  }

  /** Fences the restore off. The first marker goes last, so that the restore never looks complete. */
  async abandon(marked: MarkedGroups): Promise<void> {
    await this.#clear(marked, (group) => group !== FIRST_GROUP);
    await this.#clear(marked, (group) => group === FIRST_GROUP);
  }

  async #clear(marked: MarkedGroups, isDue: (group: GroupId) => boolean): Promise<void> {
    const due = [...marked].filter(([group]) => isDue(group));
    await Promise.all(due.map(([group, { version }]) => this.#swap(group, version, NO_MARKER)));
  }

  async #collect(find: (group: GroupId) => Promise<Marked | undefined>): Promise<MarkedGroups> {
    const found = await Promise.all(this.#groups.map(async (group) => ({ group, marked: await find(group) })));
    return new Map(found.flatMap(({ group, marked }) => (marked === undefined ? [] : [[group, marked] as const])));
  }

  #swap(group: GroupId, expectedVersion: Version, next: Uint8Array): Promise<CommandResult> {
    return this.#execute({ type: 'cas-version', key: RESTORE_MARKER_KEY, expectedVersion, next }, group);
  }
}

function markedIn(result: CommandResult): Marked | undefined {
  if (result.type !== 'mismatch' || result.value === undefined) return undefined;
  return { version: result.version, marker: decodeRestoreMarker(result.value) };
}
