/**
 * The commands of a session between `txn` and `commit` or `discard`.
 *
 * State: the open block, if any, and whether it has failed.
 * Invariant: the prompt continues after an error, and a script may. So a block with any error, also in its `txn` line,
 * stays open and applies nothing. Otherwise its remaining steps would be committed without the failed one, or run one
 * by one.
 */
import type { Client } from '@kvorum/client';
import { findCommand, parseCommand } from '../command-table.ts';
import type { CommonArguments, CommonFlags, ParsedCommand, SessionTransaction, Txn } from '../command.ts';
import { ONE_SHOT_EXAMPLE } from '../commands/transactions.ts';
import type { ValueSource } from '../input/value-source.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';
import { stepNames, Transaction } from '../writes/transaction.ts';

type Block = { readonly txn: Txn; readonly transaction: Transaction } | 'failed';

export const FAILED_TRANSACTION = 'the transaction had an error, so nothing was applied';

export class TransactionBlock implements SessionTransaction {
  readonly #client: Client;
  readonly #values: ValueSource;
  #block: Block | undefined;

  constructor(client: Client, values: ValueSource) {
    this.#client = client;
    this.#values = values;
  }

  get isOpen(): boolean {
    return this.#block !== undefined;
  }

  /** The block's label in the prompt; undefined outside a block. */
  get label(): string | undefined {
    const block = this.#block;
    if (block === undefined) return undefined;
    return block === 'failed' ? 'txn(failed)' : `txn(${block.transaction.stepCount})`;
  }

  /** Returns the commit of the one-shot form; the other form opens a block. */
  async begin(txn: Txn): Promise<ParsedCommand | undefined> {
    if (this.isOpen) throw new UsageError('a transaction is already open; "commit" or "discard" ends it');
    if (txn.steps === undefined) {
      // The block stays failed if the constructor throws for an invalid guard.
      this.#block = 'failed';
      this.#block = { txn, transaction: new Transaction(this.#client, this.#values, txn.guard) };
      return undefined;
    }
    const transaction = new Transaction(this.#client, this.#values, txn.guard);
    for (const step of txn.steps.map(parseCommand)) await transaction.add(step);
    return commitOf(transaction, txn);
  }

  async add(step: ParsedCommand): Promise<void> {
    if (this.#block !== 'failed') await this.#block?.transaction.add(step);
  }

  /** The flags of `txn` apply, unless `commit` has its own. */
  commit({ json, timeoutMs }: CommonFlags): ParsedCommand {
    const block = this.close('commit');
    if (block === 'failed') throw new UsageError(FAILED_TRANSACTION);
    const { txn, transaction } = block;
    return commitOf(transaction, { given: txn.given, json: json || txn.json, timeoutMs: timeoutMs ?? txn.timeoutMs });
  }

  /** `name` is the command that ends the block. */
  close(name: string): Block {
    const block = this.#block;
    if (block === undefined) throw new UsageError(`${name} needs an open transaction; "txn" begins one`);
    this.#block = undefined;
    return block;
  }

  /** Marks an open block as failed. The session calls this after every error. */
  fail(): void {
    if (this.isOpen) this.#block = 'failed';
  }

  /** Follows the `txn`, `commit` and `discard` of a line that is not run. Returns whether a block ended in it. */
  skip(line: readonly (readonly Word[])[]): boolean {
    let hasEnded = false;
    for (const [first, ...rest] of line) {
      const name = nameOf(first?.text);
      const hasSteps = rest.some(beginsWithStep);
      if (name === 'txn' && !hasSteps) this.#block = 'failed';
      if (this.isOpen && (name === 'commit' || name === 'discard')) {
        this.#block = undefined;
        hasEnded = true;
      }
    }
    return hasEnded;
  }

  /** Drops a block that is still open when the session ends, and returns the error to show for it. */
  end(): UsageError | undefined {
    if (!this.isOpen) return undefined;
    if (this.close('end') === 'failed') return new UsageError(FAILED_TRANSACTION);
    return new UsageError(
      `the transaction has no "commit", so nothing was applied; as one command: ${ONE_SHOT_EXAMPLE}`,
    );
  }
}

/** The request that sends a transaction. */
function commitOf(transaction: Transaction, { given, json, timeoutMs }: CommonArguments): ParsedCommand {
  return { name: 'commit', given, json, timeoutMs, run: (context) => transaction.commit(given, context) };
}

function beginsWithStep({ text }: Word): boolean {
  const [firstWord] = text.trim().split(/\s/);
  return stepNames.includes(nameOf(firstWord));
}

function nameOf(text = ''): string {
  return findCommand(text.toLowerCase())?.name ?? '';
}
