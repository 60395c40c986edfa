/**
 * The replica of a protocol that replicates each key independently, the counterpart of log-replica.ts. Any member
 * serves requests, and there is no log to apply.
 *
 * The registers are stored in the node records instead of the WAL. A write replaces one record of many, so a log would
 * have to copy the others repeatedly.
 *
 * State: the operations in flight at this member, and the sessions that it opened. Invariant: a command is submitted to
 * the registers once, however often its client retries it. Sessions exist only in one member's memory, so if that
 * member fails, the client gets an unknown outcome.
 */
import type {
  CommandResult,
  ExecuteRequest,
  GroupReply,
  GroupRequest,
  LogFields,
  NodeId,
  NumberedCommand,
  Served,
  Versioned,
  Writer,
} from '@kvorum/common';
import { applyCommand, decodeAll, decodeCommands, DecodeError } from '@kvorum/common';
import { encodeAll } from '@kvorum/common/internal';
import type {
  RegisterCodec,
  RegisterEffects,
  RegisterInput,
  RegisterOperation,
  RegisterOptions,
  RegisterTypes,
  ReplicatedRegisters,
  Term,
} from '@kvorum/consensus';
import { invariant } from '@kvorum/consensus';
import { noAnswer, refusal, refusalOf } from '../messages/replies.ts';
import { notAdmitted, Sessions } from '../state/sessions.ts';
import { decodeStored } from '../storage/storage-ports.ts';
import type { HardStateFormat } from '../replication/log-protocol.ts';
import { readHardState, writeHardState } from '../replication/log-protocol.ts';
import type {
  Outcome,
  Replica,
  ReplicaEffects,
  ReplicaEvent,
  ReplicaInput,
  ReplicaSeat,
  Traits,
} from '../replication/replication-protocol.ts';

export interface RegisterProtocol<T extends RegisterTypes> extends HardStateFormat<T['hardState']> {
  readonly codec: RegisterCodec<T>;
  readonly traits: Traits;
  /** How many members an operation needs, including the one that serves it. */
  needed(members: number): number;
  create(options: RegisterOptions<T>): ReplicatedRegisters<T>;
}

/** An operation in flight in the registers, and the requests that wait for it. */
interface Running {
  /** The tickets of the waiting requests. A retried command has several. */
  tickets: number[];
  /** The heartbeat rounds left until the waiting requests time out. */
  roundsLeft: number;
  readonly isRead: boolean;
  finish(result: unknown): GroupReply;
  forget(): void;
}

const SESSIONS_PER_INCARNATION = 2 ** 24;
const NODES = 1024;
const nothing = new Uint8Array();

export class RegisterReplica<T extends RegisterTypes> implements Replica {
  readonly serves = true;
  readonly applied = undefined;
  readonly log = undefined;
  readonly #protocol: RegisterProtocol<T>;
  readonly #seat: ReplicaSeat;
  readonly #registers: ReplicatedRegisters<T>;
  readonly #sessions: Sessions;
  /** How many members an operation needs, including this one. */
  readonly #needed: number;
  readonly #running = new Map<number, Running>();
  /** Commands by session and sequence. */
  readonly #commands = new Map<string, Running>();
  #lastOperation = 0;
  #lastSession: number;
  /** Whether enough members answered in the last heartbeat round. */
  #hasQuorum: boolean;

  /** The inputs, outcomes and events of the current step. */
  #inputs: RegisterInput<T>[] = [];
  #outcomes: Outcome[] = [];
  #events: ReplicaEvent[] = [];

  constructor(protocol: RegisterProtocol<T>, seat: ReplicaSeat) {
    const { self, members, incarnation, settings, metrics } = seat;
    this.#protocol = protocol;
    this.#seat = seat;
    this.#sessions = new Sessions(settings, metrics);
    this.#lastSession = incarnation * SESSIONS_PER_INCARNATION;
    this.#needed = protocol.needed(members.length);
    this.#hasQuorum = this.#needed === 1;
    const recovered = this.#recover();
    const { forwardRoundsMax, fastRoundPauseRounds } = settings.timings;
    const limits = { repairBytesMax: settings.limits.repairBytesMax, forwardRoundsMax, fastRoundPauseRounds };
    this.#registers = protocol.create({ self, members, incarnation, limits, recovered });
  }

