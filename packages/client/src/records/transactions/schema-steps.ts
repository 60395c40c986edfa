/**
 * The steps of an `atomic()` that belong to buckets with a schema. A check and a put of one record work like a `cas`.
 *
 * State: the checks of records that must exist, and the values as the caller gave them.
 */
import type { AtomicCommand, TransactionCheck, TransactionOperation } from '@kvorum/common';
import { equalBytes } from '@kvorum/common';
import type { ClientContext } from '../../calls/context.ts';
import type { GuardOptions } from '../../calls/key-value.ts';
import { withGivenValues } from '../../keys/writes/idempotency-key.ts';
import type { BucketFormat } from '../buckets/bucket-format.ts';
import type { Condition } from '../buckets/conditions.ts';
import { matchOf, readRecord, timeLeftOf } from '../buckets/conditions.ts';

interface RecordCheck {
  readonly format: BucketFormat<unknown>;
  readonly key: string;
  /** The check's position in the command. */
  readonly at: number;
  readonly condition: Condition;
}

export class SchemaSteps {
  readonly #checks: RecordCheck[] = [];
  readonly #given = { checks: [] as Uint8Array[], operations: [] as Uint8Array[] };

  noteCheck(format: BucketFormat<unknown>, key: string, at: number, check: TransactionCheck): void {
    if (check.type === 'version' && check.version !== 0)
      this.#checks.push({ format, key, at, condition: check.version });
    if (check.type !== 'value') return;
    this.#checks.push({ format, key, at, condition: check.value });
    this.#given.checks[at] = check.value;
  }

  notePut(at: number, given: Uint8Array): void {
    this.#given.operations[at] = given;
  }

  /** Reads the checked records where that is needed, and passes the completed command to `send`. */
  async send<Result>(
    context: ClientContext,
    command: AtomicCommand,
    callerOptions: GuardOptions,
    send: (command: AtomicCommand, options: GuardOptions) => Promise<Result>,
  ): Promise<Result> {
    const options = withGivenValues(callerOptions, this.#given);
    const needed = this.#checks
      .map((check) => ({ ...check, puts: this.#putsAfter(command, check) }))
      .filter(({ condition, puts }) => condition instanceof Uint8Array || puts.length > 0);
    if (needed.length === 0) return send(command, options);
    const leftMs = timeLeftOf(context, options);
    const checks = [...command.checks];
    const operations = [...command.operations];
    const completions = needed.map(async ({ format, key, at, condition, puts }) => {
      const match = await matchOf(format, key, condition, await readRecord(context, format.fullKey(key), options));
      if (match === undefined) return;
      const check = checks[at];
      if (check?.type === 'value') checks[at] = { ...check, value: match.bytes };
      for (const [position, put] of puts) operations[position] = { ...put, value: await match.keepStripped(put.value) };
    });
    await Promise.all(completions);
    return send({ ...command, checks, operations }, { ...options, timeoutMs: leftMs() });
  }

  /** The bucket's puts that replace a checked record, with their positions. A put after a delete makes a new record. */
  #putsAfter({ checks, operations }: AtomicCommand, { at }: RecordCheck) {
    const { key } = checks[at] as TransactionCheck;
    const puts: [number, Extract<TransactionOperation, { type: 'put' }>][] = [];
    for (const [position, operation] of operations.entries()) {
      if (!equalBytes(operation.key, key)) continue;
      if (operation.type === 'delete') break;
      if (operation.type === 'put' && position in this.#given.operations) puts.push([position, operation]);
    }
    return puts;
  }
}
