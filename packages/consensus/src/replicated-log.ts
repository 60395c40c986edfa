/**
 * The seam between a log that members agree on and the rest of a node: inputs go in, effects come out, nothing else happens.
 * Sequence Paxos is the first implementation. What a protocol has of its own (its messages, what it keeps on disk, what its
 * members say of themselves) is a type here and nothing more: only the protocol and its codec look inside.
 *
 * The caller's side of the contract:
 * - it carries out the effects of one step before the next step's, in order;
 * - `persist` is on disk before any message of `sendAfterPersist`, of this step or a later one, leaves; and the caller
 *   then gives back a `persisted` input;
 * - after a crash it starts a new instance from what was on disk.
 */
import type { NodeId, Reader, Writer } from '@kvorum/common';
import type { Entry } from './entry.ts';

/** What a protocol has of its own. */
export interface LogTypes {
  readonly message: unknown;
  /** What is on disk besides the entries. */
  readonly hardState: unknown;
  /** Says what a write that is on disk proves. */
  readonly receipt: unknown;
  /** What one member says of itself in each heartbeat reply. */
  readonly heartbeat: unknown;
  /** What the sender of a snapshot says of it: lets the receiver's log take it over. */
  readonly proof: unknown;
}

/** The part that a message plays in replicating entries under a stable leader. @internal */
export type MessagePurpose = 'entries' | 'acknowledgement' | 'decision' | 'other';

/** How a protocol's own values stand in frames and records. Every `read` throws a DecodeError rather than return nonsense. */
export interface LogCodec<T extends LogTypes> {
  writeMessage(writer: Writer, message: T['message']): void;
  readonly readMessage: (reader: Reader) => T['message'];
  /** Those that it brings. */
  readonly entriesIn: (message: T['message']) => readonly Entry[];
  /** Whether two heartbeats differ in their progress at most. Default: false. @internal */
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

/** What a replica starts from. */
export interface RecoveredLog<H> {
  readonly hardState: H;
  /** Where the log begins. */
  readonly compactedIndex: number;
  /** From `compactedIndex` on. */
  readonly entries: readonly Entry[];
  /** Entries below it were applied from this log, so they were decided. */
  readonly appliedIndex?: number;
}

/** One atomic write. */
export interface Persist<T extends LogTypes> {
  /** Undefined: unchanged. */
  readonly hardState: T['hardState'] | undefined;
  /** Entries below it are forgotten. Undefined: unchanged. */
  readonly compactedIndex: number | undefined;
  /** Cuts the log at `from`, then appends. Undefined: the log is unchanged. */
  readonly append: { readonly from: number; readonly entries: readonly Entry[] } | undefined;
  /** To be given back in the `persisted` input. */
  readonly receipt: T['receipt'];
}

export type Input<T extends LogTypes> =
  | { readonly type: 'message'; readonly from: NodeId; readonly message: T['message'] }
  /** Order this entry. `ticket` comes back in the outcome of the same step. */
  | { readonly type: 'propose'; readonly ticket: number; readonly entry: Entry }
  /** Find a position in the log such that a state with all entries below it applied gives a linearizable read. */
  | { readonly type: 'read'; readonly ticket: number }
  | { readonly type: 'persisted'; readonly receipt: T['receipt'] }
  /** A heartbeat round ended; `replies` are the members that answered in time, this one not among them. */
  | {
      readonly type: 'heartbeat-round';
      readonly replies: ReadonlyMap<NodeId, T['heartbeat']>;
      /** This replica's disk does not finish its writes: another one should lead. */
      readonly stalled?: boolean;
      /** The peers whose messages, in either direction, may still be queued on a slow link. Nothing is resent to them. @internal */
      readonly delayed?: ReadonlySet<NodeId> | undefined;
    }
  /**
   * Ask this member to lead in this replica's place, if this replica leads and that member has all of the log but for what is on
   * its way (Ongaro, "Consensus: Bridging Theory and Practice", 2014, section 3.10). A `leader-transferred` event says that it was asked.
   */
  | { readonly type: 'transfer-leader'; readonly to: NodeId }
  /** A member told between two heartbeat rounds that its heartbeat changed. */
  | { readonly type: 'heartbeat-news'; readonly from: NodeId; readonly heartbeat: T['heartbeat'] }
  /** The state that entries below `index` lead to is on disk: they may be forgotten. */
  | { readonly type: 'compact'; readonly index: number }
  /** A state with exactly the decided entries below `index` applied was installed and is on disk. */
  | { readonly type: 'snapshot-installed'; readonly index: number; readonly proof: T['proof'] };

export interface Outgoing<M> {
  readonly to: NodeId;
  readonly message: M;
}

/** A time in which one member may lead; a protocol may call it a ballot or a view. The number grows. */
export interface Term {
  readonly number: number;
  readonly node: NodeId;
}

/** For people: "7.n2" is term 7, of node 2. */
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
  /** Unsafe recovery: declares this replica's log and `last` decided, and starts the established configuration from it. */
  force(members: readonly NodeId[], last: Entry): void;
}

