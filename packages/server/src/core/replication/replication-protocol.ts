/**
 * The seam between a group's replication protocol and the rest of the node: one step, inputs in, effects out. What a group
 * runs is a field of its layout; the node loop, the router and the simulator know nothing of ballots, logs or leaders but
 * what is said here.
 *
 * Two families stand behind it. Log protocols share the adapter in log-replica.ts, which puts a state machine and sessions on
 * top of a `ReplicatedLog`. Register protocols keep records by key in the replicated log's storage and apply nothing.
 */
import type {
  Answer,
  Clock,
  GroupId,
  GroupLayout,
  GroupReply,
  GroupRequest,
  Layout,
  LogFields,
  Metrics,
  NodeId,
  OperationType,
  PageEntry,
  Query,
  Settings,
  Version,
  Writer,
} from '@kvorum/common';
import { METADATA_GROUP, METADATA_PROTOCOL, operationTypes } from '@kvorum/common';
import type { Ballot, Configuration, Entry, Term } from '@kvorum/consensus';
import type { StateMachineFactory } from '../state/state-machine.ts';
import type { Flush } from '../storage/record-span.ts';
import type { AppliedStateStorage, LogWrite, ReplicatedLogStorage, StateRecord } from '../storage/storage-ports.ts';
import type { NodeServices } from './node-services.ts';

/**
 * What a read promises about how fresh it is. `bounded`: it sees what was acknowledged so long before; `sequential`: all operations
 * have one order, which is that of each client and need not be that of time; `causal`: it sees what everything that its client has seen
 * came after; `session`: it sees what its session has written and seen; `eventual`: once nothing is written any more, all members have
 * the same.
 */
export type ConsistencyLevel = 'linearizable' | 'bounded' | 'sequential' | 'causal' | 'session' | 'eventual';

/** What a protocol can do, so that nobody asks it for more. */
export interface Traits {
  readonly operations: ReadonlySet<OperationType>;
  /** Whether there is one order of all commands of a group, or one for each key. */
  readonly order: 'log' | 'register';
  /** Who takes requests: any member, the one that leads the group, or the one that leads the key. */
  readonly leader: 'none' | 'one' | 'per-key';
  /** Whether a command that is retried in its session is executed once. */
  readonly sessions: boolean;
  readonly levels: readonly ConsistencyLevel[];
}

export interface ReplicationProtocol {
  /** As it stands in a group's layout. */
  readonly name: string;
  readonly traits: Traits;
  /** Whether a member that may have forgotten something can catch up with the others before it counts again. */
  readonly hasLearners?: boolean;
  /** Starts a replica from what is on disk. Throws CorruptRecord or UnknownFormat when that cannot be used. */
  open(seat: ReplicaSeat): Replica;
}

/** The protocols that a program knows, by name. */
export type ProtocolTable = ReadonlyMap<string, ReplicationProtocol>;

/** The same protocols, offering only the operations that `applyCommand` and `answerQuery` execute. @internal */
export function withBasicOperations(protocols: ProtocolTable): ProtocolTable {
  const limited = (protocol: ReplicationProtocol): ReplicationProtocol => {
    const { name, traits, hasLearners = false } = protocol;
    const operations = new Set([...traits.operations].filter((type) => operationTypes.has(type)));
    return { name, hasLearners, traits: { ...traits, operations }, open: (seat) => protocol.open(seat) };
  };
  return new Map(Array.from(protocols, ([name, protocol]) => [name, limited(protocol)]));
}

/** A layout asks for a protocol that this program does not know. */
export class UnknownProtocol extends Error {
  override readonly name = 'UnknownProtocol';

  constructor(group: Pick<GroupLayout, 'id' | 'protocol'>, known: Iterable<string>) {
    super(
      `group ${group.id} requires protocol ${group.protocol}, which this version of Kvorum does not support; supported: ${[...known].join(', ')}`,
    );
  }
}

/** A node is told to run another protocol than its cluster. */
export class OtherProtocol extends Error {
  override readonly name = 'OtherProtocol';
}

/** What is wrong where a cluster runs `protocol` for good and a node is told to run `wanted`, which is undefined for whatever that is. */
export function otherProtocol(protocol: string, wanted: string | undefined): OtherProtocol | undefined {
  if (protocol === (wanted ?? protocol)) return undefined;
  return new OtherProtocol(
    `this cluster was formed with the protocol ${protocol}, not ${wanted}; leave --protocol out, or form another cluster with an empty --data-dir`,
  );
}

/** What the groups that hold keys run: all the same. */
export function protocolOf({ groups }: Layout): string {
  return groups.find(({ id }) => id !== METADATA_GROUP)?.protocol ?? METADATA_PROTOCOL;
}

