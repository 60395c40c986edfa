/**
 * A batch of one client's commands for one group, in encoded form. The client encodes the commands once. The receiving
 * node and the followers validate them in place, and frames, log entries and the disk carry the same bytes. A put is
 * also applied without decoding it.
 */
import type { Arena } from '../encoding/arena.ts';
import { DecodeError, Reader, Writer } from '../encoding/codec.ts';
import { COMMANDS_PER_REQUEST_MAX } from '../settings/limits.ts';
import type { Command } from './commands.ts';
import { commandBytes, CommandSpan, readCommand, writeCommand } from './commands.ts';

/** A command with its sequence number in its session. */
export interface NumberedCommand {
  readonly sequence: number;
  readonly command: Command;
}

/**
 * Encoded commands. Only {@link encodeCommands} and {@link readCommandBlock} create blocks, so a block always decodes.
 */
export interface CommandBlock {
  /** The number of commands. */
  readonly length: number;
  /** The size that counts against limits: the sum of the commands' {@link commandBytes}. */
  readonly weight: number;
  /** For each command, its sequence number followed by its encoding. */
  readonly bytes: Uint8Array;
  /** Whether all of them are plain puts, which read nothing. @internal */
  readonly hasOnlyPuts?: boolean;
}

export function encodeCommands(commands: readonly NumberedCommand[], arena?: Arena): CommandBlock {
  const writer = new Writer();
  let weight = 0;
  let hasOnlyPuts = true;
  for (const { sequence, command } of commands) {
    writeCommand(writer.uint(sequence), command);
    weight += commandBytes(command);
    hasOnlyPuts &&= command.type === 'put';
  }
  return { length: commands.length, weight, bytes: writer.finish(arena), hasOnlyPuts };
}

/** Decodes all commands. Their keys and values are views of the block. */
export function decodeCommands({ bytes }: CommandBlock): NumberedCommand[] {
  const reader = new Reader(bytes);
  const commands: NumberedCommand[] = [];
  while (reader.remaining > 0) commands.push({ sequence: reader.uint(), command: readCommand(reader) });
  return commands;
}

/** Iterates over a block without decoding it. The inherited fields describe the current command. */
export class CommandCursor extends CommandSpan {
  /** See {@link Reader.kept}. @internal */
  static readonly kept = [new CommandSpan(), new CommandCursor({ length: 0, weight: 0, bytes: new Uint8Array(0) })];

  /** The block's bytes, to which the offsets refer. */
  readonly bytes: Uint8Array;
  sequence = 0;
  readonly #reader: Reader;

  constructor({ bytes }: CommandBlock) {
    super();
    this.bytes = bytes;
    this.#reader = new Reader(bytes);
  }

  /** Advances to the next command, or at first to the first one. Returns false after the last. */
  next(): boolean {
    if (this.#reader.remaining === 0) return false;
    this.sequence = this.#reader.uint();
    this.passOver(this.#reader);
    return true;
  }

  /** Decodes the current command. Its key and values are views of the block. */
  decode(): Command {
    return this.decoded ?? readCommand(new Reader(this.bytes, this.start));
  }
}

export function writeCommandBlock(writer: Writer, { length, bytes }: CommandBlock): void {
  writer.uint(length).raw(bytes);
}

/**
 * Returns a block that is a view of the input. Throws a DecodeError if the block is empty or any command is malformed.
 */
export function readCommandBlock(reader: Reader): CommandBlock {
  const length = reader.uint(COMMANDS_PER_REQUEST_MAX);
  if (length === 0) throw new DecodeError('no command to execute');
  const start = reader.offset;
  const span = new CommandSpan();
  let weight = 0;
  let hasOnlyPuts = true;
  for (let place = 0; place < length; place += 1) {
    reader.uint();
    weight += span.passOver(reader).weight;
    hasOnlyPuts &&= span.type === 'put';
  }
  return { length, weight, bytes: reader.since(start), hasOnlyPuts };
}
