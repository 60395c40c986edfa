/**
 * The state machine of a group with a log: a list of tables for keys with TTLs, restores, leases, locks, idempotency keys,
 * transactions across groups and history. executors.ts says what commands and queries do with them, and docs/internals/state.md describes the rules.
 */
import type {
  Answer,
  Command,
  CommandBlock,
  GetBlock,
  GroupId,
  LogFields,
  Metrics,
  PageEntry,
  Query,
  ReadReply,
  Version,
} from '@kvorum/common';
import { applyEncodedCommand, CommandCursor, isBasicType } from '@kvorum/common';
import type { PrepareCommand } from '@kvorum/common/internal';
import { definitionOf } from '@kvorum/common/internal';
import type { Flush } from '../storage/record-span.ts';
import type { PinnedState, StateRecord } from '../storage/storage-ports.ts';
import { CorruptRecord } from '../storage/storage-ports.ts';
import type { ChangeSink } from './change-sink.ts';
import { unwatched } from './change-sink.ts';
import type { Blocked } from './commands/conflicts.ts';
import { conflictOfRead, locksOfSteps } from './commands/conflicts.ts';
import { answer, execute, executorOf } from './commands/executors.ts';
import { OverdueTable } from './overdue.ts';
import { HistoryTable } from './history/history-table.ts';
import { ResultTable } from './idempotency/result-table.ts';
import { DecisionTable } from './intents/decision-table.ts';
import { IntentTable } from './intents/intent-table.ts';
import type { NamedLocks } from './intents/lock-set.ts';
import { keyLock } from './intents/lock-set.ts';
import { decodeKeyRecord } from './key-value/key-record.ts';
import { Keyspace } from './keyspace.ts';
import type { RecordCache } from './key-value/record-cache.ts';
import { LeaseTable } from './leases/lease-table.ts';
import type { Probe } from './probe.ts';
import type { GroupStorage } from './side-records.ts';
import { flushAll } from './side-records.ts';
import type { ApplyContext, Execution, LogTime, QueryTime, StateMachine, Table } from './state-machine.ts';
import { ENTRY_WORK_BYTES_MAX, tooMuchWork } from './state-machine.ts';
import type { PinnedTables, Tables } from './tables.ts';

/** A longer command may name many keys. */
const SHORT_COMMAND_BYTES = 512;

export interface MachineOptions {
  readonly cache: RecordCache;
  readonly metrics: Metrics;
  readonly changes?: ChangeSink | undefined;
}

export interface LoadedTables extends Tables {
  /** In the order of their storage keys. They also expire in it: leases before timers, so that no lock waits behind a backlog of keys. */
  readonly all: readonly Table[];
  /** Those that can have deadlines, which every entry visits. */
  readonly timed: readonly Table[];
}

export function loadTables(place: GroupStorage, { cache, metrics, changes = unwatched }: MachineOptions): LoadedTables {
  const intents = new IntentTable(place);
  const history = new HistoryTable(place);
  const keys = new Keyspace(place, cache, metrics, changes, { intents, history });
  const leases = new LeaseTable(place, keys, metrics, intents);
  const decisions = new DecisionTable(place);
  const results = new ResultTable(place);
  const overdue = new OverdueTable(place, keys.timers, leases, intents);
  const all: Table[] = [
    keys.table,
    keys.restore,
    keys.leased,
    leases,
    keys.timers,
    results,
    intents,
    decisions,
    history,
    overdue,
  ];
  const timed = all.filter((table) => 'expire' in table);
  return { group: place.group, keys, leases, results, intents, decisions, history, overdue, all, timed };
}

/** The work of an entry beyond which a command of this type is not executed. No other command can crowd out renewals. */
function workBytesMax(type: Command['type']): number {
  if (isBasicType(type)) return Infinity;
  return definitionOf(type).hasPriority === true ? 8 * ENTRY_WORK_BYTES_MAX : ENTRY_WORK_BYTES_MAX;
}

function keyOf({ bytes, keyStart, keyEnd }: CommandCursor): Uint8Array {
  return bytes.subarray(keyStart, keyEnd);
}

/** What the rest of a node may read of the tables. A result is valid only within one turn. */
export type CoordinationView = Pick<
  CoordinationMachine,
  'intents' | 'decisions' | 'history' | 'canExpire' | 'mayBeOverdueAt' | 'locksOf' | 'conflictOfRead' | 'pin'
>;

export class CoordinationMachine implements StateMachine {
  readonly #load: () => LoadedTables;
  #tables: LoadedTables;
  /** Undefined from each change until it is asked for. */
  #unflushedBytes: number | undefined;

  /** Throws CorruptRecord or UnknownFormat. */
  constructor(group: GroupId, storage: GroupStorage['storage'], options: MachineOptions) {
    this.#load = () => loadTables({ group, storage }, options);
    this.#tables = this.#load();
  }

  /** Only for the files of state/. */
  get tables(): Tables {
    return this.#tables;
  }

  get intents(): Pick<IntentTable, 'size' | 'all' | 'has' | 'blockerOf'> {
    return this.#tables.intents;
  }

  get decisions(): Pick<DecisionTable, 'size' | 'commits'> {
    return this.#tables.decisions;
  }

