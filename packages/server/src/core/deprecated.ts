/**
 * Names of release 0.0, as aliases of current code. See docs/reference/compatibility.md.
 */
import type { Command } from '@kvorum/common';
import { crc32, decodeAll, defaultTimings, writeCommand, Writer } from '@kvorum/common';
import type { HardState } from '@kvorum/consensus';
import { sequencePaxosCodec } from '@kvorum/consensus';
import type { StoredAppend } from './storage/log-record.ts';
import { joinAppends } from './storage/log-record.ts';
import { checkSeal } from './storage/sealed-record.ts';
import type { AppliedStateStorage } from './storage/storage-ports.ts';
import { decodeStored } from './storage/storage-ports.ts';

const CHECKSUM_BYTES = 4;

/** @deprecated Use `defaultTimings.electionTimeoutMs` of `@kvorum/common`. */
export const ELECTION_TIMEOUT_MS = defaultTimings.electionTimeoutMs;

/** @deprecated Use `StoredAppend`. */
export type LogSegment = StoredAppend;

/** @deprecated Use `joinAppends`. */
export const joinSegments = joinAppends;

/** @deprecated Use `AppliedStateStorage`. */
export type StateStorage = AppliedStateStorage;

/** @deprecated Writes the record of release 0.0. Use `encodeLogHead` with `sequencePaxosCodec.writeHardState`. */
export function encodeHardState(state: HardState & { readonly compactedIndex: number }): Uint8Array {
  const writer = new Writer();
  sequencePaxosCodec.writeHardState(writer, state);
  const body = writer.uint(state.compactedIndex).finish();
  return new Writer().u32(crc32(body)).raw(body).finish();
}

/** @deprecated Reads the record of release 0.0. Use `decodeLogHead` with `sequencePaxosCodec.readHardState`. */
export function decodeHardState(record: Uint8Array, what: string): HardState & { readonly compactedIndex: number } {
  checkSeal(record, what);
  return decodeStored(`${what} is corrupt`, () =>
    decodeAll(record.subarray(CHECKSUM_BYTES), (reader) => ({
      ...sequencePaxosCodec.readHardState(reader),
      compactedIndex: reader.uint(),
    })),
  );
}

type SingleLoggedCommand =
  | { readonly type: 'open-session' }
  | {
      readonly type: 'execute';
      readonly session: number;
      readonly sequence: number;
      readonly floor: number;
      readonly command: Command;
    };

/** @deprecated Writes the log format of release 0.0, which `decodeBatch` does not read. Use `encodeBatch`. */
export function writeLoggedCommand(writer: Writer, logged: SingleLoggedCommand): void {
  if (logged.type === 'open-session') writer.u8(0);
  else writeCommand(writer.u8(1).uint(logged.session).uint(logged.sequence).uint(logged.floor), logged.command);
}

/** @deprecated Writes the log format of release 0.0, which `decodeBatch` does not read. Use `encodeBatch`. */
export function assembleBatch(timeMs: number, commands: number, body: Uint8Array): Uint8Array {
  return new Writer().uint(timeMs).uint(commands).raw(body).finish();
}
