/**
 * The state machine of a group with a log: keys with TTLs, transactions, leases, locks and idempotency keys. It dispatches each command and query to the
 * part that implements it. docs/internals/time.md and docs/internals/transactions.md describe the rules.
 *
 * Invariant: results, events and flushed records depend on the log alone, never on what a replica has flushed, cached or compacted.
 */
import type {
  Answer,
  Command,
  CommandResult,
  FenceCommand,
  GroupId,
  KeyLifetime,
  LogFields,
  Metrics,
  PageEntry,
  Query,
  Version,
} from '@kvorum/common';
import { CommandCursor, encodeCommands, FENCE_REVISION_JUMP, isBasicType, NO_KEY } from '@kvorum/common';
import type { Flush } from '../storage/record-span.ts';
import type { AppliedStateStorage, StateRecord } from '../storage/storage-ports.ts';
import type { ChangeSink } from '../watch/change-sink.ts';
import { unwatched } from '../watch/change-sink.ts';
import { Expirer } from './expiry/expirer.ts';
import { checkTimerRecord } from './expiry/timer-records.ts';
import { executeOnce } from './idempotency/execute-once.ts';
import { checkResultRecord } from './idempotency/result-records.ts';
import { ResultTable } from './idempotency/result-table.ts';
import { addToKey, deleteKey, deleteRange } from './key-value/key-commands.ts';
import { Keyspace } from './key-value/keyspace.ts';
import type { RecordCache } from './key-value/record-cache.ts';
import { Transaction } from './key-value/transaction.ts';
import { grant, link, list, renew, revoke } from './leases/lease-commands.ts';
import { Leases } from './leases/leases.ts';
import { claimLock, listLocks, lockState } from './leases/lock-commands.ts';
import { joinFlushes } from './side-records.ts';
import type { ApplyContext, Execution, LogTime, StateMachine } from './state-machine.ts';
import { ENTRY_WORK_BYTES_MAX, failed, tooMuchWork } from './state-machine.ts';

export interface MachineOptions {
  readonly cache: RecordCache;
  readonly metrics: Metrics;
  readonly changes?: ChangeSink | undefined;
}

interface Parts {
  readonly keys: Keyspace;
  readonly leases: Leases;
  readonly expirer: Expirer;
  readonly results: ResultTable;
}

/** A fence looks at every lease. */
const FENCE_WORK_BYTES = 1024 * 1024;

/** The work of an entry beyond which a command of this type is not executed. No other command can crowd out renewals. */
function workBytesMax(type: Command['type']): number {
  if (isBasicType(type)) return Infinity;
  return type === 'lease-renew' ? 8 * ENTRY_WORK_BYTES_MAX : ENTRY_WORK_BYTES_MAX;
}

function cursorAt(command: Command): CommandCursor {
  const cursor = new CommandCursor(encodeCommands([{ sequence: 0, command }]));
  cursor.next();
  return cursor;
}

export class CoordinationMachine implements StateMachine {
  readonly #group: GroupId;
  readonly #changes: ChangeSink;
  readonly #load: () => Parts;
  #parts: Parts;
  /** Nothing has a deadline, and only keys are unflushed. Puts keep it so, and then an entry touches no other part. */
  #hasOnlyKeys = false;

