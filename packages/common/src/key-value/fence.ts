/**
 * The command that fences a group at a restore or a recovery. The revision jumps, so that no version or
 * fencing token repeats; every lease ends; and watches are reset.
 */
import { FENCE_REVISION_MAX } from '../settings/limits.ts';
import type { CommandDefinition, ResultDefinition } from './definitions.ts';
import { integerProblem, keylessProblem } from './definitions.ts';
import type { Version } from '../keys/records.ts';

/** @internal */
export interface FenceCommand {
  readonly type: 'fence';
  /** Empty. */
  readonly key: Uint8Array;
  /**
   * The new revision is more than `FENCE_REVISION_JUMP` above this one. Repeated fences do not add up, so they cannot
   * use up the revisions.
   */
  readonly after: Version;
  /**
   * Needs the role admin. Without it, the command fails with `forbidden` if the group has keys or leases of other
   * principals.
   */
  readonly force: boolean;
}

export interface Fenced {
  readonly type: 'fenced';
  /** The group's revision after the fence. */
  readonly version: Version;
}

/** @internal */
export const FENCE_REVISION_JUMP = 2 ** 32;

export const fenceCommand: CommandDefinition<FenceCommand> = {
  tag: 13,
  displayName: 'fence',
  scope: 'group',
  isGroupAddressed: true,
  write: (writer, { after, force }) => void writer.uint(after).bool(force),
  read: (reader, key) => ({ type: 'fence', key, after: reader.uint(), force: reader.bool() }),
  payloadBytes: () => 0,
  problem: (fence) =>
    keylessProblem(fence) ?? integerProblem('the revision of a fence', fence.after, 0, FENCE_REVISION_MAX),
  targetProblem: ({ after, force }, { revisionMax }) =>
    force || after <= revisionMax
      ? undefined
      : { code: 'forbidden', message: `only an admin may raise the revision of a group to ${after}` },
  grows: () => true,
  needsAdmin: ({ force }) => force,
};

export const fencedResult: ResultDefinition<Fenced> = {
  tag: 13,
  write: (writer, { version }) => void writer.uint(version),
  read: (reader) => ({ type: 'fenced', version: reader.uint() }),
};
