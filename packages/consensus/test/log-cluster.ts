/**
 * An in-memory cluster of one group's replicas, in which the test controls all nondeterminism: messages wait in a
 * queue, writes wait until the test completes them, and heartbeat rounds happen when the test says so.
 *
 * After each step, the cluster checks these invariants: decided prefixes agree and never change or shrink; decided
 * entries are on the disks of a majority; acknowledged entries are decided at their promised positions; a read sees
 * everything that was decided when it was requested; no queued message is mutated.
 */
import type { NodeId } from '@kvorum/common';
import { encodeUtf8 } from '@kvorum/common';
import type { Entry } from '../src/entry.ts';
import type { LogLimits } from '../src/protocol-limits.ts';
import { defaultProtocolLimits } from '../src/protocol-limits.ts';
import type {
  Effects,
  Input,
  LogCodec,
  LogEvent,
  LogTypes,
  Outgoing,
  Persist,
  ProposalOutcome,
  ReadOutcome,
  RecoveredLog,
  ReplicatedLog,
} from '../src/replicated-log.ts';
import { Chosen } from './chosen.ts';
import { Disk } from './disk.ts';
import type { Packet, Where } from './packet.ts';
import { linkOf, matches, pack, unpack } from './packet.ts';
import { entryText } from './transcript.ts';

/** The fields of a protocol's own types that the checks read. */
export interface TestedTypes extends LogTypes {
  readonly message: { readonly type: string };
  readonly hardState: { readonly decidedIndex: number };
  readonly receipt: { readonly logLength: number };
}

/** The protocol under test. */
export interface Subject<T extends TestedTypes, R extends ReplicatedLog<T>> {
  readonly codec: LogCodec<T>;
  /** The hard state of a replica that has never written. */
  readonly blank: T['hardState'];
  create(options: {
    readonly self: NodeId;
    readonly members: readonly NodeId[];
    readonly limits: LogLimits;
    readonly recovered?: RecoveredLog<T['hardState']>;
  }): R;
  messageText(message: T['message']): string;
  /** Whether the message carries only some of the entries that it announces. */
  isPart(message: T['message']): boolean;
}

interface Member<T extends TestedTypes, R> {
  readonly id: NodeId;
  readonly disk: Disk<T>;
  /** The running replica; undefined while the member is down. */
  replica: R | undefined;
  /** Writes that are not on disk yet, each with the messages that wait for it. */
  pending: {
    readonly persist: Persist<T> | undefined;
    readonly sends: readonly Outgoing<T['message']>[];
  }[];
  /** decidedIndex after the last step of this incarnation. */
  decided: number;
  /** The undecided proposals and their promised positions, kept while the member leads without interruption. */
  proposed: { readonly index: number; readonly entry: Entry }[];
  /** The last snapshot-needed event. */
  needed: Extract<LogEvent, { type: 'snapshot-needed' }> | undefined;
  /** The unanswered reads, each with the highest decided index of any replica when the read was requested. */
  readonly pendingReads: Map<number, number>;
}

export interface ClusterOptions {
  /** Complete each write at once (the default). */
  readonly autoPersist?: boolean;
  /** Overrides of the production limits. */
  readonly limits?: Partial<LogLimits>;
  /** Keep transcripts and outcomes; off in long random runs. */
  readonly record?: boolean;
  /** Whether `deliverAll` installs the snapshots that replicas ask for. Otherwise the test installs them. */
  readonly autoSnapshot?: boolean;
  /**
   * The number of heartbeat rounds between leadership transfers, which go to each member in turn. By default there are
   * no transfers.
   */
  readonly roundsPerTransfer?: number;
}

export function command(text: string): Entry {
  return { kind: 'command', payload: encodeUtf8(text) };
}

export function stopSign(text: string): Entry {
  return { kind: 'stop-sign', payload: encodeUtf8(text) };
}

