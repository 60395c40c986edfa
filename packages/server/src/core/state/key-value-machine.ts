/**
 * The state machine of a group with a log: a list of tables for keys with TTLs, restores, leases, locks, idempotency
 * keys, transactions across groups, history and indexes. executors.ts says what commands and queries do with them.
 * The list is in the order of the storage keys, which a flush needs.
 *
 * To add a table, give its records a kind in side-records.ts, store them with `SideRecords` or `SingleRecord`, and list
 * the table in `loadTables`. A kind that is not read when the table loads also belongs in `readOnDemand`, and needs
 * `checkRecord`. record-fates.ts says where a split puts each kind.
 *
 * Results, events and stored records depend on the log alone, never on what a replica has flushed, cached or compacted.
 * The limits that decide a result are therefore constants, not settings.
 */
import type {
  Answer,
  Command,
  CommandBlock,
  GetBlock,
  GroupId,
  LogFields,
  Logger,
  Metrics,
  PageEntry,
  Query,
  ReadReply,
  Version,
} from '@kvorum/common';
import { CommandCursor, isBasicType } from '@kvorum/common';
import type { KeyScope, PrepareCommand } from '@kvorum/common/internal';
import { definitionOf, hasRule } from '@kvorum/common/internal';
import type { Flush } from '../storage/record-span.ts';
import type { PinnedState, StateRecord } from '../storage/storage-ports.ts';
import { CorruptRecord } from '../storage/storage-ports.ts';
import { BackupTable } from './backup-table.ts';
import type { ChangeSink } from './change-sink.ts';
import { unwatched } from './change-sink.ts';
import type { Blocked } from './commands/conflicts.ts';
import { conflictOfRead, locksOfSteps } from './commands/conflicts.ts';
import { answer, execute, executorOf } from './commands/executors.ts';
import { DiscardTable } from './attachments/discard-table.ts';
import { recordsAtCut } from './heirs/records-at-cut.ts';
import { OverdueTable } from './overdue.ts';
import { GroupHistory } from './history/group-history.ts';
import { HistoryAudit } from './history/history-audit.ts';
import { PreviousValues } from './history/previous-values.ts';
import type { Audited } from './invariants.ts';
import { Invariants } from './invariants.ts';
import { ResultTable } from './idempotency/result-table.ts';
import type { IndexView } from './indexes/index-table.ts';
import { IndexTable } from './indexes/index-table.ts';
import { DecisionTable } from './intents/decision-table.ts';
import { IntentTable } from './intents/intent-table.ts';
import { LargeCommitTable } from './intents/large-commit-table.ts';
import type { NamedLocks } from './intents/lock-set.ts';
import { keyLock } from './intents/lock-set.ts';
import { decodeKeyRecord } from './key-value/key-record.ts';
import { KeyTable } from './key-value/key-table.ts';
import { Keyspace } from './keyspace.ts';
import type { RecordCache } from './key-value/record-cache.ts';
import { LeaseTable } from './leases/lease-table.ts';
import type { ReadProbe } from './read-probe.ts';
import { PurgeTable } from './purge-table.ts';
import type { GroupStorage } from './side-records.ts';
import { flushAll } from './side-records.ts';
import type { Heir } from './splits/division.ts';
import type { ApplyContext, Execution, LogTime, QueryTime, StateMachine, Table } from './state-machine.ts';
import { ENTRY_WORK_BYTES_MAX, tooMuchWork } from './state-machine.ts';
import { storedCounts } from './stored-counts.ts';
import type { PinnedTables, Tables } from './tables.ts';
import { UsageTable } from './usage/usage-table.ts';

/** A longer command may name many keys. */
const SHORT_COMMAND_BYTES = 512;
/** Only an extended transaction has a longer encoding. Replicas must agree on this bound, so it never changes. */
const ORDINARY_COMMAND_BYTES_MAX = 1.5 * 1024 * 1024;

export interface MachineOptions {
  readonly cache: RecordCache;
  readonly metrics: Metrics;
  readonly changes?: ChangeSink | undefined;
  /** Takes the violations of invariants. */
  readonly logger?: Logger | undefined;
}

export interface LoadedTables extends Tables {
  /** Set at the start of an entry, and cleared by any command but a plain put. */
  isPlain: boolean;
  /**
   * All tables, in the order of their storage keys. They also expire in that order: leases before timers, so that no
   * lock waits behind a backlog of keys.
   */
  readonly all: readonly Table[];
  /** The tables that are skipped while `isPlain`, and the others. */
  readonly optional: readonly Table[];
  readonly basic: readonly Table[];
  /** The tables that can have deadlines. */
  readonly timed: readonly Table[];
  readonly audited: readonly Audited[];
}

