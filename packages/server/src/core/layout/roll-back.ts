/**
 * Stops the change in progress. Stateless.
 *
 * Invariant: completed moves stay, and so do `lost` marks.
 */
import type { Layout } from '@kvorum/common';
import { EPOCH_MAX } from '@kvorum/common';
import { newcomersOf } from '@kvorum/common/internal';
import { cancelMove, without } from './moves.ts';
import { markNodes, nextEpoch, nodeIdsOf } from './roster.ts';
import { hasCommittedSplit } from './split.ts';

/** Keeps any text within the 1,024 bytes that a layout has for it. */
const FAILURE_LENGTH_MAX = 340;

/**
 * The next layout, without the goal and with `failure` set. Returns undefined if no change is in progress, or if a
 * split has committed.
 */
export function cancelChange(layout: Layout, failure: string): Layout | undefined {
  if (layout.goal === undefined || hasCommittedSplit(layout) || layout.epoch >= EPOCH_MAX) return undefined;
  const unmarked = markNodes(layout, undefined, ({ leaving }) => leaving !== 'lost');
  return nextEpoch(layout, {
    ...without(unmarked, 'goal'),
    groups: layout.groups.map(cancelMove),
    failure: failure.slice(0, FAILURE_LENGTH_MAX),
  });
}

/**
 * Cancels a change that cannot succeed. Added nodes that still wait for their first replica are removed when their
 * moves have ended.
 */
export function rollBack(layout: Layout, reason: string): Layout | undefined {
  const cancelled = cancelChange(layout, reason);
  if (cancelled === undefined) return undefined;
  const { founders } = nodeIdsOf(layout);
  const newcomers = new Set(layout.groups.flatMap(newcomersOf));
  const members = new Set(layout.groups.flatMap((group) => group.members));
  return markNodes(
    cancelled,
    'drained',
    ({ id, leaving }) => leaving === undefined && id > founders && newcomers.has(id) && !members.has(id),
  );
}
