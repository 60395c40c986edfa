/**
 * The tables of commands, which go through the log or change a register, and of their results. Each family defines both
 * in its own file, so clients, routers and logs need no knowledge of single commands.
 *
 * This package executes the basic commands. All others need the state machine of a protocol with a log.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import { KvorumError } from '../errors/errors.ts';
import type { BasicCommand, BasicDefinition, BasicResult } from './basic-commands.ts';
import { basicCommands, basicResults } from './basic-commands.ts';
import type {
  CommandDefinition,
  CommandDefinitions,
  KeyLimits,
  ResultDefinition,
  ResultDefinitions,
} from './definitions.ts';
import { sizeProblem } from './definitions.ts';
import type { DeleteRangeCommand, RangeDeleted } from './delete-range.ts';
import { deleteRangeCommand, rangeDeletedResult } from './delete-range.ts';
import type { Failed } from './failure.ts';
import { failedResult } from './failure.ts';
import type { FenceCommand, Fenced } from './fence.ts';
import { fenceCommand, fencedResult } from './fence.ts';
import { anyBytes, byTag, readKind, readTag, typeOfTag } from '../encoding/fields.ts';
import type { HistoryHoldCommand, HistoryPolicyResult, HistorySetCommand } from './history.ts';
import { historyHoldCommand, historyPolicyResult, historySetCommand } from './history.ts';
import type { IdempotentCommand } from './idempotency.ts';
import { idempotentCommand } from './idempotency.ts';
import type { IndexCommand, IndexRegistered } from './index-registration.ts';
import { indexCommands, indexRegisteredResult } from './index-registration.ts';
import type { LeaseCommand, LeaseResult } from './leases.ts';
import { leaseCommands, leaseResults } from './leases.ts';
import type { AcquiredResult, ClaimResult, LockCommand } from './locks.ts';
import { lockCommand, lockResults } from './locks.ts';
import type { PartsCommand } from './parts.ts';
import { partsCommands } from './parts.ts';
import type { PurgeCommand, PurgeNamesCommand } from './purge.ts';
import { purgeCommand, purgeNamesCommand } from './purge.ts';
import type { RecordBackupCommand } from './record-backup.ts';
import { recordBackupCommand } from './record-backup.ts';
import type { Records, Version } from '../keys/records.ts';
import type { ReserveCommand, Reserved } from './reserve.ts';
import { reserveCommand, reservedResult } from './reserve.ts';
import type { AtomicCommand, Committed, Rejected } from './transactions.ts';
import { atomicCommand, transactionResults } from './transactions.ts';
import type { Settled, TwoPhaseCommand, Verdict } from './two-phase.ts';
import { twoPhaseCommands, twoPhaseResults } from './two-phase.ts';

export type Command =
  | BasicCommand
  | AtomicCommand
  | DeleteRangeCommand
  | LeaseCommand
  | LockCommand
  | FenceCommand
  | IdempotentCommand
  | TwoPhaseCommand
  | PartsCommand
  | HistorySetCommand
  | HistoryHoldCommand
  | PurgeCommand
  | PurgeNamesCommand
  | RecordBackupCommand
  | ReserveCommand
  | IndexCommand;

export const commands: CommandDefinitions<Command> = {
  ...basicCommands,
  atomic: atomicCommand,
  'delete-range': deleteRangeCommand,
  ...leaseCommands,
  lock: lockCommand,
  fence: fenceCommand,
  idempotent: idempotentCommand,
  ...twoPhaseCommands,
  ...partsCommands,
  'history-set': historySetCommand,
  'history-hold': historyHoldCommand,
  purge: purgeCommand,
  'purge-names': purgeNamesCommand,
  'record-backup': recordBackupCommand,
  reserve: reserveCommand,
  ...indexCommands,
};

export type CommandResult =
  | BasicResult
  | Failed
  | Committed
  | Rejected
  | RangeDeleted
  | LeaseResult
  | ClaimResult
  | AcquiredResult
  | Fenced
  | Verdict
  | Settled
  | HistoryPolicyResult
  | Reserved
  | IndexRegistered;

const results: ResultDefinitions<CommandResult> = {
  ...basicResults,
  failed: failedResult,
  ...transactionResults,
  'range-deleted': rangeDeletedResult,
  ...leaseResults,
  ...lockResults,
  fenced: fencedResult,
  ...twoPhaseResults,
  'history-policy': historyPolicyResult,
  reserved: reservedResult,
  'index-registered': indexRegisteredResult,
};

const commandsByTag = byTag(commands);
const definitionsByTag = commandsByTag.map((type) => type && definitionOfCommand(type));
const resultsByTag = byTag(results);

/**
 * Returns the definition of a type of command. The cast is needed because the compiler cannot relate a command to the
 * table entry for its type.
 */
