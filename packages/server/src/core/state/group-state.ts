/**
 * The applied state of one group: how far it has come, its sessions, and the machine with the meaning of its commands; in the
 * state storage, seen through what was applied since the last flush.
 *
 * Invariants: reads see every applied command; a flush writes a prefix of the applied entries, with their number, in one
 * transaction; log time never goes back.
 */
import type { Answer, CommandOutcome, GroupId, GroupReply, Metrics, Query, Settings, Version } from '@kvorum/common';
import { CommandCursor, keysWith, OtherFormat, Writer } from '@kvorum/common';
import { seal, readSealed, checkSeal } from '../storage/sealed-record.ts';
import type { Flush } from '../storage/record-span.ts';
import { inOneOrder, spansOf } from '../storage/record-span.ts';
import type { AppliedStateStorage, StateRecord } from '../storage/storage-ports.ts';
import { UnknownFormat } from '../storage/storage-ports.ts';
import type { ChangeSink } from '../watch/change-sink.ts';
import { unwatched } from '../watch/change-sink.ts';
import type { Batch, LoggedCommand } from './batch.ts';
import { decodeBatch } from './batch.ts';
import { EntryContext } from './entry-context.ts';
import { notAdmitted, Sessions } from './sessions.ts';
import type { LogTime, StateMachine } from './state-machine.ts';
import { MACHINE_RECORD } from './state-machine.ts';

/** How far a state has come. */
export interface Applied {
  /** Log entries applied. */
  readonly index: number;
  /**
   * The version that the last write got, or could have got: a Lamport clock, which grows with each command, and beyond what the
   * command's client had seen of other groups.
   */
  readonly revision: number;
  /** Log time: the sum of what the entries say has passed, milliseconds. */
  readonly logMs: number;
  /** The same without the outages, in which no client could have told that it is there. */
  readonly leaseMs: number;
}

/** A reply without what only the replica knows of who served it. */
export type AppliedReply =
  | { readonly type: 'session'; readonly session: number }
  | { readonly type: 'revision' }
  | Omit<Extract<GroupReply, { type: 'results' }>, 'served'>;

/** First byte of a record's key; the machine's records have another one. */
const META = 0x6d;
const SESSION = 0x73;
const INSTALLED = 0x69;
const metaKey = Uint8Array.of(META);
const installedKey = Uint8Array.of(INSTALLED);
const sessionKeys = keysWith(Uint8Array.of(SESSION));

const META_FORMAT = 1;
const INSTALLED_FORMAT = 1;
const SESSION_FORMAT = 1;
/** Log positions up to here are read: far more than any log ever has. */
const POSITION_MAX = 2 ** 48;
/** Of the storage, how much is looked at in one go. */
const SCAN_BYTES = 1 << 20;

const nothingApplied: Applied = { index: 0, revision: 0, logMs: 0, leaseMs: 0 };

/**
 * Marks a state that came from another replica; stands in the storage until the log is known to agree with it. `proof` is what
 * the sender's log said of it.
 */
export function installedRecord(proof: Uint8Array): StateRecord {
  return { key: installedKey, value: seal(INSTALLED_FORMAT, (writer) => writer.raw(proof)) };
}

/** The installed record is the receiver's own business. */
export function isInstalledRecord(record: StateRecord): boolean {
  return record.key[0] === INSTALLED;
}

/** How far the stored state of a group has come. */
export function storedApplied(group: GroupId, storage: Pick<AppliedStateStorage, 'get'>): Applied {
  const record = storage.get(group, metaKey);
  return record === undefined ? nothingApplied : decodeApplied(record, group);
}

interface StateOptions {
  readonly settings: Settings;
  readonly metrics: Metrics;
  /** Told when the state jumps. The machine reports its changes itself. */
  readonly changes?: ChangeSink | undefined;
}

export class GroupState {
  readonly group: GroupId;
  readonly machine: StateMachine;
  readonly #storage: AppliedStateStorage;
  readonly #settings: Settings;
  readonly #metrics: Metrics;
  readonly #changes: ChangeSink;
  readonly #context = new EntryContext();
  #applied: Applied;
  #sessions: Sessions;
  /** Entries whose effects are on disk. */
  #durableIndex: number;
  /** A fetched state is about to take the place of this one: nothing more is written. */
  #beingReplaced = false;
  /** What the installed record says, while that stands. */
  #installedProof: Uint8Array | undefined;
  #removeInstalledRecord = false;

