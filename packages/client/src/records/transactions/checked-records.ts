/**
 * The records whose version or value an `atomic()` checks. A check and a put of one record work like a `cas`.
 *
 * State: the conditions, the puts that replace records, and the values as the caller gave them.
 */
import type { AtomicCommand, Expiry, TransactionCheck, TransactionOperation } from '@kvorum/common';
import type { ClientContext } from '../../calls/context.ts';
import type { GuardOptions } from '../../calls/key-value.ts';
import { withGivenValues } from '../../keys/writes/idempotency-key.ts';
import type { CheckedPut, Condition } from '../buckets/conditions.ts';
import { GivenValue, timeLeftOf } from '../buckets/conditions.ts';
import { expectingRejection } from './commit-indexed.ts';

interface RecordCheck {
  readonly fullKey: string;
  /** The check's position in the command. */
  readonly at: number;
  readonly condition: Condition;
}

export interface RecordPut {
  /** The put's position in the command. */
  readonly at: number;
  readonly given: Uint8Array;
  /** Returns what the put is if its record is checked. The check may follow the put. */
  asChecked(): { readonly put: CheckedPut; readonly expiry: Expiry };
}

export class CheckedRecords {
  readonly #checks: RecordCheck[] = [];
  readonly #puts = new Map<string, RecordPut[]>();
  /** A put after a delete makes a new record. */
  readonly #deleted = new Set<string>();
  readonly #given = { checks: [] as Uint8Array[], operations: [] as Uint8Array[] };

  noteCheck(fullKey: string, at: number, condition: Condition): void {
    this.#checks.push({ fullKey, at, condition });
    if (condition.expected instanceof GivenValue) this.#given.checks[at] = condition.expected.bytes;
  }

  notePut(fullKey: string, put: RecordPut): void {
    this.#given.operations[put.at] = put.given;
    if (!this.#deleted.has(fullKey)) this.#puts.set(fullKey, [...(this.#puts.get(fullKey) ?? []), put]);
  }

  noteDelete(fullKey: string): void {
    this.#deleted.add(fullKey);
  }

  /** Whether a put at this point would replace a checked record. */
  has(fullKey: string): boolean {
    return !this.#deleted.has(fullKey) && this.#checks.some((check) => check.fullKey === fullKey);
  }

  /** Reads the checked records where that is needed, and passes the completed command to `send`. */
  async send<Result>(
    context: ClientContext,
    command: AtomicCommand,
    callerOptions: GuardOptions,
    send: (command: AtomicCommand, options: GuardOptions) => Promise<Result>,
  ): Promise<Result> {
    let options = withGivenValues(callerOptions, this.#given);
    if (this.#checks.length === 0) return send(command, options);
    const leftMs = timeLeftOf(context, options);
    const checks = [...command.checks];
    const operations = [...command.operations];
    const completions = this.#checks.map(async ({ fullKey, at, condition }) => {
      const steps = (this.#puts.get(fullKey) ?? []).map((step) => ({ position: step.at, ...step.asChecked() }));
      const puts = steps.map(({ put }) => put);
      const finding = await condition.find(context, options, puts);
      const check = checks[at] as TransactionCheck;
      if (finding !== undefined && check.type === 'value') checks[at] = { ...check, value: finding.bytes };
      if (finding?.holds === false) options = expectingRejection(options);
      for (const { position, put, expiry } of steps) {
        const { key } = operations[position] as TransactionOperation;
        operations[position] = { type: 'put', key, value: await put.bytesAfter(finding), expiry };
      }
    });
    await Promise.all(completions);
    return send({ ...command, checks, operations }, { ...options, timeoutMs: leftMs() });
  }
}
