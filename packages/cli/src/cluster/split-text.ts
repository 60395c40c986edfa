/**
 * The plan of a split, as text for people. Pure functions.
 */
import type { NodePlan, SplitPlan } from '@kvorum/client';
import { nodeName } from '@kvorum/common';
import { nodeNames, pluralize, showSize } from '@kvorum/common/internal';
import { alignColumns } from '../text/table.ts';

export function splitPlanLines(split: SplitPlan, nodes: readonly NodePlan[]): string[] {
  const rows = nodes.map(({ id, address, down }) => {
    const { neededBytes, spareBytes } = split.disks.find(({ node }) => node === id) ?? {};
    return [down ? `${nodeName(id)} (down)` : nodeName(id), address, sizeOf(neededBytes), sizeOf(spareBytes)];
  });
  return [
    `Plan: split ${pluralize(split.from, 'partition')} into ${split.to}`,
    '',
    ...alignColumns([['NODE', 'ADDRESS', 'DISK NEEDED', 'DISK TO SPARE'], ...rows]),
    '',
    `Each node copies its data while the cluster serves, which takes ${roughly(split.durationMs)}. Until then, "kvorum cluster cancel"`,
    'stops the split. Writes then pause briefly, and the new partitions are spread over the nodes.',
    '',
    'Warning: partitions never merge. More transactions will span partitions, which makes them slower.',
    ...(split.from === 1 ? ['Watches and versions will no longer have one order across all keys.'] : []),
    '',
    ...downLines(nodes),
  ];
}

function downLines(nodes: readonly NodePlan[]): string[] {
  const down = nodes.filter((node) => node.down).map(({ id }) => id);
  if (down.length === 0) return [];
  return [
    `Warning: the disk space of a node that is down is not checked (${nodeNames(down)}). Such a node makes its copy when it returns,`,
    'and needs as much free space as it has data. Run "kvorum cluster rebalance" then, to give it its share of the new partitions.',
    '',
  ];
}

function sizeOf(bytes: number | undefined): string {
  return bytes === undefined ? '-' : showSize(bytes);
}

function roughly(durationMs: number): string {
  const seconds = Math.max(1, Math.ceil(durationMs / 1000));
  return seconds < 120 ? `about ${seconds} s` : `about ${Math.round(seconds / 60)} min`;
}