  #recover(): RegisterOptions<T>['recovered'] {
    const { group, logStorage } = this.#seat;
    const what = `the registers of group ${group}`;
    const stored = logStorage.readLog(group)?.hardState;
    if (stored === undefined) return undefined;
    const hardState = readHardState(this.#protocol, stored, what);
    const { readCell } = this.#protocol.codec;
    return decodeStored(`${what} are corrupt`, () => {
      const cells = logStorage.readRecords(group).map(({ key, value = nothing }) => {
        return { key, cell: decodeAll(value, readCell) };
      });
      return { hardState, cells };
    });
  }

  // ---- what the node sees ----

  get leader(): NodeId {
    return this.healthy ? this.#seat.self : 0;
  }

  get healthy(): boolean {
    return this.#hasQuorum;
  }

  get term(): Term {
    return { number: 0, node: this.#seat.self };
  }

  /** An empty heartbeat, which only shows that the member is alive. */
  heartbeat(): Uint8Array {
    return nothing;
  }

  describe(): LogFields {
    // There is no leader, so every member that reaches a quorum reports that it leads.
    return { leader: this.leader, leading: this.healthy, keys: this.#registers.keys, sessions: this.#sessions.size };
  }

  // ---- a step ----

  step(inputs: readonly ReplicaInput[], nowMs: number): ReplicaEffects {
    for (const input of inputs) this.#take(input, nowMs);
    const effects = this.#registers.step(this.#inputs);
    this.#inputs = [];
    this.#finish(effects);
    const outcomes = this.#outcomes;
    const events = this.#events;
    this.#outcomes = [];
    this.#events = [];
    const { send, sendAfterPersist } = effects;
    return { persist: this.#persist(effects), send, sendAfterPersist, outcomes, events, again: false };
  }

  #take(input: ReplicaInput, nowMs: number): void {
    switch (input.type) {
      case 'request':
        this.#serve(input.ticket, input.request, nowMs);
        return;
      case 'message':
        this.#takeMessage(input.from, input.body);
        return;
      case 'persisted':
        this.#inputs.push({ type: 'persisted', receipt: input.receipt as number });
        return;
      case 'heartbeat-round': {
        const reached = input.answers.size + 1;
        this.#hasQuorum = reached >= this.#needed;
        this.#giveUpWaiting();
        this.#sessions.expire({ leaseMs: nowMs });
        this.#inputs.push({ type: 'heartbeat-round', reached });
        return;
      }
      case 'transfer-leader':
      case 'heartbeat-news':
      case 'flushed':
      case 'snapshot-installed':
        return;
    }
  }

  #takeMessage(from: NodeId, body: Uint8Array): void {
    try {
      this.#inputs.push({ type: 'message', from, message: decodeAll(body, this.#protocol.codec.readMessage) });
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#events.push({ type: 'bad-message', from, reason: error.message });
    }
  }

  #serve(ticket: number, request: GroupRequest, nowMs: number): void {
    const { group, settings } = this.#seat;
    if (!this.#hasQuorum) {
      this.#reply(ticket, refusal('unavailable', this.#tooFew('this node reaches')));
    } else if (request.type === 'open-session') {
      this.#reply(ticket, this.#openSession(request.principal, nowMs));
    } else if (this.#running.size >= settings.limits.pendingCommandsPerGroupMax) {
      this.#reply(ticket, refusal('busy', `group ${group} has too many pending operations; retry later`));
    } else if (request.type === 'revision') {
      this.#reply(ticket, refusal('unsupported', `group ${group} has no total order of commands`));
    } else if (request.type === 'read' || request.type === 'local-read') {
      const { query } = request;
      invariant(query.type !== 'gets', 'the router gives blocks to logs only');
      const operation: RegisterOperation = {
        key: query.key,
        kind: 'read',
        apply: (current) => ({ next: current, result: current }),
      };
      const answer = (result: unknown): GroupReply => {
        return { type: 'value', found: result as Versioned | undefined, served: this.#served() };
      };
      this.#start(operation, { tickets: [ticket], isRead: true, finish: answer, forget: () => undefined });
    } else this.#execute(ticket, request, nowMs);
  }

  #openSession(principal: number | undefined, nowMs: number): GroupReply {
    this.#lastSession += 1;
    const session = this.#lastSession * NODES + this.#seat.self;
    invariant(Number.isSafeInteger(session), 'there is a number for each session');
    this.#sessions.open(session, nowMs, principal);
    return { type: 'session', session, served: this.#served() };
  }

  /** Starts a command, or attaches a retry to it. The router admits only requests with a single command. */
  #execute(ticket: number, { session, floor, commands, principal }: ExecuteRequest, nowMs: number): void {
    const [{ sequence, command }] = decodeCommands(commands) as [NumberedCommand];
    const name = `${principal ?? 0}/${session}/${sequence}`;
    const running = this.#commands.get(name);
    if (running !== undefined) {
      running.tickets.push(ticket);
      running.roundsLeft = this.#seat.settings.timings.forwardRoundsMax;
      return;
    }
    const admission = this.#sessions.admit(session, sequence, floor, this.#lastSession, nowMs, principal);
    if (admission.type === 'done') {
      this.#reply(ticket, this.#result(admission.result));
    } else if (admission.type !== 'execute') {
      this.#reply(ticket, refusalOf(notAdmitted[admission.type]));
    } else {
      const operation: RegisterOperation = {
        key: command.key,
        kind: command.type === 'put' ? 'write' : 'change',
        apply: (current, version) => {
          const register = new Register(current);
          const result = applyCommand(register, command, version);
          return { next: register.value, result };
        },
      };
      const finish = (outcome: unknown): GroupReply => {
        const result = outcome as CommandResult;
        this.#sessions.remember(session, sequence, result);
        return this.#result(result);
      };
      const forget = (): void => void this.#commands.delete(name);
      this.#commands.set(name, this.#start(operation, { tickets: [ticket], isRead: false, finish, forget }));
    }
  }