export function loadTables(
  place: GroupStorage,
  { cache, metrics, changes = unwatched }: MachineOptions,
  invariants = new Invariants(place.group, metrics),
): LoadedTables {
  const intents = new IntentTable(place);
  const table = new KeyTable(place, cache);
  const previous = new PreviousValues(place, table);
  const history = new GroupHistory(place, previous);
  const indexes = new IndexTable(place, cache);
  const keys = new Keyspace(place, table, metrics, changes, {
    intents,
    history: history.recorder,
    indexes,
    invariants,
  });
  const leases = new LeaseTable(place, keys, metrics, intents, invariants);
  const decisions = new DecisionTable(place);
  const results = new ResultTable(place);
  const overdue = new OverdueTable(place, keys.timers, leases, intents);
  const discards = new DiscardTable(place, keys);
  const purges = new PurgeTable(place, {
    group: place.group,
    counts: storedCounts(place),
    history: history.table,
    results,
    intents,
    keys,
    discards,
  });
  const usage = new UsageTable(place, table, intents);
  const largeCommits = new LargeCommitTable(place);
  const backups = new BackupTable(place);
  const all: Table[] = [
    keys.table,
    keys.restore,
    keys.leased,
    leases,
    keys.timers,
    results,
    intents,
    decisions,
    history.table,
    overdue,
    purges,
    previous,
    usage,
    largeCommits,
    backups,
    discards,
    indexes,
  ];
  const optional: Table[] = [leases, keys.timers, results, intents, decisions, purges, discards, indexes];
  const basic = all.filter((table) => !optional.includes(table));
  const timed = all.filter((table) => 'expire' in table);
  const audited = [intents, leases, new HistoryAudit(history.table, (revision) => intents.has(revision))];
  return {
    group: place.group,
    invariants,
    isPlain: false,
    keys,
    leases,
    results,
    intents,
    decisions,
    history,
    overdue,
    purges,
    usage,
    largeCommits,
    backups,
    discards,
    indexes,
    all,
    optional,
    basic,
    timed,
    audited,
  };
}

function hasOnlyPlainKeys(tables: LoadedTables, now: LogTime): boolean {
  const { keys, leases, results, intents, indexes, purges, discards, optional } = tables;
  if (keys.timers.size + leases.size + results.size + intents.size + indexes.bytes > 0) return false;
  if (purges.isSweeping || discards.isSweeping || keys.restore.isUnfinished) return false;
  return optional.every((table) => !table.unflushedBytes && (table.dueInMs?.(now) ?? Infinity) === Infinity);
}

/**
 * The work of an entry beyond which a command of this type is not executed. No other command can crowd out renewals.
 */
function workBytesMax(type: Command['type']): number {
  if (isBasicType(type)) return Infinity;
  return hasPriority(type) ? 8 * ENTRY_WORK_BYTES_MAX : ENTRY_WORK_BYTES_MAX;
}

function hasPriority(type: Command['type']): boolean {
  return !isBasicType(type) && definitionOf(type).hasPriority === true;
}

function keyOf({ bytes, keyStart, keyEnd }: CommandCursor): Uint8Array {
  return bytes.subarray(keyStart, keyEnd);
}

/** What the rest of a node may read of the tables. A result is valid only within one turn. */
export type CoordinationView = Pick<
  KeyValueMachine,
  | 'invariants'
  | 'isPlain'
  | 'intents'
  | 'decisions'
  | 'history'
  | 'purges'
  | 'discards'
  | 'leases'
  | 'usage'
  | 'largeCommits'
  | 'backups'
  | 'indexes'
  | 'keys'
  | 'keysRevision'
  | 'restoreVersion'
  | 'hasExclusiveRestore'
  | 'canExpire'
  | 'mayBeOverdueAt'
  | 'locksOf'
  | 'conflictOfRead'
  | 'pin'
>;

export class KeyValueMachine implements StateMachine {
  readonly invariants: Invariants;
  readonly #load: () => LoadedTables;
  #tables: LoadedTables;
  /** The cached sum over the tables. Every change clears it. */
  #unflushedBytes: number | undefined;
  #mismatchBytes = 0;

  /** Throws CorruptRecord or UnknownFormat. */
  constructor(group: GroupId, storage: GroupStorage['storage'], options: MachineOptions) {
    this.invariants = new Invariants(group, options.metrics, options.logger);
    this.#load = () => loadTables({ group, storage }, options, this.invariants);
    this.#tables = this.#load();
  }

  /** The machine's tables, only for the files of state/. */
  get tables(): Tables {
    return this.#tables;
  }

