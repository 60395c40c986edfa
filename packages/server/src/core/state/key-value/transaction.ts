/**
 * One execution of an `atomic` command:
 *
 * 1. A guard whose claim does not hold its lock fails the command.
 * 2. All other checks are evaluated. If any fails, the command is rejected.
 * 3. The operations run in order on a {@link Draft}. The first one that fails ends the command.
 * 4. The draft is committed, unless that would exceed a limit of leases.
 *
 * Invariant: only step 4 changes the state.
 */
import type {
  AtomicCommand,
  CommandResult,
  Expiry,
  FailedCheck,
  FailureCode,
  StepResult,
  TransactionCheck,
  TransactionOperation,
  Version,
} from '@kvorum/common';
import { encodeUtf8, equalBytes, KEEP_EXPIRY, TRANSACTION_BYTES_MAX, TRANSACTION_READ_BYTES_MAX } from '@kvorum/common';
import type { Leases } from '../leases/leases.ts';
import type { ApplyContext } from '../state-machine.ts';
import { Draft } from './draft.ts';
import { sumOf } from './key-commands.ts';
import type { KeyRecord, Lifetime } from './key-record.ts';
import type { Keyspace } from './keyspace.ts';

type KeyCheck = Exclude<TransactionCheck, { type: 'lock' }>;
type Outcome = Extract<CommandResult, { type: 'committed' | 'rejected' }> | FailureCode;

export class Transaction {
  readonly #keys: Keyspace;
  readonly #leases: Leases;
  readonly #version: Version;
  readonly #context: ApplyContext;
  readonly #draft: Draft;
  #replyBytes = 0;
  #restoredKeys = 0;
  #namesLease = false;

  constructor(keys: Keyspace, leases: Leases, version: Version, context: ApplyContext) {
    this.#keys = keys;
    this.#leases = leases;
    this.#version = version;
    this.#context = context;
    this.#draft = new Draft(keys);
  }

  run(command: AtomicCommand): CommandResult {
    const outcome = this.#check(command.checks) ?? this.#execute(command.operations);
    this.#context.workBytes += this.#draft.readBytes;
    return typeof outcome === 'string' ? { type: 'failed', code: outcome } : outcome;
  }

  /** Returns undefined if all checks pass. */
  #check(checks: readonly TransactionCheck[]): Outcome | undefined {
    if (checks.some((check) => check.type === 'lock' && !this.#leases.holds(check.key, check.token)))
      return 'lock-lost';
    const failed: FailedCheck[] = [];
    for (const [index, check] of checks.entries()) {
      if (check.type === 'lock') continue;
      const found = this.#draft.get(check.key);
      if (this.#draft.readBytes > TRANSACTION_READ_BYTES_MAX) return 'too-large';
      if (this.#passes(check, found)) continue;
      // A restore that is run again skips many keys, and has no use for their values.
      const value = !this.#isRestore(check) && this.#takeReplyRoom(found) ? found?.value : undefined;
      failed.push({ index, version: found?.version ?? 0, value });
    }
    return failed.length === 0 ? undefined : { type: 'rejected', failed };
  }

  #passes(check: KeyCheck, found: KeyRecord | undefined): boolean {
    if (this.#isRestore(check)) {
      this.#restoredKeys += 1;
      return found === undefined && this.#keys.mayRestore(check.key);
    }
    if (check.type === 'version') return (found?.version ?? 0) === check.version;
    return found !== undefined && (check.type === 'exists' || equalBytes(found.value, check.value));
  }

  #isRestore(check: KeyCheck): boolean {
    return check.type === 'version' && check.version === this.#keys.restoreToken;
  }

  #execute(operations: readonly TransactionOperation[]): Outcome {
    const results: StepResult[] = [];
    for (const operation of operations) {
      const result = this.#refusalOf(operation) ?? this.#step(operation);
      if (typeof result === 'string') return result;
      if (this.#draft.readBytes > TRANSACTION_READ_BYTES_MAX) return 'too-large';
      results.push(result);
    }
    if (this.#namesLease && !this.#leases.haveRoomFor(this.#draft.leaseGrowth())) return 'limit-exceeded';
    this.#draft.commit(this.#version);
    if (this.#restoredKeys > 0) this.#keys.countRestored(this.#restoredKeys);
    return { type: 'committed', version: this.#version, results };
  }

  /** Why the sender cannot use the lease that the operation names. */
  #refusalOf(operation: TransactionOperation): FailureCode | undefined {
    if (!('expiry' in operation) || operation.expiry.type !== 'lease') return undefined;
    this.#namesLease = true;
    const lease = this.#leases.ownedBy(this.#context.principal, operation.expiry.lease);
    return typeof lease === 'string' ? lease : undefined;
  }

  #step(operation: TransactionOperation): StepResult | FailureCode {
    const { key } = operation;
    const version = this.#version;
    const isBlind =
      operation.type === 'put' && operation.expiry.type !== 'keep' && operation.expiry.type !== 'initial-ttl';
    const found = isBlind ? undefined : this.#draft.get(key);
    switch (operation.type) {
      case 'put':
        this.#draft.set(key, { version, value: operation.value, ...this.#lifetime(operation.expiry, found) });
        return { type: 'written', version };
      case 'delete':
        if (found === undefined) return { type: 'deleted', existed: false, version: 0 };
        this.#draft.set(key, undefined);
        return { type: 'deleted', existed: true, version };
      case 'add': {
        const sum = sumOf(found, operation.delta);
        if (typeof sum === 'string') return sum;
        if (sum < (operation.min ?? sum) || sum > (operation.max ?? sum)) return 'out-of-range';
        const value = encodeUtf8(sum.toString());
        this.#draft.set(key, { version, value, ...this.#lifetime(operation.expiry, found) });
        return { type: 'added', version, value: sum };
      }
      case 'get':
        if (!this.#takeReplyRoom(found)) return 'too-large';
        return { type: 'value', found: found && { version: found.version, value: found.value } };
      case 'touch':
        if (found !== undefined) this.#draft.retime(key, found, this.#lifetime(operation.expiry, found));
        return { type: 'touched', existed: found !== undefined };
    }
  }

  #lifetime(expiry: Expiry, found: Lifetime | undefined): Lifetime | undefined {
    switch (expiry.type) {
      case 'none':
        return undefined;
      case 'keep':
        if (found?.deadlineMs !== undefined) return { deadlineMs: found.deadlineMs };
        return found?.lease === undefined ? undefined : { lease: found.lease };
      case 'ttl':
        return { deadlineMs: this.#context.logMs + expiry.ttlMs };
      case 'initial-ttl':
        return this.#lifetime(found === undefined ? { ...expiry, type: 'ttl' } : KEEP_EXPIRY, found);
      case 'lease':
        return { lease: expiry.lease };
    }
  }

  /** Returns false if the value does not fit into the reply. */
  #takeReplyRoom(found: KeyRecord | undefined): boolean {
    const bytes = this.#replyBytes + (found?.value.length ?? 0);
    if (bytes > TRANSACTION_BYTES_MAX) return false;
    this.#replyBytes = bytes;
    return true;
  }
}