  constructor(
    group: GroupId,
    storage: AppliedStateStorage,
    machine: StateMachine,
    { settings, metrics, changes = unwatched }: StateOptions,
  ) {
    this.group = group;
    this.machine = machine;
    this.#storage = storage;
    this.#settings = settings;
    this.#metrics = metrics;
    this.#changes = changes;
    this.#applied = storedApplied(group, storage);
    this.#sessions = this.#loadSessions();
    this.#durableIndex = this.#applied.index;
    this.#installedProof = this.#loadInstalledProof();
  }

  get applied(): Applied {
    return this.#applied;
  }

  /** What the sender said of this state, if it came from another replica and the log has not noted it. */
  get installedProof(): Uint8Array | undefined {
    return this.#installedProof;
  }

  /** The log on disk agrees with this state. */
  noteInstalled(): void {
    this.#installedProof = undefined;
    this.#removeInstalledRecord = true;
  }

  get durableIndex(): number {
    return this.#durableIndex;
  }

  get sessions(): Sessions {
    return this.#sessions;
  }

  /** Whether something was applied that the last flush did not write, even if it changed no key. */
  get hasUnflushed(): boolean {
    return !this.#beingReplaced && this.#applied.index > this.#durableIndex;
  }

  /** The work that the last entry caused beyond its size. */
  get workBytes(): number {
    return this.#context.workBytes;
  }

  /** Applies the entry at `index`; the replies are in the order of its commands. */
  apply(index: number, payload: Uint8Array): AppliedReply[] {
    const batch = this.#decode(payload);
    const { logMs, leaseMs } = this.#timeAfter(batch);
    this.#context.begin(this.#applied.revision, logMs, leaseMs, batch.tombstoneBytesMax);
    this.#sessions.expire(leaseMs);
    this.machine.expire?.(this.#context);
    const replies = batch.commands.map((command) => this.#applyLogged(command, leaseMs));
    this.#applied = { index: index + 1, revision: this.#context.revision, logMs, leaseMs };
    return replies;
  }

  /** Counts the entry at `index`, which has no commands, as applied. */
  skip(index: number): void {
    this.#applied = { ...this.#applied, index: index + 1 };
  }

  /** What an entry holds, which a newer version may have written. */
  #decode(payload: Uint8Array): Batch {
    try {
      return decodeBatch(payload);
    } catch (error) {
      if (!(error instanceof OtherFormat)) throw error;
      throw new UnknownFormat(`a command in the log of group ${this.group}`, error.found, error.known);
    }
  }

  #timeAfter({ elapsedMs, outageMs }: Batch): LogTime {
    return { logMs: this.#applied.logMs + elapsedMs, leaseMs: this.#applied.leaseMs + elapsedMs - outageMs };
  }

  #applyLogged(logged: LoggedCommand, leaseMs: number): AppliedReply {
    switch (logged.type) {
      case 'open-session': {
        const session = this.#context.nextRevision();
        this.#sessions.open(session, leaseMs, logged.principal);
        return { type: 'session', session };
      }
      case 'advance':
        this.#context.nextRevision(logged.after);
        return { type: 'revision' };
      case 'recover':
        this.#sessions.dropAll();
        this.machine.endLeases?.();
        this.#changes.reset(this.#context.jump(logged.after), 'recovered');
        return { type: 'revision' };
      case 'execute': {
        const { after, commands } = logged;
        this.#context.principal = logged.principal ?? 0;
        const results = new Array<CommandOutcome>(commands.length);
        const command = new CommandCursor(commands);
        for (let place = 0; command.next(); place += 1)
          results[place] = this.#applyCommand(command, logged, this.#context.nextRevision(after), leaseMs);
        return { type: 'results', results };
      }
    }
  }

