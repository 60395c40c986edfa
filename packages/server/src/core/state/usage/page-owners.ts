/**
 * Checks that a transaction leaves no attachment without an owner record, by rules 2 and 3 of access/owned-pages.ts.
 *
 * State: what the transaction's commands have written and checked so far.
 */
import type { Command, Problem } from '@kvorum/common';
import { bytesToMapKey, equalBytes } from '@kvorum/common';
import { attachmentIdOf, hiddenKinds, isHidden, isOfKind, keyOfId } from '@kvorum/common/internal';
import { writesOf } from './growth.ts';

export const NO_OWNER: Problem = {
  code: 'forbidden',
  message:
    'the pages of a collection need an owner under the prefixes of the token; write them through the Redis port, or with "kvorum client import"',
};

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
