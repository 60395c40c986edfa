/**
 * The state machine of a group with a log. tables.ts lists its tables, and executors.ts says what commands and queries
 * do with them.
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
import type { Blocked } from './commands/conflicts.ts';
import { conflictOfRead, locksOfSteps } from './commands/conflicts.ts';
import { answer, execute, executorOf } from './commands/executors.ts';
import { recordsAtCut } from './heirs/records-at-cut.ts';
import type { GroupHistory } from './history/group-history.ts';
import { Invariants } from './invariants.ts';
import type { IndexView } from './indexes/index-table.ts';
import type { NamedLocks } from './intents/lock-set.ts';
import { keyLock } from './intents/lock-set.ts';
import { decodeKeyRecord } from './key-value/key-record.ts';
import type { KeyTable } from './key-value/key-table.ts';
import type { ReadProbe } from './read-probe.ts';
import type { GroupStorage } from './side-records.ts';
import { flushAll } from './side-records.ts';
import type { Heir } from './splits/division.ts';
import type { ApplyContext, Execution, LogTime, QueryTime, StateMachine } from './state-machine.ts';
import { ENTRY_WORK_BYTES_MAX, tooMuchWork } from './state-machine.ts';
import type { LoadedTables, MachineOptions, PinnedTables, Tables } from './tables.ts';
import { loadTables } from './tables.ts';

/** A longer command may name many keys, so it counts as several in the probe's sample. */
const SHORT_COMMAND_BYTES = 512;
/** Only an extended transaction has a longer encoding. Replicas must agree on this bound, so it never changes. */
const ORDINARY_COMMAND_BYTES_MAX = 1.5 * 1024 * 1024;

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

  get intents(): Pick<Tables['intents'], 'size' | 'all' | 'get' | 'has' | 'blockerOf' | 'lastFinishedPart'> {
    return this.#tables.intents;
  }

  get largeCommits(): Pick<Tables['largeCommits'], 'overlapping'> {
    return this.#tables.largeCommits;
  }

  get backups(): Pick<Tables['backups'], 'statusAt'> {
    return this.#tables.backups;
  }

  get indexes(): IndexView {
    return this.#tables.indexes;
  }

  get decisions(): Pick<Tables['decisions'], 'size' | 'commits' | 'recordOf'> {
    return this.#tables.decisions;
  }

  get history(): GroupHistory {
    return this.#tables.history;
  }

  get purges(): Pick<Tables['purges'], 'isSweeping' | 'latest' | 'completed' | 'logMs' | 'tickInMs'> {
    return this.#tables.purges;
  }

  get discards(): Pick<Tables['discards'], 'isSweeping' | 'tickInMs'> {
    return this.#tables.discards;
  }

  get usage(): Pick<Tables['usage'], 'tallies' | 'track' | 'unlinked'> {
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

  get leases(): Pick<Tables['leases'], 'get' | 'hasFewerThan' | 'size'> {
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
      const weight = isBasicType(type) ? 1 : Math.max(1, (end - start) / SHORT_COMMAND_BYTES);
      if (type !== 'delete-range' && !probe.takeSample(weight)) continue;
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
