/**
 * The applied state of one group, as a list of tables: its log position, its sessions, and the state machine. The
 * tables live in the state storage, overlaid by the changes since the last flush.
 *
 * A cut is applied like any entry, and the next flush stores it. The state is out of use until it is reloaded.
 *
 * Invariants: reads see every applied command; a flush writes a prefix of the applied entries, and their count, in one
 * transaction; log time never goes back; a command is executed only under the splits by which it was routed.
 */
import type {
  Answer,
  CommandOutcome,
  GroupId,
  GroupReply,
  Metrics,
  Problem,
  Query,
  Settings,
  Version,
} from '@kvorum/common';
import { CommandCursor, OtherFormat } from '@kvorum/common';
import type { Routed } from '@kvorum/common/internal';
import { encodeAll, hasRule, isStrictMode } from '@kvorum/common/internal';
import { chainCodec, ZERO_BALLOT } from '@kvorum/consensus';
import { mark } from '../support/marks.ts';
import { checkSeal } from '../storage/sealed-record.ts';
import type { Flush } from '../storage/record-span.ts';
import type { AppliedStateStorage, StateRecord } from '../storage/storage-ports.ts';
import { UnknownFormat } from '../storage/storage-ports.ts';
import type { Batch, EntryHeader, LoggedCommand } from './batch.ts';
import { decodeBatch } from './batch.ts';
import type { ChangeSink } from './change-sink.ts';
import { unwatched } from './change-sink.ts';
import type { CutCommand } from './splits/cut-command.ts';
import type { CutFlush, Heir } from './splits/division.ts';
import { KeyValueMachine } from './key-value-machine.ts';
import { EntryContext } from './entry-context.ts';
import { Invariants } from './invariants.ts';
import { lostTimeRecord } from './lost-time.ts';
import { isExemptFromSplits, problemOfOtherSplits } from './splits/other-splits.ts';
import { ReadProbe } from './read-probe.ts';
import { notAdmitted, Sessions } from './sessions.ts';
import type { GroupStorage, RecordKind } from './side-records.ts';
import { encodeRecord, flushAll, GROUP_RECORD, SingleRecord, storedRecord } from './side-records.ts';
import type { Execution, LogTime, QueryTime, StateMachine, Table } from './state-machine.ts';
import { MACHINE_RECORD } from './state-machine.ts';
import { countsRecord, splitsAfter } from './stored-counts.ts';

/** The log position, revision and time of an applied state. */
export interface Applied {
  /** The number of log entries applied. */
  readonly index: number;
  /**
   * The last revision taken. Revisions are a Lamport clock: each command takes one above the previous revision, and
   * above any that its client has seen in other groups.
   */
  readonly revision: number;
  /** Log time: the sum of the entries' elapsed times, in milliseconds. */
  readonly logMs: number;
  /** Lease time: log time without the outages, in which no client could renew anything. */
  readonly leaseMs: number;
}

/** A reply without the `served` field, which the replica adds. */
export type AppliedReply =
  | { readonly type: 'session'; readonly session: number }
  | { readonly type: 'revision' }
  | Omit<Extract<GroupReply, { type: 'results' }>, 'served'>;

/** The highest log position that can be stored, far more than any log reaches. */
const POSITION_MAX = 2 ** 48;

const positionRecord: RecordKind<Applied> = {
  prefix: [GROUP_RECORD.position],
  what: (group) => `the applied index of group ${group}`,
  write: (writer, { index, revision, logMs, leaseMs }) =>
    void writer.uint(index, POSITION_MAX).uint(revision).uint(logMs).uint(leaseMs),
  read: (reader) => ({
    index: reader.uint(POSITION_MAX),
    revision: reader.uint(),
    logMs: reader.uint(),
    leaseMs: reader.uint(),
  }),
};

const proofRecord: RecordKind<Uint8Array> = {
  prefix: [GROUP_RECORD.installed],
  what: (group) => `the snapshot installation record of group ${group}`,
  write: (writer, proof) => void writer.raw(proof),
  read: (reader) => reader.raw(reader.remaining),
};