  /** Throws CorruptRecord or UnknownFormat. */
  constructor(group: GroupId, storage: AppliedStateStorage, { cache, metrics, changes = unwatched }: MachineOptions) {
    this.#group = group;
    this.#changes = changes;
    this.#load = () => {
      const keys = new Keyspace(group, storage, cache, changes);
      const leases = new Leases({ group, storage }, keys, changes);
      return {
        keys,
        leases,
        expirer: new Expirer(keys, leases, metrics),
        results: new ResultTable({ group, storage }),
      };
    };
    this.#parts = this.#load();
  }

  apply(cursor: CommandCursor, version: Version, context: ApplyContext): Execution {
    const { type } = cursor;
    if (type === 'put' || type === 'cas' || type === 'cas-version') return this.#parts.keys.apply(cursor, version);
    if (context.workBytes > workBytesMax(type)) return { type: 'not-executed', ...tooMuchWork };
    this.#hasOnlyKeys = false;
    return this.#execute(
      cursor.decode() as Exclude<Command, { type: 'put' | 'cas' | 'cas-version' }>,
      version,
      context,
    );
  }

  #execute(
    command: Exclude<Command, { type: 'put' | 'cas' | 'cas-version' }>,
    revision: Version,
    context: ApplyContext,
  ): Execution {
    const { keys, leases, results } = this.#parts;
    switch (command.type) {
      case 'delete':
        return deleteKey(keys, command.key, revision);
      case 'add':
        return addToKey(keys, command.key, command.delta, revision);
      case 'atomic':
        return new Transaction(keys, leases, revision, context).run(command);
      case 'delete-range':
        return deleteRange(keys, command, revision, context);
      case 'lease-grant':
        return grant(leases, command, revision, context);
      case 'lease-link':
        return link(leases, command, revision, context);
      case 'lease-renew':
        return renew(leases, command, context);
      case 'lease-revoke':
      case 'lease-break':
        return revoke(leases, command, revision, context);
      case 'lease-list':
        return list(leases, command, this.#group, context);
      case 'lock':
        return claimLock(leases, command, revision, context);
      case 'fence':
        return this.#fence(command, context);
      case 'idempotent':
        return executeOnce(results, command, context, (inner) => this.apply(cursorAt(inner), revision, context));
    }
  }

  #fence({ after, force }: FenceCommand, context: ApplyContext): CommandResult {
    context.workBytes += FENCE_WORK_BYTES;
    if (!force && this.#isInUse(context.principal)) return failed('forbidden');
    const version = context.nextRevision(after + FENCE_REVISION_JUMP);
    this.endLeases();
    this.#changes.reset(version, 'fenced');
    return { type: 'fenced', version };
  }

  /** Whether the group has keys, or leases of other principals. */
  #isInUse(sender: number): boolean {
    const { keys, leases } = this.#parts;
    const [key] = keys.inOrder({ start: NO_KEY, end: undefined });
    return key !== undefined || leases.table.inOrder(({ principal }) => principal !== sender).length > 0;
  }

  query(query: Query, now: LogTime): Answer {
    if (query.type === 'ttl') return { type: 'ttl', found: this.#lifetimeOf(query.key, now) };
    if (query.type === 'lock-list') return listLocks(this.#parts.leases, query, now);
    return query.type === 'lock-state' ? lockState(this.#parts.leases, query) : this.#parts.keys.query(query);
  }

  #lifetimeOf(key: Uint8Array, { logMs, leaseMs }: LogTime): KeyLifetime | undefined {
    const found = this.#parts.keys.get(key);
    if (found === undefined) return undefined;
    const { version, deadlineMs, lease } = found;
    const part = lease === undefined ? undefined : this.#parts.leases.table.get(lease);
    const leftMs = deadlineMs === undefined ? part && part.deadlineMs - leaseMs : deadlineMs - logMs;
    return { version, expiresInMs: leftMs && Math.max(0, leftMs), lease };
  }

  expire(context: ApplyContext): void {
    if (this.#hasOnlyKeys) return;
    this.#parts.expirer.expire(context);
    this.#parts.results.expire(context);
    this.#hasOnlyKeys = this.#unflushedSideBytes === 0 && this.dueInMs(context) === Infinity;
  }

  dueInMs(now: LogTime): number {
    if (this.#hasOnlyKeys) return Infinity;
    return Math.min(this.#parts.expirer.dueInMs(now), this.#parts.results.dueInMs(now));
  }

  endLeases(): void {
    this.#parts.leases.endAll();
  }

  describe(): LogFields {
    const { keys, leases, results } = this.#parts;
    const { size, locks } = leases.table;
    return {
      ...(keys.timers.size + size > 0 && { timers: keys.timers.size, leases: size, lockClaims: locks.claims }),
      ...(results.size > 0 && { idempotencyKeys: results.size }),
    };
  }

  hasResult(name: string): boolean {
    return this.#parts.results.get(name) !== undefined;
  }

  get unflushedBytes(): number {
    return this.#parts.keys.unflushedBytes + (this.#hasOnlyKeys ? 0 : this.#unflushedSideBytes);
  }

  get #unflushedSideBytes(): number {
    const { keys, leases, results } = this.#parts;
    const ofLeases = keys.leased.unflushedBytes + leases.table.unflushedBytes;
    return ofLeases + keys.timers.unflushedBytes + results.unflushedBytes;
  }

  startFlush(): Flush {
    const { keys, leases, results } = this.#parts;
    return joinFlushes(
      keys.startFlush(),
      keys.leased.startFlush(),
      leases.table.startFlush(),
      keys.timers.startFlush(),
      results.startFlush(),
    );
  }

  entryOf(record: StateRecord): PageEntry & { readonly deadlineMs?: number } {
    return this.#parts.keys.entryOf(record);
  }

  checkRecord(record: StateRecord): void {
    checkTimerRecord(record);
    checkResultRecord(record);
  }

  restore(): void {
    this.#hasOnlyKeys = false;
    this.#parts = this.#load();
  }
}
