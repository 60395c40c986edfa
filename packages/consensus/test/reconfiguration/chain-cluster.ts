/**
 * Replicas of one group whose members change. Messages, writes, heartbeat rounds and the spread of the layout are in
 * the test's hands.
 *
 * After each step it checks that all replicas decide the same entries, that a configuration has one set of members, and
 * that a read sees everything that was decided before it was asked.
 */
import type { NodeId } from '@kvorum/common';
import { decodeAll, encodeUtf8, equalBytes, Writer } from '@kvorum/common';
import type { ChainMessage, ChainTypes, Entry, Input, LogEvent, Outgoing, Persist } from '../../src/index.ts';
import { chainCodec, ConfigurationChain, defaultProtocolLimits, ZERO_BALLOT } from '../../src/index.ts';
import { Disk } from '../disk.ts';

/** The group's entry in a layout. */
export interface Goal {
  readonly established: number;
  readonly members: readonly NodeId[];
  readonly move?: { readonly members: readonly NodeId[]; readonly isCancelled: boolean };
}

export interface Packet {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: ChainMessage;
}

interface Node {
  readonly id: NodeId;
  disk: Disk<ChainTypes>;
  /** The position in `goals` of the layout on its disk. */
  epoch: number;
  chain: ConfigurationChain | undefined;
  writes: { persist: Persist<ChainTypes> | undefined; sends: readonly Outgoing<ChainMessage>[] }[];
  /** By ticket, the number of entries that were decided when the read was asked. */
  readonly reads: Map<number, number>;
  needed: Extract<LogEvent, { type: 'snapshot-needed' }> | undefined;
}

const blankDisk = (): Disk<ChainTypes> =>
  new Disk({ promisedBallot: ZERO_BALLOT, acceptedBallot: ZERO_BALLOT, decidedIndex: 0 });

export const typeOf = ({ message }: Packet): string =>
  message.type === 'configured' ? message.message.type : message.type;

export class ChainCluster {
  readonly ids: readonly NodeId[];
  /** Every layout so far. */
  readonly goals: Goal[];
  readonly decided: Entry[] = [];
  readonly outcomes = new Map<number, number | string>();
  packets: Packet[] = [];
  autoPersist = true;
  readonly #nodes = new Map<NodeId, Node>();
  readonly #members = new Map<number, string>();
  #ticket = 0;

