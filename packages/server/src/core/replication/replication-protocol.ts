/**
 * The interface between a group's replication protocol and the rest of the node: each step takes inputs and returns
 * effects. A group's layout names its protocol. The node loop, the router and the simulator know only what this file
 * says about ballots, logs and leaders.
 *
 * There are two families. Log protocols share log-replica.ts, which puts a state machine and sessions on top of a
 * `ReplicatedLog`. The lab's register protocols keep one record per key in the log storage, and apply nothing.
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
import type { GroupLimits } from '../support/group-limits.ts';
import type { NodeServices } from './node-services.ts';

/**
 * The freshness that a read guarantees.
 *
 * - `linearizable`: it sees every write that was acknowledged before it began.
 * - `bounded`: it sees every write that was acknowledged at least a given time before.
 * - `sequential`: all operations have one order, which matches each client's order but need not match real time.
 * - `causal`: it sees every write that its client's earlier observations depend on.
 * - `session`: it sees what its session has written and read.
 * - `eventual`: once writes stop, all members converge.
 */
export type ConsistencyLevel = 'linearizable' | 'bounded' | 'sequential' | 'causal' | 'session' | 'eventual';

/** The capabilities of a protocol. The node refuses requests that go beyond them. */
export interface Traits {
  readonly operations: ReadonlySet<OperationType>;
  /** Whether there is one order of all commands of a group, or one for each key. */
  readonly order: 'log' | 'register';
  /** Which member serves requests: any member, the group's leader, or the key's leader. */
  readonly leader: 'none' | 'one' | 'per-key';
  /** Whether a command that is retried in its session is executed once. */
  readonly sessions: boolean;
  readonly levels: readonly ConsistencyLevel[];
}

export interface ReplicationProtocol<R extends Replica = Replica> {
  /** The name in a group's layout. */
  readonly name: string;
  readonly traits: Traits;
  /** Whether a member that may have lost state can catch up as a learner before it votes again. */
  readonly hasLearners?: boolean;
  /** Starts a replica from what is on disk. Throws CorruptRecord or UnknownFormat if that is unusable. */
  open(seat: ReplicaSeat): R;
}

/** The protocols that a program knows, by name. */
export type ProtocolTable<R extends Replica = Replica> = ReadonlyMap<string, ReplicationProtocol<R>>;

