/**
 * The interface between a protocol that replicates each key independently and the rest of a node. It is the counterpart
 * of `ReplicatedLog`, which orders all commands. There is no log, no common leader and nothing to apply.
 *
 * The caller's side of the contract is that of `ReplicatedLog`: effects in order, `persist` on disk before any message
 * of `sendAfterPersist`, then a `persisted` input, and a new instance from the records on disk after a crash.
 */
import type { NodeId, Reader, Versioned, Writer } from '@kvorum/common';
import type { RegisterLimits } from '../protocol-limits.ts';
import type { Outgoing } from '../replicated-log.ts';

/** The types that each register protocol defines for itself. */
export interface RegisterTypes {
  readonly message: unknown;
  /** The durable state that all keys share. */
  readonly hardState: unknown;
  /** The durable state of one key. */
  readonly cell: unknown;
}

/** The wire and disk encoding of a protocol's types. Every `read` method throws a DecodeError on malformed input. */
export interface RegisterCodec<T extends RegisterTypes> {
  writeMessage(writer: Writer, message: T['message']): void;
  readonly readMessage: (reader: Reader) => T['message'];
  writeHardState(writer: Writer, hardState: T['hardState']): void;
  readHardState(reader: Reader): T['hardState'];
  writeCell(writer: Writer, cell: T['cell']): void;
  readonly readCell: (reader: Reader) => T['cell'];
}

export interface RegisterOperation {
  readonly key: Uint8Array;
  /**
   * `read` changes nothing, `write` overwrites without reading, and `change` is a read-modify-write. `change` needs
   * consensus, which a protocol for atomic registers cannot provide (Herlihy, "Wait-free synchronization", 1991).
   */
  readonly kind: 'read' | 'write' | 'change';
  /**
   * Returns the register's next value and the operation's result. `next` is `current` itself if nothing changes.
   * `version` is the version to give a new value. The protocol calls this once per attempt.
   */
  apply(
    current: Versioned | undefined,
    version: number,
  ): { readonly next: Versioned | undefined; readonly result: unknown };
}

export type RegisterInput<T extends RegisterTypes> =
  | { readonly type: 'operation'; readonly ticket: number; readonly operation: RegisterOperation }
  | { readonly type: 'message'; readonly from: NodeId; readonly message: T['message'] }
  | { readonly type: 'persisted'; readonly receipt: number }
  /**
   * A heartbeat round ended, which triggers retransmissions. `reached` is the number of members that answered, this one
   * included.
   */
  | { readonly type: 'heartbeat-round'; readonly reached: number };

export type RegisterOutcome =
  | { readonly ticket: number; readonly result: unknown }
  /**
   * No majority answered, and the operation will never take effect. An operation that may have taken effect is retried
   * instead.
   */
  | { readonly ticket: number; readonly refusal: 'no-quorum' };

export interface RegisterPersist<T extends RegisterTypes> {
  /** The new hard state; undefined if it is unchanged. */
  readonly hardState: T['hardState'] | undefined;
  readonly cells: readonly { readonly key: Uint8Array; readonly cell: T['cell'] }[];
  /** Identifies this write. A `persisted` input with this receipt also confirms all earlier writes. */
  readonly receipt: number;
}

export interface RegisterEffects<T extends RegisterTypes> {
  readonly persist: RegisterPersist<T> | undefined;
  readonly send: readonly Outgoing<T['message']>[];
  readonly sendAfterPersist: readonly Outgoing<T['message']>[];
  readonly outcomes: readonly RegisterOutcome[];
}

export interface RegisterOptions<T extends RegisterTypes> {
  readonly self: NodeId;
  readonly members: readonly NodeId[];
  /** The number of times that the node was started. It keeps operation numbers unique across restarts. */
  readonly incarnation: number;
  readonly limits: RegisterLimits;
  /** Undefined for a new replica. */
  readonly recovered:
    | {
        readonly hardState: T['hardState'];
        readonly cells: Iterable<{ readonly key: Uint8Array; readonly cell: T['cell'] }>;
      }
    | undefined;
}

export interface ReplicatedRegisters<T extends RegisterTypes> {
  /** Processes the inputs of one turn, in order, and returns their combined effects. */
  step(inputs: readonly RegisterInput<T>[]): RegisterEffects<T>;
  /** The number of keys that this replica stores. */
  readonly keys: number;
}
