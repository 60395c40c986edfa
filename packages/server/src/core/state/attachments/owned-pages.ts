/**
 * Keeps a token with prefixes from storing attachments that no quota counts and no gateway frees.
 *
 * 1. It writes an owner record only to name a key under its prefixes, and never removes one or lets it expire.
 * 2. It writes an attachment only in a transaction that writes the owner record, or checks that the head exists.
 * 3. For the head itself, a check that the owner record exists also suffices.
 *
 * A gateway frees the head first and the record last, so every such attachment has an owner record.
 */
import type { Command, CommandBlock, Problem, TransactionOperation } from '@kvorum/common';
import { bytesToMapKey, CommandCursor, equalBytes, unwrapped } from '@kvorum/common';
import { attachmentIdOf, hiddenKinds, isHidden, isOfKind, keyOfId, nameStartOf } from '@kvorum/common/internal';
import { writesOf } from '../key-writes.ts';
import { hasKey } from '../token-prefixes.ts';
import { FIRST_HIDDEN_BYTE } from './attachments.ts';

export const NO_OWNER: Problem = {
  code: 'forbidden',
  message:
    'the pages of a collection need an owner under the prefixes of the token; write them through the Redis port, or with "kvorum client import"',
};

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

/** Checks rules 2 and 3 for one transaction. State: what its commands have written and checked so far. */
export class PageOwners {
  readonly #existing = new Set<string>();
  readonly #writtenRecords = new Set<string>();
  /** For the id of each written attachment, whether only its head is written. */
  readonly #attachments = new Map<string, boolean>();

  get areKnown(): boolean {
    return [...this.#attachments].every(
      ([id, isOnlyHead]) =>
        this.#writtenRecords.has(id) ||
        this.#existing.has(hiddenKinds.attachment + id) ||
        (isOnlyHead && this.#existing.has(hiddenKinds.owner + id)),
    );
  }

  add(command: Command): this {
    for (const check of 'checks' in command ? command.checks : [])
      if (isHidden(check.key) && (check.type === 'exists' || (check.type === 'version' && check.version > 0)))
        this.#existing.add(bytesToMapKey(check.key));
    for (const { key, value } of writesOf(command)) {
      const id = value && attachmentIdOf(key);
      if (id === undefined) continue;
      if (isOfKind(key, 'owner')) this.#writtenRecords.add(id);
      else this.#attachments.set(id, this.#attachments.get(id) !== false && equalBytes(key, keyOfId('attachment', id)));
    }
    return this;
  }
}
