/**
 * The messages between the coordinator of a cluster snapshot and the nodes that lead the groups.
 * docs/internals/transactions.md describes the protocol.
 */
import type { ErrorCode, GroupId, Reader, Writer } from '@kvorum/common';
import { DecodeError, errorCodes, FRAME_BYTES_MAX, PARTITIONS_MAX, readKind } from '@kvorum/common';
import type { IntentId } from '@kvorum/common/internal';
import { SPLITS_MAX } from '@kvorum/common/internal';

/** A commit record in the pinned state of `home`. */
export interface PinnedCommit extends IntentId {
  readonly home: GroupId;
}

/**
 * The coordinator numbers its barriers, and a leader numbers its pins. No node uses a number twice, so a duplicate of
 * `pause` makes a second pin, which nobody reads.
 */
export type PinRequest =
  /** A pause is about to follow. */
  | { readonly step: 'announce' }
  | PauseRequest
  /** All groups are pinned. `commits` are those that name an intent of this pin. */
  | { readonly step: 'confirm'; readonly pin: number; readonly commits: readonly PinnedCommit[] }
  | { readonly step: 'renew' | 'drop'; readonly pin: number };

export interface PauseRequest {
  readonly step: 'pause' | 'long-pause';
  readonly barrier: number;
  readonly groups: readonly GroupId[];
  /** The number of splits that each group must have had. Undefined stands for 0. */
  readonly splits?: number | undefined;
}

export type PinReply = { readonly barrier: number } & (
  | { readonly step: 'pinned'; readonly pin: number; readonly commits: readonly PinnedCommit[] }
  | { readonly step: 'confirmed'; readonly pin: number }
  | { readonly step: 'refused'; readonly pin: number; readonly code: ErrorCode; readonly message: string }
);

export type PinMessage = PinRequest | PinReply;

const steps = [
  'pause',
  'confirm',
  'renew',
  'drop',
  'pinned',
  'confirmed',
  'refused',
  'announce',
  'long-pause',
  'after-splits',
] as const;

export function writePinMessage(writer: Writer, message: PinMessage): void {
  if ('groups' in message && message.splits !== undefined && message.splits > 0)
    writer.u8(steps.indexOf('after-splits')).uint(message.splits);
  writer.u8(steps.indexOf(message.step));
  if ('barrier' in message) writer.uint(message.barrier);
  if ('pin' in message) writer.uint(message.pin);
  if ('groups' in message) writer.list(message.groups, (w, group) => w.uint(group));
  if ('commits' in message)
    writer.list(message.commits, (w, { home, group, revision }) => w.uint(home).uint(group).uint(revision));
  if ('code' in message) writer.u8(errorCodes.indexOf(message.code)).text(message.message);
}

export function readPinMessage(reader: Reader): PinMessage {
  const step = readKind(reader, steps);
  switch (step) {
    case 'announce':
      return { step };
    case 'after-splits':
      return { splits: reader.uint(SPLITS_MAX), ...readPause(reader, readKind(reader, steps)) };
    case 'pause':
    case 'long-pause':
      return readPause(reader, step);
    case 'confirm':
      return { step, pin: reader.uint(), commits: readCommits(reader) };
    case 'renew':
    case 'drop':
      return { step, pin: reader.uint() };
    case 'pinned':
      return { step, barrier: reader.uint(), pin: reader.uint(), commits: readCommits(reader) };
    case 'confirmed':
      return { step, barrier: reader.uint(), pin: reader.uint() };
    case 'refused': {
      const [barrier, pin] = [reader.uint(), reader.uint()];
      return { step, barrier, pin, code: readKind(reader, errorCodes), message: reader.text(1024) };
    }
  }
}

function readPause(reader: Reader, step: (typeof steps)[number]): PauseRequest {
  if (step !== 'pause' && step !== 'long-pause') throw new DecodeError(`the step ${step} names splits`);
  return { step, barrier: reader.uint(), groups: reader.list(PARTITIONS_MAX, readGroup) };
}

function readGroup(reader: Reader): GroupId {
  return reader.uint(PARTITIONS_MAX);
}

function readCommits(reader: Reader): PinnedCommit[] {
  return reader.list(FRAME_BYTES_MAX, (r) => ({ home: readGroup(r), group: readGroup(r), revision: r.uint() }));
}