  get history(): HistoryTable {
    return this.#tables.history;
  }

  /** Whether the group has a key with a TTL, or a lease. */
  get canExpire(): boolean {
    return this.#tables.keys.timers.size + this.#tables.leases.size > 0;
  }

  mayBeOverdueAt(time: LogTime | undefined): boolean {
    return this.#tables.overdue.mayExistAt(time);
  }

  /** The locks that the prepare would take now. Without `mayRead`, its checks count as passed. */
  locksOf(prepare: PrepareCommand, mayRead: boolean): NamedLocks {
    return locksOfSteps(this.#tables, prepare, undefined, mayRead);
  }

  conflictOfRead(query: Query | GetBlock, reply: ReadReply): Blocked | undefined {
    return conflictOfRead(this.#tables, query, reply);
  }

  /** Copies the unflushed keys over a pin of the storage, with the intents, commit records and overdue leases of this moment. */
  pin(stored: PinnedState): PinnedTables {
    const { group, keys, intents, decisions, overdue } = this.#tables;
    const commits = [...decisions.commits].map((commit) => ({ ...commit, home: group }));
    return { group, keys: keys.table.copyOver(stored), intents: [...intents.all], commits, overdue: overdue.pin() };
  }

  apply(cursor: CommandCursor, version: Version, context: ApplyContext): Execution {
    // A put is not decoded, so that it allocates nothing.
    const { keys, intents, history } = this.#tables;
    history.author = context.author;
    this.#unflushedBytes = undefined;
    if (cursor.type === 'put' && (intents.size === 0 || !intents.isLocked(keyLock(keyOf(cursor)))))
      return applyEncodedCommand(keys, cursor, version);
    if (context.workBytes > workBytesMax(cursor.type)) return { type: 'not-executed', ...tooMuchWork };
    return execute(this.#tables, cursor.decode(), version, context);
  }

  /** Called before a command takes its revision: removes the overdue keys and leases that it names. */
  expireNamed(cursor: CommandCursor, context: ApplyContext): void {
    // Beyond this much work, `apply` refuses the command.
    if (!this.#tables.overdue.mayExist || context.workBytes > workBytesMax(cursor.type)) return;
    const command = cursor.decode();
    executorOf(command).expire?.(this.#tables, command, context);
  }

  /** Reads what `apply` will read from the storage, and changes nothing. */
  probe(commands: CommandBlock, principal: number, probe: Probe): void {
    const putsRead = this.#tables.history.hasPrefixes || this.#tables.overdue.mayExist;
    if (commands.hasOnlyPuts === true && !putsRead) return;
    for (const cursor = new CommandCursor(commands); cursor.next();) {
      const { type, start, end } = cursor;
      if (type === 'put' && !putsRead) continue;
      const readsMany = type === 'delete-range' || (!isBasicType(type) && end - start > SHORT_COMMAND_BYTES);
      if (!readsMany && !probe.takeSample()) continue;
      const command = cursor.decode();
      executorOf(command).probe?.(this.#tables, command, probe, principal);
    }
  }

  probeExpiry(context: ApplyContext, probe: Probe): void {
    const { keys, results } = this.#tables;
    if (keys.timers.size > 0) probe.read(() => keys.probeExpiry(context, probe));
    if (results.size > 0) probe.read(() => results.probeExpiry(context));
  }

  query(query: Query, now: QueryTime): Answer {
    return answer(this.#tables, query, now);
  }

  get unflushedBytes(): number {
    return (this.#unflushedBytes ??= this.#tables.all.reduce((sum, table) => sum + (table.unflushedBytes ?? 0), 0));
  }

  startFlush(): Flush {
    this.#unflushedBytes = undefined;
    return flushAll(this.#tables.all);
  }

  checkRecord(record: StateRecord): void {
    for (const table of this.#tables.all) table.checkRecord?.(record);
  }

  expire(context: ApplyContext): void {
    const { history, overdue, timed } = this.#tables;
    const { revision } = context;
    this.#unflushedBytes = undefined;
    history.begin(context);
    overdue.begin(context);
    for (const table of timed) table.expire?.(context);
    // Keys may have become absent without a change. Replicas at one revision must give the same answers.
    if (context.isExpiryCut && context.revision === revision && overdue.isInForce) context.nextRevision();
  }

  dueInMs(now: LogTime): number {
    let dueInMs = Infinity;
    for (const table of this.#tables.timed) dueInMs = Math.min(dueInMs, table.dueInMs?.(now) ?? Infinity);
    return dueInMs;
  }

  describe(): LogFields {
    return this.#tables.all.reduce((fields, table) => ({ ...fields, ...table.describe?.() }), {});
  }

  endLeases(revision = 0): void {
    this.#tables.leases.endAll(revision);
  }

  entryOf({ key, value }: StateRecord): PageEntry & { readonly deadlineMs?: number } {
    if (value === undefined) throw new CorruptRecord(`a key of group ${this.#tables.group} has no record`);
    return { key: key.subarray(1), ...decodeKeyRecord(value) };
  }

  restore(): void {
    this.#unflushedBytes = undefined;
    this.#tables = this.#load();
  }
}
