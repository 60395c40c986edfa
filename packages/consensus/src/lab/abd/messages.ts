/**
 * The messages of the multi-writer ABD register between the members of one group.
 */
import type { Reader, Writer } from '@kvorum/common';
import { FRAME_BYTES_MAX, readKind } from '@kvorum/common';
import type { Timestamp } from '../registers/timestamp.ts';

/**
 * A member's copy of a register; `value` is undefined if it was never written. The tag orders the writes, and is the
 * value's version.
 */
export interface Cell {
  readonly tag: Timestamp;
  readonly value: Uint8Array | undefined;
}

export const emptyCell: Cell = { tag: 0, value: undefined };

/** A message of ABD. A member never reuses an `operation` number, so no answer can count for another operation. */
export type Message =
  /** Asks for the receiver's cell. A write needs only the tag. */
  | { readonly type: 'query'; readonly operation: number; readonly key: Uint8Array; readonly tagOnly: boolean }
  /** The answer to a query. It is sent once the cell is on disk: a crash must not undo what a client may have read. */
  | { readonly type: 'found'; readonly operation: number; readonly cell: Cell }
  /** Asks the receiver to store the cell, unless it has a higher tag. */
  | { readonly type: 'store'; readonly operation: number; readonly key: Uint8Array; readonly cell: Cell }
  /** Confirms that the sender has that cell, or a newer one, on disk. */
  | { readonly type: 'stored'; readonly operation: number };

const messageKinds = ['query', 'found', 'store', 'stored'] as const;

export function writeMessage(writer: Writer, message: Message): void {
  writer.u8(messageKinds.indexOf(message.type)).uint(message.operation);
  if (message.type === 'query') writer.bytes(message.key).bool(message.tagOnly);
  if (message.type === 'store') writer.bytes(message.key);
  if (message.type === 'store' || message.type === 'found') writeCell(writer, message.cell);
}

export function readMessage(reader: Reader): Message {
  const type = readKind(reader, messageKinds);
  const operation = reader.uint();
  switch (type) {
    case 'query':
      return { type, operation, key: reader.bytes(FRAME_BYTES_MAX), tagOnly: reader.bool() };
    case 'found':
      return { type, operation, cell: readCell(reader) };
    case 'store':
      return { type, operation, key: reader.bytes(FRAME_BYTES_MAX), cell: readCell(reader) };
    case 'stored':
      return { type, operation };
  }
}

export function writeCell(writer: Writer, { tag, value }: Cell): void {
  writer.uint(tag).bool(value !== undefined);
  if (value !== undefined) writer.bytes(value);
}

export function readCell(reader: Reader): Cell {
  return { tag: reader.uint(), value: reader.bool() ? reader.bytes(FRAME_BYTES_MAX) : undefined };
}
