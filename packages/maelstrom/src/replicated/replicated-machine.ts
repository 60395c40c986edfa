/**
 * A state machine that every node has a copy of: commands go through a log of Sequence Paxos, the one that Kvorum's
 * servers run, and each node applies them in its order. Who was asked answers once it has applied the command itself,
 * so it has seen all that its client has.
 *
 * Cost: with N nodes, 2(N - 1) messages for all commands that come in at the leader while the last ones are under way,
 * one more for each that came in elsewhere, and N - 1 a node and heartbeat round. Failure: goes on wherever one node
 * reaches a majority and is reached by it, by whatever ways. A command is offered again until it is applied, and
 * applied once, however often it stands in the log. One that may be in the log when its time is over has an unknown
 * outcome; one that found no leader certainly had no effect. The log is kept whole, in memory: this is for runs of
 * minutes.
 */
import { decodeAll, decodeUtf8, encodeUtf8 } from '@kvorum/common';
import type { GroupHeartbeat, Message as LogMessage, SequencePaxosInput } from '@kvorum/consensus';
import { SequencePaxos, sequencePaxosCodec } from '@kvorum/consensus';
import type { Links } from '../node/links.ts';
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import { listOf, textOf } from '../node/message.ts';
import { RpcError } from '../node/rpc-error.ts';
import { encoded } from './encoded.ts';
import type { Heartbeats, Machine } from './heartbeats.ts';

/** Heartbeat rounds after which a command is offered again. */
const RETRY_ROUNDS = 6;
/** How long a command may look for a leader, and how long its outcome may take. */
const LEADERLESS_MS_MAX = 1500;
const OUTCOME_MS_MAX = 3000;
/** Of a command as JSON. A larger one would hold up all others, and no node takes an entry of more than 8 MiB. */
const COMMAND_LENGTH_MAX = 1024 * 1024;

/** In an entry: who was asked, the number of the command there, and below which one that node has no use for any. */
type Offered<Command> = readonly [origin: string, number: number, floor: number, command: Command];

interface Pending<Command, Result> {
  readonly command: Command;
  readonly settle: (result: Result) => void;
  readonly fail: (error: RpcError) => void;
  readonly sinceMs: number;
  /** Whether somebody may have put it into the log. */
  isOffered: boolean;
  rounds: number;
}

export class ReplicatedMachine<Command, Result> implements Machine {
  readonly name: string;
  readonly #node: MaelstromNode;
  readonly #links: Links;
  readonly #apply: (command: Command) => Result;
  readonly #log: SequencePaxos;
  #inputs: SequencePaxosInput[] = [];
  readonly #offered: Offered<Command>[] = [];
  #turnComes = false;
  #appliedIndex = 0;
  readonly #pending = new Map<number, Pending<Command, Result>>();
  #lastNumber = 0;
  /** By node: commands that were applied, but for those below its floor. */
  readonly #applied = new Map<string, { floor: number; readonly numbers: Set<number> }>();

  /**
   * Of a node that had its `init`. `name` tells the machines of a node apart; `isCommand` keeps out of the log what
   * `apply` cannot take; `members` are the places of all nodes, counted from 1, the one that leads when all are well
   * first.
   */
  constructor(
    node: MaelstromNode,
    heartbeats: Heartbeats,
    name: string,
    apply: (command: Command) => Result,
    isCommand: (value: unknown) => value is Command,
    members: readonly number[] = node.nodeIds.map((_, place) => place + 1),
  ) {
    this.#node = node;
    this.#links = heartbeats.links;
    this.name = name;
    this.#apply = apply;
    this.#log = new SequencePaxos({ self: this.#numberOf(node.id), members });
    heartbeats.add(this);
    node.handlePeers(`${name}: log`, (body, src) => {
      const message = decodeAll(Buffer.from(textOf(body, 'message'), 'base64'), sequencePaxosCodec.readMessage);
      this.#input({ type: 'message', from: this.#numberOf(src), message });
      return undefined;
    });
    node.handlePeers(`${name}: offer`, (body) => {
      const offered = listOf(body, 'command');
      const [origin, number, floor, command] = offered;
      if (
        !this.#numberOf(origin) ||
        !Number.isSafeInteger(number) ||
        !Number.isSafeInteger(floor) ||
        !isCommand(command)
      )
        throw new RpcError('malformed-request', `this is no command: ${JSON.stringify(offered).slice(0, 200)}`);
      this.#offer(offered as unknown as Offered<Command>);
      return undefined;
    });
  }

