/**
 * Asks the members what a split or a recovery must know and the layout does not say. Stateless. A status is outside
 * input.
 */
import type { NodeId, NodeLayout } from '@kvorum/common';
import { PARTITIONS_MAX } from '@kvorum/common';
import type { Counts, GroupStatus, NodeStatus, Unchecked } from '@kvorum/common/internal';
import { countsProblem, fieldsOf, statusFieldsOf } from '@kvorum/common/internal';
import type { SplitFacts } from '../../layout/split.ts';
import type { NodeCaller } from '../peers/node-caller.ts';

/** Asks the nodes in parallel. `done` gets the facts of those that have answered. */
export function askForSplitFacts(
  caller: NodeCaller,
  nodes: readonly NodeLayout[],
  done: (facts: readonly SplitFacts[]) => void,
): void {
  if (nodes.length === 0) return done([]);
  const facts: SplitFacts[] = [];
  let missing = nodes.length;
  for (const { id, address, instance } of nodes) {
    caller.call(address, { type: 'status' }, (result) => {
      const status = statusFieldsOf(result.type === 'status' ? result.json : '{}');
      if (status.instance === instance) facts.push(splitFactsIn(id, status));
      missing -= 1;
      if (missing === 0) done(facts);
    });
  }
}

export function splitFactsIn(node: NodeId, { splitNeeds, groups, loggedCounts }: Unchecked<NodeStatus>): SplitFacts {
  const { bytes, commonBytes, spareBytes } = fieldsOf<NodeStatus['splitNeeds']>(splitNeeds);
  return {
    node,
    bytes: typeof bytes === 'number' ? bytes : 0,
    commonBytes: typeof commonBytes === 'number' ? commonBytes : 0,
    spareBytes: typeof spareBytes === 'number' ? spareBytes : Infinity,
    isRestoring: Array.isArray(groups) && groups.some((group) => fieldsOf<GroupStatus>(group).restore !== undefined),
    loggedCounts: areCounts(loggedCounts) ? loggedCounts : [],
  };
}

function areCounts(value: unknown): value is Counts {
  const isCount = (each: unknown): boolean => typeof each === 'number' && each <= PARTITIONS_MAX;
  return Array.isArray(value) && value.every(isCount) && countsProblem(value as Counts) === undefined;
}
