/**
 * The steps of one transaction, collected in the client and sent as one request.
 */
import type { Atomic, AtomicResult, CallOptions, Check, Client, KeyState } from '@kvorum/client';
import { exitStatus } from '../exit-status.ts';
import { bytesToJson } from '../json-printer.ts';
import type { ParsedCommand } from '../parse-command.ts';
import type { Report } from '../report.ts';
import { showBytes } from '../show-bytes.ts';
import type { ValueSource } from '../value-source.ts';
import { UsageError } from '../words.ts';
import type { CheckCommand } from './transaction-commands.ts';

export const stepNames: readonly string[] = ['check', 'get', 'put', 'cas', 'delete', 'add'];

export class Transaction {
  readonly #atomic: Atomic;
  readonly #values: ValueSource;
  /** The key of each operation, in the order of the results. */
  readonly #keys: Uint8Array[] = [];
  #stepCount = 0;

  constructor(client: Client, values: ValueSource, { guard }: Extract<ParsedCommand, { name: 'txn' }>) {
    this.#atomic = client.atomic();
    this.#values = values;
    if (guard !== undefined) this.#atomic.guard(guard);
  }

  get stepCount(): number {
    return this.#stepCount;
  }

  async add(step: ParsedCommand): Promise<void> {
    if (!('key' in step) || !stepNames.includes(step.name)) {
      const name = step.name === 'delete' ? 'delete --prefix' : step.name;
      throw new UsageError(`${name} cannot be part of a transaction; its steps are ${stepNames.join(', ')}`);
    }
    const atomic = this.#atomic;
    const key = step.key.bytes;
    if ('guard' in step && step.guard !== undefined) atomic.guard(step.guard);
    if ('expected' in step) atomic.check(key, await this.#checkOf(step.expected));
    if (step.name === 'put') atomic.put(key, await this.#values.read(step.value), step.expiry);
    else if (step.name === 'cas') atomic.put(key, await this.#values.read(step.next), step.expiry);
    else if (step.name === 'add') atomic.add(key, step.delta, step.expiry);
    else if (step.name === 'delete') atomic.delete(key);
    else if (step.name === 'get') {
      if (step.raw || step.level !== undefined || step.fallback !== undefined)
        throw new UsageError('in a transaction, get takes no --raw, --level or --fallback');
      atomic.get(key);
    }
    if (step.name !== 'check') this.#keys.push(key);
    this.#stepCount += 1;
  }

  async commit(call: CallOptions): Promise<Report> {
    if (this.#stepCount === 0)
      return { type: 'report', json: { command: 'txn', applied: true, results: [] }, lines: ['OK'] };
    const result = await this.#atomic.commit(call);
    return result.applied ? reportApplied(result, this.#keys) : reportRejected(result.failed);
  }

  async #checkOf(expected: CheckCommand['expected']): Promise<Check> {
    switch (expected.type) {
      case 'version':
        return { version: expected.version };
      case 'value':
        return { value: await this.#values.read(expected.value) };
      case 'absent':
        return { absent: true };
      case 'exists':
        return { exists: true };
    }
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
      case 'get':
        if (result.value === undefined) {
          notices.push(`not found: ${showBytes(key)}`);
          return { ...head, found: false };
        }
        lines.push(`${showBytes(key)}\t${showBytes(result.value)}`);
        return { ...head, found: true, ...bytesToJson('value', result.value), version: result.version };
    }
  });
  return { type: 'report', json: { command: 'txn', applied: true, version, results: objects }, lines, notices };
}

function reportRejected(states: readonly KeyState[]): Report {
  const failed = states.map(({ key, value, version }) => ({
    ...bytesToJson('key', key),
    ...(value === undefined ? { value: null } : bytesToJson('value', value)),
    version,
  }));
  const mismatches = states.map(({ key, value, version }) => {
    // The reply omits values once it is full.
    const shown = value === undefined ? '' : `value ${showBytes(value)} `;
    const has = version === 0 ? 'the key is absent' : `${shown}version ${version}`;
    return `MISMATCH ${showBytes(key)}: ${has}`;
  });
  return {
    type: 'report',
    json: { command: 'txn', applied: false, failed },
    notices: [...mismatches, 'a check failed; nothing was applied'],
    status: exitStatus.mismatch,
  };
}
