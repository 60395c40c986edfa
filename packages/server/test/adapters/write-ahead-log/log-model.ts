/** What a log of several groups must hold, as lists; and random writes to one. */
import type { GroupId } from '@kvorum/common';
import type { Noise } from '@kvorum/testing';
import { b, entries, text } from '@kvorum/test-support/core/values';
import type { LogWrite, StoredLog } from '../../../src/core/index.ts';

export const GROUPS: readonly GroupId[] = [1, 2, 3];

interface Group {
  readonly compactedIndex: number;
  readonly entries: readonly string[];
  readonly hardState: string | undefined;
}

export class LogModel {
  readonly groups: ReadonlyMap<GroupId, Group>;

  constructor(groups: ReadonlyMap<GroupId, Group> = new Map()) {
    this.groups = groups;
  }

  with(writes: readonly LogWrite[]): LogModel {
    const groups = new Map(this.groups);
    for (const { group, hardState, compactedIndex, append } of writes) {
      const before = groups.get(group) ?? { compactedIndex: 0, entries: [], hardState: undefined };
      let { entries } = before;
      if (append !== undefined) {
        const added = append.entries.map(({ payload }) => text(payload));
        entries = [...entries.slice(0, append.from - before.compactedIndex), ...added];
      }
      const begin = compactedIndex ?? before.compactedIndex;
      groups.set(group, {
        compactedIndex: begin,
        entries: entries.slice(begin - before.compactedIndex),
        hardState: hardState === undefined ? before.hardState : text(hardState),
      });
    }
    return new LogModel(groups);
  }

  /** Of the entries, as they count against limits. */
  get bytes(): number {
    const all = [...this.groups.values()].flatMap(({ entries }) => entries);
    return all.reduce((sum, each) => sum + each.length + 16, 0);
  }

  /** As text, to compare it with what was read. */
  show(group: GroupId): string {
    const found = this.groups.get(group);
    return found === undefined ? 'nothing' : `${found.compactedIndex}: ${found.entries.join(' ')} (${found.hardState})`;
  }
}

export function showStored(log: StoredLog | undefined): string {
  if (log === undefined) return 'nothing';
  const entries = log.entries.map(({ payload }) => text(payload)).join(' ');
  return `${log.compactedIndex}: ${entries} (${log.hardState && text(log.hardState)})`;
}

/** The first group writes most, the others now and then; seldom more than a segment has room for. */
export function someWrites(noise: Noise, model: LogModel, name: string, segmentBytes: number): LogWrite[] {
  const groups = GROUPS.filter((group) => noise.below(group === 1 ? 1 : 12) === 0);
  return groups.map((group) => {
    const { compactedIndex, entries: list } = model.groups.get(group) ?? { compactedIndex: 0, entries: [] };
    const end = compactedIndex + list.length;
    const from = noise.below(6) === 0 ? compactedIndex + noise.below(list.length + 1) : end;
    const names = Array.from({ length: noise.below(5) }, (_, place) => `${name}.${place}`);
    if (noise.below(100) === 0) names.push(`${name}.${'x'.repeat(segmentBytes)}`);
    const length = from + names.length;
    const compacts = length - compactedIndex > 12 || noise.below(20) === 0;
    return {
      group,
      hardState: noise.below(3) === 0 ? b(`h${name}`) : undefined,
      compactedIndex: compacts ? compactedIndex + noise.below(length - compactedIndex + 1) : undefined,
      append:
        noise.below(8) === 0 && !compacts
          ? undefined
          : { from, entries: names.length === 0 ? [] : entries(names.join(' ')) },
    };
  });
}
