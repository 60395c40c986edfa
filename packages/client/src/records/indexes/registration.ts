/**
 * Registers an index in every partition, so that the servers mark the writes that do not cover it. Stateless.
 *
 * Only the marker's partition notices that the marker is deleted, and it then ends the other registrations. It
 * therefore registers first and unregisters last, so that a client which stops in between leaks nothing.
 */
import type { GroupId, Version } from '@kvorum/common';
import { groupOfKey, KvorumError } from '@kvorum/common';
import type {
  IndexMarksAnswer,
  IndexRegisterCommand,
  IndexState,
  IndexUnregisterCommand,
} from '@kvorum/common/internal';
import { dataGroups } from '@kvorum/common/internal';
import { keyBytes } from '../../calls/options/arguments.ts';
import type { KeySource } from './key-source.ts';
import type { StoredIndex } from './stored-index.ts';
import { Partition } from '../../partitions/partition.ts';

/** The state of an index in every partition. */
export type Registration = ReadonlyMap<GroupId, IndexState>;

type Marked = Pick<StoredIndex, 'marker'>;

export function isVerified(registration: Registration): boolean {
  return [...registration.values()].every((state) => state.isVerified);
}

export function isRestoring(registration: Registration): boolean {
  return [...registration.values()].some((state) => state.isRestoring);
}

/** Returns undefined unless the index is registered in every partition. */
export function readRegistration(source: KeySource, index: Marked): Promise<Registration | undefined> {
  return collect(source, (group) => readState(source, index, group));
}

/**
 * Registers the index, whose marker must exist. Where it is registered already, that keeps the sweep from ending the
 * registration because of an earlier marker. Returns undefined if a partition has no room.
 */
export async function register(source: KeySource, index: StoredIndex): Promise<Registration | undefined> {
  const command = { type: 'index-register', key: keyBytes(index.marker) } as const;
  const registerIn = (group: GroupId) => send(source, command, group).catch(unlessNoRoom);
  const home = homeGroupOf(source, index.marker);
  const atHome = await registerIn(home);
  const registration =
    atHome && (await collect(source, async (group) => (group === home ? atHome : registerIn(group))));
  if (registration !== undefined) return registration;
  // The other partitions would collect marks that nobody needs.
  await unregister(source, index.marker);
  return undefined;
}

/** Records that every record has its entries or a mark. Returns false if a registration has been interrupted. */
export async function verify(source: KeySource, index: StoredIndex, registration: Registration): Promise<boolean> {
  const key = keyBytes(index.marker);
  const states = [...registration].map(async ([group, state]) =>
    state.isVerified ? state : send(source, { type: 'index-register', key, verifies: state.since }, group),
  );
  return (await Promise.all(states)).every((state) => state?.isVerified === true);
}

export async function unregister(source: KeySource, marker: string): Promise<void> {
  const command = { type: 'index-unregister', key: keyBytes(marker) } as const;
  const home = homeGroupOf(source, marker);
  const others = dataGroups(source.layout).filter((group) => group !== home);
  await Promise.all(others.map((group) => send(source, command, group)));
  await send(source, command, home);
}

/** Reads a page of a partition's marks above the sequence number `after`. */
export function readMarks(
  { context, layout, options }: KeySource,
  { marker }: Marked,
  group: GroupId,
  after: number,
): Promise<IndexMarksAnswer> {
  const query = { type: 'index-marks', key: keyBytes(marker), after } as const;
  return Partition.of(layout, group).ask(context, query, 'index-marks', options);
}

export async function readState(source: KeySource, index: Marked, group: GroupId): Promise<IndexState | undefined> {
  return (await readMarks(source, index, group, Number.MAX_SAFE_INTEGER)).state;
}

/** The marker's partition speaks for the registration in a copy list. */
export function homeGroupOf({ layout }: KeySource, marker: string): GroupId {
  return groupOfKey(layout, keyBytes(marker));
}

export function readHomeState(source: KeySource, marker: string): Promise<IndexState | undefined> {
  return readState(source, { marker }, homeGroupOf(source, marker));
}

export function sinceAtHome(source: KeySource, marker: string, registration: Registration): Version {
  return (registration.get(homeGroupOf(source, marker)) as IndexState).since;
}

async function collect(
  { layout }: KeySource,
  stateIn: (group: GroupId) => Promise<IndexState | undefined>,
): Promise<Registration | undefined> {
  const states = await Promise.all(dataGroups(layout).map(async (group) => [group, await stateIn(group)] as const));
  return states.every((each): each is [GroupId, IndexState] => each[1] !== undefined) ? new Map(states) : undefined;
}

async function send(
  { context, layout, options }: KeySource,
  command: IndexRegisterCommand | IndexUnregisterCommand,
  group: GroupId,
): Promise<IndexState | undefined> {
  return (await Partition.of(layout, group).ask(context, command, 'index-registered', options)).state;
}

/** A partition whose nodes are out of memory refuses the command. */
function unlessNoRoom(error: unknown): undefined {
  if (error instanceof KvorumError && error.reason === 'table-full') return undefined;
  throw error;
}

/** The cause and the remedy if `register` has found no room. */
export function describeNoRoom({ title }: StoredIndex): string {
  const remedy = 'drop unused indexes with reindex({ drop }), or let tenants share a bucket';
  return `the cluster has no room to register ${title}; ${remedy}`;
}
