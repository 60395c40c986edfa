/**
 * A cut divides a group's stored state among its heirs as docs/internals/splits.md says. This checker states that
 * division by itself, from the stored format, and shares only the hash of a key with the server.
 */
import type { GroupId, Routing } from '@kvorum/common';
import { keyHash, mapKeyToBytes } from '@kvorum/common';
import { Complaints } from './complaints.ts';

/** The values of a state's records by their storage keys. Both have one character per byte. */
export type StoredState = ReadonlyMap<string, string>;

export interface Partitioning {
  readonly routing: Routing;
  /** Every count of partitions so far, oldest first. */
  readonly counts: readonly number[];
}

const KEY = 'k';
const SESSION = 's';
const POSITION = 'm';
const SIDE = 'l';
const LEASED_KEY = 1;
const DEADLINE = 4;
const TIMER = 5;
const INDEX_RECORD = 22;
const RESTORE_MARKER = SIDE;
const NUMBER_BYTES = 7;
/** The three kinds of idempotency records, the time of expiry, and the discards. */
const COPIED = [6, 7, 8, 14, 20];
/** Commit records, the watermark, the history's segments and sizes, large commits, and backups. */
const KEPT = [10, 11, 13, 16, 18, 19];

/** The group of a key. A split by the factor k moves the j-th of k equal ranges of group g to group `g + j * count`. */
export function ownerOf({ routing, counts }: Partitioning, key: string): GroupId {
  const share = keyHash({ routing }, mapKeyToBytes(key)) / 2 ** 32;
  return counts.reduce((group, count, at) => {
    const former = counts[at - 1] ?? 1;
    return group + (Math.floor(share * count) % (count / former)) * former;
  }, 1);
}

/**
 * `whole` is the parent's state just before it is divided, and `heirs` are the states that one replica made of it. The
 * records that a cut rewrites are left to the model.
 */
export function divisionComplaints(
  partitioning: Partitioning,
  parent: GroupId,
  whole: StoredState,
  heirs: ReadonlyMap<GroupId, StoredState>,
): string[] {
  const complaints = new Complaints();
  for (const [heir, state] of heirs) {
    for (const name of new Set([...whole.keys(), ...state.keys()])) {
      const holder = holderOf(partitioning, parent, name);
      if (holder === undefined) continue;
      const expected = holder === heir || holder === 'every heir' ? whole.get(name) : undefined;
      if (state.get(name) === expected) continue;
      const fault = expected === undefined ? 'has the surplus' : state.has(name) ? 'has a wrong' : 'lacks the';
      complaints.add(() => `division: heir ${heir} of group ${parent} ${fault} record ${JSON.stringify(name)}`);
    }
  }
  return complaints.list();
}

/**
 * Compares what two replicas made of one heir at the same cut. The records of a cut's own flush reach the disk already
 * divided, so `whole` lacks any that were dropped. But replicas flush at different entries, and would drop different
 * records.
 */
export function agreementComplaints(
  partitioning: Partitioning,
  parent: GroupId,
  one: StoredState,
  other: StoredState,
): string[] {
  const differing = [...one.keys(), ...other.keys()].find(
    (name) => one.get(name) !== other.get(name) && holderOf(partitioning, parent, name) !== undefined,
  );
  if (differing === undefined) return [];
  return [`division: two replicas of group ${parent} differ after its cut in the record ${JSON.stringify(differing)}`];
}

/** Names the entry of the cut that made this state. An unsafe recovery may repeat a cut at another entry. */
export function positionOf(heir: StoredState): string | undefined {
  return heir.get(POSITION);
}

/** Checks that a group stores no key, and no record of a key, outside its range. */
export function rangeComplaints(partitioning: Partitioning, group: GroupId, state: StoredState): string[] {
  const stray = [...state.keys()].map(keyOf).find((key) => key !== undefined && ownerOf(partitioning, key) !== group);
  return stray === undefined ? [] : [`division: group ${group} stores ${stray}, which is outside its range`];
}

function holderOf(partitioning: Partitioning, parent: GroupId, name: string): GroupId | 'every heir' | undefined {
  const key = keyOf(name);
  if (key !== undefined) return ownerOf(partitioning, key);
  if (name === POSITION || name === RESTORE_MARKER || COPIED.includes(sideKindOf(name))) return 'every heir';
  return name.startsWith(SESSION) || KEPT.includes(sideKindOf(name)) ? parent : undefined;
}

/** The user's key that the record holds or belongs to. */
function keyOf(name: string): string | undefined {
  if (name.startsWith(KEY)) return name.slice(1);
  const kind = sideKindOf(name);
  if (kind === LEASED_KEY || kind === DEADLINE) return name.slice(2);
  if (kind === INDEX_RECORD) return routingKeyOf(name.slice(2 + NUMBER_BYTES));
  return kind === TIMER ? name.slice(2 + NUMBER_BYTES) : undefined;
}

/** The fields of an index record: a letter, a number if the letter is `s`, a length in 2 bytes, and the key. */
function routingKeyOf(fields: string): string {
  const at = fields.startsWith('s') ? 1 + NUMBER_BYTES : 1;
  return fields.slice(at + 2, at + 2 + fields.charCodeAt(at) * 256 + fields.charCodeAt(at + 1));
}

/** 0 for any record but a side record. */
function sideKindOf(name: string): number {
  return name.startsWith(SIDE) ? name.charCodeAt(1) : 0;
}
