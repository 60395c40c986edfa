/**
 * Implements `cluster.canStop`: surveys the nodes until stop-blockers.ts finds nothing, or the followers have had
 * enough time to catch up. Stateless.
 *
 * Invariant: a positive verdict rests on a survey that waited for no silent node and showed no newer layout. Any other
 * survey holds answers that may be as old as a timeout.
 */
import type { NodeId } from '@kvorum/common';
import { formatAddress, isSameAddress, nodeName, parseAddress } from '@kvorum/common';
import { canonicalHost, Topology } from '@kvorum/common/internal';
import { delay } from '../../adapters/system-clock.ts';
import { badRequest } from '../../calls/options/arguments.ts';
import { parseSeed } from '../../calls/options/seeds.ts';
import type { StopBlocker, StopVerdict } from '../cluster.ts';
import { stopBlockers } from './stop-blockers.ts';
import type { ClusterContext, Survey } from '../status/survey.ts';
import { statusesOf } from '../status/node-answer.ts';
import { askAndFollow, statusAt, survey } from '../status/survey.ts';

/** Followers get about a second to apply what was decided when the check began. */
const POLLS_MAX = 10;
const POLL_MS = 100;

export async function canStop(context: ClusterContext, node: NodeId | string): Promise<StopVerdict> {
  let latest: Survey = await survey(context, context.timeoutMs);
  const nodes = await resolveNodes(context, latest, String(node));
  let earlier: Survey | undefined;
  let blockers: readonly StopBlocker[] = [
    { groups: latest.layout.groups.map(({ id }) => id), reason: 'the cluster changes too fast to be checked' },
  ];
  for (let poll = 0; poll < POLLS_MAX && blockers.length > 0; poll += 1) {
    if (poll > 1) await delay(POLL_MS);
    const previous = latest;
    latest = await askAgain(context, previous);
    if (latest.statuses.size < previous.statuses.size) earlier = undefined;
    else if (earlier === undefined) earlier = latest;
    else if ([...latest.statuses.values()].every(({ epoch }) => epoch <= previous.layout.epoch))
      blockers = stopBlockers(nodes, earlier.statuses, latest);
  }
  return { canStop: blockers.length === 0, nodes, blockers };
}

/** Asks only the nodes that answered last time, and fetches the layout if one of them has a newer one. */
async function askAgain(context: ClusterContext, { layout, statuses }: Survey): Promise<Survey> {
  const nodes = layout.nodes.filter(({ id }) => statuses.has(id));
  const answers = await askAndFollow(context, layout, nodes, context.timeoutMs);
  return { layout: context.core.layout ?? layout, statuses: statusesOf(answers) };
}

/**
 * Resolves a name, address or host to node ids: none for a spare, and two if a lost node and its successor share the
 * address. Throws for an unknown name, because a typo must never look safe to stop.
 */
async function resolveNodes(context: ClusterContext, { layout, statuses }: Survey, text: string): Promise<NodeId[]> {
  const { nodes, nodeIds } = layout;
  const id = Number(/^n?([1-9]\d{0,8})$/i.exec(text)?.[1]);
  if (id <= (nodeIds?.last ?? 0) || nodes.some((node) => node.id === id)) return [id];
  const address = Number.isNaN(id) ? parseSeed(text)?.address : undefined;
  if (address !== undefined) {
    const listed = nodes.filter((node) => isSameAddress(node.address, address));
    if (listed.length > 0) return listed.map((node) => node.id);
    // The layout may spell the host differently.
    const status = await statusAt(context, address, context.timeoutMs);
    if (status !== undefined) return status.node === 0 ? [] : [status.node];
  }
  const host = canonicalHost(text);
  const onHost = new Topology(nodes).nodesOn(host);
  if (onHost.length > 0 || hasOutsiderOn(host, statuses)) return onHost;
  const members = nodes.map((node) => `${nodeName(node.id)} ${formatAddress(node.address)}`).join(', ');
  throw badRequest(`"${text}" names no node of this cluster; the members are ${members}`);
}

/** Whether a spare or a removed node runs on the host. */
function hasOutsiderOn(host: string, statuses: Survey['statuses']): boolean {
  return [...statuses.values()]
    .flatMap(({ spares = [], removed = [] }) => [...spares, ...removed])
    .flatMap(({ address }) => parseAddress(address) ?? [])
    .some((address) => canonicalHost(address.host) === host);
}