const nothingApplied: Applied = { index: 0, revision: 0, logMs: 0, leaseMs: 0 };

/**
 * The record that marks a state as an installed replica snapshot. It stays in the storage until the log is known to
 * agree with the state. `proof` is the sender's log metadata.
 */
export function installedRecord(proof: Uint8Array): StateRecord {
  return encodeRecord(proofRecord, '', proof);
}

/** Whether this is the installed record, which each receiver of a replica snapshot writes for itself. */
export function isInstalledRecord(record: StateRecord): boolean {
  return record.key[0] === proofRecord.prefix[0];
}

/** Reads the position of a group's stored state. */
export function storedApplied(group: GroupId, storage: Pick<AppliedStateStorage, 'get'>): Applied {
  return storedRecord({ group, storage }, positionRecord, '') ?? nothingApplied;
}

interface StateOptions {
  readonly settings: Settings;
  readonly metrics: Metrics;
  /** Notified when the state jumps. The machine reports its changes itself. */
  readonly changes?: ChangeSink | undefined;
}

export class GroupState {
  readonly group: GroupId;
  readonly machine: StateMachine;
  /** The same machine if it is the built-in one. Any other has no probes, history or transactions across groups. */
  readonly coordination: KeyValueMachine | undefined;
  readonly invariants: Invariants;
  /** The sum of `workBytes` over all entries that this object has applied. */
  totalWorkBytes = 0;
  /** The size of the entries that were applied since the last flush began. @internal */
  unflushedLogBytes = 0;
  readonly #place: GroupStorage;
  readonly #options: StateOptions;
  readonly #changes: ChangeSink;
  readonly #context = new EntryContext();
  readonly #probe: ReadProbe;
  #proof!: SingleRecord<Uint8Array | undefined>;
  #position!: SingleRecord<Applied>;
  #lostTime!: SingleRecord<number>;
  #sessions!: Sessions;
  /** The tables, in the order of their storage keys. */
  #tables: readonly Table[] = [];
  /** The number of entries whose effects are on disk. */
  #durableIndex = 0;
  #loadedRevision: Version = 0;
  /** Whether a replica snapshot is about to replace this state. Nothing more is flushed then. */
  #beingReplaced = false;
  #counts!: SingleRecord<readonly number[] | undefined>;
  #splits = 0;
  /** Whether the splits have changed since the tables were loaded. */
  #awaitsReload = false;
  /** The cut that was applied last, until the state is reloaded. */
  #cut: CutCommand | undefined;

  constructor(group: GroupId, storage: GroupStorage['storage'], machine: StateMachine, options: StateOptions) {
    this.group = group;
    this.machine = machine;
    this.coordination = machine instanceof KeyValueMachine ? machine : undefined;
    this.invariants = this.coordination?.invariants ?? new Invariants(group, options.metrics);
    this.#place = { group, storage };
    this.#probe = new ReadProbe(storage);
    this.#options = options;
    this.#changes = options.changes ?? unwatched;
    this.#load();
  }

