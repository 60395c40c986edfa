/**
 * Which attachments a token with prefixes may use: those whose owner is under one of its prefixes. The owner record
 * names the owner, and a RENAME rewrites that record. While the pages are retained, the retention record names it. Both
 * records are in the group of the attachments. Attachments without either record are new. Stateless.
 *
 * This file checks commands when they are applied, so that no rename can come between the check and the write.
 * node/access/page-reads.ts checks reads.
 */
import type { Command, CommandBlock, GetBlock, Problem, Query, Records } from '@kvorum/common';
import { CommandCursor, GetCursor, unwrapped } from '@kvorum/common';
import { attachmentIdOf, scopeOf } from '@kvorum/common/internal';
import { hasKey } from '../token-prefixes.ts';
import { Attachments, FIRST_HIDDEN_BYTE } from './attachments.ts';

export const FOREIGN_PAGES: Problem = {
  code: 'forbidden',
  message:
    'the pages belong to a Redis key outside the key prefixes of the token, perhaps after a RENAME; use a token that covers the present name',
};

/** Returns the attachments that the operation names, or whose owner records it names. */
export function attachmentsIn(operation: Command | Query | GetBlock): Attachments[] {
  const ids = keysOf(operation).map(attachmentIdOf);
  return Array.from(new Set(ids.filter((id) => id !== undefined)), (id) => new Attachments(id));
}

export function namesAttachments(commands: CommandBlock): boolean {
  if (!commands.bytes.includes(FIRST_HIDDEN_BYTE)) return false;
  for (const cursor = new CommandCursor(commands); cursor.next();)
    if (attachmentsIn(unwrapped(cursor.decode())).length > 0) return true;
  return false;
}

export function mayUsePages(prefixes: readonly Uint8Array[], keys: Pick<Records, 'get'>, command: Command): boolean {
  return attachmentsIn(command).every((pages) => {
    const owner = keys.get(pages.ownerRecord)?.value ?? pages.formerOwnerIn(keys.get(pages.retentionRecord));
    return coversOwner(prefixes, owner);
  });
}

export function coversOwner(prefixes: readonly Uint8Array[], owner: Uint8Array | undefined): boolean {
  return owner === undefined || hasKey(prefixes, owner, 0, owner.length);
}

/** A range stands for its start, because a token with prefixes can send no range that spans two ids. */
function keysOf(operation: Command | Query | GetBlock): readonly Uint8Array[] {
  if (operation.type === 'gets') return keysOfGets(operation);
  if ('operations' in operation) return [...operation.checks, ...operation.operations].map(({ key }) => key);
  const scope = scopeOf(operation);
  if (scope === 'group') return [];
  return 'start' in scope ? [scope.start] : scope;
}

function keysOfGets(gets: GetBlock): Uint8Array[] {
  const keys: Uint8Array[] = [];
  if (!gets.bytes.includes(FIRST_HIDDEN_BYTE)) return keys;
  for (const get = new GetCursor(gets); get.next();) keys.push(gets.bytes.subarray(get.keyStart, get.keyEnd));
  return keys;
}
