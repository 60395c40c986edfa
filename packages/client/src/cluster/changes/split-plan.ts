/** Describes what a split costs. The member that gets the change refuses one that must not start. Stateless. */
import type { Layout } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { plannedCountsOf, splitBytes, supports } from '@kvorum/common/internal';
import type { SplitPlan } from '../cluster.ts';
import type { NodeClients } from '../status/survey-clients.ts';
import { surveyClients } from '../status/survey-clients.ts';
import type { ClusterContext, Survey } from '../status/survey.ts';

/** A node of the previous release could not decode the change. */
export function requireSplits(layout: Layout): void {
  if (supports(layout, 'splits')) return;
  throw new KvorumError(
    'unsupported-version',
    'a split needs cluster version 8; upgrade every node, and run "kvorum cluster finalize" first',
  );
}

/** Returns the plan of the split that `after` prepares, if any. */
export async function planSplit(
  context: ClusterContext,
  before: Survey,
  after: Layout,
): Promise<SplitPlan | undefined> {
  const to = plannedCountsOf(after)?.at(-1);
  if (to === undefined) return undefined;
  const needs = [...before.statuses].flatMap(([node, { splitNeeds }]) => (splitNeeds ? { node, ...splitNeeds } : []));
  const from = after.groups.length - 1;
  const disks = needs.map((own) => ({
    node: own.node,
    neededBytes: splitBytes(own, to / from),
    spareBytes: own.spareBytes,
  }));
  const durationsMs = needs.map((own) => (own.durationMs * splitBytes(own, to / from)) / Math.max(1, own.bytes));
  const lists = await listClients(context);
  const clients = lists.flatMap(({ node, groups }) =>
    groups.flatMap(({ address, token, name, outdatedConnections: connections }) =>
      connections === undefined ? [] : { node, address, token, name, connections },
    ),
  );
  return {
    from,
    to,
    disks,
    durationMs: Math.ceil(Math.max(0, ...durationsMs)),
    refusedConnections: lists.reduce((sum, { outdatedConnections = 0 }) => sum + outdatedConnections, 0),
    refusedClients: clients,
  };
}

/** The nodes of an in-process cluster keep no such lists. */
async function listClients(context: ClusterContext): Promise<NodeClients[]> {
  try {
    return await surveyClients(context, {});
  } catch (error) {
    if (error instanceof KvorumError && error.code === 'unsupported') return [];
    throw error;
  }
}
