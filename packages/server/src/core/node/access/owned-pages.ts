/**
 * Keeps a token with prefixes from storing attachments that no quota counts and no gateway frees. Stateless.
 *
 * 1. It writes an owner record only to name a key under its prefixes, and never removes one or lets it expire.
 * 2. It writes an attachment only in a transaction that writes the owner record, or checks that the head exists.
 * 3. For the head itself, a check that the owner record exists also suffices.
 *
 * A gateway frees the head first and the record last, so every such attachment has an owner record.
 */
import type { Command, CommandBlock, TransactionOperation } from '@kvorum/common';
import { CommandCursor, equalBytes, unwrapped } from '@kvorum/common';
import { attachmentIdOf, hiddenKinds, isHidden, isOfKind, keyOfId, nameStartOf } from '@kvorum/common/internal';
import { refusal } from '../../messages/replies.ts';
import { NO_OWNER, PageOwners } from '../../state/usage/page-owners.ts';
import { hasKey } from '../../state/token-prefixes.ts';

export const UNOWNED = refusal(NO_OWNER.code, NO_OWNER.message);

const FIRST_HIDDEN_BYTE = hiddenKinds.owner.charCodeAt(0);

export function keepsPagesOwned(prefixes: readonly Uint8Array[], commands: CommandBlock): boolean {
  if (!commands.bytes.includes(FIRST_HIDDEN_BYTE)) return true;
  for (const cursor = new CommandCursor(commands); cursor.next();) {
    const isPlain = cursor.type === 'put' && !isHidden(cursor.bytes, cursor.keyStart, cursor.keyEnd);
    if (!isPlain && !isOwned(prefixes, unwrapped(cursor.decode()) as Command)) return false;
  }
  return true;
}

function isOwned(prefixes: readonly Uint8Array[], command: Command): boolean {
  const operations = 'operations' in command ? command.operations : [command];
  const records = operations.filter(({ type, key }) => type !== 'get' && isOfKind(key, 'owner'));
  if (!records.every((step) => namesOwner(prefixes, step))) return false;
  // The coordinator of a large transaction checks its parts together.
  return command.type === 'part' || new PageOwners().add(command).areKnown;
}

/**
 * Whether the step names a valid owner (rule 1). An id without its braces would spread the attachments over groups that
 * lack the record.
 */
function namesOwner(prefixes: readonly Uint8Array[], step: Command | TransactionOperation): boolean {
  const owner = step.type === 'put' ? step.value : 'next' in step ? step.next : undefined;
  if (owner === undefined || ('expiry' in step && step.expiry.type !== 'none')) return false;
  const id = attachmentIdOf(step.key) ?? '';
  if (!/^\{[^}]+\}$/.test(id) || !equalBytes(step.key, keyOfId('owner', id))) return false;
  return nameStartOf(owner) !== undefined && hasKey(prefixes, owner, 0, owner.length);
}