  /** See `Tables`. */
  get isPlain(): boolean {
    return this.#tables.isPlain;
  }

  get intents(): Pick<IntentTable, 'size' | 'all' | 'get' | 'has' | 'blockerOf' | 'lastFinishedPart'> {
    return this.#tables.intents;
  }

  get largeCommits(): Pick<LargeCommitTable, 'overlapping'> {
    return this.#tables.largeCommits;
  }

  get backups(): Pick<BackupTable, 'statusAt'> {
    return this.#tables.backups;
  }

  get indexes(): IndexView {
    return this.#tables.indexes;
  }

  get decisions(): Pick<DecisionTable, 'size' | 'commits' | 'recordOf'> {
    return this.#tables.decisions;
  }

  get history(): GroupHistory {
    return this.#tables.history;
  }

  get purges(): Pick<PurgeTable, 'isSweeping' | 'latest' | 'completed' | 'logMs' | 'tickInMs'> {
    return this.#tables.purges;
  }

  get discards(): Pick<DiscardTable, 'isSweeping' | 'tickInMs'> {
    return this.#tables.discards;
  }

  get usage(): Pick<UsageTable, 'tallies' | 'track' | 'unlinked'> {
    return this.#tables.usage;
  }

  get keys(): Pick<KeyTable, 'without' | 'storedKeys'> {
    return this.#tables.keys.table;
  }

  /** Returns a revision after which the scope has not changed, at most `current`. Replicas may differ. @internal */
  keysRevision(current: Version, scope: KeyScope): Version {
    return this.#tables.keys.unchangedAfter(current, scope);
  }

  /** The version that the writes of the unfinished restore expect, if there is one. */
  get restoreVersion(): Version | undefined {
    return this.#tables.keys.restore.marker?.version;
  }

  /** Whether the group serves only what restore-gate.ts allows. */
  get hasExclusiveRestore(): boolean {
    return !this.isPlain && this.#tables.keys.restore.isExclusive;
  }

  /** Whether the group has a key with a TTL, or a lease. */
  get canExpire(): boolean {
    return !this.isPlain && this.#tables.keys.timers.size + this.#tables.leases.size > 0;
  }

  get leases(): Pick<LeaseTable, 'get' | 'hasFewerThan' | 'size'> {
    return this.#tables.leases;
  }

  get leaseBytes(): number {
    return this.#tables.leases.bytes;
  }

