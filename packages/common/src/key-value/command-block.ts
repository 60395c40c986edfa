/**
 * The commands of one client's turn for one group, as bytes. The client encodes them; gateway, router and followers check them where they stand; frames,
 * log entries and the disk carry the same bytes. A put is applied from there, too.
 */
import type { Arena } from '../arena.ts';
import { DecodeError, Reader, Writer } from '../codec.ts';
import { COMMANDS_PER_REQUEST_MAX } from '../limits.ts';
import type { Command } from './commands.ts';
import { commandBytes, CommandSpan, readCommand, writeCommand } from './commands.ts';

/** A command and its place in its session. */
export interface NumberedCommand {
  readonly sequence: number;
  readonly command: Command;
}

/** Made by {@link encodeCommands} or {@link readCommandBlock}, and so known to decode. */
export interface CommandBlock {
  /** How many commands it has. */
  readonly length: number;
  /** What they count against limits: the sum of their {@link commandBytes}. */
  readonly weight: number;
  /** Of each its sequence, then the command. */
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

/** Keys and values are views of the block. */
export function decodeCommands({ bytes }: CommandBlock): NumberedCommand[] {
  const reader = new Reader(bytes);
  const commands: NumberedCommand[] = [];
  while (reader.remaining > 0) commands.push({ sequence: reader.uint(), command: readCommand(reader) });
  return commands;
}

/** Goes through a block: it is the span of one command after the other. */
export class CommandCursor extends CommandSpan {
  /** What its offsets are in. */
  readonly bytes: Uint8Array;
  sequence = 0;
  readonly #reader: Reader;

  constructor({ bytes }: CommandBlock) {
    super();
    this.bytes = bytes;
    this.#reader = new Reader(bytes);
  }

  /** Moves to the first command, or the next one; false behind the last. */
  next(): boolean {
    if (this.#reader.remaining === 0) return false;
    this.sequence = this.#reader.uint();
    this.passOver(this.#reader);
    return true;
  }

  /** Keys and values are views of the block. */
  decode(): Command {
    return readCommand(new Reader(this.bytes, this.start));
  }
}

export function writeCommandBlock(writer: Writer, { length, bytes }: CommandBlock): void {
  writer.uint(length).raw(bytes);
}

/** A view. Throws DecodeError unless it has a command, and all of them decode. */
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