/** The first of the node's groups whose protocol is none of these. */
export function unknownProtocol(layout: Layout, node: NodeId, known: ProtocolTable): UnknownProtocol | undefined {
  const foreign = layout.groups.find(({ members, protocol }) => members.includes(node) && !known.has(protocol));
  return foreign && new UnknownProtocol(foreign, known.keys());
}

/** What a replica is given: its place in the group and the storage it starts from. It writes through its effects only. */
export interface ReplicaSeat {
  readonly group: GroupId;
  readonly self: NodeId;
  /** In order of preference as leader. This node is among them, unless it is a newcomer to the group. */
  readonly members: readonly NodeId[];
  /** The number of the established configuration, whose members these are. Default: 0. */
  readonly configuration?: number | undefined;
  /** How often the node was started: with it a replica can make numbers that no earlier start has used. */
  readonly incarnation: number;
  /** What is on disk may lack something that others count on: the replica votes only once it has it again. */
  readonly isLearner: boolean;
  readonly settings: Settings;
  readonly metrics: Metrics;
  readonly logStorage: Pick<ReplicatedLogStorage, 'readLog' | 'readRecords'>;
  readonly stateStorage: AppliedStateStorage;
  readonly createMachine: StateMachineFactory;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** The request of the ticket; undefined when nobody waits for its outcome any more. */
  awaited(ticket: number): GroupRequest | undefined;
}

/** The seat with every service, as the parts of a log replica get it. @internal */
export type LogSeat = ReplicaSeat & NodeServices;

export type ReplicaInput =
  /** Serve this. `ticket` comes back with the outcome, in this step or a later one. */
  | { readonly type: 'request'; readonly ticket: number; readonly request: GroupRequest }
  /** From another member, in the protocol's own encoding. */
  | { readonly type: 'message'; readonly from: NodeId; readonly body: Uint8Array }
  /** A write of this replica is on disk; and so is every earlier one. */
  | { readonly type: 'persisted'; readonly receipt: unknown }
  /** A heartbeat round ended; `answers` are those of the members that answered in time. */
  | {
      readonly type: 'heartbeat-round';
      readonly answers: ReadonlyMap<NodeId, Uint8Array>;
      /** The disk does not finish its writes. */
      readonly stalled: boolean;
      /** The peers whose messages, in either direction, may still be queued on a slow link. @internal */
      readonly delayed?: ReadonlySet<NodeId> | undefined;
    }
  /** Have this member lead in this replica's place, if that costs nobody more than a moment; for protocols with a leader. */
  | { readonly type: 'transfer-leader'; readonly to: NodeId }
  /** What a member said of itself between two rounds. */
  | { readonly type: 'heartbeat-news'; readonly from: NodeId; readonly body: Uint8Array }
  /** What `applied` gave to be flushed is on disk. Entries from `retainFrom` on are wanted by a snapshot under way. */
  | {
      readonly type: 'flushed';
      readonly retainFrom: number;
      /** A member that has nothing must get a snapshot, not the whole history. @internal */
      readonly dropsStart?: boolean;
    }
  /** The storage holds a state of another replica now. */
  | { readonly type: 'snapshot-installed' };

/** To another member. The replica itself says what the message looks like on the wire: `writeMessage`. */
export interface Outgoing {
  readonly to: NodeId;
  readonly message: unknown;
}

export interface Outcome {
  readonly ticket: number;
  readonly reply: GroupReply;
}

export type ReplicaEvent =
  | { readonly type: 'standing' | 'leading' | 'stepped-down' | 'quorum-lost'; readonly term: Term }
  | { readonly type: 'leader-changed'; readonly term: Term; readonly former: Term }
  /** That member was asked to lead in this one's place. */
  | { readonly type: 'leader-transferred'; readonly term: Term; readonly to: NodeId }
  /** The leader asked this member to take its place. */
  | { readonly type: 'asked-to-lead'; readonly from: NodeId }
  /** What `heartbeat` says changed: worth telling at once. */
  | { readonly type: 'heartbeat-changed' }
  | { readonly type: 'implausible'; readonly from: NodeId; readonly term: Term }
  | { readonly type: 'snapshot-needed'; readonly from: NodeId; readonly atLeast: number }
  /** A message of a member does not decode. */
  | { readonly type: 'bad-message'; readonly from: NodeId; readonly reason: string }
  /** It is a learner, and waits for these members; without any: most have forgotten something, and it can never catch up. */
  | { readonly type: 'learner-waits'; readonly missing: readonly NodeId[] }
  /** It was a learner, and is a member like any other once what this step writes is on disk. */
  | { readonly type: 'learner-done' }
  /** That member has decided something else than this one, which cannot follow it (`follows`), or does not count its vote. */
  | { readonly type: 'other-log'; readonly from: NodeId; readonly follows: boolean }
  /** The log has grown beyond its bound while a member fetches a state, and is not kept for that one any longer. */
  | { readonly type: 'retention-exceeded' }
  /** The replica entered another configuration. */
  | { readonly type: 'reconfigured'; readonly configuration: Configuration }
  /** Entries were applied: `applied` has something to flush. */
  | { readonly type: 'applied' };

