/**
 * The `atomic` command. `prepare` takes steps 1 to 3 and changes nothing; `commit` is step 4 and cannot fail.
 *
 * 1. A guard whose claim does not hold its lock fails the command.
 * 2. All other checks are evaluated. If any fails, the command is rejected.
 * 3. The operations run in order on a draft. The first one that fails ends the command, as does a draft that exceeds a
 *    limit of leases.
 * 4. The draft is written to the keyspace, with at most one event per key.
 */
import type {
  Committed,
  Expiry,
  FailedCheck,
  FailureCode,
  Rejected,
  StepResult,
  TransactionCheck,
  TransactionOperation,
  Version,
} from '@kvorum/common';
import {
  bytesToMapKey,
  copyBytes,
  equalBytes,
  KEEP_EXPIRY,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_READ_BYTES_MAX,
} from '@kvorum/common';
import type {
  ChainCheck,
  Failed,
  IndexCheck,
  IndexOperation,
  Steps,
  TransactionOutcome,
} from '@kvorum/common/internal';
import { hasRule, isIndexStep } from '@kvorum/common/internal';
import type { Awareness, ListOperation } from '../indexes/index-rules.ts';
import type { Write } from '../intents/intent-record.ts';
import type { LeaseTable } from '../leases/lease-table.ts';
import type { ApplyContext } from '../state-machine.ts';
import { passesIndexCheck } from './index-commands.ts';
import { applyUpdate } from './key-commands.ts';
import type { KeyRecord, Lifetime } from '../key-value/key-record.ts';
import { keptLifetime } from '../key-value/key-record.ts';
import type { Keyspace } from '../keyspace.ts';

/** What a transaction will do. It is plain data that refers to no table, so it can be stored and committed later. */
export interface Draft {
  readonly type: 'draft';
  readonly version: Version;
  /** The latest write of each key, in the order in which the keys were first written. */
  readonly writes: readonly Write[];
  readonly listOperations: readonly ListOperation[];
  readonly restoredKeys: number;
  readonly results: readonly StepResult[];
}

export type Work = Pick<ApplyContext, 'workBytes'>;
type Context = Pick<ApplyContext, 'principal' | 'logMs' | 'header' | 'lastLink'>;
type KeyCheck = Exclude<TransactionCheck, { type: 'lock' } | IndexCheck | ChainCheck>;

export function prepare(
  keys: Keyspace,
  leases: LeaseTable,
  { checks, operations }: Steps,
  version: Version,
  context: ApplyContext,
): Draft | Rejected | Failed {
  const transaction = new Transaction(keys, leases, version, context);
  const outcome = transaction.check(checks) ?? transaction.execute(operations);
  context.workBytes += transaction.readBytes;
  return typeof outcome === 'string' ? { type: 'failed', code: outcome } : outcome;
}

/**
 * Whether step 1 or 2 would end the transaction now, so that its operations do not matter. A chain check depends on the
 * request, and counts as passed.
 */
export function failsChecks(keys: Keyspace, leases: LeaseTable, { checks }: Steps, entry?: Work): boolean {
  if (checks.length === 0) return false;
  const transaction = new Transaction(keys, leases, 0, { principal: 0, logMs: 0, header: undefined });
  const outcome = transaction.check(checks.filter(({ type }) => type !== 'chain'));
  if (entry !== undefined) entry.workBytes += transaction.readBytes;
  return outcome !== undefined;
}

export function commit(
  keys: Keyspace,
  { version, writes, listOperations, restoredKeys, results }: Draft,
  context: ApplyContext,
): Committed {
  keys.writeAll(writes, listOperations, version, context);
  keys.restore.countRestored(restoredKeys);
  return { type: 'committed', version, results };
}

/** The outcome of a prepared transaction if it is committed. */
export function outcomeOf(prepared: Draft | Rejected | Failed): TransactionOutcome {
  return prepared.type === 'draft'
    ? { type: 'committed', version: prepared.version, results: prepared.results }
    : prepared;
}

/** A transaction while it is being prepared. */
class Transaction {
  /** The size of the values that it has read. */
  readBytes = 0;
  readonly #keys: Keyspace;
  readonly #leases: LeaseTable;
  readonly #version: Version;
  readonly #context: Context;
  readonly #writes = new Map<string, Write>();
  readonly #listOperations: ListOperation[] = [];
  #replyBytes = 0;
  #restoredKeys = 0;
  #namesLease = false;