  /** Rejects with an RpcError: a definite one if the command certainly had no effect. */
  async execute(command: Command): Promise<Result> {
    const { length } = JSON.stringify(command);
    if (length > COMMAND_LENGTH_MAX) {
      const text = `as JSON this has ${length} characters, and at most ${COMMAND_LENGTH_MAX} can be taken`;
      throw new RpcError('malformed-request', text);
    }
    this.#lastNumber += 1;
    const number = this.#lastNumber;
    return new Promise((settle, fail) => {
      const sinceMs = this.#node.clock.monotonicMs();
      this.#pending.set(number, { command, settle, fail, sinceMs, isOffered: false, rounds: 0 });
      this.#seekLeader(number);
    });
  }

  heartbeat(): GroupHeartbeat {
    return this.#log.heartbeat();
  }

  onRound(replies: ReadonlyMap<number, GroupHeartbeat>): void {
    this.#input({ type: 'heartbeat-round', replies });
    const nowMs = this.#node.clock.monotonicMs();
    for (const [number, pending] of this.#pending) {
      const waitedMs = nowMs - pending.sinceMs;
      pending.rounds += 1;
      if (!pending.isOffered && waitedMs > LEADERLESS_MS_MAX)
        this.#giveUp(number, new RpcError('temporarily-unavailable', 'no node reaches a majority'));
      else if (waitedMs > OUTCOME_MS_MAX) this.#giveUp(number, new RpcError('timeout', 'it was not decided in time'));
      else if (!pending.isOffered || pending.rounds % RETRY_ROUNDS === 0) this.#seekLeader(number);
    }
  }

  #giveUp(number: number, error: RpcError): void {
    this.#pending.get(number)?.fail(error);
    this.#pending.delete(number);
  }

  // ---- commands ----

  #seekLeader(number: number): void {
    const pending = this.#pending.get(number);
    const log = this.#log;
    const leader = log.seesLeader ? this.#nameOf(log.term.node) : '';
    const isHere = leader === this.#node.id;
    // One that was elected a moment ago takes nothing yet.
    if (pending === undefined || leader === '' || (isHere && !log.leading)) return;
    const [floor = number] = this.#pending.keys();
    const offered: Offered<Command> = [this.#node.id, number, floor, pending.command];
    pending.isOffered = true;
    if (isHere) this.#offer(offered);
    else this.#links.send(leader, { type: `${this.name}: offer`, command: offered });
  }

  #offer(offered: Offered<Command>): void {
    this.#offered.push(offered);
    this.#takeTurn();
  }

  #input(input: SequencePaxosInput): void {
    this.#inputs.push(input);
    this.#takeTurn();
  }

  /** Everything that comes in until then is one step of the log, and one message to each node. */
  #takeTurn(): void {
    if (this.#turnComes) return;
    this.#turnComes = true;
    this.#node.clock.defer(() => {
      this.#turnComes = false;
      this.#step();
    });
  }

  #step(): void {
    const log = this.#log;
    const inputs = this.#inputs;
    this.#inputs = [];
    for (const offered of this.#offered.splice(0)) {
      const payload = encodeUtf8(JSON.stringify(offered));
      inputs.push({ type: 'propose', ticket: 0, entry: { kind: 'command', payload } });
    }
    const { persist, send, sendAfterPersist } = log.step(inputs);
    // Memory is all the disk that there is: a node that ends does not come back.
    if (persist !== undefined) this.#input({ type: 'persisted', receipt: persist.receipt });
    for (const { to, message } of [...send, ...sendAfterPersist]) this.#send(to, message);
    for (const { payload } of log.entries(this.#appliedIndex, log.applicableIndex)) {
      this.#appliedIndex += 1;
      this.#applyOnce(JSON.parse(decodeUtf8(payload)) as Offered<Command>);
    }
  }

  #send(to: number, message: LogMessage): void {
    const text = encoded((writer) => sequencePaxosCodec.writeMessage(writer, message));
    this.#links.send(this.#nameOf(to), { type: `${this.name}: log`, message: text });
  }

  #applyOnce([origin, number, floor, command]: Offered<Command>): void {
    const applied = this.#applied.get(origin) ?? { floor: 0, numbers: new Set<number>() };
    this.#applied.set(origin, applied);
    if (number < applied.floor || applied.numbers.has(number)) return;
    applied.numbers.add(number);
    applied.floor = Math.max(applied.floor, floor);
    for (const each of applied.numbers) if (each < applied.floor) applied.numbers.delete(each);
    const result = this.#apply(command);
    if (origin !== this.#node.id) return;
    this.#pending.get(number)?.settle(result);
    this.#pending.delete(number);
  }

  /** 0 for whoever is no node. */
  #numberOf(name: unknown): number {
    return this.#node.nodeIds.indexOf(name as string) + 1;
  }

  #nameOf(number: number): string {
    return this.#node.nodeIds[number - 1] ?? '';
  }
}
