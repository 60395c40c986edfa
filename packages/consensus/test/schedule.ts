/**
 * One random run of a cluster: a seed decides what is delivered, lost, repeated, written, crashed, cut and asked. Then
 * everything is healed, and the cluster must make progress within a bounded number of heartbeat rounds.
 */
import type { NodeId } from '@kvorum/common';
import type { LogLimits } from '../src/protocol-limits.ts';
import type { ReplicatedLog } from '../src/replicated-log.ts';
import { Cluster } from './cluster.ts';
import type { ClusterOptions, LogCluster, TestedTypes } from './log-cluster.ts';
import type { Packet } from './packet.ts';
import { Random } from './random.ts';

const HEALING_ROUNDS_MAX = 12;
const PACKETS_MAX = 60;
const KEPT_PACKETS = 40;

/** The weight of each action, by profile. Each profile stresses a different part of the protocol. */
const profiles = {
  mixed: {
    deliver: 60,
    lose: 3,
    repeat: 4,
    write: 25,
    round: 8,
    propose: 8,
    read: 4,
    crash: 2,
    restart: 4,
    link: 3,
    compact: 3,
    snapshot: 5,
    elect: 2,
  },
  calm: {
    deliver: 80,
    lose: 1,
    repeat: 1,
    write: 40,
    round: 6,
    propose: 14,
    read: 6,
    crash: 0.5,
    restart: 4,
    link: 0.5,
    compact: 4,
    snapshot: 5,
    elect: 0.5,
  },
  crashes: {
    deliver: 60,
    lose: 2,
    repeat: 3,
    write: 15,
    round: 10,
    propose: 8,
    read: 4,
    crash: 6,
    restart: 10,
    link: 1,
    compact: 3,
    snapshot: 4,
    elect: 2,
  },
  partitions: {
    deliver: 60,
    lose: 2,
    repeat: 3,
    write: 30,
    round: 12,
    propose: 10,
    read: 4,
    crash: 0.5,
    restart: 3,
    link: 8,
    compact: 4,
    snapshot: 5,
    elect: 3,
  },
  duels: {
    deliver: 60,
    lose: 4,
    repeat: 8,
    write: 25,
    round: 5,
    propose: 8,
    read: 4,
    crash: 1,
    restart: 3,
    link: 2,
    compact: 3,
    snapshot: 5,
    elect: 8,
  },
  reads: {
    deliver: 60,
    lose: 2,
    repeat: 30,
    write: 60,
    round: 2,
    propose: 6,
    read: 6,
    crash: 0.2,
    restart: 3,
    link: 3,
    compact: 1,
    snapshot: 5,
    elect: 5,
  },
  snapshots: {
    deliver: 60,
    lose: 3,
    repeat: 8,
    write: 40,
    round: 4,
    propose: 12,
    read: 3,
    crash: 1,
    restart: 3,
    link: 4,
    compact: 15,
    snapshot: 10,
    elect: 6,
  },
} as const;

type Action = keyof (typeof profiles)['mixed'];

export class Schedule<T extends TestedTypes> {
  readonly cluster: LogCluster<T, ReplicatedLog<T>>;
  readonly #random: Random;
  readonly #weights: Readonly<Record<Action, number>>;
  /** Old packets, kept to be delivered again much later. */
  #oldPackets: Packet<T>[] = [];
  /** Heartbeat answers that were given a while ago. */
  readonly #staleReplies = new Map<NodeId, Map<NodeId, T['heartbeat']>>();
  #proposals = 0;

  constructor(cluster: LogCluster<T, ReplicatedLog<T>>, seed: number) {
    this.#random = new Random(seed);
    this.cluster = cluster;
    this.#weights = profiles[this.#random.pick(Object.keys(profiles) as (keyof typeof profiles)[])];
  }

  run(steps: number): void {
    for (let i = 0; i < steps; i += 1) this.#act(this.#random.weighted(this.#weights));
    this.cluster.checkAll();
  }

