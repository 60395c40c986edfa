/**
 * The interface between a consensus protocol and the rest of a node: a state machine that takes inputs and returns
 * effects, without I/O. Sequence Paxos, Raft and Multi-Paxos implement it. A protocol's messages, hard state and
 * heartbeats are opaque types here: only the protocol and its codec look inside.
 *
 * The caller's side of the contract:
 * - it carries out the effects of one step before the next step's, in order;
 * - `persist` is on disk before any message of `sendAfterPersist`, of this step or a later one, is sent, and the caller
 *   then passes in a `persisted` input;
 * - after a crash it starts a new instance from what was on disk.
 */
import type { NodeId, Reader, Writer } from '@kvorum/common';
import type { Entry } from './entry.ts';

/** The types that each protocol defines for itself. */
export interface LogTypes {
  readonly message: unknown;
  /** What is on disk besides the entries. */
  readonly hardState: unknown;
  /** Describes a write, so that the protocol knows what is durable when the write completes. */
  readonly receipt: unknown;
  /** The status that a member reports in each heartbeat reply. */
  readonly heartbeat: unknown;
  /** The metadata that accompanies a replica snapshot, which the receiver's log needs to adopt it. */
  readonly proof: unknown;
}

/** The part that a message plays in replicating entries under a stable leader. @internal */
export type MessagePurpose = 'entries' | 'decision' | 'other';

/** The wire and disk encoding of a protocol's types. Every `read` method throws a DecodeError on malformed input. */
export interface LogCodec<T extends LogTypes> {
  writeMessage(writer: Writer, message: T['message']): void;
  readonly readMessage: (reader: Reader) => T['message'];
  /** Returns the log entries that the message carries. */
  readonly entriesIn: (message: T['message']) => readonly Entry[];
  /** Whether two heartbeats are equal apart from their progress. Default: false. @internal */
  readonly isSameVote?: (one: T['heartbeat'], other: T['heartbeat']) => boolean;
  /** Reads only the head of a message. Default: `other`. @internal */
  readonly readPurpose?: (reader: Reader) => MessagePurpose;
  writeHardState(writer: Writer, hardState: T['hardState']): void;
  readHardState(reader: Reader): T['hardState'];
  writeHeartbeat(writer: Writer, heartbeat: T['heartbeat']): void;
  readonly readHeartbeat: (reader: Reader) => T['heartbeat'];
  writeProof(writer: Writer, proof: T['proof']): void;
  readProof(reader: Reader): T['proof'];
}

/** The state that a replica recovers from disk. */
export interface RecoveredLog<H> {
  readonly hardState: H;
  /** The position of the first entry in the log. */
  readonly compactedIndex: number;
  /** The entries from `compactedIndex` on. */
  readonly entries: readonly Entry[];
  /** Entries below it were applied from this log, so they were decided. */
  readonly appliedIndex?: number;
}

/** One atomic write. */
export interface Persist<T extends LogTypes> {
  /** The new hard state; undefined if it is unchanged. */
  readonly hardState: T['hardState'] | undefined;
  /** The position below which entries are dropped; undefined if it is unchanged. */
  readonly compactedIndex: number | undefined;
  /** Truncates the log at `from`, then appends. Undefined if the log is unchanged. */
  readonly append: { readonly from: number; readonly entries: readonly Entry[] } | undefined;
  /** The receipt of the write, which the caller returns in the `persisted` input. */
  readonly receipt: T['receipt'];
}

export type Input<T extends LogTypes> =
  | { readonly type: 'message'; readonly from: NodeId; readonly message: T['message'] }
  /** Proposes an entry. `ticket` identifies its outcome, which the same step returns. */
  | { readonly type: 'propose'; readonly ticket: number; readonly entry: Entry }
  /** Find a position in the log such that a state with all entries below it applied gives a linearizable read. */
  | { readonly type: 'read'; readonly ticket: number }
  | { readonly type: 'persisted'; readonly receipt: T['receipt'] }
  /** A heartbeat round ended. `replies` holds the heartbeats of the other members that answered in time. */
  | {
      readonly type: 'heartbeat-round';
      readonly replies: ReadonlyMap<NodeId, T['heartbeat']>;
      /** Whether this replica's disk is not completing writes, so that another replica should lead. */
      readonly stalled?: boolean;
      /**
       * The peers whose messages, in either direction, may still be queued on a slow link. Nothing is resent to them.
       *
       * @internal
       */
      readonly delayed?: ReadonlySet<NodeId> | undefined;
      /** A leader that serves badly. It is replaced if the other members find the same. @internal */
      readonly unwanted?: NodeId | undefined;
    }
  /**
   * Transfers leadership to this member, if this replica leads and has sent the member its whole log (Ongaro,
   * "Consensus: Bridging Theory and Practice", 2014, section 3.10). A `leader-transferred` event reports that the
   * member was asked.
   */
  | { readonly type: 'transfer-leader'; readonly to: NodeId }
  /** A member announced a change of its heartbeat between two heartbeat rounds. */
  | { readonly type: 'heartbeat-news'; readonly from: NodeId; readonly heartbeat: T['heartbeat'] }
  /** The result of applying the entries below `index` is on disk, so they may be dropped. */
  | { readonly type: 'compact'; readonly index: number }
  /** A state with exactly the decided entries below `index` applied was installed and is on disk. */
  | { readonly type: 'snapshot-installed'; readonly index: number; readonly proof: T['proof'] };

