/** The figures from a scan of all records in a group's stored state. */
import type { GroupId } from '@kvorum/common';
import { bytesToMapKey, copyBytes, routingTag } from '@kvorum/common';
import { checkSeal } from '../storage/sealed-record.ts';
import type { AppliedStateStorage } from '../storage/storage-ports.ts';
import { isInstalledRecord, storedApplied } from './group-state.ts';
import { MACHINE_RECORD } from './state-machine.ts';

export interface StateFigures {
  /** The number of log entries that the state reflects. */
  readonly appliedIndex: number;
  /** Whether the state is a replica snapshot that the log has not recorded yet. */
  readonly isInstalled: boolean;
  readonly keys: number;
  /** The size of all keys and values, including sessions. */
  readonly bytes: number;
  /** The routing tags with the most bytes, largest first. Keys with the same tag stay in one partition. */
  readonly largestTags: readonly TagFigures[];
}

export interface TagFigures {
  readonly tag: Uint8Array;
  readonly keys: number;
  readonly bytes: number;
}

const PART_BYTES = 1 << 20;
const LARGEST_TAGS = 10;
/**
 * The number of tags beyond which the smaller half is dropped. A dropped tag was small then, so a large one is rarely
 * missed.
 */
const TAGS_MAX = 100_000;

/** Scans the stored state. Throws CorruptRecord for a corrupt record. */
export function examineState(group: GroupId, storage: AppliedStateStorage): StateFigures {
  const { index } = storedApplied(group, storage);
  const view = storage.snapshot(group);
  let keys = 0;
  let bytes = 0;
  let isInstalled = false;
  let tags = new Map<string, TagFigures>();
  for (let part = view.next(PART_BYTES); part.length > 0; part = view.next(PART_BYTES)) {
    for (const { key, value = new Uint8Array() } of part) {
      checkSeal(value, `a record in the state of group ${group}`);
      bytes += key.length + value.length;
      isInstalled ||= isInstalledRecord({ key, value });
      if (key[0] !== MACHINE_RECORD) continue;
      keys += 1;
      const name = key.subarray(1);
      const tag = routingTag(name);
      if (tag.length === name.length) continue;
      const id = bytesToMapKey(tag);
      const before = tags.get(id) ?? { tag: copyBytes(tag), keys: 0, bytes: 0 };
      tags.set(id, { ...before, keys: before.keys + 1, bytes: before.bytes + key.length + value.length });
      if (tags.size > TAGS_MAX)
        tags = new Map(largest(tags, TAGS_MAX / 2).map((each) => [bytesToMapKey(each.tag), each]));
    }
  }
  view.close();
  return { appliedIndex: index, isInstalled, keys, bytes, largestTags: largest(tags, LARGEST_TAGS) };
}

function largest(tags: ReadonlyMap<string, TagFigures>, count: number): readonly TagFigures[] {
  return [...tags.values()].sort((a, b) => b.bytes - a.bytes).slice(0, count);
}
