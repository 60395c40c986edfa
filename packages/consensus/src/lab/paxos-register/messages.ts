/**
 * The messages of Paxos per key between the members of one group.
 */
import type { NodeId, Reader, Versioned, Writer } from '@kvorum/common';
import { FRAME_BYTES_MAX, readKind } from '@kvorum/common';
import type { Reserved, Timestamp } from '../registers/timestamp.ts';
import { nodeOf } from '../registers/timestamp.ts';

/** The state of a register: its value, and the changes that led to it. */
export interface State {
  /** The number of changes. It survives the removal of the value, so that no version is reused. */
  readonly version: number;
  readonly value: Uint8Array | undefined;
  /**
   * The timestamp of each member's last change. From it a proposer learns that an attempt that it abandoned was chosen
   * after all. One per member is enough, because a member has at most one change per register in flight.
   */
  readonly changes: readonly Timestamp[];
}

export const emptyState: State = { version: 0, value: undefined, changes: [] };

export function versioned({ version, value }: State): Versioned | undefined {
  return value && { version, value };
}

/** Returns the timestamp of the member's last change, or 0. */
export function changeOf(state: State, member: NodeId): Timestamp {
  return state.changes.find((change) => nodeOf(change) === member) ?? 0;
}

/** The timestamp of the last change, which identifies a state. */
function lastChangeOf({ changes }: State): Timestamp {
  return Math.max(0, ...changes);
}

export function isSameState(a: State, b: State): boolean {
  return lastChangeOf(a) === lastChangeOf(b);
}

/**
 * A round. Rounds are ordered by ballot, then by step. Step 0 needs a majority's promise of the ballot. A later step
 * builds on the state that the previous step chose, without another promise.
 */
export interface Round {
  readonly ballot: Timestamp;
  readonly step: number;
}

/** What an acceptor votes for in a round. */
export interface Vote {
  readonly round: Round;
  readonly state: State;
}

export function compareRounds(a: Round, b: Round): number {
  return a.ballot - b.ballot || a.step - b.step;
}

/** Orders votes by round, then by their last change. */
export function compareVotes(a: Vote, b: Vote): number {
  return compareRounds(a.round, b.round) || lastChangeOf(a.state) - lastChangeOf(b.state);
}

/** An acceptor's copy of a register. Initially, every member has accepted the empty state. */
export interface Cell {
  /** The promised ballot. The acceptor takes part in no round of a lower one. */
  readonly promised: Timestamp;
  readonly accepted: Round;
  readonly state: State;
}

export const emptyCell: Cell = { promised: 0, accepted: { ballot: 0, step: 0 }, state: emptyState };

/** A message between proposers and acceptors. A member never reuses a `phase` number. */
export type Message =
  /** Proposer to acceptor: asks for the accepted state, without a promise. */
  | { readonly type: 'query'; readonly phase: number; readonly key: Uint8Array }
  /** Proposer to acceptor: asks for a promise of this ballot, and for the accepted state. */
  | { readonly type: 'prepare'; readonly phase: number; readonly key: Uint8Array; readonly ballot: Timestamp }
  /** The answer to a query or a prepare, sent once the state that it reports is on disk. */
  | { readonly type: 'found'; readonly phase: number; readonly accepted: Round; readonly state: State }
  | {
      readonly type: 'accept';
      readonly phase: number;
      readonly key: Uint8Array;
      readonly round: Round;
      readonly state: State;
    }
  /** Acceptor to proposer: the vote is on disk. */
  | { readonly type: 'accepted'; readonly phase: number }
  /** Acceptor to proposer: it has promised a higher ballot, or accepted another state in that round (a collision). */
  | { readonly type: 'refused'; readonly phase: number; readonly promised: Timestamp }
  /**
   * An acceptor's vote, once it is on disk: sent to the pickers after a collision, or to all members after a pick.
   * `phase` is 0.
   */
  | ({ readonly type: 'voted'; readonly phase: number; readonly key: Uint8Array } & Vote);

export interface PaxosRegisterTypes {
  readonly message: Message;
  readonly hardState: Reserved;
  readonly cell: Cell;
}

const messageKinds = ['query', 'prepare', 'found', 'accept', 'accepted', 'refused', 'voted'] as const;

export function writeMessage(writer: Writer, message: Message): void {
  writer.u8(messageKinds.indexOf(message.type)).uint(message.phase);
  switch (message.type) {
    case 'query':
      writer.bytes(message.key);
      return;
    case 'prepare':
      writer.bytes(message.key).uint(message.ballot);
      return;
    case 'found':
      writeAccepted(writer, message.accepted, message.state);
      return;
    case 'accept':
    case 'voted':
      writer.bytes(message.key);
      writeAccepted(writer, message.round, message.state);
      return;
    case 'accepted':
      return;
    case 'refused':
      writer.uint(message.promised);
      return;
  }
}

export function readMessage(reader: Reader): Message {
  const type = readKind(reader, messageKinds);
  const phase = reader.uint();
  switch (type) {
    case 'query':
      return { type, phase, key: reader.bytes(FRAME_BYTES_MAX) };
    case 'prepare':
      return { type, phase, key: reader.bytes(FRAME_BYTES_MAX), ballot: reader.uint() };
    case 'found':
      return { type, phase, accepted: readRound(reader), state: readState(reader) };
    case 'accept':
    case 'voted':
      return {
        type,
        phase,
        key: reader.bytes(FRAME_BYTES_MAX),
        round: readRound(reader),
        state: readState(reader),
      };
    case 'accepted':
      return { type, phase };
    case 'refused':
      return { type, phase, promised: reader.uint() };
  }
}

export function writeCell(writer: Writer, { promised, accepted, state }: Cell): void {
  writer.uint(promised);
  writeAccepted(writer, accepted, state);
}

export function readCell(reader: Reader): Cell {
  return { promised: reader.uint(), accepted: readRound(reader), state: readState(reader) };
}

function writeAccepted(writer: Writer, { ballot, step }: Round, { version, value, changes }: State): void {
  writer
    .uint(ballot)
    .uint(step)
    .uint(version)
    .bool(value !== undefined);
  if (value !== undefined) writer.bytes(value);
  writer.list(changes, (w, change) => void w.uint(change));
}

function readRound(reader: Reader): Round {
  return { ballot: reader.uint(), step: reader.uint() };
}

const MEMBERS_MAX = 256;

function readState(reader: Reader): State {
  return {
    version: reader.uint(),
    value: reader.bool() ? reader.bytes(FRAME_BYTES_MAX) : undefined,
    changes: reader.list(MEMBERS_MAX, (r) => r.uint()),
  };
}
