/**
 * Validates a caller's change request, and resolves its addresses and node names. Stateless.
 */
import type { Address, ClusterChange, Layout, NodeId } from '@kvorum/common';
import { formatAddress, isSameAddress, nodeName, NODES_MAX } from '@kvorum/common';
import { badArgument, badRequest } from '../../calls/options/arguments.ts';
import { hideTokens } from '../../calls/options/secret.ts';
import { parseSeed } from '../../calls/options/seeds.ts';
import type { ChangeRequest } from '../cluster.ts';
import type { ClusterContext } from '../status/survey.ts';
import { statusAt } from '../status/survey.ts';

export async function resolveChange(
  context: ClusterContext,
  layout: Layout,
  request: ChangeRequest | undefined,
): Promise<ClusterChange> {
  switch (request?.type) {
    case 'add': {
      const addresses = checkList(request.addresses, 'addresses').map(checkAddress);
      return { type: 'add', addresses: [...new Map(addresses.map((each) => [formatAddress(each), each])).values()] };
    }
    case 'drain': {
      const nodes = checkList(request.nodes, 'nodes').map((node) =>
        resolveNode(context, layout, String(node), 'so there is nothing to drain'),
      );
      return { type: 'drain', nodes: [...new Set(await Promise.all(nodes))] };
    }
    case 'replication':
      if (Number.isSafeInteger(request.factor) && request.factor >= 1) return request;
      throw badRequest(`the replication factor must be an odd number from 1, such as 3; got ${request.factor}`);
    case 'partitions':
      if (Number.isSafeInteger(request.count) && request.count >= 1) return request;
      throw badArgument('the count of partitions must be a whole number from 1', request.count);
    case 'leaders':
      return resolveLeaders(context, layout, request);
    case 'rebalance':
    case 'cancel':
      return request;
    default:
      throw badRequest('the type of a change is add, drain, rebalance, replication, partitions, leaders or cancel');
  }
}

async function resolveLeaders(
  context: ClusterContext,
  layout: Layout,
  { mode, node }: { readonly mode: unknown; readonly node?: NodeId | string | undefined },
): Promise<ClusterChange> {
  if (mode !== 'even' && mode !== 'single')
    throw badArgument('the mode of the leaders must be "even" or "single"', mode);
  if (mode === 'even' && node !== undefined)
    throw badRequest('"even" spreads the leaders over all nodes; leave out the node, or choose "single"');
  if (mode === 'even') return { type: 'leaders', singleLeader: undefined };
  if (node === undefined) return { type: 'leaders', singleLeader: {} };
  const preferred = await resolveNode(context, layout, String(node), 'so it cannot lead');
  return { type: 'leaders', singleLeader: { preferred } };
}

function checkList(list: unknown, name: string): unknown[] {
  if (Array.isArray(list) && list.length >= 1 && list.length <= NODES_MAX) return list;
  throw badRequest(`${name} must be an array of 1 to ${NODES_MAX} entries`);
}

function checkAddress(text: unknown): Address {
  const address = parseSeed(String(text))?.address;
  if (address !== undefined) return address;
  throw badRequest(`"${hideTokens(String(text))}" is not HOST:PORT with a port from 1 to 65535`);
}

/**
 * Resolves a node's name or address to its id. A numeric id is forwarded unchecked, because only the cluster can tell a
 * removed node from an unknown one.
 */
async function resolveNode(
  context: ClusterContext,
  layout: Layout,
  text: string,
  consequence: string,
): Promise<NodeId> {
  const id = /^n?([1-9]\d{0,8})$/i.exec(text)?.[1];
  if (id !== undefined) return Number(id);
  const members = layout.nodes.map((node) => `${nodeName(node.id)} ${formatAddress(node.address)}`).join(', ');
  const address = parseSeed(text)?.address;
  if (address === undefined)
    throw badRequest(`"${hideTokens(text)}" is neither a node name nor HOST:PORT; the members are ${members}`);
  // The layout may spell the host differently, or the node may have been removed already.
  const node =
    layout.nodes.find((each) => isSameAddress(each.address, address))?.id ??
    (await statusAt(context, address, context.timeoutMs))?.node;
  if (node === undefined || node === 0)
    throw badRequest(`no member has the address ${text}, ${consequence}; the members are ${members}`);
  // A lost node and its successor may share an address.
  const listed = layout.nodes.find((each) => each.id === node)?.address ?? address;
  const sharing = layout.nodes.filter((each) => isSameAddress(each.address, listed)).map((each) => nodeName(each.id));
  if (sharing.length <= 1) return node;
  throw badRequest(
    `${text} is ambiguous: it is the address of ${sharing.join(' and ')}; name the node instead ("kvorum cluster status" shows which is down)`,
  );
}
