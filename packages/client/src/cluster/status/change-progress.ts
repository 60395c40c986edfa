/**
 * Derives the progress of a change, and what blocks it, from a survey. Pure functions.
 */
import type { GroupLayout, Layout, Move, NodeId } from '@kvorum/common';
import { METADATA_GROUP, nodeName } from '@kvorum/common';
import { newcomersOf } from '@kvorum/common/internal';
import type { ChangeProgress, MoveProgress } from '../cluster.ts';
import { describeSplit, splitBlocker } from './split-progress.ts';
import { stallBlocker } from './stall-blocker.ts';
import type { Survey } from './node-answer.ts';

/** A cancelled change has no goal, but its moves still have to end. */
export function isChanging({ goal, groups }: Layout): boolean {
  return goal !== undefined || groups.some(({ move }) => move !== undefined);
}

export function describeProgress(survey: Survey): ChangeProgress {
  const { layout } = survey;
  const inProgress = isChanging(layout);
  const moves = layout.groups.flatMap((group) => (group.move ? describeMove(survey, group, group.move) : []));
  const split = describeSplit(survey);
  if (split !== undefined) {
    // Healing may move replicas beside a committed split.
    const blockedBy = anyQuorumBlocker(survey) ?? splitBlocker(survey, split) ?? moveBlocker(moves);
    return { inProgress, moves, split, blockedBy, failure: layout.failure };
  }
  const blockedBy = inProgress ? (changeBlocker(survey, moves) ?? stallBlocker(survey)) : undefined;
  return { inProgress, moves, blockedBy, failure: layout.failure };
}

function describeMove(survey: Survey, group: GroupLayout, { members, state }: Move): MoveProgress {
  const newcomers = state === 'cancelled' ? [] : newcomersOf(group);
  const copied = newcomers.map(
    (node) => survey.statuses.get(node)?.groups.find((each) => each.group === group.id)?.copiedBytes ?? 0,
  );
  // Sealing the old configuration needs every newcomer, and a quorum of the next members.
  const hasQuorum = 2 * members.filter((node) => survey.statuses.has(node)).length > members.length;
  const needed = hasQuorum || state === 'cancelled' ? newcomers : members;
  return {
    group: group.id,
    from: group.members,
    to: members,
    state,
    copiedBytes: copied.reduce((sum, bytes) => sum + bytes, 0),
    blockedBy: quorumBlocker(group, (node) => !survey.statuses.has(node)) ?? targetBlocker(survey, needed),
  };
}

function changeBlocker(survey: Survey, moves: readonly MoveProgress[]): string | undefined {
  const { layout, statuses } = survey;
  if (statuses.size === 0) return 'no node answers';
  const metadata = layout.groups[METADATA_GROUP];
  const withoutQuorum = metadata && quorumBlocker(metadata, (node) => !statuses.has(node));
  if (withoutQuorum !== undefined) return withoutQuorum;
  if (moves.length > 0) return moveBlocker(moves);
  const stuck = layout.nodes.find(
    ({ id, leaving }) => leaving !== undefined && layout.groups.some(({ members }) => members.includes(id)),
  );
  return stuck && `no live node can take the replicas of ${nodeName(stuck.id)}; add a node, or cancel the change`;
}

function moveBlocker(moves: readonly MoveProgress[]): string | undefined {
  const isCopying = moves.some(({ state, blockedBy }) => state !== 'planned' && blockedBy === undefined);
  return isCopying ? undefined : moves.find(({ blockedBy }) => blockedBy !== undefined)?.blockedBy;
}

function anyQuorumBlocker({ layout, statuses }: Survey): string | undefined {
  return layout.groups.flatMap((group) => quorumBlocker(group, (node) => !statuses.has(node)) ?? [])[0];
}

export function quorumBlocker({ id, members }: GroupLayout, isDown: (node: NodeId) => boolean): string | undefined {
  const silent = members.filter(isDown);
  if (2 * silent.length < members.length) return undefined;
  return `group ${id} has no quorum; start its members ${silent.map(nodeName).join(', ')}, or run "kvorum cluster recover" after a permanent loss`;
}

function targetBlocker({ statuses }: Survey, targets: readonly NodeId[]): string | undefined {
  for (const node of targets) {
    const status = statuses.get(node);
    if (status === undefined) return `${nodeName(node)} does not answer; start it, drain it, or cancel the change`;
    if (status.diskStalled || status.diskFull === true) return `the disk of ${nodeName(node)} is full or unresponsive`;
  }
  return undefined;
}
