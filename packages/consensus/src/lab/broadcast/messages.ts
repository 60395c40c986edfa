/**
 * The messages of total-order broadcast between the members of one group, and what a member keeps on disk.
 */
import type { NodeId, Reader, Writer } from '@kvorum/common';
import { FRAME_BYTES_MAX } from '@kvorum/common';
import type { Reserved, Timestamp } from '../registers/timestamp.ts';

/** A value and its timestamp. */
export interface Write {
  readonly tag: Timestamp;
  readonly value: Uint8Array | undefined;
}

/** The only message of the protocol: the sender's new writes and its clock. */
export interface Message {
  /**
   * The timestamp after which `writes` holds all of the sender's writes, up to `clock`. Its future writes are after
   * `clock`.
   */
  readonly after: Timestamp;
  readonly writes: readonly (Write & { readonly key: Uint8Array })[];
  readonly clock: Timestamp;
  /** The timestamp up to which the sender has the receiver's writes on disk. */
  readonly stored: Timestamp;
  /** Whether the sender waits for the receiver's clock. */
  readonly asks: boolean;
}

/** A member's copy of a key. */
export interface Cell {
  /** The last write whose position in the total order is final. */
  readonly delivered: Write;
  /** The later writes, in order. They wait because an earlier write of another member may still arrive. */
  readonly pending: readonly Write[];
}

export const emptyCell: Cell = { delivered: { tag: 0, value: undefined }, pending: [] };

export interface HardState extends Reserved {
  /** For each member, the timestamp up to which all its writes are on this disk. */
  readonly stored: ReadonlyMap<NodeId, Timestamp>;
}

const LIST_MAX = 2 ** 31;

export function writeMessage(writer: Writer, { after, writes, clock, stored, asks }: Message): void {
  writer.uint(after).uint(clock).uint(stored).bool(asks);
  writer.list(writes, (w, write) => writeWrite(w.bytes(write.key), write));
}

export function readMessage(reader: Reader): Message {
  const head = { after: reader.uint(), clock: reader.uint(), stored: reader.uint(), asks: reader.bool() };
  return { ...head, writes: reader.list(LIST_MAX, (r) => ({ key: r.bytes(FRAME_BYTES_MAX), ...readWrite(r) })) };
}

export function writeCell(writer: Writer, { delivered, pending }: Cell): void {
  writeWrite(writer, delivered);
  writer.list(pending, writeWrite);
}

export function readCell(reader: Reader): Cell {
  return { delivered: readWrite(reader), pending: reader.list(LIST_MAX, readWrite) };
}

export function writeHardState(writer: Writer, { counter, stored }: HardState): void {
  writer.uint(counter).list([...stored], (w, [member, tag]) => void w.uint(member).uint(tag));
}

export function readHardState(reader: Reader): HardState {
  const counter = reader.uint();
  return { counter, stored: new Map(reader.list(LIST_MAX, (r) => [r.uint(), r.uint()] as const)) };
}

function writeWrite(writer: Writer, { tag, value }: Write): void {
  writer.uint(tag).bool(value !== undefined);
  if (value !== undefined) writer.bytes(value);
}

function readWrite(reader: Reader): Write {
  return { tag: reader.uint(), value: reader.bool() ? reader.bytes(FRAME_BYTES_MAX) : undefined };
}
