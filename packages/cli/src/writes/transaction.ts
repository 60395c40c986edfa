/**
 * The steps of one transaction, collected in the client and sent as one request.
 */
import type { Atomic, AtomicResult, Check, Client, Guard, KeyState } from '@kvorum/client';
import type { Given } from '../arguments/command-arguments.ts';
import type { CommandContext, ParsedCommand } from '../command.ts';
import { idempotencyFlag } from '../arguments/write-flags.ts';
import { writeOnce } from './write-once.ts';
import type { Report } from '../output/report.ts';
import { negativeAnswer } from '../output/report.ts';
import { bytesToJson, showBytes } from '../text/show-bytes.ts';
import type { ValueSource } from '../input/value-source.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';
import { showValue, valueToJson } from '../text/show-value.ts';

export const stepNames: readonly string[] = ['check', 'get', 'put', 'cas', 'delete', 'add'];

/** What a cas or a check expects; a word may still stand for a file. */
export type Expected =
  | { readonly type: 'value'; readonly value: Word }
  | { readonly type: 'absent' }
  | { readonly type: 'version'; readonly version: number };

export type Condition = Expected | { readonly type: 'exists' };

export class Transaction {
  readonly #atomic: Atomic;
  readonly #values: ValueSource;
  /** The key of each operation, in the order of the results. */
  readonly #keys: Uint8Array[] = [];
  readonly #steps: Given[] = [];

  constructor(client: Client, values: ValueSource, guard: Guard | undefined) {
    this.#atomic = client.atomic();
    this.#values = values;
    if (guard !== undefined) this.#atomic.guard(guard);
  }

  get stepCount(): number {
    return this.#steps.length;
  }

  async add({ name, key, guard, step, given }: ParsedCommand): Promise<void> {
    if (key === undefined || step === undefined) {
      const what = name === 'delete' ? 'delete --prefix' : name;
      throw new UsageError(`${what} cannot be part of a transaction; its steps are ${stepNames.join(', ')}`);
    }
    if (given.flags.has(idempotencyFlag.name))
      throw new UsageError(`${idempotencyFlag.name} applies to a whole transaction; give it to "txn"`);
    if (guard !== undefined) this.#atomic.guard(guard);
    await step(this.#atomic, this.#values);
    if (name !== 'check') this.#keys.push(key.bytes);
    this.#steps.push(given);
  }

  /** Sends the steps and reports the result. `given` is the `txn` command. */
  async commit(given: Given, context: CommandContext): Promise<Report> {
    if (this.stepCount === 0) return { json: { command: 'txn', applied: true, results: [] }, lines: ['OK'] };
    const result = await writeOnce({ given, steps: this.#steps }, context, (call) => this.#atomic.commit(call));
    return result.applied ? reportApplied(result, this.#keys) : reportRejected(result.failed);
  }
}

export async function checkOf(expected: Condition, values: ValueSource): Promise<Check> {
  switch (expected.type) {
    case 'version':
      return { version: expected.version };
    case 'value':
      return { value: await values.read(expected.value) };
    case 'absent':
      return { absent: true };
    case 'exists':
      return { exists: true };
  }
}

function reportApplied({ version, results }: AtomicResult & { applied: true }, keys: readonly Uint8Array[]): Report {
  const lines = [`OK version ${version}`];
  const notices: string[] = [];
  const objects = results.map((result, index) => {
    const key = keys[index] as Uint8Array;
    const head = { command: result.type, ...bytesToJson('key', key) };
    switch (result.type) {
      case 'put':
        return { ...head, version: result.version };
      case 'delete':
        return { ...head, existed: result.existed };
      case 'add':
        lines.push(`${showBytes(key)}\t${result.value}`);
        return { ...head, value: result.value.toString(), version: result.version };
      case 'get': {
        const value = showValue(result);
        if (value === undefined) {
          notices.push(`not found: ${showBytes(key)}`);
          return { ...head, found: false };
        }
        lines.push(`${showBytes(key)}\t${value}`);
        return { ...head, found: true, ...valueToJson(result), version: result.version };
      }
    }
  });
  const hasWritten = results.some(({ type }) => type !== 'get');
  return { json: { command: 'txn', applied: true, version, results: objects }, lines, notices, hasWritten };
}

function reportRejected(states: readonly KeyState[]): Report {
  const failed = states.map((state) => ({
    ...bytesToJson('key', state.key),
    ...(valueToJson(state) ?? { value: null }),
    version: state.version,
  }));
  const mismatches = states.map((state) => {
    const { key, version } = state;
    const value = showValue(state);
    // The reply omits values once it is full.
    const shown = value === undefined ? '' : `value ${value} `;
    const has = version === 0 ? 'the key is absent' : `${shown}version ${version}`;
    return `MISMATCH ${showBytes(key)}: ${has}`;
  });
  return {
    json: { command: 'txn', applied: false, failed },
    notices: [...mismatches, 'a check failed; nothing was applied'],
    ...negativeAnswer,
  };
}