  #act(action: Action): void {
    const { cluster } = this;
    const random = this.#random;
    const id = random.pick(cluster.ids);
    const isUp = cluster.isUp(id);
    switch (action) {
      case 'deliver':
        return this.#deliver();
      case 'lose':
        if (cluster.packets.length > 0) cluster.packets.splice(random.below(cluster.packets.length), 1);
        return;
      case 'repeat':
        if (this.#oldPackets.length > 0) cluster.inject(random.pick(this.#oldPackets));
        return;
      case 'write':
        if (isUp && cluster.pendingWrites(id) > 0) cluster.persist(id);
        return;
      case 'round':
        if (isUp) this.#round(id);
        return;
      case 'propose':
        return this.#propose(this.#pickTarget(id));
      case 'read':
        return this.#read(this.#pickTarget(id));
      case 'crash':
        if (isUp) cluster.crash(id);
        return;
      case 'restart':
        if (!isUp) cluster.restart(id);
        return;
      case 'link':
        return this.#changeLinks();
      case 'compact':
        if (isUp) cluster.compact(id, Math.max(0, cluster.replica(id).decidedIndex - random.below(3)));
        return;
      case 'snapshot':
        if (isUp) cluster.installNeeded(id);
        return;
      case 'elect':
        if (isUp && cluster.heartbeats(id).size > 0) cluster.campaign(id);
        return;
    }
  }

  /** Delivers a packet, usually the oldest. Sometimes the packet stays in the queue, to arrive again as a duplicate. */
  #deliver(): void {
    const { packets } = this.cluster;
    while (packets.length > PACKETS_MAX) packets.splice(this.#random.below(packets.length), 1);
    if (packets.length === 0) return;
    const place = this.#random.chance(0.7) ? 0 : this.#random.below(packets.length);
    const packet = packets[place] as Packet<T>;
    if (!this.#random.chance(0.05)) packets.splice(place, 1);
    this.#oldPackets.push(packet);
    if (this.#oldPackets.length > KEPT_PACKETS) this.#oldPackets.splice(this.#random.below(this.#oldPackets.length), 1);
    this.cluster.inject(packet);
  }

  /** Runs a heartbeat round in which some answers are late, and therefore missing or stale. */
  #round(id: NodeId): void {
    const replies = this.cluster.heartbeats(id);
    if (this.#random.chance(0.2)) {
      for (const [other, answer] of this.#staleReplies.get(id) ?? [])
        if (replies.has(other)) replies.set(other, answer);
    }
    for (const other of [...replies.keys()]) if (this.#random.chance(0.08)) replies.delete(other);
    if (this.#random.chance(0.2)) this.#staleReplies.set(id, this.cluster.heartbeats(id));
    this.cluster.step(id, [{ type: 'heartbeat-round', replies }]);
  }

  /** Picks the member that gets a request: usually one that believes it leads. */
  #pickTarget(id: NodeId): NodeId {
    const leaders = this.cluster.leaders();
    return leaders.length > 0 && this.#random.chance(0.9) ? this.#random.pick(leaders) : id;
  }

  #propose(target: NodeId): void {
    if (!this.cluster.isUp(target)) return;
    const count = 1 + this.#random.below(3);
    const firstNumber = this.#proposals + 1;
    this.#proposals += count;
    const entries = Array.from({ length: count }, (_, offset) => `e${firstNumber + offset}`);
    this.cluster.propose(target, ...entries);
  }

  #read(target: NodeId): void {
    if (this.cluster.isUp(target)) this.cluster.read(target);
  }

  #changeLinks(): void {
    const { cluster } = this;
    const random = this.#random;
    if (random.chance(0.25)) return cluster.heal();
    if (random.chance(0.15)) return this.#star();
    if (random.chance(0.25)) return this.#split();
    const a = random.pick(cluster.ids);
    const b = random.pick(cluster.ids);
    if (a !== b) cluster.cut(a, b);
  }

