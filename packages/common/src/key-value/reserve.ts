/**
 * The command with which a transaction reserves keys at their leader. The leader answers it without the log, and the
 * request names the reservation. The server's admission/reservations.ts has the rules.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import { TRANSACTION_CHECKS_MAX, TRANSACTION_OPERATIONS_MAX } from '../settings/limits.ts';
import type { CommandDefinition, ResultDefinition } from './definitions.ts';
import { countProblem, keyValueProblem } from './definitions.ts';
import { anyBytes, readKind } from '../encoding/fields.ts';

/**
 * Takes, awaits or renews the reservation of its request. Without `reads` and `writes`, it ends the reservation.
 *
 * @internal
 */
export interface ReserveCommand {
  readonly type: 'reserve';
  readonly key: Uint8Array;
  /** The keys to reserve for reading. Other reservations may read them too. */
  readonly reads: readonly Uint8Array[];
  readonly writes: readonly Uint8Array[];
  /** Prolongs the granted reservation, adds `writes` to it at once, and lets no write pass. It has no `reads`. */
  readonly prolongs?: true | undefined;
}

const states = ['granted', 'waiting', 'ended'] as const;

/** The result of `reserve`. A client that gets `waiting` repeats the command. @internal */
export interface Reserved {
  readonly type: 'reserved';
  readonly state: (typeof states)[number];
  readonly version?: undefined;
}

/** @internal */
export const RESERVED_KEYS_MAX = TRANSACTION_CHECKS_MAX + TRANSACTION_OPERATIONS_MAX;
/** About the memory that the leader needs for a key, besides its bytes. */
const KEY_BYTES = 128;

/** The marker of `prolongs` on the wire. It takes the place of the number of reads. */
const PROLONGS = RESERVED_KEYS_MAX + 1;

const keysOf = ({ key, reads, writes }: ReserveCommand): Uint8Array[] => [key, ...reads, ...writes];
const readKey = (reader: Reader): Uint8Array => reader.bytes(anyBytes);
const writeKey = (writer: Writer, key: Uint8Array): void => void writer.bytes(key);

export const reserveCommand: CommandDefinition<ReserveCommand> = {
  tag: 23,
  displayName: 'a reservation',
  hasPriority: true,
  scope: keysOf,
  write: (writer, { reads, writes, prolongs }) =>
    void (prolongs ? writer.uint(PROLONGS) : writer.list(reads, writeKey)).list(writes, writeKey),
  read: (reader, key) => {
    const length = reader.uint(PROLONGS);
    const reads = Array.from({ length: length % PROLONGS }, () => readKey(reader));
    const command = { type: 'reserve', key, reads, writes: reader.list(RESERVED_KEYS_MAX, readKey) } as const;
    return length === PROLONGS ? { ...command, prolongs: true } : command;
  },
  payloadBytes: ({ reads, writes }) => [...reads, ...writes].reduce((sum, key) => sum + KEY_BYTES + key.length, 0),
  problem: (command, limits) =>
    countProblem('keys in the reservation', command.reads.length + command.writes.length, RESERVED_KEYS_MAX) ??
    keysOf(command)
      .map((key) => keyValueProblem(key, 0, limits))
      .find(Boolean),
  grows: () => false,
};

export const reservedResult: ResultDefinition<Reserved> = {
  tag: 18,
  write: (writer, { state }) => void writer.u8(states.indexOf(state)),
  read: (reader) => ({ type: 'reserved', state: readKind(reader, states) }),
};
