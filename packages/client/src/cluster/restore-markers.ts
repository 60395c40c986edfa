/**
 * The markers of a restore in all groups; restore-marker.ts in @kvorum/common has the rules for one group.
 *
 * Invariant: the first group's marker tells what a rerun has left to do. It is set before the others, and all are set
 * before any key is written. It is cleared before the others, after all keys are written. So without it, only markers
 * remain to be cleared. When a restore is abandoned, that marker is revoked first, and cleared last.
 */
import type { CommandResult, GroupId, RestoreMarker, Version } from '@kvorum/common';
import { decodeRestoreMarker, encodeRestoreMarker, RESTORE_MARKER_KEY } from '@kvorum/common';
import { badRequest } from '../calls/options/arguments.ts';
import type { Execute } from '../partitions/command-scope.ts';

export interface Marked {
  readonly version: Version;
  readonly marker: RestoreMarker;
}

export type MarkedGroups = ReadonlyMap<GroupId, Marked>;

export const FIRST_GROUP: GroupId = 1;
export const OVERTAKEN = 'another run has completed or replaced this restore, or has abandoned it';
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

  /**
   * Marks every group that is not `known` to be marked. Rejects if one has the marker of another backup, and with
   * `conflict` if it has keys.
   */
  async set(marker: RestoreMarker, known: MarkedGroups): Promise<MarkedGroups> {
    const mark = async (group: GroupId): Promise<Marked> => {
      const present = known.get(group);
      if (present !== undefined) return present;
      const result = await this.#swap(group, 0, encodeRestoreMarker(marker));
      const marked = result.type === 'written' ? { version: result.version, marker } : markedIn(result);
      if (marked?.marker.digest === marker.digest) return marked;
      throw badRequest('a restore of another backup has begun at the same time');
    };
    return this.#collectFromFirst(mark);
  }

  /** Records that all keys are written. */
  async finish(marked: MarkedGroups): Promise<void> {
    const first = marked.get(FIRST_GROUP);
    if (first !== undefined) await this.#replace(FIRST_GROUP, first, NO_MARKER);
    await this.#clear(marked, (group) => group !== FIRST_GROUP);
  }

  /** Fences off every run of the restore, which can then only be abandoned. Returns the new markers. */
  revoke(marked: MarkedGroups): Promise<MarkedGroups> {
    const revokeIn = async (group: GroupId): Promise<Marked | undefined> => {
      const present = marked.get(group);
      if (present === undefined) return undefined;
      const marker = { ...present.marker, resumable: false };
      return { version: await this.#replace(group, present, encodeRestoreMarker(marker)), marker };
    };
    return this.#collectFromFirst(revokeIn);
  }

  /** Clears the markers of a restore that has left no keys. It never looks complete meanwhile. */
  async discard(marked: MarkedGroups): Promise<void> {
    await this.#clear(marked, (group) => group !== FIRST_GROUP);
    await this.#clear(marked, (group) => group === FIRST_GROUP);
  }

  async #clear(marked: MarkedGroups, isDue: (group: GroupId) => boolean): Promise<void> {
    const due = [...marked].filter(([group]) => isDue(group));
    await Promise.all(due.map(([group, { version }]) => this.#swap(group, version, NO_MARKER)));
  }

  /** Returns the version of the change. */
  async #replace(group: GroupId, { version }: Marked, next: Uint8Array): Promise<Version> {
    const result = await this.#swap(group, version, next);
    if (result.type !== 'written') throw badRequest(OVERTAKEN);
    return result.version;
  }

  async #collectFromFirst(find: (group: GroupId) => Promise<Marked | undefined>): Promise<MarkedGroups> {
    const first = await find(FIRST_GROUP);
    return this.#collect(async (group) => (group === FIRST_GROUP ? first : find(group)));
  }

  /** Settles only after every group has, so that no marker appears after a failure. */
  async #collect(find: (group: GroupId) => Promise<Marked | undefined>): Promise<MarkedGroups> {
    const finding = this.#groups.map(async (group) => ({ group, marked: await find(group) }));
    await Promise.allSettled(finding);
    const found = await Promise.all(finding);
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