  #result(result: CommandResult): GroupReply {
    return { type: 'results', results: [result], served: this.#served() };
  }

  #start(operation: RegisterOperation, running: Omit<Running, 'roundsLeft'>): Running {
    this.#lastOperation += 1;
    const started = { ...running, roundsLeft: this.#seat.settings.timings.forwardRoundsMax };
    this.#running.set(this.#lastOperation, started);
    this.#inputs.push({ type: 'operation', ticket: this.#lastOperation, operation });
    return started;
  }

  /** Times out the requests that have waited too long. Their operation continues, and a retry attaches to it. */
  #giveUpWaiting(): void {
    for (const running of this.#running.values()) {
      running.roundsLeft -= 1;
      if (running.roundsLeft > 0) continue;
      this.#replyAll(running, noAnswer(running.isRead, this.#tooFew('replies came from')));
    }
  }

  #finish(effects: RegisterEffects<T>): void {
    for (const outcome of effects.outcomes) {
      const running = this.#running.get(outcome.ticket);
      if (running === undefined) continue;
      this.#running.delete(outcome.ticket);
      running.forget();
      const why = this.#tooFew('replies came from');
      this.#replyAll(running, 'refusal' in outcome ? refusal('unavailable', why) : running.finish(outcome.result));
    }
  }

  #tooFew(what: string): string {
    const { group, members } = this.#seat;
    return `${what} fewer than ${this.#needed} of the ${members.length} members of group ${group}`;
  }

  #replyAll(running: Running, reply: GroupReply): void {
    for (const ticket of running.tickets) this.#reply(ticket, reply);
    running.tickets = [];
  }

  #reply(ticket: number, reply: GroupReply): void {
    this.#outcomes.push({ ticket, reply });
  }

  #served(): Served {
    return { node: this.#seat.self, ballot: 0, revision: 0 };
  }

  #persist({ persist }: RegisterEffects<T>): ReplicaEffects['persist'] {
    if (persist === undefined) return undefined;
    const { codec } = this.#protocol;
    const hardState = persist.hardState === undefined ? undefined : writeHardState(this.#protocol, persist.hardState);
    const records = persist.cells.map(({ key, cell }) => {
      return { key, value: encodeAll((writer) => codec.writeCell(writer, cell)) };
    });
    const write = { group: this.#seat.group, hardState, compactedIndex: undefined, append: undefined, records };
    return { write, receipt: persist.receipt };
  }

  writeMessage(writer: Writer, message: unknown): void {
    this.#protocol.codec.writeMessage(writer, message);
  }
}

/** Presents one register as a key table, so that `applyCommand` can run on it. */
class Register {
  value: Versioned | undefined;

  constructor(value: Versioned | undefined) {
    this.value = value;
  }

  get(): Versioned | undefined {
    return this.value;
  }

  set(_key: Uint8Array, version: number, value: Uint8Array): void {
    this.value = { version, value };
  }

  remove(): void {
    this.value = undefined;
  }
}