  #load(): void {
    this.#position = new SingleRecord(this.#place, positionRecord, nothingApplied);
    this.#sessions = new Sessions(this.#options.settings, this.#options.metrics, this.#place);
    this.#proof = new SingleRecord<Uint8Array | undefined>(this.#place, proofRecord, undefined);
    this.#counts = new SingleRecord<readonly number[] | undefined>(this.#place, countsRecord, undefined);
    this.#lostTime = new SingleRecord(this.#place, lostTimeRecord, 0);
    this.#tables = [this.#proof, this.machine, this.#position, this.#counts, this.#lostTime, this.#sessions];
    this.#splits = splitsAfter(this.#counts.value);
    this.#awaitsReload = false;
    this.#cut = undefined;
    this.#durableIndex = this.applied.index;
    this.unflushedLogBytes = 0;
    this.#loadedRevision = this.applied.revision;
    this.invariants.moveTo(this.applied.index);
  }

  get applied(): Applied {
    return this.#position.value;
  }

  /** The total downtime that the group's credits may have left out; 0 before cluster version 9. @internal */
  get lostMs(): number {
    return this.#lostTime.value;
  }

  /** The number of cuts that the group and its ancestors have applied. @internal */
  get splits(): number {
    return this.#splits;
  }

  /** Every count of partitions up to the latest of those cuts. Undefined before the first. @internal */
  get counts(): readonly number[] | undefined {
    return this.#counts.value;
  }

  /** Whether the last entry has changed the splits. The state must then be flushed and reloaded. @internal */
  get awaitsReload(): boolean {
    return this.#awaitsReload;
  }

  /** The problem of a request that fails `hasKeysOf`. @internal */
  routingProblem({ splits = 0 }: Routed): Problem {
    return problemOfOtherSplits(this.group, splits, this.#splits);
  }

  /** Whether the request was routed to the keys that the group has now. @internal */
  hasKeysOf({ splits = 0 }: Routed): boolean {
    return splits === this.#splits;
  }

  /** The entry's cut, if it takes effect now: it is the group's next cut, and finds no intent. @internal */
  cutIn({ commands }: Pick<Batch, 'commands'>): CutCommand | undefined {
    const command = commands[0];
    if (command?.type !== 'cut' || command.counts.length !== this.#splits + 2) return undefined;
    return this.coordination?.intents.size === 0 ? command : undefined;
  }

  /** The sender's proof, if this state is a replica snapshot that the log has not recorded yet. */
  get installedProof(): Uint8Array | undefined {
    return this.#proof.value;
  }

  /** Removes the installed record, once the log on disk agrees with this state. */
  noteInstalled(): void {
    this.#proof.set(undefined);
  }

  get durableIndex(): number {
    return this.#durableIndex;
  }

  get sessions(): Sessions {
    return this.#sessions;
  }

  /** Whether something was applied that the last flush did not write, even if it changed no key. */
  get hasUnflushed(): boolean {
    return !this.#beingReplaced && this.applied.index > this.#durableIndex;
  }

  /** The work that the last entry caused beyond its size. */
  get workBytes(): number {
    return this.#context.workBytes;
  }

  /** Applies the entry at `index`; the replies are in the order of its commands. */
  apply(index: number, payload: Uint8Array, batch = this.decode(payload)): AppliedReply[] {
    const { logMs, leaseMs } = this.#timeAfter(batch);
    this.#beginEntry(index);
    this.#context.begin(this.applied.revision, logMs, leaseMs, batch);
    this.#sessions.beginLogEntry(batch.header);
    for (const table of this.#tables) table.expire?.(this.#context);
    if (batch.header?.sessionBytesMax !== undefined) this.#sessions.shrink(batch.header.sessionBytesMax, leaseMs);
    const replies = batch.commands.map((command) => this.#applyLogged(command, leaseMs));
    this.coordination?.history.end();
    // A purge erases all kept values, because a session does not know the keys of its replies, and needs them only for
    // seconds.
    if (this.coordination?.isPlain === false && this.coordination.purges.latest > this.applied.revision)
      this.#sessions.eraseValues();
    this.#position.set({ index: index + 1, revision: this.#context.revision, logMs, leaseMs });
    this.#noteLostTime(batch.header);
    this.totalWorkBytes += this.#context.workBytes;
    this.unflushedLogBytes += payload.length;
    this.invariants.audit(this);
    return replies;
  }

  #noteLostTime(header: EntryHeader | undefined): void {
    const lostMs = header?.lostMs ?? 0;
    if (lostMs !== this.lostMs && hasRule(header, 'storedLostTime')) this.#lostTime.set(lostMs);
  }

  #beginEntry(index: number): void {
    this.invariants.moveTo(index);
    this.invariants.check(index === this.applied.index, 'entries are applied in order, and once');
    this.invariants.check(!this.#awaitsReload, 'no entry follows a cut before the reload');
  }

  audit(invariants: Invariants): void {
    this.#sessions.audit(invariants, this.applied);
    this.coordination?.audit(invariants);
  }

  /**
   * Reads what the commands will read, and the expiry of `next` if that is the next entry. Changes nothing. Throws
   * `COLD`.
   */
  probe(commands: readonly LoggedCommand[], next?: Batch): void {
    if (next !== undefined) {
      const { logMs, leaseMs } = this.#timeAfter(next);
      this.#context.begin(this.applied.revision, logMs, leaseMs, next);
      this.coordination?.probeExpiry(this.#context, this.#probe);
    }
    for (const logged of commands)
      if (logged.type === 'execute') this.coordination?.probe(logged.commands, logged.principal ?? 0, this.#probe);
    this.#probe.end();
  }

  /** Counts the entry at `index`, which has no commands, as applied. */
  skip(index: number): void {
    this.#beginEntry(index);
    this.#position.set({ ...this.applied, index: index + 1 });
  }

  /** Decodes an entry. Throws UnknownFormat if a newer version wrote it. */
  decode(payload: Uint8Array): Batch {
    try {
      return decodeBatch(payload);
    } catch (error) {
      if (!(error instanceof OtherFormat)) throw error;
      throw new UnknownFormat(`a command in the log of group ${this.group}`, error.found, error.known);
    }
  }

  #timeAfter({ elapsedMs, outageMs }: Batch): LogTime {
    return { logMs: this.applied.logMs + elapsedMs, leaseMs: this.applied.leaseMs + elapsedMs - outageMs };
  }

  #applyLogged(logged: LoggedCommand, leaseMs: number): AppliedReply {
    switch (logged.type) {
      case 'open-session': {
        const session = this.#context.nextRevision();
        this.invariants.check(!this.#sessions.has(session), 'a new session has a new id');
        this.#sessions.open(session, leaseMs, logged.principal);
        return { type: 'session', session };
      }
      case 'advance':
        this.#context.nextRevision(logged.after);
        return { type: 'revision' };
      case 'recover':
        this.#sessions.dropAll();
        this.machine.endLeases?.(this.#context.revision);
        this.#changes.reset(this.#context.jump(logged.after), 'recovered');
        this.coordination?.history.trimmer.reset(this.#context.revision, 'recovered');
        this.coordination?.tables.indexes.distrustAll(this.#context.revision);
        return { type: 'revision' };
      case 'counts':
        if (this.#splits === 0) this.#adopt(logged.counts);
        return { type: 'revision' };
      case 'cut':
        this.#applyCut(logged);
        return { type: 'revision' };
      case 'execute': {
        const { after, commands } = logged;
        this.#context.principal = logged.principal ?? 0;
        this.#context.author = logged.author ?? '';
        this.#context.prefixes = logged.prefixes;
        this.#context.lastLink = undefined;
        this.#sessions.beginRequest();
        const results = new Array<CommandOutcome>(commands.length);
        const command = new CommandCursor(commands);
        for (let place = 0; command.next(); place += 1) {
          this.coordination?.expireNamed(command, this.#context);
          results[place] = this.#applyCommand(command, logged, this.#context.nextRevision(after), leaseMs);
        }
        return { type: 'results', results };
      }
    }
  }

  /** The cut takes a revision, so a replica that has reached a revision of an heir has passed the cut. */
  #applyCut(command: CutCommand): void {
    this.#cut = this.cutIn({ commands: [command] });
    if (this.#cut === undefined) return mark('split-cut-without-effect');
    this.#adopt(command.counts);
    this.#context.nextRevision();
  }

  #adopt(counts: readonly number[]): void {
    this.#counts.set(counts);
    this.#splits = splitsAfter(counts);
    this.#awaitsReload = true;
  }

  #applyCommand(
    command: CommandCursor,
    { session, floor, principal, splits = 0 }: Extract<LoggedCommand, { type: 'execute' }>,
    revision: Version,
    leaseMs: number,
  ): CommandOutcome {
    if (session === 0) return outcomeOf(this.#execute(command, revision, splits));
    const { sequence } = command;
    const shareBytes = this.#keptReplyBytesMax();
    const admission = this.#sessions.admit(session, sequence, floor, revision, leaseMs, principal, this.#context);
    switch (admission.type) {
      case 'execute': {
        const execution = this.#execute(command, revision, splits);
        if (execution.type !== 'not-executed') this.#sessions.remember(session, sequence, execution, shareBytes);
        if (isStrictMode() && execution.type !== 'not-executed') this.#checkRemembered(session, sequence);
        return outcomeOf(execution);
      }
      case 'done':
        if (splits !== this.#splits) mark('split-reply-in-old-session');
        return admission.result;
      default:
        return { type: 'refused', ...notAdmitted[admission.type] };
    }
  }

  /** A split lowers the group's share of memory, which must not cost the replies that the parent already keeps. */
  #keptReplyBytesMax(): number {
    const shareBytes = this.#context.header?.keptReplyBytesMax ?? Infinity;
    return this.#splits === 0 ? shareBytes : Math.max(shareBytes, this.#sessions.replyBytes);
  }

  /** The session was asked first, so `wrong-group` proves that no attempt of the command has run, or ever will. */
  #execute(command: CommandCursor, revision: Version, splits: number): Execution {
    if (splits === this.#splits || isExemptFromSplits(command.type))
      return this.machine.apply(command, revision, this.#context);
    return { type: 'not-executed', ...problemOfOtherSplits(this.group, splits, this.#splits) };
  }

  #checkRemembered(session: number, sequence: number): void {
    const isKept = !this.#sessions.has(session) || this.#sessions.hasReply(session, sequence);
    this.invariants.check(isKept, 'a session keeps the reply of an executed command');
  }

  query(query: Query, now: QueryTime = this.applied): Answer {
    const answer = this.machine.query(query, now);
    if (answer.type !== 'removals') return answer;
    // The machine knows only the removals since its state was loaded.
    return { ...answer, versionMax: Math.max(answer.versionMax, this.#loadedRevision) };
  }

  /** Starts a flush; returns undefined if there is nothing to write. Call `flushed` once it is on disk. */
  startFlush(): Flush | undefined {
    if (!this.hasUnflushed) return undefined;
    const { index } = this.applied;
    const tables = this.#tables;
    this.unflushedLogBytes = 0;
    const flush = flushAll(tables, () => (this.#durableIndex = Math.max(this.#durableIndex, index)));
    const isVoid = (): boolean => this.#beingReplaced || this.#tables !== tables;
    const cut = this.#cut;
    if (cut === undefined) return { ...flush, isVoid };
    const last: CutFlush = { ...flush, isVoid, cut: { recordsOf: (heir) => this.#recordsAtCut(cut, heir) } };
    return last;
  }

  /** A child starts like a replica that has installed a replica snapshot of configuration 1, with no promise. */
  *#recordsAtCut(cut: CutCommand, heir: Heir): Iterable<StateRecord> {
    const members = cut.members[heir.division.heirs.indexOf(heir.group) - 1];
    if (members !== undefined) {
      const configuration = { number: 1, members, startIndex: this.applied.index };
      yield installedRecord(encodeAll((writer) => chainCodec.writeProof(writer, { ...ZERO_BALLOT, configuration })));
    }
    yield* this.machine.recordsAtCut?.(heir) ?? [];
  }

  /** Checks a record of a replica snapshot. Throws CorruptRecord if it is corrupt. */
  checkSnapshotRecord(record: StateRecord): void {
    if (record.key[0] === MACHINE_RECORD) this.machine.entryOf(record);
    else if (record.value !== undefined) checkSeal(record.value, `a record of the state of group ${this.group}`);
    for (const table of this.#tables) table.checkRecord?.(record);
  }

  /** Whether a replica snapshot or a cut is being stored, so that the storage may already hold another state. */
  get isBeingReplaced(): boolean {
    return this.#beingReplaced || this.#awaitsReload;
  }

  /** Writes nothing more until `reload`. */
  beginReplacement(): void {
    this.#beingReplaced = true;
  }

  /** Loads the state that a replica snapshot or a cut has put into the storage. */
  reload(): void {
    this.#beingReplaced = false;
    this.machine.restore();
    this.#load();
    this.#changes.reset(this.applied.revision, 'snapshot');
  }
}

function outcomeOf(execution: Execution): CommandOutcome {
  if (execution.type !== 'not-executed') return execution;
  return { ...execution, type: 'refused' };
}
