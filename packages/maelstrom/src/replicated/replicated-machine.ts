/**
 * A state machine that is replicated on every node. Commands pass through a Sequence Paxos log, the same implementation
 * that Kvorum's servers run, and each node applies them in log order. The node that received a command replies once it
 * has applied that command itself, so its state includes everything that its client has seen.
 *
 * Cost: with N nodes, 2(N - 1) messages for all commands that reach the leader while the previous ones are in flight. A
 * command that arrives at another node takes one more. Each node also sends N - 1 messages per heartbeat round.
 *
 * Failure: the machine is available as long as one node has routes to and from a majority. A command is offered to the
 * leader again until it is applied. It is applied once, even if the log holds it several times. A command that times
 * out after it was offered has an unknown outcome; one that found no leader certainly had no effect. The whole log
 * stays in memory, so this suits only runs of minutes.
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
/** How long a command may wait for a leader, and how long for its outcome. */
const LEADERLESS_MS_MAX = 1500;
const OUTCOME_MS_MAX = 3000;
/**
 * The longest command, as JSON. A larger one would delay all others, and no node accepts an entry of more than 8 MiB.
 */
const COMMAND_LENGTH_MAX = 1024 * 1024;

/**
 * A command in a log entry, with the node that received it and its sequence number there. That node no longer waits for
 * any command below `floor`.
 */
type Offered<Command> = readonly [origin: string, number: number, floor: number, command: Command];

interface Pending<Command, Result> {
  readonly command: Command;
  readonly settle: (result: Result) => void;
  readonly fail: (error: RpcError) => void;
  readonly sinceMs: number;
  /** Whether the command has been sent to a leader, and so may be in the log. */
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
  /** For each origin node: its floor, and the numbers of its applied commands from that floor on. */
  readonly #applied = new Map<string, { floor: number; readonly numbers: Set<number> }>();

  /**
   * The node must have received its `init`. `name` distinguishes the machines of one node. `isCommand` keeps values
   * that `apply` cannot handle out of the log. `members` are the nodes' positions in the list, counted from 1, with the
   * preferred leader first.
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
    // A newly elected leader does not accept proposals yet.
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

  /** Schedules one step of the log. All input that arrives until then is handled in that step, as one batch. */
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
    // Report the write as persisted at once. Memory suffices, because a node that ends never restarts.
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

  /** The node's position in the list, counted from 1. 0 if the name is not a node's. */
  #numberOf(name: unknown): number {
    return this.#node.nodeIds.indexOf(name as string) + 1;
  }

  #nameOf(number: number): string {
    return this.#node.nodeIds[number - 1] ?? '';
  }
}