export interface ReplicaEffects {
  /** One atomic write, and what to give back when it is on disk. */
  readonly persist: { readonly write: LogWrite; readonly receipt: unknown } | undefined;
  readonly send: readonly Outgoing[];
  /** Leaves once everything that was persisted up to and with this step is on disk. */
  readonly sendAfterPersist: readonly Outgoing[];
  readonly outcomes: readonly Outcome[];
  readonly events: readonly ReplicaEvent[];
  /** More is to be done in the next turn, though nothing new comes in. */
  readonly again: boolean;
  /** When the replica needs its next step at the latest, by the monotonic clock. Default: Infinity. */
  readonly wakeAtMs?: number;
}

/**
 * When an input needs a step: in this turn, when the WAL can take the next write, or only when something else needs one.
 * @internal
 */
export type Urgency = 'now' | 'next-write' | 'next-step';

/** @internal */
export interface LogPosition {
  /** The leader's decided index. */
  readonly leaderIndex: number;
  readonly appliedIndex: number;
}

export interface Replica {
  /**
   * Takes the inputs of one turn, in order, and returns what is to be done about all of them. `share`: its part of the work that the node does for
   * its groups in this turn, where that takes long; default: all of it.
   */
  step(inputs: readonly ReplicaInput[], nowMs: number, share?: number): ReplicaEffects;
  /** Takes the group's entry in a layout that is on disk. Omit it if the protocol's members are fixed. */
  assign?(layout: GroupLayout): void;
  /** False for a newcomer, a removed replica, and one that has missed the end of its configuration. Default: true. */
  readonly isVoter?: boolean;
  /** Writes a message that a step of this replica sent. */
  writeMessage(writer: Writer, message: unknown): void;
  /** Whether requests are to be given to this replica rather than to `leader`. */
  readonly serves: boolean;
  /** The member that takes the group's requests, as far as this one sees it at work, itself included; 0 for not known. */
  readonly leader: NodeId;
  /** Whether the group can be served, as far as this replica sees. */
  readonly healthy: boolean;
  readonly term: Term;
  /** What the other members are told of this replica with every heartbeat; undefined for a protocol without. */
  heartbeat(): Uint8Array | undefined;
  /** For people and tools. */
  describe(): LogFields;
  /** The state beside the protocol's own records, if it keeps one: it is flushed, and handed to replicas that fell behind. */
  readonly applied: AppliedState | undefined;
  /** For checks from outside: the log, if there is one. */
  readonly log: LogView | undefined;
}

export interface AppliedState {
  /** What was applied here so far, which others may be ahead of. */
  readonly revision: Version;
  query(query: Query): Answer;
  /** There are decided entries that it has not come to yet. */
  readonly isBehind: boolean;
  readonly hasUnflushed: boolean;
  /** About how much was changed since the last flush began. */
  readonly unflushedBytes: number;
  /** Log entries whose effects are in the storage, as that says itself: a flush is there a moment before it is known to be. */
  storedIndex(): number;
  startFlush(): Flush | undefined;
  /** A fetched state is taking the place of the stored one, and `snapshotProof` may be of either: nothing can be handed on. */
  readonly isBeingReplaced: boolean;
  /** Whether the stored state is from before the present configuration. It is no snapshot then, and should be flushed soon. */
  readonly isStoredOutdated?: boolean;
  /** What the receiver of a snapshot of the stored state must know of it. */
  snapshotProof(): Uint8Array;
  /** Throws CorruptRecord for a record that must not be handed on. */
  checkSnapshotRecord(record: StateRecord): void;
  /** What a stored record of the state machine says. Throws CorruptRecord. */
  entryOf(record: StateRecord): PageEntry & { readonly deadlineMs?: number };
  /**
   * Whether a fetched state with at least `index` entries applied is of use, and what its sender says of it can be true; then
   * nothing more is written to this one.
   */
  beginReplacement(index: number, proof: Uint8Array): boolean;
}

export interface LogView {
  readonly decidedIndex: number;
  readonly compactedIndex: number;
  readonly logLength: number;
  /** Undefined if the protocol's members are fixed. */
  readonly configuration?: Configuration | undefined;
  /** Whether this replica's disk has the start of that configuration. */
  readonly isConfigurationDurable?: boolean;
  readonly acceptedBallot?: Ballot | undefined;
  /** Of [from, to), not compacted. */
  entries(from: number, to: number): readonly Entry[];
}
