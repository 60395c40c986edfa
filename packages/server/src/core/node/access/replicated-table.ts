/**
 * The token table as the metadata group holds it: one key, changed by compare-and-swap. Stateless.
 */
import type { GroupRequest, Query, Version } from '@kvorum/common';
import { decodeCommands, encodeCommands, encodeUtf8, equalBytes, METADATA_GROUP } from '@kvorum/common';
import type { AppliedState } from '../../replication/replication-protocol.ts';
import type { TokenTable } from './token-table.ts';
import { decodeTable, encodeTable } from './token-table.ts';

const key = encodeUtf8('tokens');
const query: Query = { type: 'get', key };

/** A linearizable read of the table. */
export const tableRead: GroupRequest = { type: 'read', group: METADATA_GROUP, query };

/** A linearizable read of the group's revision. While that stays the same, so does the table. */
export const revisionRead: GroupRequest = { type: 'revision', group: METADATA_GROUP, atLeast: 0 };

/** Stores the table if its key still has this version. */
export function tableChange(next: TokenTable, expectedVersion: Version): GroupRequest {
  const command = { type: 'cas-version', key, expectedVersion, next: encodeTable(next) } as const;
  const commands = encodeCommands([{ sequence: 0, command }]);
  return { type: 'execute', group: METADATA_GROUP, session: 0, floor: 0, after: 0, commands };
}

/** The table in a replica's applied state, if there is one. */
export function appliedTable(state: Pick<AppliedState, 'query'>): TokenTable | undefined {
  const answer = state.query(query);
  return answer.type === 'value' ? answer.found && decodeTable(answer.found.value) : undefined;
}

/** Whether the request is one of the three above. */
export function isTableRequest(request: GroupRequest): boolean {
  if (request.group !== METADATA_GROUP) return false;
  if (request.type === 'revision') return request.atLeast === 0;
  if (request.type === 'read') return request.query.type === 'get' && equalBytes(request.query.key, key);
  if (request.type !== 'execute' || request.session !== 0 || request.commands.length !== 1) return false;
  const command = decodeCommands(request.commands)[0]?.command;
  return command?.type === 'cas-version' && equalBytes(command.key, key) && decodeTable(command.next) !== undefined;
}