export abstract class LogCluster<T extends TestedTypes, R extends ReplicatedLog<T>> {
  readonly ids: readonly NodeId[];
  /** The messages in flight, oldest first. */
  packets: Packet<T>[] = [];
  /** Every message sent, as a line. */
  trace: string[] = [];
  /** Every event, as "n1 leading". */
  events: string[] = [];
  readonly outcomes: (ProposalOutcome | ReadOutcome)[] = [];
  readonly chosen: Chosen;
  acknowledged = 0;
  readsServed = 0;
  /** How often each kind of message, event and rare branch happened. */
  readonly counts = new Map<string, number>();
  autoPersist: boolean;
  autoSnapshot: boolean;
  readonly #limits: LogLimits;
  readonly #record: boolean;
  readonly #subject: Subject<T, R>;
  readonly #members = new Map<NodeId, Member<T, R>>();
  readonly #cuts = new Set<string>();
  #ticket = 0;
  readonly #roundsPerTransfer: number;
  #rounds = 0;

  constructor(subject: Subject<T, R>, ids: readonly NodeId[], options: ClusterOptions = {}) {
    this.#subject = subject;
    this.ids = ids;
    this.autoPersist = options.autoPersist ?? true;
    this.autoSnapshot = options.autoSnapshot ?? false;
    this.#limits = { ...defaultProtocolLimits, ...options.limits };
    this.#record = options.record ?? true;
    this.#roundsPerTransfer = options.roundsPerTransfer ?? Infinity;
    const disks = ids.map(() => new Disk<T>(subject.blank));
    this.chosen = new Chosen(disks);
    for (const [i, id] of ids.entries()) {
      const replica = subject.create({ self: id, members: ids, limits: this.#limits });
      const disk = disks[i] as Disk<T>;
      const fresh = {
        pending: [],
        decided: 0,
        proposed: [],
        needed: undefined,
        pendingReads: new Map<number, number>(),
      };
      this.#members.set(id, { id, disk, replica, ...fresh });
    }
  }

  // Inspection.

  replica(id: NodeId): R {
    const { replica } = this.#member(id);
    if (replica === undefined) throw new Error(`n${id} is down`);
    return replica;
  }

  disk(id: NodeId): Disk<T> {
    return this.#member(id).disk;
  }

  isUp(id: NodeId): boolean {
    return this.#member(id).replica !== undefined;
  }

  unansweredReads(id: NodeId): number {
    return this.#member(id).pendingReads.size;
  }

  pendingWrites(id: NodeId): number {
    return this.#member(id).pending.length;
  }

  neededSnapshot(id: NodeId): Member<T, R>['needed'] {
    return this.#member(id).needed;
  }

  /** The log in memory, e.g. "a b | c" with the bar after the last decided entry; "(2)" stands for compacted ones. */
  log(id: NodeId): string {
    const replica = this.replica(id);
    const { compactedIndex, decidedIndex, logLength } = replica;
    const decided = replica.entries(compactedIndex, decidedIndex).map(entryText);
    const rest = replica.entries(decidedIndex, logLength).map(entryText);
    const compacted = compactedIndex > 0 ? [`(${compactedIndex})`] : [];
    return [...compacted, ...decided, '|', ...rest].join(' ');
  }

  leaders(): NodeId[] {
    return this.ids.filter((id) => this.isUp(id) && this.replica(id).leading);
  }

  /** Takes the transcript so far. */
  takeTrace(): string[] {
    const trace = this.trace;
    this.trace = [];
    return trace;
  }

  // Steps.

  step(id: NodeId, given: readonly Input<T>[]): Effects<T> {
    const inputs = given.flatMap((input) =>
      input.type === 'heartbeat-round' ? [input, ...this.#transferIfDue()] : [input],
    );
    const member = this.#member(id);
    const replica = this.replica(id);
    for (const input of inputs) {
      if (input.type === 'read') member.pendingReads.set(input.ticket, this.chosen.length);
    }
    const effects = replica.step(inputs);
    for (const outgoing of effects.send) this.#send(id, outgoing);
    if (effects.persist !== undefined || effects.sendAfterPersist.length > 0) {
      member.pending.push({ persist: effects.persist, sends: effects.sendAfterPersist });
    }
    this.#takeEvents(member, inputs, effects);
    this.#takeOutcomes(member, inputs, effects);
    this.#checkMember(member, replica);
    while (member.pending.length > 0 && (this.autoPersist || member.pending[0]?.persist === undefined))
      this.persist(id);
    return effects;
  }

  #transferIfDue(): readonly Input<T>[] {
    this.#rounds += 1;
    if (this.#rounds % this.#roundsPerTransfer !== 0) return [];
    const to = this.ids[(this.#rounds / this.#roundsPerTransfer) % this.ids.length] as NodeId;
    return [{ type: 'transfer-leader', to }];
  }

  /** Completes the oldest write of a replica. */
  persist(id: NodeId): void {
    const member = this.#member(id);
    const write = member.pending.shift();
    if (write === undefined) throw new Error(`n${id} has nothing to write`);
    if (write.persist !== undefined) member.disk.apply(write.persist);
    for (const outgoing of write.sends) this.#send(id, outgoing);
    if (write.persist !== undefined) this.step(id, [{ type: 'persisted', receipt: write.persist.receipt }]);
  }

  persistAll(): void {
    for (const id of this.ids) {
      while (this.isUp(id) && this.pendingWrites(id) > 0) this.persist(id);
    }
  }

  propose(id: NodeId, ...entries: (string | Entry)[]): ProposalOutcome[] {
    const inputs = entries.map((entry): Input<T> => {
      this.#ticket += 1;
      return { type: 'propose', ticket: this.#ticket, entry: typeof entry === 'string' ? command(entry) : entry };
    });
    return [...this.step(id, inputs).proposals];
  }

  /** Asks for a read; the ticket comes back in `outcomes`. */
  read(id: NodeId): number {
    this.#ticket += 1;
    this.step(id, [{ type: 'read', ticket: this.#ticket }]);
    return this.#ticket;
  }

  outcomeOf(ticket: number): string | undefined {
    const outcome = this.outcomes.find((each) => each.ticket === ticket);
    if (outcome === undefined) return undefined;
    return 'index' in outcome ? `index ${outcome.index}` : outcome.refusal;
  }

  /** Returns the current heartbeat replies of the members that `id` can reach. */
  heartbeats(id: NodeId): Map<NodeId, T['heartbeat']> {
    const others = this.ids.filter((other) => other !== id && this.isUp(other) && this.connected(id, other));
    return new Map(others.map((other) => [other, this.replica(other).heartbeat()]));
  }

  /** Runs one heartbeat round on each of these members simultaneously. */
  round(ids: readonly NodeId[] = this.ids): void {
    const replies = ids.filter((id) => this.isUp(id)).map((id) => [id, this.heartbeats(id)] as const);
    for (const [id, answers] of replies) this.step(id, [{ type: 'heartbeat-round', replies: answers }]);
  }

  /** Runs `count` heartbeat rounds on all members, and delivers every message after each round. */
  rounds(count: number): void {
    for (let i = 0; i < count; i += 1) {
      this.round();
      this.deliverAll();
    }
  }

  /** Makes a replica try to lead. */
  abstract campaign(id: NodeId): void;

  /** Campaigns and delivers everything. */
  elect(id: NodeId): void {
    this.campaign(id);
    this.deliverAll();
    if (!this.replica(id).leading) throw new Error(`n${id} does not lead`);
  }

  // The network.

  connected(a: NodeId, b: NodeId): boolean {
    return !this.#cuts.has(linkOf(a, b));
  }

  cut(a: NodeId, b: NodeId): void {
    this.#cuts.add(linkOf(a, b));
  }

  /** Cuts every link from one side to the other. */
  cutBetween(side: readonly NodeId[], otherSide: readonly NodeId[]): void {
    for (const a of side) {
      for (const b of otherSide) this.cut(a, b);
    }
  }

  /** Cuts every link but these. */
  onlyLinks(...links: readonly (readonly [NodeId, NodeId])[]): void {
    const keep = new Set(links.map(([a, b]) => linkOf(a, b)));
    for (const a of this.ids) {
      for (const b of this.ids) {
        if (!keep.has(linkOf(a, b))) this.cut(a, b);
      }
    }
  }

  heal(): void {
    this.#cuts.clear();
  }

  /** Delivers a packet that is not in the queue (any more), if the link is up. */
  inject(packet: Packet<T>): void {
    if (!this.isUp(packet.to) || !this.connected(packet.from, packet.to)) return;
    this.step(packet.to, [{ type: 'message', from: packet.from, message: unpack(packet, this.#subject.codec) }]);
  }

  /** Takes the matching packets out of the queue. Throws if there are none, so that no test passes by accident. */
  take(where: Where<T> = {}): Packet<T>[] {
    const taken = this.packets.filter((packet) => matches(packet, where));
    if (taken.length === 0) throw new Error(`no packet matches ${JSON.stringify(where)}`);
    this.packets = this.packets.filter((packet) => !matches(packet, where));
    return taken;
  }

  /** Delivers the queued packets that match, but not the packets sent in response. */
  deliver(where: Where<T> = {}): void {
    for (const packet of this.take(where)) this.inject(packet);
  }

  drop(where: Where<T> = {}): void {
    this.take(where);
  }

  /** Delivers packets in order until none is in flight. */
  deliverAll(): void {
    for (let i = 0; i < 20_000; i += 1) {
      const packet = this.packets.shift();
      if (packet !== undefined) {
        this.inject(packet);
        continue;
      }
      if (!this.autoSnapshot) return;
      const hasInstalled = this.ids.some((id) => this.installNeeded(id));
      if (!hasInstalled) return;
    }
    throw new Error('the network does not come to rest');
  }

  // Crashes, compaction, snapshots.

  /** Crashes the replica. Its incomplete writes are lost. */
  crash(id: NodeId): void {
    const member = this.#member(id);
    member.replica = undefined;
    member.pending = [];
    member.proposed = [];
    member.needed = undefined;
    member.pendingReads.clear();
  }

  restart(id: NodeId): void {
    const member = this.#member(id);
    this.crash(id);
    const { disk } = member;
    const base = { self: id, members: this.ids, limits: this.#limits };
    member.replica = this.#subject.create(disk.blank ? base : { ...base, recovered: disk.recovered() });
    member.decided = 0;
    this.#checkMember(member, member.replica);
    // The crash may have come between the installation of a snapshot and the write of the log that it covers.
    if (disk.installed !== undefined) {
      this.step(id, [{ type: 'snapshot-installed', index: disk.stateIndex, proof: disk.installed }]);
    }
  }

  compact(id: NodeId, index = this.replica(id).decidedIndex): void {
    const { disk } = this.#member(id);
    // No entry is applied on top of an installed snapshot until the log on disk has reached the snapshot's index.
    if (disk.installed !== undefined && this.replica(id).applicableIndex < disk.stateIndex) return;
    disk.installed = undefined;
    disk.stateIndex = Math.max(disk.stateIndex, Math.min(index, this.replica(id).decidedIndex));
    this.step(id, [{ type: 'compact', index }]);
  }

  /** Installs a snapshot from member `from` that covers `index` entries. */
  installSnapshot(id: NodeId, index: number, from: NodeId): void {
    const { disk } = this.#member(id);
    const proof = this.replica(from).snapshotProof();
    if (index > disk.stateIndex) {
      disk.stateIndex = index;
      disk.installed = proof;
    }
    this.#member(id).needed = undefined;
    this.step(id, [{ type: 'snapshot-installed', index, proof }]);
  }

  /**
   * Installs the snapshot that the last snapshot-needed event asks for, if its source is reachable. Returns whether a
   * snapshot was installed.
   */
  installNeeded(id: NodeId): boolean {
    const { needed, replica } = this.#member(id);
    if (needed === undefined || replica === undefined) return false;
    if (!this.isUp(needed.from) || !this.connected(id, needed.from)) return false;
    const index = this.replica(needed.from).decidedIndex;
    if (index < needed.atLeast) return false;
    this.installSnapshot(id, index, needed.from);
    return true;
  }

  // Checks.

  /** Runs the checks that are too slow to follow every step of a long run. */
  checkAll(): void {
    for (const member of this.#members.values()) {
      if (member.replica === undefined) continue;
      member.decided = 0;
      this.#checkMember(member, member.replica);
      if (member.pending.length > 0) continue;
      const { compactedIndex, logLength } = member.replica;
      const texts = member.replica.entries(compactedIndex, logLength).map(entryText);
      const inMemory = `${compactedIndex}:[${texts.join(' ')}]`;
      if (!member.disk.blank && member.disk.text() !== inMemory) {
        throw new Error(`n${member.id}: disk ${member.disk.text()}, memory ${inMemory}`);
      }
    }
  }

  #member(id: NodeId): Member<T, R> {
    const member = this.#members.get(id);
    if (member === undefined) throw new Error(`no member n${id}`);
    return member;
  }

  #send(from: NodeId, { to, message }: Outgoing<T['message']>): void {
    if (to === from) return this.#count('sent to itself');
    if (!this.ids.includes(to)) throw new Error(`n${from} sends ${message.type} to n${to}, who is no member`);
    if (this.#record) this.trace.push(`n${from}->n${to} ${this.#subject.messageText(message)}`);
    this.#count(message.type);
    if (this.#subject.isPart(message)) this.#count(`${message.type} part`);
    if (this.connected(from, to)) this.packets.push(pack(from, to, message, this.#subject.codec));
  }

  #count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  #takeEvents(member: Member<T, R>, inputs: readonly Input<T>[], effects: Effects<T>): void {
    const cause = inputs[0]?.type === 'message' ? ` after ${inputs[0].message.type}` : '';
    for (const event of effects.events) {
      this.#count(event.type === 'snapshot-needed' ? `${event.type}${cause}` : event.type);
      if (this.#record) this.events.push(`n${member.id} ${event.type}`);
      if (event.type === 'stepped-down') member.proposed = [];
      if (event.type !== 'snapshot-needed') continue;
      member.needed = event;
      const source = this.#member(event.from);
      const decided = Math.max(
        source.replica?.decidedIndex ?? 0,
        source.disk.stateIndex,
        source.disk.hardState.decidedIndex,
      );
      if (event.atLeast > decided)
        throw new Error(`n${event.from} has no snapshot of ${event.atLeast}, only ${decided}`);
    }
  }

  #takeOutcomes(member: Member<T, R>, inputs: readonly Input<T>[], effects: Effects<T>): void {
    if (this.#record) this.outcomes.push(...effects.proposals, ...effects.reads);
    const proposals = inputs.filter((input) => input.type === 'propose');
    if (proposals.length !== effects.proposals.length) throw new Error('each proposal has its outcome in its own step');
    const steppedDown = effects.events.some((event) => event.type === 'stepped-down');
    proposals.forEach((input, i) => {
      const outcome = effects.proposals[i];
      if (outcome?.ticket !== input.ticket) throw new Error('outcomes are in the order of the proposals');
      if ('index' in outcome && !steppedDown) member.proposed.push({ index: outcome.index, entry: input.entry });
    });
    for (const outcome of effects.reads) {
      const floor = member.pendingReads.get(outcome.ticket);
      if (floor === undefined) throw new Error(`read ${outcome.ticket} is answered twice`);
      member.pendingReads.delete(outcome.ticket);
      if (!('index' in outcome)) continue;
      this.readsServed += 1;
      if (outcome.index < floor) throw new Error(`stale read: index ${outcome.index}, but ${floor} were decided`);
    }
    if (member.pendingReads.size > 0 && !this.replica(member.id).leading) throw new Error('a read is left over');
  }

  #checkMember(member: Member<T, R>, replica: R): void {
    this.chosen.learn(`n${member.id}`, replica, member.decided);
    member.decided = replica.decidedIndex;
    this.#acknowledge(member);
    this.#checkApplicable(member, replica);
    this.checkReplica(member.id, replica);
  }

  /** Checks the protocol's own invariants after each step of a replica. */
  protected abstract checkReplica(id: NodeId, replica: R): void;

  /** Checks that every applicable entry is on the replica's own disk, or in a snapshot that it installed. */
  #checkApplicable({ id, disk }: Member<T, R>, { applicableIndex }: R): void {
    for (let index = Math.max(disk.compactedIndex, disk.stateIndex); index < applicableIndex; index += 1) {
      const onDisk = disk.at(index);
      if (onDisk !== undefined && this.chosen.has(index, onDisk)) continue;
      throw new Error(`n${id} may apply up to ${applicableIndex}, but what is decided at ${index} is not on its disk`);
    }
  }

  #acknowledge(member: Member<T, R>): void {
    while (member.proposed[0] !== undefined && member.proposed[0].index < member.decided) {
      const { index, entry } = member.proposed.shift() as Member<T, R>['proposed'][number];
      if (!this.chosen.has(index, entry)) throw new Error(`${entryText(entry)} was lost at ${index}`);
      this.acknowledged += 1;
    }
  }
}
