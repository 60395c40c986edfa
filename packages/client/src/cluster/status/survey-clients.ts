/**
 * Asks the members for their client connections, or to close some. It needs no quorum. Stateless.
 */
import type { NodeLayout } from '@kvorum/common';
import { formatAddress, KvorumError, nodeName } from '@kvorum/common';
import type { ClientFilter, ClientList } from '@kvorum/common/internal';
import { badRequest } from '../../calls/options/arguments.ts';
import { allWrites } from '../../calls/boundary/after-write.ts';
import type { ClusterContext } from './survey.ts';
import { ask, survey } from './survey.ts';

/** @internal */
export interface ClientsRequest {
  /** The node to ask, as a name such as "n3" or an address. Default: every member. */
  readonly node?: string | undefined;
  readonly filter?: ClientFilter;
  readonly disconnect?: boolean;
}

/** @internal */
export interface NodeClients extends ClientList {
  readonly node: string;
  readonly address: string;
  /** How the node answered. The list is empty unless the state is `ok`. */
  readonly state: 'ok' | 'no-answer';
}

/** How long to wait for a node that its peers suspect. */
const SUSPECTED_MS = 300;

export async function surveyClients(context: ClusterContext, request: ClientsRequest): Promise<NodeClients[]> {
  const { filter = {}, disconnect = false } = request;
  const { layout, statuses } = await survey(context, SUSPECTED_MS);
  const askNode = async ({ id, address }: NodeLayout): Promise<NodeClients> => {
    const empty = { node: nodeName(id), address: formatAddress(address), groups: [], connections: 0 };
    const body = { type: 'clients', filter, disconnect } as const;
    const reply = statuses.has(id) ? await ask(context, address, body, context.timeoutMs) : undefined;
    if (reply === undefined || reply instanceof KvorumError) return { ...empty, state: 'no-answer' };
    if (reply.type === 'clients') return { ...empty, state: 'ok', ...(JSON.parse(reply.json) as ClientList) };
    if (reply.type !== 'refused') return { ...empty, state: 'no-answer' };
    throw new KvorumError(reply.code, `${empty.node}: ${reply.message}`);
  };
  const answers = selectMembers(layout.nodes, request.node).map(askNode);
  return disconnect ? allWrites('nodes', answers) : Promise.all(answers);
}

export function selectMembers(members: readonly NodeLayout[], wanted: string | undefined): readonly NodeLayout[] {
  if (wanted === undefined) return members;
  const namesOf = ({ id, address }: NodeLayout): string[] => [nodeName(id), formatAddress(address)];
  const nodes = members.filter((node) => namesOf(node).includes(wanted) || wanted === String(node.id));
  if (nodes.length > 0) return nodes;
  throw badRequest(
    `"${wanted}" is not a member; the members are ${members.map((node) => namesOf(node).join(' ')).join(', ')}`,
  );
}
