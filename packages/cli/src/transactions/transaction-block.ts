/**
 * The commands of a session between `txn` and `commit` or `discard`.
 *
 * State: the open block, if any, and whether it has failed.
 * Invariant: a script continues after an error, so a block with any error, also in its `txn` line, stays open and applies
 * nothing. Otherwise its remaining steps would be committed without the failed one, or run one by one.
 */
import type { Client } from '@kvorum/client';
import { findCommand } from '../command-table.ts';
import type { ParsedCommand } from '../parse-command.ts';
import { parseCommand } from '../parse-command.ts';
import type { Report } from '../report.ts';
import type { ValueSource } from '../value-source.ts';
import type { Word } from '../words.ts';
import { UsageError } from '../words.ts';
import { ONE_SHOT_EXAMPLE } from './transaction-commands.ts';
import { stepNames, Transaction } from './transaction.ts';

type Txn = Extract<ParsedCommand, { readonly name: 'txn' }>;

/** A transaction that is ready to be sent. */
export interface Commit extends Pick<ParsedCommand, 'json' | 'timeoutMs'> {
  readonly name: 'commit';
  readonly transaction: Transaction;
}

type Block = { readonly txn: Txn; readonly transaction: Transaction } | 'failed';

export class TransactionBlock {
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

  /** For the prompt; undefined outside a block. */
  get label(): string | undefined {
    const block = this.#block;
    return block && `txn(${block === 'failed' ? 'failed' : block.transaction.stepCount})`;
  }

  /** Returns the transaction of the one-shot form; the other form opens a block. */
  async begin(txn: Txn): Promise<Commit | undefined> {
    if (this.isOpen) throw new UsageError('a transaction is already open; "commit" or "discard" ends it');
    if (txn.steps === undefined) {
      // The constructor throws for an invalid guard.
      this.#block = 'failed';
      this.#block = { txn, transaction: new Transaction(this.#client, this.#values, txn) };
      return undefined;
    }
    const transaction = new Transaction(this.#client, this.#values, txn);
    for (const step of txn.steps.map(parseCommand)) await transaction.add(step);
    return { name: 'commit', json: txn.json, timeoutMs: txn.timeoutMs, transaction };
  }

  async add(step: ParsedCommand): Promise<void> {
    const block = this.#opened(step.name);
    if (block !== 'failed') await block.transaction.add(step);
  }

  /** The flags of `txn` apply, unless `commit` has its own. */
  commit({ json, timeoutMs }: ParsedCommand): Commit {
    const block = this.#close('commit');
    if (block === 'failed') throw new UsageError('the transaction had an error, so nothing was applied');
    const { txn, transaction } = block;
    return { name: 'commit', json: json || txn.json, timeoutMs: timeoutMs ?? txn.timeoutMs, transaction };
  }

  discard(): Report {
    this.#close('discard');
    return { type: 'report', json: { command: 'discard' }, notices: ['discarded; nothing was applied'] };
  }

  /** Call after every error. */
  fail(): void {
    if (this.isOpen) this.#block = 'failed';
  }

  /** Follows the `txn`, `commit` and `discard` of a line that is not run. Returns whether a block ended in it. */
  skip(line: readonly (readonly Word[])[]): boolean {
    let hasEnded = false;
    for (const [first, ...rest] of line) {
      const name = nameOf(first?.text);
      const hasSteps = rest.some(({ text }) => stepNames.includes(nameOf(text.trim().split(/\s/)[0])));
      if (name === 'txn' && !hasSteps) this.#block = 'failed';
      if (this.isOpen && (name === 'commit' || name === 'discard')) {
        this.#block = undefined;
        hasEnded = true;
      }
    }
    return hasEnded;
  }

  /** At the end of the session: the error to show if a block is still open. */
  end(): UsageError | undefined {
    if (!this.isOpen) return undefined;
    this.#block = undefined;
    return new UsageError(
      `the transaction has no "commit", so nothing was applied; as one command: ${ONE_SHOT_EXAMPLE}`,
    );
  }

  #opened(name: string): Block {
    if (this.#block === undefined) throw new UsageError(`${name} needs an open transaction; "txn" begins one`);
    return this.#block;
  }

  #close(name: string): Block {
    const block = this.#opened(name);
    this.#block = undefined;
    return block;
  }
}

function nameOf(text = ''): string {
  return findCommand(text.toLowerCase())?.name ?? '';
}