export interface Outgoing<M> {
  readonly to: NodeId;
  readonly message: M;
}

/** A period with at most one leader; a protocol may call it a ballot or a view. Its number only increases. */
export interface Term {
  readonly number: number;
  readonly node: NodeId;
}

/** Formats a term for display: "7.n2" is term 7 of node 2. */
export function formatTerm(term: Term): string {
  return `${term.number}.n${term.node}`;
}

/** One link in a group's chain of configurations. */
export interface Configuration {
  readonly number: number;
  /** The voters. */
  readonly members: readonly NodeId[];
  /** The position of its first entry. The stop-sign of the previous configuration is right before it. */
  readonly startIndex: number;
}

/** What a log offers if its members can change. Each call takes effect in the next step. @internal */
export interface Reconfigurable {
  /** The latest configuration that this replica has entered. */
  readonly configuration: Configuration;
  /** Whether a later configuration is established. The replica takes no part in its own then, and waits to catch up. */
  readonly isOutdated: boolean;
  /** Whether the log ends with the stop-sign of this configuration, decided or not. */
  readonly isSealed: boolean;
  /** The ballot in which the log was accepted. Unsafe recovery ranks the survivors by it. */
  readonly acceptedBallot: Term & { readonly priority: number };
  /** Names the latest established configuration, and the members that the one after it should have, if any. */
  setGoal(established: number, next: readonly NodeId[] | undefined): void;
  /** The entries below `index` are applied. Returns true if the next step enters the next configuration. */
  onApplied(index: number): boolean;
  /**
   * Unsafe recovery: declares this replica's log and `last` decided, and starts the established configuration from it.
   */
  force(members: readonly NodeId[], last: Entry): void;
}

/** Why a proposal or a read was refused. A refusal is definite: the proposal will never be decided. */
export type Refusal = 'not-leader' | 'no-quorum' | 'stopped';

export type ProposalOutcome =
  /**
   * The entry was appended at `index`. It is decided if this replica leads without interruption until `decidedIndex`
   * passes it.
   */
  { readonly ticket: number; readonly index: number } | { readonly ticket: number; readonly refusal: Refusal };

export type ReadOutcome =
  /**
   * The read may be served once the entries below `index` are applied. `index` may still be above `applicableIndex`.
   */
  { readonly ticket: number; readonly index: number } | { readonly ticket: number; readonly refusal: Refusal };