  /** Cuts the network into a star: one member reaches all others, and they reach only that member. */
  #star(): void {
    const center = this.#random.pick(this.cluster.ids);
    this.cluster.onlyLinks(...this.cluster.ids.map((id): [NodeId, NodeId] => [center, id]));
  }

  /** Splits the network into two sides with one link between them. */
  #split(): void {
    const { cluster } = this;
    const side = cluster.ids.filter(() => this.#random.chance(0.5));
    const other = cluster.ids.filter((id) => !side.includes(id));
    if (side.length === 0 || other.length === 0) return;
    const within = (ids: readonly NodeId[]): [NodeId, NodeId][] =>
      ids.flatMap((a) => ids.map((b): [NodeId, NodeId] => [a, b]));
    cluster.heal();
    const bridge = [this.#random.pick(side), this.#random.pick(other)] as const;
    cluster.onlyLinks(...within(side), ...within(other), bridge);
  }

  /** Ends all faults, and checks that every replica decides a new proposal. */
  heal(): void {
    const { cluster } = this;
    cluster.heal();
    cluster.autoPersist = true;
    cluster.autoSnapshot = true;
    for (const id of cluster.ids) if (!cluster.isUp(id)) cluster.restart(id);
    cluster.persistAll();
    cluster.deliverAll();
    let proposedIndex: number | undefined;
    for (let round = 1; round <= HEALING_ROUNDS_MAX; round += 1) {
      cluster.rounds(1);
      const { length } = cluster.chosen;
      const replicas = cluster.ids.map((id) => cluster.replica(id));
      const isProposalChosen = proposedIndex !== undefined && length > proposedIndex;
      if (isProposalChosen && replicas.every((each) => each.decidedIndex === length)) break;
      if (round === HEALING_ROUNDS_MAX) throw new Error('no progress after healing');
      const leader = cluster.leaders().find((id) => cluster.replica(id).term.node === id);
      if (leader === undefined || proposedIndex !== undefined) continue;
      const outcome = cluster.propose(leader, 'healed')[0];
      if (outcome !== undefined && 'index' in outcome) proposedIndex = outcome.index;
      cluster.deliverAll();
    }
    cluster.checkAll();
    for (const id of cluster.ids) {
      if (cluster.unansweredReads(id) > 0) throw new Error(`n${id} leaves reads unanswered`);
    }
  }
}

/** Limits of about four entries per message, so that an accept-sync comes in parts and the window fills. */
const smallLimits: Partial<LogLimits> = { messageEntryBytesMax: 80, acceptsInFlightMax: 3 };

export const scheduleOptions: ClusterOptions = { autoPersist: false, record: false, limits: smallLimits };

export const transferOptions: ClusterOptions = { ...scheduleOptions, roundsPerTransfer: 1 };

/** Runs one schedule of Sequence Paxos; an error names the seed. */
export function runSchedule(ids: readonly NodeId[], seed: number, steps: number): Cluster {
  return runOn(new Cluster(ids, scheduleOptions), seed, steps);
}

/** Like `runSchedule`, with leadership transfers. */
export function runTransferringSchedule(ids: readonly NodeId[], seed: number, steps: number): Cluster {
  return runOn(new Cluster(ids, transferOptions), seed, steps);
}

/** Runs one schedule on a new cluster, which it returns; an error names the seed. */
export function runOn<T extends TestedTypes, C extends LogCluster<T, ReplicatedLog<T>>>(
  cluster: C & LogCluster<T, ReplicatedLog<T>>,
  seed: number,
  steps: number,
): C {
  const schedule = new Schedule<T>(cluster, seed);
  try {
    schedule.run(steps);
    schedule.heal();
  } catch (cause) {
    throw new Error(`members ${cluster.ids.join(',')}, seed ${seed}: ${cause instanceof Error ? cause.message : ''}`, {
      cause,
    });
  }
  return cluster;
}
