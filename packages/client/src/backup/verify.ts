/**
 * Checks that the members of each group agree, by merging their exports in key order while writes continue. The exports
 * are taken at different revisions, and a key's version tells which of them must contain it.
 */
import type { GroupId, GroupLayout, NodeId, Version } from '@kvorum/common';
import { bytesToMapKey, KvorumError, nodeName } from '@kvorum/common';
import type { ClientCore } from '../core/index.ts';
import type { BackupEntry } from './backup-file.ts';
import { retryAsync, withScope } from '../calls/boundary/bridge.ts';
import type { ExportSettings } from './export-group.ts';
import { exportGroup, exportRetries } from './export-group.ts';
import type { Source } from '../partitions/merge.ts';
import { Merge } from '../partitions/merge.ts';
import { Partition } from '../partitions/partition.ts';
import { walk } from '../partitions/walk.ts';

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

interface Export {
  readonly node: NodeId;
  readonly blocks: ReturnType<typeof exportGroup>;
  revision: Version;
}

/** An entry of a member's export. */
type Copy = BackupEntry & { readonly node: NodeId };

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
  const partitions = groups.map(({ id }) => Partition.of(core.layout ?? {}, id));
  const verifyNext = async function* (partition: Partition): AsyncIterable<Verification> {
    const attempt = () => {
      // The group may have moved since the last attempt.
      const { members } = (core.layout?.groups ?? groups).find(({ id }) => id === partition.group) as GroupLayout;
      return verifyGroup(core, partition, members, total, settings);
    };
    yield await retryAsync(exportRetries(settings), attempt, settings.signal);
  };
  for await (const sum of walk(partitions, verifyNext)) total = sum;
  return total;
}

/** Returns `before` plus the findings of this group. */
async function verifyGroup(
  core: ClientCore,
  partition: Partition,
  members: readonly NodeId[],
  before: Verification,
  settings: VerifySettings,
): Promise<Verification> {
  const differences = [...before.differences];
  let { keys, differing } = before;
  const exports: Export[] = [];
  const compare = async (signal: AbortSignal): Promise<Verification> => {
    for (const node of members)
      exports.push({ node, blocks: exportGroup(core, partition, { ...settings, signal }, node), revision: 0 });
    const merge = new Merge(exports.map(sourceOf), ({ key }) => bytesToMapKey(key));
    while (await merge.fill()) {
      const copies = merge.takeTied();
      const found = exports.map(({ node, revision }) => ({
        entry: copies.find((copy) => copy.node === node),
        revision,
      }));
      keys += 1;
      if (keys % 1000 === 0) settings.onProgress(keys);
      if (found.some((one, place) => found.slice(place + 1).some((other) => differ(one, other)))) {
        differing += 1;
        const { key } = copies[0] as Copy;
        const versions = new Map(members.map((node, place) => [node, found[place]?.entry?.version ?? 0]));
        if (differing <= DIFFERENCES_MAX) differences.push({ group: partition.group, key, versions });
      }
    }
    return { keys, differences, differing };
  };
  try {
    // When one member fails, the exports of the others end without waiting for their next page.
    return await withScope(settings.signal, compare);
  } finally {
    for (const { blocks } of exports) await blocks.return();
  }
}

function sourceOf(member: Export): Source<Copy> {
  const { node, blocks } = member;
  return async () => {
    const { value: block } = await blocks.next().catch((error: unknown) => {
      if (!(error instanceof KvorumError) || error.code === 'cancelled') throw error;
      throw new KvorumError(error.code, `cannot verify ${nodeName(node)}: ${error.message}`, { cause: error });
    });
    member.revision = block?.revision ?? member.revision;
    if (block?.type !== 'entries') return [];
    return [{ items: block.entries.map((entry) => ({ ...entry, node })), rest: sourceOf(member) }];
  };
}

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