export function definitionOfCommand(type: Command['type']): CommandDefinition<Command> {
  return commands[type] as CommandDefinition<Command>;
}

export function definitionOfResult(type: CommandResult['type']): ResultDefinition<CommandResult> {
  return results[type];
}

/** Whether {@link applyCommand} can execute a command of this type. @internal */
export function isBasicType(type: Command['type']): type is BasicCommand['type'] {
  // A lookup by name is slow, and a put is tested several times at each replica.
  return type === 'put' || commands[type].tag <= basicCommands.add.tag;
}

export function writeCommand(writer: Writer, command: Command): void {
  const definition = definitionOfCommand(command.type);
  writer.u8(definition.tag).bytes(command.key);
  definition.write(writer, command);
}

export function readCommand(reader: Reader): Command {
  const type = readTag(reader, commandsByTag);
  return definitionOfCommand(type).read(reader, reader.bytes(anyBytes));
}

export function writeCommandResult(writer: Writer, result: CommandResult): void {
  const definition = definitionOfResult(result.type);
  definition.write(writer.u8(definition.tag), result);
}

export function readCommandResult(reader: Reader): CommandResult {
  return definitionOfResult(readKind(reader, resultsByTag)).read(reader);
}

/** The fixed overhead that a command counts against limits, besides its key and values. */
const COMMAND_HEAD_BYTES = 40;

/** The key of a command that is about a group as a whole. @internal */
export const NO_KEY = new Uint8Array();

/** The type, offsets and size of an encoded command, read without allocating a command object. */
export class CommandSpan {
  type: Command['type'] = 'put';
  /** Offsets into the reader's input. */
  start = 0;
  end = 0;
  keyStart = 0;
  keyEnd = 0;
  /** The weight of what follows the key. For a basic command, the size of its values. */
  valueBytes = 0;
  /** The command, if it could only be skipped by decoding it. @internal */
  protected decoded: Command | undefined = undefined;

  /** Skips the reader's next command and records its span. Throws the same errors as {@link readCommand}. */
  passOver(reader: Reader): this {
    this.start = reader.offset;
    const tag = reader.u8();
    this.type = typeOfTag(tag, commandsByTag);
    const keyBytes = reader.skipBytes(anyBytes);
    this.keyEnd = reader.offset;
    this.keyStart = this.keyEnd - keyBytes;
    if (this.type === 'put') {
      // Each replica passes over a put four times, and V8 cannot inline a call that every definition shares.
      this.decoded = undefined;
      this.valueBytes = reader.skipBytes(anyBytes);
    } else {
      const definition = definitionsByTag[tag] as CommandDefinition<Command>;
      this.decoded = definition.skip === undefined ? definition.read(reader, reader.since(this.keyStart)) : undefined;
      this.valueBytes = definition.skip?.(reader) ?? definition.payloadBytes(this.decoded as Command);
    }
    this.end = reader.offset;
    return this;
  }

  /** Whether the command's sizes alone prove that it has no {@link operationProblem}. */
  fits(limits: KeyLimits): boolean {
    return isBasicType(this.type) && sizeProblem(this.keyEnd - this.keyStart, this.valueBytes, limits) === undefined;
  }

  /** The command's {@link commandBytes}. */
  get weight(): number {
    return COMMAND_HEAD_BYTES + this.keyEnd - this.keyStart + this.valueBytes;
  }
}

/** The approximate size of the command in a frame or a log entry. */
export function commandBytes(command: Command): number {
  return COMMAND_HEAD_BYTES + command.key.length + definitionOfCommand(command.type).payloadBytes(command);
}

/**
 * Executes a command whose type is in `operationTypes`, with `version` as its revision. Throws `unsupported` for any
 * other.
 */
export function applyCommand(records: Records, command: Command, version: Version): CommandResult {
  if (!isBasicType(command.type)) throw new KvorumError('unsupported', `${command.type} needs a protocol with a log`);
  const definition = basicCommands[command.type] as BasicDefinition<Command>;
  return definition.apply(records, command, version);
}