  /**
   * The stored values that the latest entry has copied into the history, or into the replies of failed
   * compare-and-swaps.
   */
  get copiedBytes(): number {
    return this.#tables.history.recorder.previousBytes + this.#mismatchBytes;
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

  /**
   * Copies the unflushed keys over a pin of the storage, with the intents, commit records and overdue leases of this
   * moment.
   */
  pin(stored: PinnedState): PinnedTables {
    const { group, keys, intents, decisions, overdue, indexes } = this.#tables;
    const commits = [...decisions.commits].map((commit) => ({ ...commit, home: group }));
    return {
      group,
      keys: keys.table.copyOver(stored),
      intents: [...intents.all],
      commits,
      overdue: overdue.pin(),
      indexes: indexes.pin(stored),
      isRestoring: keys.restore.isUnfinished,
    };
  }

  apply(cursor: CommandCursor, version: Version, context: ApplyContext): Execution {
    if (
      this.copiedBytes > ENTRY_WORK_BYTES_MAX &&
      hasRule(context.header, 'boundedEntries') &&
      !hasPriority(cursor.type)
    )
      return { type: 'not-executed', ...tooMuchWork };
    const { keys, intents, indexes } = this.#tables;
    // A basic command is short, but it may leave a mark in many indexes.
    if (
      context.workBytes > ENTRY_WORK_BYTES_MAX &&
      isBasicType(cursor.type) &&
      indexes.mayConcern(cursor.bytes, cursor.keyStart, cursor.keyEnd)
    )
      return { type: 'not-executed', ...tooMuchWork };
    context.isLarge = false;
    this.#unflushedBytes = undefined;
    // A put is not decoded, so that it allocates nothing.
    const isPlainPut = cursor.type === 'put' && context.prefixes === undefined && !this.hasExclusiveRestore;
    if (isPlainPut && (this.isPlain || intents.size === 0 || !intents.isLocked(keyLock(keyOf(cursor))))) {
      if (!this.isPlain) keys.indexPut(cursor, context);
      keys.put(cursor, version, context);
      return { type: 'written', version };
    }
    if (context.workBytes > workBytesMax(cursor.type)) return { type: 'not-executed', ...tooMuchWork };
    context.isLarge = cursor.end - cursor.start > ORDINARY_COMMAND_BYTES_MAX && !isBasicType(cursor.type);
    if (this.isPlain) keys.beginLogEntry(context);
    this.#tables.isPlain = false;
    const execution = execute(this.#tables, cursor.decode(), version, context);
    if (execution.type === 'mismatch') this.#mismatchBytes += execution.value?.length ?? 0;
    return execution;
  }

  /** Called before a command takes its revision: removes the overdue keys and leases that it names. */
  expireNamed(cursor: CommandCursor, context: ApplyContext): void {
    // Beyond this much work, `apply` refuses the command.
    if (this.isPlain || !this.#tables.overdue.mayExist || context.workBytes > workBytesMax(cursor.type)) return;
    const command = cursor.decode();
    executorOf(command).expire?.(this.#tables, command, context);
  }

  /** Reads what `apply` will read from the storage, and changes nothing. */
  probe(commands: CommandBlock, principal: number, probe: ReadProbe): void {
    const { history, overdue, indexes } = this.#tables;
    const putsRead = history.recorder.mayPutsRead || (!this.isPlain && overdue.mayExist);
    // Few puts concern an index, so while the disk is fast, only a sample of the blocks is searched for them.
    if (commands.hasOnlyPuts === true && !putsRead && (this.isPlain || indexes.size === 0 || !probe.takeSample()))
      return;
    for (const cursor = new CommandCursor(commands); cursor.next();) {
      const { type, start, end } = cursor;
      if (type === 'put' && !putsRead && !indexes.mayConcern(cursor.bytes, cursor.keyStart, cursor.keyEnd)) continue;
      const readsMany = type === 'delete-range' || (!isBasicType(type) && end - start > SHORT_COMMAND_BYTES);
      if (!readsMany && !probe.takeSample()) continue;
      const command = cursor.decode();
      executorOf(command).probe?.(this.#tables, command, probe, principal);
    }
  }

  probeExpiry(context: ApplyContext, probe: ReadProbe): void {
    if (this.isPlain) return;
    const { keys, leases, results, purges, discards, indexes } = this.#tables;
    if (indexes.size > 0) leases.probeExpiry(context, probe);
    if (discards.isSweeping) probe.read(() => discards.probeStep(context));
    if (purges.isSweeping) probe.read(() => purges.probeStep(context));
    if (keys.timers.size > 0) probe.read(() => keys.probeExpiry(context, probe));
    if (results.size > 0) probe.read(() => results.probeExpiry(context));
  }

  query(query: Query, now: QueryTime): Answer {
    return answer(this.#tables, query, now);
  }

  get unflushedBytes(): number {
    const tables = this.isPlain ? this.#tables.basic : this.#tables.all;
    return (this.#unflushedBytes ??= tables.reduce((sum, table) => sum + (table.unflushedBytes ?? 0), 0));
  }

  startFlush(): Flush {
    this.#unflushedBytes = undefined;
    return flushAll(this.#tables.all);
  }

  recordsAtCut(heir: Heir): Iterable<StateRecord> {
    return recordsAtCut(this.#tables, heir);
  }

  checkRecord(record: StateRecord): void {
    for (const table of this.#tables.all) table.checkRecord?.(record);
  }

  expire(context: ApplyContext): void {
    const { keys, history, purges, discards, overdue, timed } = this.#tables;
    const { revision } = context;
    this.#unflushedBytes = undefined;
    this.#mismatchBytes = 0;
    history.begin(context);
    this.#tables.isPlain ||= hasOnlyPlainKeys(this.#tables, context);
    if (!this.isPlain) keys.beginLogEntry(context);
    // If the entry has no room for expiry, even an empty table reports it as cut.
    if (this.isPlain && context.expiredKeysMax > 0 && context.tombstoneBytesLeft > 0) return overdue.begin(context);
    purges.step(context);
    discards.step(context);
    overdue.begin(context);
    for (const table of timed) table.expire?.(context);
    // Keys may have become absent without a change. Replicas at one revision must give the same answers.
    if (context.isExpiryCut && context.revision === revision && overdue.isInForce) context.nextRevision();
  }

  dueInMs(now: LogTime): number {
    if (this.isPlain) return Infinity;
    let dueInMs = Infinity;
    for (const table of this.#tables.timed) dueInMs = Math.min(dueInMs, table.dueInMs?.(now) ?? Infinity);
    return dueInMs;
  }

  audit(invariants: Invariants): void {
    for (const table of this.#tables.audited) table.audit(invariants);
    const isTrue = !this.isPlain || hasOnlyPlainKeys(this.#tables, { logMs: 0, leaseMs: 0 });
    invariants.check(isTrue, 'the tables that a plain group skips are empty');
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