export type LogEvent =
  /** This replica started an election. */
  | { readonly type: 'standing'; readonly term: Term }
  /** This replica has become the leader, and accepts proposals. */
  | { readonly type: 'leading'; readonly term: Term }
  /**
   * This replica leads, and asked member `to` to take over. Proposals made here from now on may be lost. If the
   * transfer fails, this replica continues to lead.
   */
  | { readonly type: 'leader-transferred'; readonly term: Term; readonly to: NodeId }
  /** The leader asked this replica to take over, and it starts an election. */
  | { readonly type: 'asked-to-lead'; readonly from: NodeId }
  /** This replica stopped leading. Its undecided proposals have an unknown outcome. */
  | { readonly type: 'stepped-down'; readonly term: Term }
  /**
   * This replica leads, but has lost contact with the majority. Its undecided proposals may stay undecided for a long
   * time.
   */
  | { readonly type: 'quorum-lost'; readonly term: Term }
  /** The result of `heartbeat()` changed, and should be sent to the other members at once. */
  | { readonly type: 'heartbeat-changed' }
  | { readonly type: 'leader-changed'; readonly term: Term; readonly former: Term }
  /** A member sent a term far above any that this replica knows. The message was ignored as corrupt. */
  | { readonly type: 'implausible'; readonly from: NodeId; readonly term: Term }
  /**
   * This replica may have lost state, and cannot recover until the `missing` members answer. If the list is empty, too
   * few members have kept their state, and it can never recover.
   */
  | { readonly type: 'learner-waits'; readonly missing: readonly NodeId[] }
  /** This replica has recovered any state that it may have lost, and is a full member again. */
  | { readonly type: 'learner-done' }
  /**
   * The member's decided entries differ from this replica's, because some member took part with an outdated copy of its
   * data. This replica cannot follow that member (`follows` is true), or does not count its promise.
   */
  | { readonly type: 'other-log'; readonly from: NodeId; readonly follows: boolean }
  /** This replica entered another configuration. What it proposed and has not applied has an unknown outcome. */
  | { readonly type: 'reconfigured'; readonly configuration: Configuration }
  /**
   * The log cannot catch up by entries alone. The caller must install a replica snapshot of at least `atLeast` entries
   * from this member.
   */
  | { readonly type: 'snapshot-needed'; readonly from: NodeId; readonly atLeast: number };

export interface Effects<T extends LogTypes> {
  readonly persist: Persist<T> | undefined;
  readonly send: readonly Outgoing<T['message']>[];
  readonly sendAfterPersist: readonly Outgoing<T['message']>[];
  readonly proposals: readonly ProposalOutcome[];
  readonly reads: readonly ReadOutcome[];
  readonly events: readonly LogEvent[];
}

export interface ReplicatedLog<T extends LogTypes> {
  /** Processes the inputs of one turn, in order, and returns their combined effects. */
  step(inputs: readonly Input<T>[]): Effects<T>;
  /** Returns this replica's answer to a heartbeat request. */
  heartbeat(): T['heartbeat'];
  /** Returns the metadata to send with a replica snapshot of the current state. */
  snapshotProof(): T['proof'];
  /** Whether the proof of another member's replica snapshot, which covers `index` entries, is plausible. */
  isPlausible(proof: T['proof'], index?: number): boolean;
  /** Entries below this position are decided: they and their order never change. */
  readonly decidedIndex: number;
  /**
   * Entries below this position are decided and on this replica's disk, and may be applied. If the applied state ran
   * ahead of the durable log, the two could disagree after a crash.
   */
  readonly applicableIndex: number;
  readonly compactedIndex: number;
  readonly logLength: number;
  /** Bytes of the log that are in memory. */
  readonly logBytes: number;
  /** The term of the leader that this replica follows or is. Its number is 0 until there is one. */
  readonly term: Term;
  /** Whether the leader of that term is active, as far as this replica can tell. */
  readonly seesLeader: boolean;
  /** Whether this replica leads and accepts proposals. */
  readonly leading: boolean;
  /** Whether it leads and reaches a majority. */
  readonly hasQuorum: boolean;
  /** Returns the entries in [from, to), decided or not. They must not be compacted. */
  entries(from: number, to: number): readonly Entry[];
  /**
   * Whether it follows a live leader, so that decisions and its own writes only make entries applicable. Default:
   * false.
   *
   * @internal
   */
  readonly isFollowing?: boolean;
  /**
   * Whether a heartbeat round with the same votes as the last would do nothing except time the entries in flight.
   * Default: false.
   *
   * @internal
   */
  readonly isSteady?: boolean;
  /** Whether it is steady, and no entry is in flight. Default: false. @internal */
  readonly isSettled?: boolean;
  /** How much of a leader's log the follower is known to have on disk. Undefined on other replicas. @internal */
  acceptedIndexOf?(node: NodeId): number | undefined;
  /** On a leader, the position up to which it or an earlier leader may have decided the log. @internal */
  readonly readIndex?: number | undefined;
  /**
   * On a leader, the position up to which a quorum has the log on disk, so that every later leader keeps it. @internal
   */
  readonly chosenIndex?: number | undefined;
  /**
   * Tells a leader which of the entries that a quorum has accepted it may decide: all, those on its own disk, or none.
   * The limit ends with its term, and never applies below `readIndex`.
   * @internal
   */
  limitDecisions?(limit: 'all' | 'durable' | 'none'): void;
  /** Undefined if the members are fixed. @internal */
  readonly reconfiguration?: Reconfigurable;
}