/** The same protocols, offering only the operations that `applyCommand` and `answerQuery` execute. @internal */
export function withBasicOperations<R extends Replica>(protocols: ProtocolTable<R>): ProtocolTable<R> {
  const limited = (protocol: ReplicationProtocol<R>): ReplicationProtocol<R> => {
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

/** A node was configured with a different protocol than its cluster runs. */
export class OtherProtocol extends Error {
  override readonly name = 'OtherProtocol';
}

/**
 * Returns the error if the node's `wanted` protocol differs from the cluster's, which never changes. An undefined
 * `wanted` accepts any.
 */
export function otherProtocol(protocol: string, wanted: string | undefined): OtherProtocol | undefined {
  if (protocol === (wanted ?? protocol)) return undefined;
  return new OtherProtocol(
    `this cluster was formed with the protocol ${protocol}, not ${wanted}; leave --protocol out, or form another cluster with an empty --data-dir`,
  );
}

/** The protocol of the data groups, which all run the same one. */
export function protocolOf({ groups }: Layout): string {
  return groups.find(({ id }) => id !== METADATA_GROUP)?.protocol ?? METADATA_PROTOCOL;
}

/** Returns the error for the first of the node's groups whose protocol is not in `known`. */
export function unknownProtocol(layout: Layout, node: NodeId, known: ProtocolTable): UnknownProtocol | undefined {
  const foreign = layout.groups.find(({ members, protocol }) => members.includes(node) && !known.has(protocol));
  return foreign && new UnknownProtocol(foreign, known.keys());
}

/**
 * What a replica is opened with: its position in the group, and the storage to recover from. It writes only through its
 * effects.
 */
export interface ReplicaSeat {
  readonly group: GroupId;
  readonly self: NodeId;
  /** The members, in order of preference as leader. This node is among them, unless it is a newcomer to the group. */
  readonly members: readonly NodeId[];
  /** The number of the established configuration, whose members these are. Default: 0. */
  readonly configuration?: number | undefined;
  /**
   * The number of times that the node has been started. A replica derives ids from it that no earlier start has used.
   */
  readonly incarnation: number;
  /** Whether the disk may lack state that others rely on. The replica then votes only after it has caught up. */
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

/** The `ReplicaSeat` with all node services, as the parts of a log replica receive it. @internal */
export type LogSeat = ReplicaSeat & NodeServices & { readonly limits: GroupLimits };

export type ReplicaInput =
  /** A request to serve. `ticket` is returned with the outcome, in this step or a later one. */
  | { readonly type: 'request'; readonly ticket: number; readonly request: GroupRequest }
  /** A message from another member, in the protocol's own encoding. */
  | { readonly type: 'message'; readonly from: NodeId; readonly body: Uint8Array }
  /** A write of this replica is durable, and so is every earlier one. */
  | { readonly type: 'persisted'; readonly receipt: unknown }
  /** A heartbeat round ended; `answers` are those of the members that answered in time. */
  | {
      readonly type: 'heartbeat-round';
      readonly answers: ReadonlyMap<NodeId, Uint8Array>;
      /** Whether this node is unfit to lead, for example because its disk is stalled. */
      readonly stalled: boolean;
      /** The peers whose messages, in either direction, may still be queued on a slow link. @internal */
      readonly delayed?: ReadonlySet<NodeId> | undefined;
      /** A leader that serves badly. It is replaced if the other members find the same. @internal */
      readonly unwanted?: NodeId | undefined;
    }
  /**
   * Asks a leader to transfer leadership to this member, if that can be done quickly. Leaderless protocols ignore it.
   */
  | { readonly type: 'transfer-leader'; readonly to: NodeId }
  /** A heartbeat that a member sent unsolicited, between two rounds. */
  | { readonly type: 'heartbeat-news'; readonly from: NodeId; readonly body: Uint8Array }
  /** The flush of `applied` is durable. A replica snapshot in flight needs the entries from `retainFrom` on. */
  | {
      readonly type: 'flushed';
      readonly retainFrom: number;
      /**
       * Compact the log up to this position, provided that no flush or replica snapshot needs those entries. @internal
       */
      readonly dropsBelow?: number;
    }
  /** A replica snapshot has replaced the stored state. */
  | { readonly type: 'snapshot-installed' };

/** A message to another member. The replica's `writeMessage` encodes it. */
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
  /** This leader has asked `to` to take over. */
  | { readonly type: 'leader-transferred'; readonly term: Term; readonly to: NodeId }
  /** The leader has asked this member to take over. */
  | { readonly type: 'asked-to-lead'; readonly from: NodeId }
  /** The result of `heartbeat` has changed, and should be sent to the members at once. */
  | { readonly type: 'heartbeat-changed' }
  | { readonly type: 'implausible'; readonly from: NodeId; readonly term: Term }
  | { readonly type: 'snapshot-needed'; readonly from: NodeId; readonly atLeast: number }
  /** A message of a member does not decode. */
  | { readonly type: 'bad-message'; readonly from: NodeId; readonly reason: string }
  /**
   * This learner waits for the `missing` members. An empty list means that a majority has lost state, so it can never
   * catch up.
   */
  | { readonly type: 'learner-waits'; readonly missing: readonly NodeId[] }
  /** The learner has caught up. It is a full member once this step's write is durable. */
  | { readonly type: 'learner-done' }
  /**
   * The decided log of `from` diverges from this replica's. With `follows`, this replica cannot follow `from`;
   * otherwise it ignores the vote of `from`.
   */
  | { readonly type: 'other-log'; readonly from: NodeId; readonly follows: boolean }
  /**
   * The log exceeded its bound while a member was fetching a replica snapshot, and is no longer retained for that
   * member.
   */
  | { readonly type: 'retention-exceeded' }
  /** The replica entered another configuration. */
  | { readonly type: 'reconfigured'; readonly configuration: Configuration }
  /** A cut or a replica snapshot has taken the stored state past a split. */
  | { readonly type: 'split' }
  /** Entries were applied: `applied` has something to flush. */
  | { readonly type: 'applied' };

export interface ReplicaEffects {
  /** One atomic write, and the receipt to return in a `persisted` input once it is durable. */
  readonly persist: { readonly write: LogWrite; readonly receipt: unknown } | undefined;
  readonly send: readonly Outgoing[];
  /** Messages to send once the writes of this and all earlier steps are durable. */
  readonly sendAfterPersist: readonly Outgoing[];
  readonly outcomes: readonly Outcome[];
  readonly events: readonly ReplicaEvent[];
  /** Whether the replica needs a step in the next turn even without new input. */
  readonly again: boolean;
  /** When the replica needs its next step at the latest, by the monotonic clock. Default: Infinity. */
  readonly wakeAtMs?: number;
}

/** @internal */
export interface LogPosition {
  /** The leader's decided index. */
  readonly leaderIndex: number;
  readonly appliedIndex: number;
}

export interface Replica {
  /**
   * Handles the inputs of one turn in order, and returns their combined effects. `share` is this replica's fraction of
   * the turn's budget for long work. Default: 1.
   */
  step(inputs: readonly ReplicaInput[], nowMs: number, share?: number): ReplicaEffects;
  /** Adopts the group's entry in a durable layout. Omit it if the protocol's members are fixed. */
  assign?(layout: GroupLayout): void;
  /** False for a newcomer, a removed replica, and one that has missed the end of its configuration. Default: true. */
  readonly isVoter?: boolean;
  /** Encodes a message from this replica's effects. */
  writeMessage(writer: Writer, message: unknown): void;
  /** Whether requests should go to this replica rather than to `leader`. */
  readonly serves: boolean;
  /** The live member that serves the group's requests, which may be this one; 0 if none is known. */
  readonly leader: NodeId;
  /** Whether the group can be served, as far as this replica sees. */
  readonly healthy: boolean;
  readonly term: Term;
  /** The state that every heartbeat reports to the other members; undefined if there is none. */
  heartbeat(): Uint8Array | undefined;
  /** The replica's fields in the status report and the metrics. */
  describe(): LogFields;
  /**
   * The applied state, if the protocol keeps one besides its own records. It is flushed, and sent to replicas that have
   * fallen behind.
   */
  readonly applied: AppliedState | undefined;
  /** The log, if the protocol has one, for inspection. */
  readonly log: LogView | undefined;
}

export interface AppliedState {
  /** The last revision applied here. Other replicas may be ahead. */
  readonly revision: Version;
  query(query: Query): Answer;
  /** Whether decided entries are still waiting to be applied. */
  readonly isBehind: boolean;
  readonly hasUnflushed: boolean;
  /** The approximate size of the changes since the last flush began. */
  readonly unflushedBytes: number;
  /**
   * The number of log entries that the stored state reflects. It is read from the storage, so it includes a flush just
   * before that is reported.
   */
  storedIndex(): number;
  startFlush(): Flush | undefined;
  /**
   * Whether a replica snapshot is replacing the stored state. `snapshotProof` may then describe either, so no snapshot
   * can be sent.
   */
  readonly isBeingReplaced: boolean;
  /**
   * Whether the stored state predates the current configuration or an applied cut. It then cannot serve as a replica
   * snapshot, and should be flushed soon.
   */
  readonly isStoredOutdated?: boolean;
  /** The log metadata that the receiver of a replica snapshot needs with the stored state. */
  snapshotProof(): Uint8Array;
  /** Throws CorruptRecord for a record that must not be sent to another replica. */
  checkSnapshotRecord(record: StateRecord): void;
  /** Decodes a stored record of the state machine. Throws CorruptRecord. */
  entryOf(record: StateRecord): PageEntry & { readonly deadlineMs?: number };
  /**
   * Returns whether a replica snapshot of at least `index` entries is still needed, and its proof is plausible. If so,
   * nothing more is written to the current state.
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
  /** See `ReplicatedLog`. @internal */
  acceptedIndexOf?(node: NodeId): number | undefined;
  /** The entries in [from, to), which must not be compacted. */
  entries(from: number, to: number): readonly Entry[];
}