  constructor(keys: Keyspace, leases: LeaseTable, version: Version, context: Context) {
    this.#keys = keys;
    this.#leases = leases;
    this.#version = version;
    this.#context = context;
  }

  /** Returns undefined if all checks pass. */
  check(checks: readonly TransactionCheck[]): Rejected | FailureCode | undefined {
    if (checks.some((check) => check.type === 'lock' && !this.#leases.holds(check.key, check.token)))
      return 'lock-lost';
    const { restore } = this.#keys;
    const failed: FailedCheck[] = [];
    for (const [index, check] of checks.entries()) {
      if (check.type === 'lock') continue;
      if (isIndexStep(check) || check.type === 'chain') {
        const passes = check.type === 'chain' ? this.#continuesChain(check) : passesIndexCheck(this.#keys, check);
        if (!passes) failed.push({ index, version: 0, value: undefined });
        continue;
      }
      const found = this.#read(check.key);
      if (this.readBytes > TRANSACTION_READ_BYTES_MAX) return 'too-large';
      const isRestore = check.type === 'version' && restore.operationOf(check.key, check.version) === 'restore-key';
      if (isRestore) this.#restoredKeys += 1;
      if (isRestore ? restore.mayRestore(check.key, found) : passesCheck(check, found)) continue;
      // A restore that is run again skips many keys, and has no use for their values.
      const value = !isRestore && this.#takeReplyRoom(found) ? found?.value : undefined;
      failed.push({ index, version: found?.version ?? 0, value });
    }
    return failed.length === 0 ? undefined : { type: 'rejected', failed };
  }

  execute(operations: readonly TransactionOperation[]): Draft | Failed | FailureCode {
    const results: StepResult[] = [];
    for (const operation of operations) {
      const result = this.#refusalOf(operation) ?? this.#step(operation);
      if (typeof result === 'string' || result.type === 'failed') return result;
      if (this.readBytes > TRANSACTION_READ_BYTES_MAX) return 'too-large';
      results.push(result);
    }
    if (this.#namesLease && !this.#leases.hasRoomForKeys(this.#writes, this.#context.header)) return 'limit-exceeded';
    const writes = [...this.#writes.values()];
    return {
      type: 'draft',
      version: this.#version,
      writes,
      listOperations: this.#listOperations,
      restoredKeys: this.#restoredKeys,
      results,
    };
  }

  #continuesChain({ chain, position }: ChainCheck): boolean {
    const last = this.#context.lastLink;
    if (position === 0) return true;
    return last?.chain === chain && last.position === position - 1 && last.revision === this.#version - 1;
  }

  #read(key: Uint8Array): KeyRecord | undefined {
    const write = this.#writes.size === 0 ? undefined : this.#writes.get(bytesToMapKey(key));
    const found = write === undefined ? this.#keys.get(key) : write.record;
    this.readBytes += found?.value.length ?? 0;
    return found;
  }

  /** Why the sender cannot use the lease that the operation names. */
  #refusalOf(operation: TransactionOperation): FailureCode | undefined {
    if (!('expiry' in operation) || operation.expiry.type !== 'lease') return undefined;
    this.#namesLease = true;
    const lease = this.#leases.ownedBy(this.#context.principal, operation.expiry.lease);
    return typeof lease === 'string' ? lease : undefined;
  }

  #step(operation: TransactionOperation): StepResult | Failed | FailureCode {
    if (isIndexStep(operation)) return this.#indexStep(operation);
    const { key } = operation;
    const found = isBlind(operation) ? undefined : this.#read(key);
    const given = 'expiry' in operation ? this.#lifetime(operation.expiry, found) : undefined;
    // A touch keeps the version, and so the TTL that the version was written with.
    const lifetime = operation.type === 'touch' ? { ...given, ttlMs: found?.ttlMs } : given;
    const write = (value?: Uint8Array, version = this.#version): void => {
      const name = bytesToMapKey(key);
      const { covers, covered } = awarenessOf(operation, this.#writes.get(name));
      this.#writes.set(name, { key, record: value && { version, value, ...lifetime }, covers, covered });
    };
    switch (operation.type) {
      case 'put':
        write(operation.value);
        return { type: 'written', version: this.#version };
      case 'delete':
        return applyUpdate(found, operation, this.#version, write) as StepResult;
      case 'add': {
        const result = applyUpdate(found, operation, this.#version, write);
        if (result.type !== 'added') return (result as Failed).code;
        const { min = result.value, max = result.value } = operation;
        if (result.value >= min && result.value <= max) return result;
        if (!hasRule(this.#context.header, 'rangeBreaches')) return 'out-of-range';
        const { delta } = operation;
        const bound = result.value < min ? min : max;
        return { type: 'failed', code: 'out-of-range', breach: { key, value: result.value - delta, delta, bound } };
      }
      case 'get':
        if (!this.#takeReplyRoom(found)) return 'too-large';
        return { type: 'value', found: found && { version: found.version, value: found.value } };
      case 'touch':
      case 'expire':
        // Copy the value, so that it pins no block of the storage.
        if (found !== undefined)
          write(copyBytes(found.value), operation.type === 'touch' ? found.version : this.#version);
        return { type: 'touched', existed: found !== undefined };
    }
  }

  #indexStep(operation: IndexOperation): StepResult {
    const { key } = operation;
    const found = isBlind(operation) ? undefined : this.#read(key);
    if (operation.type === 'delete-entry') {
      if (found !== undefined && equalBytes(found.value, operation.holder))
        this.#writes.set(bytesToMapKey(key), { key, record: undefined, covered: true });
    } else if (operation.type === 'cover' && found === undefined)
      this.#listOperations.push({ type: 'cover', key, marker: operation.marker, entries: [] });
    else this.#listOperations.push(operation);
    return { type: 'touched', existed: found !== undefined };
  }

  #lifetime(expiry: Expiry, found: Lifetime | undefined): Lifetime | undefined {
    switch (expiry.type) {
      case 'none':
        return undefined;
      case 'keep':
        return found && keptLifetime(found);
      case 'ttl':
        return this.#endingIn(expiry.ttlMs, expiry.ttlMs);
      case 'unix-deadline':
        return this.#endingIn(expiry.ttlMs, expiry.ttlMs, expiry.unixMs);
      case 'past-deadline': {
        const { logMs } = this.#context;
        // If the deadline has passed since the client read it, the key expires with the next entry.
        const leftMs = Math.min(Math.max(1, expiry.deadlineMs - logMs), expiry.ttlMs);
        return this.#endingIn(leftMs, expiry.ttlMs);
      }
      case 'initial-ttl':
        return this.#lifetime(found === undefined ? { ...expiry, type: 'ttl' } : KEEP_EXPIRY, found);
      case 'lease':
        return { lease: expiry.lease };
    }
  }

  /** Without `unixMs`, the wall-clock time of the entry gives the Unix time. */
  #endingIn(leftMs: number, ttlMs: number, unixMs?: number): Lifetime {
    const { logMs, header } = this.#context;
    const deadlineMs = logMs + leftMs;
    if (header === undefined || !hasRule(header, 'undo')) return { deadlineMs };
    if (!hasRule(header, 'unixDeadlines')) return { deadlineMs, ttlMs };
    // An intent stores 0 for an absent time.
    return { deadlineMs, ttlMs, unixMs: Math.max(1, unixMs ?? header.wallMs + leftMs) };
  }

  /** Returns false if the value does not fit into the reply. */
  #takeReplyRoom(found: KeyRecord | undefined): boolean {
    const bytes = this.#replyBytes + (found?.value.length ?? 0);
    if (bytes > TRANSACTION_BYTES_MAX) return false;
    this.#replyBytes = bytes;
    return true;
  }
}

/** Whether the operation does not read its key. */
export function isBlind(operation: TransactionOperation): boolean {
  if (isIndexStep(operation)) return operation.type !== 'cover' && operation.type !== 'delete-entry';
  return operation.type === 'put' && operation.expiry.type !== 'keep' && operation.expiry.type !== 'initial-ttl';
}

/** A change of the expiry keeps the value, and so what an earlier write of the transaction has covered. */
function awarenessOf(operation: TransactionOperation, earlier: Write | undefined): Awareness {
  if (operation.type === 'put' || operation.type === 'delete') return operation;
  return operation.type === 'add' ? {} : (earlier ?? {});
}

function passesCheck(check: KeyCheck, found: KeyRecord | undefined): boolean {
  if (check.type === 'version') return (found?.version ?? 0) === check.version;
  if (check.type === 'absent-or-value') return found === undefined || equalBytes(found.value, check.value);
  return found !== undefined && (check.type === 'exists' || equalBytes(found.value, check.value));
}
