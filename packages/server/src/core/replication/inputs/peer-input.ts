/**
 * Checks the log entries and snapshots that peers send, before they are stored. Stateless.
 *
 * Invariant: whatever passes can be applied, flushed and loaded again. An entry or a snapshot that cannot would stop
 * the node at every start. No honest peer sends one: the cluster version keeps out the commands and records of newer
 * releases.
 */
import type { Command, GroupId } from '@kvorum/common';
import {
  changesRestoreMarker,
  CommandCursor,
  DecodeError,
  FRAME_BYTES_MAX,
  isBasicType,
  METADATA_GROUP,
  operationProblem,
} from '@kvorum/common';
import { keepsLayoutReadable, storedLayout } from '../../layout/replicated-layout.ts';
import { decodeBatch } from '../../state/batch.ts';
import type { CutCommand } from '../../state/splits/cut-command.ts';
import { GroupState } from '../../state/group-state.ts';
import { storedSplits } from '../../state/stored-counts.ts';
import { compareKey, countBefore } from '../../storage/key-order.ts';
import type { AppliedStateStorage, StateRecord } from '../../storage/storage-ports.ts';
import { CorruptRecord, UnknownFormat } from '../../storage/storage-ports.ts';
import type { ReplicaSeat } from '../replication-protocol.ts';

/** The storage takes keys of up to 14 bits of length, its own prefix included. */
const KEY_BYTES_MAX = 2 ** 14 - 64;
/** The largest key and value that are accepted. Larger ones could not be sent to another peer. */
const BYTES_MAX = FRAME_BYTES_MAX / 2;
/**
 * The leader's limits may differ from this node's. The index records of timers, leases and locks add some bytes to a
 * key.
 */
const STORABLE = { keyBytesMax: KEY_BYTES_MAX - 64, valueBytesMax: BYTES_MAX };
/**
 * The highest accepted log position. A replica snapshot must leave its counters room to grow: positions are stored with
 * 48 bits, revisions and times with 53.
 */
const INDEX_MAX = 2 ** 47;
const COUNTER_MAX = 2 ** 52 + 2 ** 51;

/** Throws a DecodeError unless every command of the entry can be applied. */
export function checkEntry(group: GroupId, payload: Uint8Array): void {
  if (payload.length > BYTES_MAX) throw new DecodeError(`a log entry of ${payload.length} bytes`);
  const { commands } = decodeBatch(payload);
  for (const logged of commands) {
    if (logged.type === 'cut') checkCut(group, logged, commands.length);
    if (logged.type === 'counts' && group === METADATA_GROUP) throw new DecodeError('counts in the metadata group');
    if (logged.type !== 'execute') continue;
    for (const command = new CommandCursor(logged.commands); command.next();) {
      if (isBasicType(command.type)) checkKey(command);
      else checkArguments(group, command.decode());
      if (group === METADATA_GROUP && !keepsLayoutReadable(command.decode()))
        throw new DecodeError('a command that stores an unreadable layout');
    }
  }
}

function checkCut(group: GroupId, { counts }: CutCommand, commandsInEntry: number): void {
  if (commandsInEntry > 1) throw new DecodeError('a cut that shares its entry');
  if (group === METADATA_GROUP || group > (counts.at(-2) as number))
    throw new DecodeError(`a cut in group ${group}, which is no parent`);
}

function checkKey(command: CommandCursor): void {
  const keyBytes = command.keyEnd - command.keyStart;
  if (keyBytes > KEY_BYTES_MAX || (keyBytes === 0 && !changesRestoreMarker(command.decode())))
    throw new DecodeError(`a command with a key of ${keyBytes} bytes`);
}

function checkArguments(group: GroupId, command: Command): void {
  if (group === METADATA_GROUP) throw new DecodeError(`${command.type} in the metadata group`);
  const problem = operationProblem(command, STORABLE);
  if (problem !== undefined) throw new DecodeError(`an invalid ${command.type}: ${problem.message}`);
}

/** Whether the storage can hold each record, and `check` can read it. */
export function areStorable(records: readonly StateRecord[], check: (record: StateRecord) => void): boolean {
  const fits = ({ key, value }: StateRecord): boolean =>
    key.length <= 1 + KEY_BYTES_MAX && (value?.length ?? 0) <= BYTES_MAX;
  return isReadable(() => {
    for (const record of records) check(record);
    return records.every(fits);
  });
}

/**
 * Loads a trial state from the records that a replica reads when it opens. Returns whether it is a valid state at
 * `index`.
 */
export function canLoad(seat: ReplicaSeat, index: number, records: readonly StateRecord[]): boolean {
  const { group } = seat;
  const storage = storageOf(records);
  return isReadable(() => {
    const state = new GroupState(group, storage, seat.createMachine(group, storage), seat);
    if (group === METADATA_GROUP) storedLayout(state);
    const { revision, logMs, leaseMs } = state.applied;
    return state.applied.index === index && index <= INDEX_MAX && Math.max(revision, logMs, leaseMs) <= COUNTER_MAX;
  });
}

/** The number of splits that a state has passed, from records that `canLoad` has accepted. */
export function splitsIn(group: GroupId, records: readonly StateRecord[]): number {
  return storedSplits({ group, storage: storageOf(records) });
}

function isReadable(read: () => boolean): boolean {
  try {
    return read();
  } catch (error) {
    if (error instanceof CorruptRecord || error instanceof UnknownFormat || error instanceof DecodeError) return false;
    throw error;
  }
}

/** A read-only storage of one group that holds these records, which are in key order. */
function storageOf(records: readonly StateRecord[]): AppliedStateStorage {
  const placeOf = (key: Uint8Array): number =>
    countBefore(records.length, (place) => compareKey((records[place] as StateRecord).key, key) < 0);
  const refuse = (): never => {
    throw new Error('a trial state is never written');
  };
  return {
    get: (_group, key) => {
      const record = records[placeOf(key)];
      return record && compareKey(record.key, key) === 0 ? record.value : undefined;
    },
    snapshot: (_group, range) => {
      const within = records.slice(range && placeOf(range.start), range?.end && placeOf(range.end));
      return { next: () => within.splice(0), close: () => undefined };
    },
    install: refuse,
    commit: refuse,
  };
}
