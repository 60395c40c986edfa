/**
 * What a replicated log must provide to serve as a group's protocol: a name, a codec and a factory. This file also
 * persists and recovers the log's hard state.
 */
import type { GroupId, GroupReply, NodeId, Reader, Writer as WriterType } from '@kvorum/common';
import { decodeAll } from '@kvorum/common';
import { encodeAll } from '@kvorum/common/internal';
import type { LogCodec, LogLimits, LogTypes, Persist, RecoveredLog, ReplicatedLog } from '@kvorum/consensus';
import { notLeader, refusal } from '../messages/replies.ts';
import type { GroupState } from '../state/group-state.ts';
import type { LogWrite, StoredLog } from '../storage/storage-ports.ts';
import { CorruptRecord, decodeStored, UnknownFormat } from '../storage/storage-ports.ts';
import type { TimeStamp } from '../storage/time-stamp.ts';
import { splitStamp, withStamp } from '../storage/time-stamp.ts';
import { isTombstone } from '../storage/tombstone.ts';
import type { LogSeat, ReplicaSeat } from './replication-protocol.ts';

/** The name of a protocol, and the encoding of its hard state. */
export interface HardStateFormat<H> {
  readonly name: string;
  /** The format number of the hard state on disk. */
  readonly format: number;
  readonly codec: { writeHardState(writer: WriterType, hardState: H): void; readHardState(reader: Reader): H };
}

export interface LogProtocol<T extends LogTypes> extends HardStateFormat<T['hardState']> {
  readonly codec: LogCodec<T>;
  readonly hasLearners?: boolean;
  /** The decided index in the leader's heartbeat, if it has a valid one. Without this, a replica trusts its own. */
  leaderIndexIn?(heartbeat: T['heartbeat'], log: ReplicatedLog<T>): number | undefined;
  create(options: {
    readonly self: NodeId;
    readonly members: readonly NodeId[];
    /** The number of the configuration that has these members. */
    readonly established: number;
    readonly limits: LogLimits;
    /** Undefined for a new replica. */
    readonly recovered: RecoveredLog<T['hardState']> | undefined;
    /** For a learner, a number that it has never used before; undefined for a member that has lost no state. */
    readonly learnerRun: number | undefined;
  }): ReplicatedLog<T>;
}

/** A log that has been started from the disk, with what its next writes need. */
export interface OpenedLog<T extends LogTypes> {
  readonly log: ReplicatedLog<T>;
  /** The stamp of the last write before the start. */
  readonly stamp: TimeStamp | undefined;
  /** Encodes a write of the log. A new stamp is stored with the hard state, even if that has not changed. */
  readonly writeOf: (persist: Persist<T>, stamp: TimeStamp | undefined) => LogWrite;
}

/** Starts the seat's log from what is on disk. Throws CorruptRecord or UnknownFormat. */
export function openLog<T extends LogTypes>(protocol: LogProtocol<T>, seat: LogSeat, state: GroupState): OpenedLog<T> {
  const { group, self, members, configuration = 0, settings, isLearner, incarnation } = seat;
  const { messageEntryBytesMax } = settings.limits;
  const { stalledAcceptRoundsMax, quorumLostRoundsMax } = settings.timings;
  const limits: LogLimits = {
    messageEntryBytesMax,
    stalledAcceptRoundsMax,
    quorumLostRoundsMax,
    get acceptsInFlightMax() {
      return seat.limits.acceptsInFlightMax;
    },
  };
  const found = seat.logStorage.readLog(group);
  const stored = isTombstone(found) ? undefined : found;
  const log = protocol.create({
    self,
    members,
    established: configuration,
    limits,
    recovered: recoverLog(protocol, stored, state),
    learnerRun: isLearner ? incarnation : undefined,
  });
  const before = stored?.hardState && splitStamp(stored.hardState);
  let latest = before?.hardState;
  let writtenStamp: TimeStamp | undefined;
  const writeOf: OpenedLog<T>['writeOf'] = ({ hardState, compactedIndex, append }, stamp) => {
    if (hardState === undefined && stamp === writtenStamp)
      return { group, hardState: undefined, compactedIndex, append };
    const changed = hardState === undefined ? undefined : writeHardState(protocol, hardState);
    latest = changed ?? latest;
    writtenStamp = stamp;
    return { group, hardState: stamp && latest ? withStamp(latest, stamp) : changed, compactedIndex, append };
  };
  return { log, stamp: before?.stamp, writeOf };
}

/** The reply to a proposal or a read that the log has refused. */
export function refusalOfLog(
  reason: 'not-leader' | 'no-quorum' | 'stopped',
  { group, self }: ReplicaSeat,
  leader: NodeId,
): GroupReply {
  if (reason === 'not-leader') return notLeader(group, leader === self ? 0 : leader);
  if (reason === 'stopped') return refusal('unavailable', `the configuration of group ${group} has ended`);
  return refusal('unavailable', `the leader of group ${group} cannot reach a quorum`);
}

/** Encodes a hard state. The record names its protocol, so that a group never loads what another protocol wrote. */
export function writeHardState<H>(protocol: HardStateFormat<H>, hardState: H): Uint8Array {
  return encodeAll((writer) => {
    writer.text(protocol.name).u8(protocol.format);
    protocol.codec.writeHardState(writer, hardState);
  });
}

const NAME_BYTES_MAX = 64;

/** Reads the log from disk. Applied entries count as decided, even if the stored hard state does not say so. */
function recoverLog<T extends LogTypes>(
  protocol: LogProtocol<T>,
  stored: StoredLog | undefined,
  state: GroupState,
): RecoveredLog<T['hardState']> | undefined {
  const what = `the log of group ${state.group}`;
  const { index } = state.applied;
  const isInstalled = state.installedProof !== undefined;
  if (!isInstalled) checkFits(state.group, index, stored);
  if (stored === undefined) return undefined;
  if (stored.hardState === undefined) throw new CorruptRecord(`${what} has entries but no hard state`);
  const hardState = readHardState(protocol, stored.hardState, what);
  const { compactedIndex, entries } = stored;
  return { hardState, compactedIndex, entries, appliedIndex: isInstalled ? 0 : index };
}

/** Throws CorruptRecord if the state's applied index lies outside the stored log. */
export function checkFits(group: GroupId, appliedIndex: number, log: StoredLog | undefined): void {
  const [from, to] = log ? [log.compactedIndex, log.compactedIndex + log.entries.length] : [0, 0];
  if (appliedIndex >= from && appliedIndex <= to) return;
  throw new CorruptRecord(
    `the state of group ${group} has ${appliedIndex} entries applied, but its log holds ${from} to ${to}`,
  );
}

export function readHardState<H>(protocol: HardStateFormat<H>, record: Uint8Array, what: string): H {
  return decodeStored(`${what} is corrupt`, () =>
    decodeAll(splitStamp(record).hardState, (reader: Reader): H => {
      const name = reader.text(NAME_BYTES_MAX);
      const format = reader.u8();
      if (name !== protocol.name || format !== protocol.format) {
        throw new UnknownFormat(what, `${name} ${format}`, `${protocol.name} ${protocol.format}`);
      }
      return protocol.codec.readHardState(reader);
    }),
  );
}