  #applyCommand(
    command: CommandCursor,
    { session, floor, principal }: Extract<LoggedCommand, { type: 'execute' }>,
    revision: Version,
    leaseMs: number,
  ): CommandOutcome {
    if (session === 0) return outcomeOf(this.machine.apply(command, revision, this.#context));
    const { sequence } = command;
    const admission = this.#sessions.admit(session, sequence, floor, revision, leaseMs, principal, this.#context);
    switch (admission.type) {
      case 'execute': {
        const execution = this.machine.apply(command, revision, this.#context);
        if (execution.type !== 'not-executed') this.#sessions.remember(session, sequence, execution);
        return outcomeOf(execution);
      }
      case 'done':
        return admission.result;
      default:
        return { type: 'refused', ...notAdmitted[admission.type] };
    }
  }

  query(query: Query, now: LogTime = this.#applied): Answer {
    return this.machine.query(query, now);
  }

  /** Takes what is to be written, or undefined when nothing was applied. Call `flushed` when it is on disk. */
  startFlush(): Flush | undefined {
    const applied = this.#applied;
    if (!this.hasUnflushed) return undefined;
    const machine = this.machine.startFlush();
    const installed = this.#removeInstalledRecord ? [{ key: installedKey, value: undefined }] : [];
    this.#removeInstalledRecord = false;
    const sessions = this.#sessions
      .takeChanges()
      .sort((a, b) => a.id - b.id)
      .map(({ id, record }) => ({
        key: sessionKey(id),
        value: record && seal(SESSION_FORMAT, (writer) => writer.raw(record)),
      }));
    const others = [{ key: metaKey, value: encodeApplied(applied) }, ...sessions];
    const flushed = (): void => {
      machine.flushed();
      this.#durableIndex = Math.max(this.#durableIndex, applied.index);
    };
    return {
      records: { [Symbol.iterator]: () => inOneOrder(spansOf(installed), machine.records, spansOf(others)) },
      flushed,
    };
  }

  /** A record that is to be handed to another replica: throws CorruptRecord when it is damaged. */
  checkSnapshotRecord(record: StateRecord): void {
    if (record.key[0] === MACHINE_RECORD) this.machine.entryOf(record);
    else if (record.value !== undefined) checkSeal(record.value, `a record of the state of group ${this.group}`);
    this.machine.checkRecord?.(record);
  }

  /** What the storage holds may be another state than this one. */
  get isBeingReplaced(): boolean {
    return this.#beingReplaced;
  }

  /** Writes nothing more until `reload`. */
  beginReplacement(): void {
    this.#beingReplaced = true;
  }

  /** Takes over a state that was installed into the storage. */
  reload(): void {
    this.#beingReplaced = false;
    this.#removeInstalledRecord = false;
    this.machine.restore();
    this.#applied = storedApplied(this.group, this.#storage);
    this.#sessions = this.#loadSessions();
    this.#durableIndex = this.#applied.index;
    this.#installedProof = this.#loadInstalledProof();
    this.#changes.reset(this.#applied.revision, 'snapshot');
  }

  #loadInstalledProof(): Uint8Array | undefined {
    const record = this.#storage.get(this.group, installedKey);
    const what = `the snapshot installation record of group ${this.group}`;
    return record && readSealed(record, what, INSTALLED_FORMAT, (reader) => reader.raw(reader.remaining));
  }

  #loadSessions(): Sessions {
    const what = `a session of group ${this.group}`;
    const records: Uint8Array[] = [];
    const snapshot = this.#storage.snapshot(this.group, sessionKeys);
    for (let part = snapshot.next(SCAN_BYTES); part.length > 0; part = snapshot.next(SCAN_BYTES)) {
      for (const { value } of part) {
        if (value === undefined) continue;
        records.push(readSealed(value, what, SESSION_FORMAT, (reader) => reader.raw(reader.remaining)));
      }
    }
    snapshot.close();
    return Sessions.load(records, this.#settings, this.#metrics);
  }
}

function outcomeOf(execution: ReturnType<StateMachine['apply']>): CommandOutcome {
  if (execution.type !== 'not-executed') return execution;
  return { type: 'refused', code: execution.code, message: execution.message };
}

function sessionKey(id: number): Uint8Array {
  return new Writer().u8(SESSION).f64(id).finish();
}

function encodeApplied({ index, revision, logMs, leaseMs }: Applied): Uint8Array {
  return seal(META_FORMAT, (writer) => {
    writer.uint(index, POSITION_MAX).uint(revision).uint(logMs).uint(leaseMs);
  });
}

function decodeApplied(record: Uint8Array, group: GroupId): Applied {
  return readSealed(record, `the applied index of group ${group}`, META_FORMAT, (reader) => ({
    index: reader.uint(POSITION_MAX),
    revision: reader.uint(),
    logMs: reader.uint(),
    leaseMs: reader.uint(),
  }));
}
