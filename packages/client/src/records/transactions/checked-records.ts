/**
 * The records whose version or value an `atomic()` checks. A check and a put of one record work like a `cas`,
 * whether the check stands in the put's bucket, in another one, or outside any.
 *
 * State: the conditions, the puts that replace records, and the values as the caller gave them. A record's
 * name is its stored key as a map key.
 */
import type { AtomicCommand, Expiry, TransactionCheck, TransactionOperation } from '@kvorum/common';
import { bytesToMapKey } from '@kvorum/common';
import type { ClientContext } from '../../calls/context.ts';
import type { GuardOptions } from '../../calls/key-value.ts';
import { withGivenValues } from '../../keys/writes/idempotency-key.ts';
import type { CheckedPut, Condition } from '../buckets/conditions.ts';
import { GivenValue, timeLeftOf } from '../buckets/conditions.ts';
import { expectingRejection } from './commit-indexed.ts';

interface RecordCheck {
  readonly name: string;
  /** The check's position in the command. */
  readonly at: number;
  readonly check: Extract<TransactionCheck, { type: 'version' | 'value' }>;
  /** Undefined unless the check has a schema. */
  readonly condition: Condition | undefined;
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

  /** Takes the steps so far, none of which belongs to a bucket. */
  constructor(checks: readonly TransactionCheck[], operations: readonly TransactionOperation[]) {
    for (const [at, check] of checks.entries()) this.noteCheck(check, at);
    for (const { type, key } of operations) if (type === 'delete') this.noteDelete(key);
  }

  noteCheck(check: TransactionCheck, at: number, condition?: Condition): void {
    if (check.type === 'value' || (check.type === 'version' && check.version !== 0))
      this.#checks.push({ name: bytesToMapKey(check.key), at, check, condition });
    if (condition?.expected instanceof GivenValue) this.#given.checks[at] = condition.expected.bytes;
  }

  notePut(key: Uint8Array, put: RecordPut): void {
    const name = bytesToMapKey(key);
    this.#given.operations[put.at] = put.given;
    if (!this.#deleted.has(name)) this.#puts.set(name, [...(this.#puts.get(name) ?? []), put]);
  }

  noteDelete(key: Uint8Array): void {
    this.#deleted.add(bytesToMapKey(key));
  }

  /** Whether a put at this point would replace a checked record. */
  has(key: Uint8Array): boolean {
    const name = bytesToMapKey(key);
    return !this.#deleted.has(name) && this.#checks.some((check) => check.name === name);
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
    const completions = this.#checks.map(async ({ name, at, check, condition }) => {
      const steps = (this.#puts.get(name) ?? []).map((step) => ({ position: step.at, ...step.asChecked() }));
      const puts = steps.map(({ put }) => put);
      const last = puts.at(-1);
      const finding =
        check.type === 'version'
          ? await (condition ?? last?.conditionOn(check.version))?.find(context, options, puts)
          : await (condition?.find(context, options, puts) ?? last?.findingIn({ value: check.value, version: 0 }));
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
