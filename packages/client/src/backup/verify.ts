/**
 * Checks that the members of each group agree, by merging their exports in key order while writes continue. The exports
 * are taken at different revisions, and a key's version tells which of them must contain it.
 */
import type { GroupId, GroupLayout, NodeId, Version } from '@kvorum/common';
import { KvorumError, nodeName } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import { splitsOf } from '@kvorum/common/internal';
import type { ClientCore } from '../core/index.ts';
import type { BackupEntry } from './backup-file.ts';
import { retryAsync, withScope } from '../calls/boundary/bridge.ts';
import type { ExportSettings } from './export-group.ts';
import { exportGroup, exportRetries } from './export-group.ts';
import { GroupSplitError, heirsAfter } from '../core/routing/addresses.ts';

/** A key on which the replicas of a group disagree. */
export interface Difference {
  readonly group: GroupId;
  readonly key: Uint8Array;
  /** The key's version on each member; 0 if absent. If all versions are equal, the values or the expiries differ. */
  readonly versions: ReadonlyMap<NodeId, Version>;
}

/** The result of `verify`. */
export interface Verification {
  /** The number of keys compared. */
  readonly keys: number;
  /** The first 100 differences. */
  readonly differences: readonly Difference[];
  /** The total number of keys that differ. */
  readonly differing: number;
}

const DIFFERENCES_MAX = 100;

/** A cursor over one member's export. */
class MemberState {
  readonly node: NodeId;
  readonly #parts: ReturnType<typeof exportGroup>;
  #entries: readonly BackupEntry[] = [];
  #place = 0;
  #ended = false;
  revision: Version = 0;

  constructor(node: NodeId, parts: ReturnType<typeof exportGroup>) {
    this.node = node;
    this.#parts = parts;
  }

  /** Undefined at the end. */
  get first(): BackupEntry | undefined {
    return this.#entries[this.#place];
  }

  skip(): void {
    this.#place += 1;
  }

  /** Reads until `first` is defined or the export has ended. */
  async fill(): Promise<void> {
    while (this.first === undefined && !this.#ended) {
      const { value: part } = await this.#parts.next();
      if (part === undefined) return;
      this.revision = part.revision;
      this.#ended = part.type === 'group-end';
      this.#entries = part.type === 'group-end' ? [] : part.entries;
      this.#place = 0;
    }
  }

  async close(): Promise<void> {
    await this.#parts.return();
  }
}

interface VerifySettings extends ExportSettings {
  readonly onProgress: (keys: number) => void;
}

/** `groups` must be those of the core's current layout. */
export async function verifyGroups(
  core: ClientCore,
  groups: readonly GroupLayout[],
  settings: VerifySettings,
): Promise<Verification> {
  let total: Verification = { keys: 0, differences: [], differing: 0 };
  const splits = splitsOf(core.layout ?? {});
  const queue = groups.map(({ id }) => ({ group: id, splits }));
  for (const address of queue) {
    const attempt = () => {
      // The group may have moved since the last attempt.
      const { members } = (core.layout?.groups ?? groups).find(({ id }) => id === address.group) as GroupLayout;
      return verifyGroup(core, address, members, total, settings);
    };
    try {
      total = await retryAsync(exportRetries(settings), attempt, settings.signal);
    } catch (error) {
      queue.push(...heirsAfter(error, address));
    }
  }
  return total;
}

/** Returns `before` plus the findings of this group. */
async function verifyGroup(
  core: ClientCore,
  address: GroupAddress,
  members: readonly NodeId[],
  before: Verification,
  settings: VerifySettings,
): Promise<Verification> {
  const differences = [...before.differences];
  let { keys, differing } = before;
  let states: MemberState[] = [];
  const compare = async (signal: AbortSignal): Promise<Verification> => {
    states = members.map((node) => new MemberState(node, exportGroup(core, address, { ...settings, signal }, node)));
    for (;;) {
      await Promise.all(states.map((state) => fill(state)));
      const key = firstKey(states);
      if (key === undefined) return { keys, differences, differing };
      const found = states.map(({ first, revision }) => ({ entry: isOf(first, key) ? first : undefined, revision }));
      keys += 1;
      if (keys % 1000 === 0) settings.onProgress(keys);
      if (found.some((one, place) => found.slice(place + 1).some((other) => differ(one, other)))) {
        differing += 1;
        const versions = new Map(states.map(({ node }, place) => [node, found[place]?.entry?.version ?? 0]));
        if (differing <= DIFFERENCES_MAX) differences.push({ group: address.group, key, versions });
      }
      for (const state of states) if (isOf(state.first, key)) state.skip();
    }
  };
  try {
    // When one member fails, the exports of the others end without waiting for their next page.
    return await withScope(settings.signal, compare);
  } finally {
    for (const state of states) await state.close();
  }
}

async function fill(state: MemberState): Promise<void> {
  try {
    await state.fill();
  } catch (error) {
    if (!(error instanceof KvorumError) || error instanceof GroupSplitError || error.code === 'cancelled') throw error;
    const message = `cannot verify ${nodeName(state.node)}: ${error.message}`;
    throw new KvorumError(error.code, message, { cause: error });
  }
}

function firstKey(states: readonly MemberState[]): Uint8Array | undefined {
  let least: Uint8Array | undefined;
  for (const { first } of states)
    if (first !== undefined && (least === undefined || Buffer.compare(first.key, least) < 0)) least = first.key;
  return least;
}

const isOf = (entry: BackupEntry | undefined, key: Uint8Array): entry is BackupEntry =>
  entry !== undefined && Buffer.compare(entry.key, key) === 0;

interface Found {
  readonly entry: BackupEntry | undefined;
  readonly revision: Version;
}

/** True if no sequence of commands explains both observations. */
function differ(one: Found, other: Found): boolean {
  const [older, newer] = (one.entry?.version ?? 0) <= (other.entry?.version ?? 0) ? [one, other] : [other, one];
  if (newer.entry === undefined) return false;
  if (older.entry?.version === newer.entry.version) {
    // A touch changes the expiry and keeps the version, so expiries are comparable only at the same revision.
    if (one.revision === other.revision && !expireAlike(older.entry, newer.entry)) return true;
    return Buffer.compare(older.entry.value, newer.entry.value) !== 0;
  }
  // The member may not have applied that write yet, or may have applied a later delete too.
  if (newer.entry.version > older.revision) return false;
  return older.entry !== undefined || older.revision <= newer.revision;
}

/** The remaining TTLs are not compared: each member measures them at a different moment. */
function expireAlike(one: BackupEntry, other: BackupEntry): boolean {
  return one.lease === other.lease && (one.expiresInMs === undefined) === (other.expiresInMs === undefined);
}
