/**
 * The table of commands, which go through the log or change a register. An entry defines a command's encoding, routing, weight and
 * argument checks, so clients, routers and logs need no knowledge of single commands. Each family has its own file.
 *
 * This package executes the basic commands. All others need the state machine of a protocol with a log.
 */
import type { Reader, Writer } from '../codec.ts';
import { KvorumError } from '../errors.ts';
import type { BasicCommand, BasicDefinition } from './basic-commands.ts';
import { basicCommands, put } from './basic-commands.ts';
import type { CommandDefinition, CommandDefinitions, KeyLimits } from './definitions.ts';
import { sizeProblem } from './definitions.ts';
import type { DeleteRangeCommand } from './delete-range.ts';
import { deleteRangeCommand } from './delete-range.ts';
import type { FenceCommand } from './fence.ts';
import { fenceCommand } from './fence.ts';
import { anyBytes, byTag, readTag } from './fields.ts';
import type { IdempotentCommand } from './idempotency.ts';
import { idempotentCommand } from './idempotency.ts';
import type { LeaseCommand } from './leases.ts';
import { leaseCommands } from './leases.ts';
import type { LockCommand } from './locks.ts';
import { lockCommand } from './locks.ts';
import type { Records, Version } from './records.ts';
import type { CommandResult } from './results.ts';
import type { AtomicCommand } from './transactions.ts';
import { atomicCommand } from './transactions.ts';

export type Command =
  BasicCommand | AtomicCommand | DeleteRangeCommand | LeaseCommand | LockCommand | FenceCommand | IdempotentCommand;

export const commands: CommandDefinitions<Command> = {
  ...basicCommands,
  atomic: atomicCommand,
  'delete-range': deleteRangeCommand,
  ...leaseCommands,
  lock: lockCommand,
  fence: fenceCommand,
  idempotent: idempotentCommand,
};

const commandsByTag = byTag(commands);

/** The compiler cannot follow that a command and the entry under its type belong together. */
export function definitionOf(type: Command['type']): CommandDefinition<Command> {
  return commands[type];
}

/** Whether {@link applyCommand} can execute a command of this type. @internal */
export function isBasicType(type: Command['type']): type is BasicCommand['type'] {
  return commands[type].tag <= basicCommands.add.tag;
}

export function writeCommand(writer: Writer, command: Command): void {
  const definition = definitionOf(command.type);
  writer.u8(definition.tag).bytes(command.key);
  definition.write(writer, command);
}

export function readCommand(reader: Reader): Command {
  const type = readTag(reader, commandsByTag);
  return definitionOf(type).read(reader, reader.bytes(anyBytes));
}

/** What a command weighs besides its key and values. */
const COMMAND_HEAD_BYTES = 40;

/** The key of a command that is about a group as a whole. @internal */
export const NO_KEY = new Uint8Array();

/** What can be said of an encoded command without making an object of it. */
export class CommandSpan {
  type: Command['type'] = 'put';
  /** Offsets of the reader. */
  start = 0;
  end = 0;
  keyStart = 0;
  keyEnd = 0;
  /** The weight of what follows the key. For a basic command, the size of its values. */
  valueBytes = 0;

  /** Moves to the reader's next command. Throws what {@link readCommand} would. */
  passOver(reader: Reader): this {
    this.start = reader.offset;
    this.type = readTag(reader, commandsByTag);
    const keyBytes = reader.skipBytes(anyBytes);
    this.keyEnd = reader.offset;
    this.keyStart = this.keyEnd - keyBytes;
    const definition = definitionOf(this.type);
    this.valueBytes = definition.skip?.(reader) ?? definition.payloadBytes(definition.read(reader, NO_KEY));
    this.end = reader.offset;
    return this;
  }

  /** Whether its size alone shows that it has no {@link operationProblem}. */
  fits(limits: KeyLimits): boolean {
    return isBasicType(this.type) && sizeProblem(this.keyEnd - this.keyStart, this.valueBytes, limits) === undefined;
  }

  /** Its {@link commandBytes}. */
  get weight(): number {
    return COMMAND_HEAD_BYTES + this.keyEnd - this.keyStart + this.valueBytes;
  }
}

/** The approximate size of the command in a frame or a log entry. */
export function commandBytes(command: Command): number {
  return COMMAND_HEAD_BYTES + command.key.length + definitionOf(command.type).payloadBytes(command);
}

/** Executes a command whose type is in `operationTypes`, with `version` as its revision. Throws `unsupported` for any other. */
export function applyCommand(records: Records, command: Command, version: Version): CommandResult {
  if (!isBasicType(command.type)) throw new KvorumError('unsupported', `${command.type} needs a protocol with a log`);
  const definition: BasicDefinition<Command> = basicCommands[command.type];
  return definition.apply(records, command, version);
}

/**
 * Like {@link applyCommand}, for a command that is still encoded. A put is applied in place, without decoding it.
 *
 * @internal
 */
export function applyEncodedCommand(
  records: Records,
  command: CommandSpan & { readonly bytes: Uint8Array; decode(): Command },
  version: Version,
): CommandResult {
  if (command.type !== 'put') return applyCommand(records, command.decode(), version);
  // The encoding of a put ends with its value.
  const { bytes, keyStart, keyEnd, valueBytes, end } = command;
  return put(records, bytes, keyStart, keyEnd, version, bytes, end - valueBytes, end);
}
