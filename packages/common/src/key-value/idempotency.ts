/**
 * The command that executes another command once for an idempotency key. It carries a digest of the key, and a digest
 * of the request, which is its _fingerprint_. The server's execute-once.ts has the rules. Each group stores its own
 * results, so a key that is reused in another partition is a new key there.
 *
 * A group keeps a result for ten minutes of lease time, and cannot tell a forgotten key from a new one. So the library
 * starts no attempt more than five minutes after it created a key. A repeat then executes twice only if its delay and
 * the error of the client's clock together exceed the other five minutes. For a caller's own key, the five minutes
 * count from the start of each call.
 *
 * A delayed first attempt needs no such limit, because its session ends after ten idle minutes. An outage does not
 * count against the ten minutes, because nobody can retry during it. Fences and recoveries keep the results, but
 * backups do not contain them.
 *
 * Invariants: the wrapper has the key of the wrapped command, which is encoded once; wrappers do not nest.
 */
import { DecodeError } from '../encoding/codec.ts';
import type { BasicCommand } from './basic-commands.ts';
import { basicCommands } from './basic-commands.ts';
import type { CommandDefinition, CommandDefinitions } from './definitions.ts';
import { badRequest, scopeIn } from './definitions.ts';
import { byTag } from '../encoding/fields.ts';
import type { LeaseCommand } from './leases.ts';
import { leaseCommands } from './leases.ts';
import type { LockCommand } from './locks.ts';
import { lockCommand } from './locks.ts';
import type { AtomicCommand } from './transactions.ts';
import { atomicCommand } from './transactions.ts';
import type { DecideCommand, DistributedCommand } from './two-phase.ts';
import { twoPhaseCommands } from './two-phase.ts';

/** @internal */
export const IDEMPOTENCY_DIGEST_BYTES = 16;

/** Two digests of {@link IDEMPOTENCY_DIGEST_BYTES} bytes. @internal */
export interface Idempotency {
  /** Identifies the request among those of one principal in one group. */
  readonly key: Uint8Array;
  /**
   * The digest of the request's content. It alone decides whether two commands with one idempotency key are the same
   * request.
   */
  readonly fingerprint: Uint8Array;
  /** The wall-clock time from which the client starts no further attempt. It is not encoded. */
  readonly expiresAtMs?: number | undefined;
}

/** @internal */
export type WrappedCommand =
  | BasicCommand
  | AtomicCommand
  | DistributedCommand
  | DecideCommand
  | LockCommand
  | Extract<LeaseCommand, { type: 'lease-grant' }>;

/** @internal */
export interface IdempotentCommand {
  readonly type: 'idempotent';
  readonly key: Uint8Array;
  readonly idempotency: Idempotency;
  readonly command: WrappedCommand;
}

const wrappable: CommandDefinitions<WrappedCommand> = {
  ...basicCommands,
  atomic: atomicCommand,
  distributed: twoPhaseCommands.distributed,
  decide: twoPhaseCommands.decide,
  'lease-grant': leaseCommands['lease-grant'],
  lock: lockCommand,
};

const wrappableByTag = byTag(wrappable);

function definitionOf(type: WrappedCommand['type']): CommandDefinition<WrappedCommand> {
  return wrappable[type] as CommandDefinition<WrappedCommand>;
}

export const idempotentCommand: CommandDefinition<IdempotentCommand> = {
  tag: 14,
  displayName: 'a write with an idempotency key',
  scope: ({ command }) => scopeIn(definitionOf(command.type), command),
  write: (writer, { idempotency, command }) => {
    const definition = definitionOf(command.type);
    definition.write(writer.raw(idempotency.key).raw(idempotency.fingerprint).u8(definition.tag), command);
  },
  read: (reader, key) => {
    const idempotency = {
      key: reader.raw(IDEMPOTENCY_DIGEST_BYTES),
      fingerprint: reader.raw(IDEMPOTENCY_DIGEST_BYTES),
    };
    const tag = reader.u8();
    const type = wrappableByTag[tag];
    if (type === undefined) throw new DecodeError(`command ${tag} cannot have an idempotency key`);
    return { type: 'idempotent', key, idempotency, command: definitionOf(type).read(reader, key) };
  },
  payloadBytes: ({ command }) => 2 * IDEMPOTENCY_DIGEST_BYTES + 1 + definitionOf(command.type).payloadBytes(command),
  problem: ({ idempotency: { key, fingerprint }, command }, limits) => {
    if (key.length !== IDEMPOTENCY_DIGEST_BYTES || fingerprint.length !== IDEMPOTENCY_DIGEST_BYTES)
      return badRequest(`an idempotency key and its fingerprint must have ${IDEMPOTENCY_DIGEST_BYTES} bytes each`);
    // The rejection would be stored as the key's result.
    if (command.type === 'distributed' && command.yields)
      return badRequest('a transaction with an idempotency key cannot yield; omit one of the two');
    return definitionOf(command.type).problem(command, limits);
  },
  targetProblem: ({ command }, target) => definitionOf(command.type).targetProblem?.(command, target),
  grows: ({ command }) => definitionOf(command.type).grows(command),
  deletes: ({ command }) => definitionOf(command.type).deletes?.(command) === true,
  needsAdmin: ({ command }) => definitionOf(command.type).needsAdmin?.(command) === true,
};

/** Returns the command itself if there is no `idempotency`. @internal */
export function withIdempotency(
  command: WrappedCommand,
  idempotency: Idempotency | undefined,
): WrappedCommand | IdempotentCommand {
  return idempotency === undefined ? command : { type: 'idempotent', key: command.key, idempotency, command };
}
