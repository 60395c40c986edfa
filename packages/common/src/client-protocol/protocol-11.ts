/**
 * The dialect of client protocol 11, spoken by release 0.2. It knows the layout formats up to 3 and the operations of
 * cluster version 2, has no cluster snapshots, and cannot back up or restore tokens.
 */
import { CommandCursor } from '../key-value/command-block.ts';
import type { Command } from '../key-value/commands.ts';
import type { Feature } from '../key-value/definitions.ts';
import { definitionOf, operationTypes } from '../key-value/operations.ts';
import type { Query } from '../key-value/queries.ts';
import type { GroupRequest, ReplyBody, RequestBody } from './client-protocol.ts';
import { protocol12 } from './protocol-12.ts';

export const protocol11 = {
  needsEveryProgressReport: true,

  supports: (body: RequestBody): boolean => {
    if (body.type === 'group') return featureAfterProtocol11(body.request) === undefined;
    if (body.type === 'snapshot' || body.type === 'clients' || body.type === 'scrub') return false;
    return body.type !== 'access' || !['backup', 'restore'].includes(body.request.type);
  },

  upgradeRequest: (request: RequestBody): RequestBody =>
    request.type === 'check-in' ? { ...request, clusterVersionMax: 2 } : request,

  downgradeReply: (reply: ReplyBody): ReplyBody =>
    reply.type === 'layout' && reply.layout?.removed
      ? { ...reply, layout: { ...reply.layout, removed: undefined, quotas: undefined, singleLeader: undefined } }
      : protocol12.downgradeReply(reply),
};

/**
 * Returns the first feature of the request that needs a later protocol. A client never sends a feature with
 * `isNegotiated` to an older node.
 */
export function featureAfterProtocol11(request: GroupRequest): Feature | undefined {
  if (request.type === 'execute') {
    for (const command = new CommandCursor(request.commands); command.next();) {
      const feature = operationTypes.has(command.type) ? undefined : newerFeature(command.decode());
      if (feature !== undefined) return feature;
    }
  }
  return 'query' in request && request.query.type !== 'gets' ? newerFeature(request.query) : undefined;
}

/** The newest cluster version that a node of this protocol knows. */
const LAST_CLUSTER_VERSION = 2;

function newerFeature(operation: Command | Query): Feature | undefined {
  const definition = definitionOf(operation.type);
  return [definition.newerOption?.(operation) ?? definition, definition].find(
    ({ clusterVersion, isNegotiated }) => clusterVersion > LAST_CLUSTER_VERSION && isNegotiated !== true,
  );
}