/** Why a proposal or a read was not taken. Definite: it will not be ordered. */
export type Refusal = 'not-leader' | 'no-quorum' | 'stopped';

export type ProposalOutcome =
  /** It has this position; decided if this replica leads without interruption until `decidedIndex` passes it. */
  { readonly ticket: number; readonly index: number } | { readonly ticket: number; readonly refusal: Refusal };

export type ReadOutcome =
  /** Serve it once the entries below `index` are applied; `index` may be above `applicableIndex` still. */
  { readonly ticket: number; readonly index: number } | { readonly ticket: number; readonly refusal: Refusal };

export type LogEvent =
  /** This replica set out to lead: it asks the others. */
  | { readonly type: 'standing'; readonly term: Term }
  /** This replica can order proposals now. */
  | { readonly type: 'leading'; readonly term: Term }
  /**
   * This replica leads, and asked that member to take its place. What is proposed here from now on may be lost; should the member not
   * come to lead, this replica goes on.
   */
  | { readonly type: 'leader-transferred'; readonly term: Term; readonly to: NodeId }
  /** The leader asked this replica to take its place, and it sets out to. */
  | { readonly type: 'asked-to-lead'; readonly from: NodeId }
  /** This replica stopped leading: what it proposed and did not see decided has an unknown outcome. */
  | { readonly type: 'stepped-down'; readonly term: Term }
  /** It leads and lost touch with the majority: what it proposed and did not see decided may not be decided soon. */
  | { readonly type: 'quorum-lost'; readonly term: Term }
  /** What `heartbeat()` says of this replica changed: worth telling at once. */
  | { readonly type: 'heartbeat-changed' }
  | { readonly type: 'leader-changed'; readonly term: Term; readonly former: Term }
  /** A member sent a number far above all that this replica knows: taken for damage, and ignored. */
  | { readonly type: 'implausible'; readonly from: NodeId; readonly term: Term }
  /**
   * This replica may have forgotten something, and cannot catch up before these members answer; without any: most members have forgotten
   * something, and it never can.
   */
  | { readonly type: 'learner-waits'; readonly missing: readonly NodeId[] }
  /** This replica may have forgotten something, and has all of it again: it is a member like any other from now on. */
  | { readonly type: 'learner-done' }
  /**
   * That member has decided something else than this one: one of them, or a third one, took part with an older copy of its data. This replica
   * cannot follow it (`follows`), or does not count its promise.
   */
  | { readonly type: 'other-log'; readonly from: NodeId; readonly follows: boolean }
  /** This replica entered another configuration. What it proposed and has not applied has an unknown outcome. */
  | { readonly type: 'reconfigured'; readonly configuration: Configuration }
  /** The log cannot catch up by entries alone: install a state of at least `atLeast` from this member. */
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
  /** Takes the inputs of one turn, in order, and returns what is to be done about all of them. */
  step(inputs: readonly Input<T>[]): Effects<T>;
  /** What to answer a heartbeat request with. */
  heartbeat(): T['heartbeat'];
  /** What the receiver of a snapshot of this replica's state must know of it. */
  snapshotProof(): T['proof'];
  /** Whether what another member says of its state, which has `index` entries applied, can be true. */
  isPlausible(proof: T['proof'], index?: number): boolean;
  /** Entries below it are decided, in this order, for good. */
  readonly decidedIndex: number;
  /**
   * Entries below it are decided and on this replica's disk: to be applied. A state that is ahead of the log on disk would
   * meet another log after a crash.
   */
  readonly applicableIndex: number;
  readonly compactedIndex: number;
  readonly logLength: number;
  /** Bytes of the log that are in memory. */
  readonly logBytes: number;
  /** Whom this replica follows, or that it leads itself; number 0 before the first. */
  readonly term: Term;
  /** Whether a leader of that term is at work, as far as this replica can tell. */
  readonly seesLeader: boolean;
  /** Whether this replica leads and can order proposals. */
  readonly leading: boolean;
  /** Whether it leads and reaches a majority. */
  readonly hasQuorum: boolean;
  /** Decided and other entries of [from, to), not compacted. */
  entries(from: number, to: number): readonly Entry[];
  /** Whether a leader's input may wait for the next step, because it leads to no message and no outcome. Default: false. @internal */
  canDefer?(input: Input<T>): boolean;
  /** Whether it follows a live leader, so that decisions and its own writes only make entries applicable. Default: false. @internal */
  readonly isFollowing?: boolean;
  /** Whether a heartbeat round with the votes of the last one has nothing to do but to time entries in flight. Default: false. @internal */
  readonly isSteady?: boolean;
  /** Whether it is steady, and no entry is in flight. Default: false. @internal */
  readonly isSettled?: boolean;
  /** Undefined if the members are fixed. @internal */
  readonly reconfiguration?: Reconfigurable;
}