  constructor(ids: readonly NodeId[], members: readonly NodeId[]) {
    this.ids = ids;
    this.goals = [{ established: 0, members }];
    for (const id of ids) {
      this.#nodes.set(id, {
        id,
        disk: blankDisk(),
        epoch: 0,
        chain: undefined,
        writes: [],
        reads: new Map(),
        needed: undefined,
      });
      this.restart(id);
    }
  }

  get goal(): Goal {
    return this.goals.at(-1) as Goal;
  }

  /** Undefined while the node does not host the group. */
  chain(id: NodeId): ConfigurationChain | undefined {
    return this.#node(id).chain;
  }

  get leader(): NodeId | undefined {
    return this.ids.find((id) => this.chain(id)?.leading === true && this.chain(id)?.hasQuorum === true);
  }

  /** Loses the writes in flight. */
  restart(id: NodeId): void {
    const node = this.#node(id);
    node.chain = undefined;
    node.writes = [];
    node.reads.clear();
    this.learn(id, node.epoch);
  }

  /** The node adopts a layout, unless it has a newer one. */
  learn(id: NodeId, epoch = this.goals.length - 1): void {
    const node = this.#node(id);
    if (epoch < node.epoch) return;
    node.epoch = epoch;
    const { established, members, move } = this.goals[epoch] as Goal;
    if (!members.includes(id) && move?.members.includes(id) !== true) {
      while (node.writes.length > 0) this.persist(id);
      node.chain = undefined;
      if ((node.disk.hardState.configuration?.number ?? 0) <= established) node.disk = blankDisk();
      return;
    }
    node.chain ??= new ConfigurationChain({
      self: id,
      members,
      established,
      limits: { ...defaultProtocolLimits, messageEntryBytesMax: 64 },
      recovered: node.disk.blank ? undefined : node.disk.recovered(),
      learnerRun: undefined,
    });
    node.chain.setGoal(established, move?.isCancelled === true ? members : move?.members);
    this.step(id, []);
  }

  move(members: readonly NodeId[], told = this.ids): void {
    this.goals.push({ ...this.goal, move: { members, isCancelled: false } });
    for (const id of told) this.learn(id);
  }

  cancel(told = this.ids): void {
    const { move } = this.goal;
    if (move !== undefined) this.goals.push({ ...this.goal, move: { ...move, isCancelled: true } });
    for (const id of told) this.learn(id);
  }

  /** Records the next configuration if it has a leader. */
  establish(): void {
    for (const id of this.ids) {
      const chain = this.chain(id);
      if (chain?.leading !== true || chain.configuration.number !== this.goal.established + 1) continue;
      this.goals.push({ established: chain.configuration.number, members: chain.configuration.members });
    }
  }

  step(id: NodeId, inputs: readonly Input<ChainTypes>[]): void {
    const node = this.#node(id);
    const { chain } = node;
    if (chain === undefined) return;
    const effects = chain.step(inputs);
    for (const outgoing of effects.send) this.#post(id, outgoing);
    if (effects.persist !== undefined || effects.sendAfterPersist.length > 0)
      node.writes.push({ persist: effects.persist, sends: effects.sendAfterPersist });
    if (effects.events.some(({ type }) => type === 'other-log')) throw new Error(`n${id} reports a diverged log`);
    for (const event of effects.events) if (event.type === 'snapshot-needed') node.needed = event;
    for (const outcome of [...effects.proposals, ...effects.reads]) {
      this.outcomes.set(outcome.ticket, 'index' in outcome ? outcome.index : outcome.refusal);
      if ('index' in outcome && outcome.index < (node.reads.get(outcome.ticket) ?? 0))
        throw new Error(`n${id} served a stale read`);
    }
    this.#check(id, chain);
    while (this.autoPersist && node.writes.length > 0) this.persist(id);
  }

  /** The node applies what it may, and enters the next configuration if it has reached the stop-sign. */
  apply(id: NodeId): void {
    const chain = this.chain(id);
    if (chain?.onApplied(chain.applicableIndex) === true) this.step(id, []);
  }

  persist(id: NodeId): void {
    const node = this.#node(id);
    const write = node.writes.shift();
    if (write?.persist !== undefined) node.disk.apply(write.persist);
    for (const outgoing of write?.sends ?? []) this.#post(id, outgoing);
    if (write?.persist !== undefined) this.step(id, [{ type: 'persisted', receipt: write.persist.receipt }]);
  }

  compact(id: NodeId): void {
    this.step(id, [{ type: 'compact', index: this.chain(id)?.applicableIndex ?? 0 }]);
  }

  /** Installs the snapshot that the node has asked for, if its sender can serve one. */
  installSnapshot(id: NodeId): void {
    const node = this.#node(id);
    const sender = node.needed && this.chain(node.needed.from);
    if (node.needed === undefined || sender === undefined) return;
    const index = sender.applicableIndex;
    if (index < Math.max(node.needed.atLeast, sender.configuration.startIndex)) return;
    node.needed = undefined;
    const bytes = new Writer();
    chainCodec.writeProof(bytes, sender.snapshotProof());
    this.step(id, [
      { type: 'snapshot-installed', index, proof: decodeAll(bytes.finish(), (r) => chainCodec.readProof(r)) },
    ]);
  }

  propose(id: NodeId, text: string): number {
    this.#ticket += 1;
    const ticket = this.#ticket;
    this.step(id, [{ type: 'propose', ticket, entry: { kind: 'command', payload: encodeUtf8(text) } }]);
    return ticket;
  }

  read(id: NodeId): number {
    this.#ticket += 1;
    const ticket = this.#ticket;
    this.#node(id).reads.set(ticket, this.decided.findLastIndex(({ kind }) => kind === 'command') + 1);
    this.step(id, [{ type: 'read', ticket }]);
    return ticket;
  }

  round(id: NodeId, reached = this.ids): void {
    const replies = new Map<NodeId, ChainTypes['heartbeat']>();
    for (const other of reached) {
      const chain = this.chain(other);
      if (other !== id && chain?.isOutdated === false) replies.set(other, chain.heartbeat());
    }
    this.step(id, [{ type: 'heartbeat-round', replies }]);
  }

  deliver({ from, to, message }: Packet): void {
    this.step(to, [{ type: 'message', from, message }]);
  }

  /** Delivers the packets that pass the filter, and those that result, and drops the others. */
  deliverAll(passes: (packet: Packet) => boolean = () => true): void {
    for (let packet = this.packets.shift(); packet !== undefined; packet = this.packets.shift())
      if (passes(packet)) this.deliver(packet);
  }

  /** Heartbeat rounds among these nodes, without any other fault. */
  run(rounds: number, among = this.ids): void {
    const isAmong = ({ from, to }: Packet): boolean => among.includes(from) && among.includes(to);
    for (let left = rounds; left > 0; left -= 1) {
      for (const id of among) this.round(id, among);
      this.deliverAll(isAmong);
      for (const id of among) this.apply(id);
      for (const id of among) this.installSnapshot(id);
      this.deliverAll(isAmong);
    }
  }

  #post(from: NodeId, { to, message }: Outgoing<ChainMessage>): void {
    const writer = new Writer();
    chainCodec.writeMessage(writer, message);
    this.packets.push({ from, to, message: decodeAll(writer.finish(), chainCodec.readMessage) });
  }

  #check(id: NodeId, chain: ConfigurationChain): void {
    const { compactedIndex, decidedIndex, configuration } = chain;
    for (const [offset, entry] of chain.entries(compactedIndex, decidedIndex).entries()) {
      const known = (this.decided[compactedIndex + offset] ??= entry);
      if (!equalBytes(known.payload, entry.payload))
        throw new Error(`n${id} decided another entry ${compactedIndex + offset}`);
    }
    if (configuration.number === 0) return;
    const text = `${configuration.members.join()} from ${configuration.startIndex}`;
    if ((this.#members.get(configuration.number) ?? text) !== text)
      throw new Error(`two configurations ${configuration.number}`);
    this.#members.set(configuration.number, text);
  }

  #node(id: NodeId): Node {
    return this.#nodes.get(id) as Node;
  }
}
