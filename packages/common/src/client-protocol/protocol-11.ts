/**
 * The dialect of client protocol 11, spoken by release 0.2.0. It knows the layout formats up to 3, and cannot back up or restore tokens,
 * list locks or set an initial TTL. Labelled claims and `lease-break` need no check: a client sends them only after it has seen cluster
 * version 3.
 */
import type { CommandBlock } from '../key-value/command-block.ts';
import { CommandCursor } from '../key-value/command-block.ts';
import { hasInitialTtl, operationTypes } from '../key-value/operations.ts';
import type { ReplyBody, RequestBody } from './client-protocol.ts';

export const protocol11 = {
  needsEveryProgressReport: true,

  supports: (body: RequestBody): boolean => {
    if (body.type === 'group' && body.request.type === 'execute') return !hasInitialTtlIn(body.request.commands);
    if (body.type === 'group') return !('query' in body.request) || body.request.query.type !== 'lock-list';
    return body.type !== 'access' || !['backup', 'restore'].includes(body.request.type);
  },

  upgradeRequest: (request: RequestBody): RequestBody =>
    request.type === 'check-in' ? { ...request, clusterVersionMax: 2 } : request,

  downgradeReply: (reply: ReplyBody): ReplyBody =>
    reply.type === 'layout' && reply.layout?.removed
      ? { ...reply, layout: { ...reply.layout, removed: undefined } }
      : reply,
};

function hasInitialTtlIn(commands: CommandBlock): boolean {
  for (const command = new CommandCursor(commands); command.next();)
    if (!operationTypes.has(command.type) && hasInitialTtl(command.decode())) return true;
  return false;
}
