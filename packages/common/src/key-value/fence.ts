/**
 * The command that separates a group's history from its future, for a restore or a recovery. The revision jumps, so that no version or
 * fencing token repeats; every lease ends; and watches are reset.
 */
import { FENCE_REVISION_MAX } from '../limits.ts';
import type { CommandDefinition } from './definitions.ts';
import { integerProblem, keylessProblem } from './definitions.ts';
import type { Version } from './records.ts';

/** @internal */
export interface FenceCommand {
  readonly type: 'fence';
  /** Empty. */
  readonly key: Uint8Array;
  /** The new revision is more than `FENCE_REVISION_JUMP` above this one. Repeated fences do not add up, so they cannot use up the revisions. */
  readonly after: Version;
  /** Needs the role admin. Without it, the command fails with `forbidden` if the group has keys or leases of other principals. */
  readonly force: boolean;
}

/** @internal */
export const FENCE_REVISION_JUMP = 2 ** 32;

export const fenceCommand: CommandDefinition<FenceCommand> = {
  tag: 13,
  isGroupAddressed: true,
  write: (writer, { after, force }) => void writer.uint(after).bool(force),
  read: (reader, key) => ({ type: 'fence', key, after: reader.uint(), force: reader.bool() }),
  payloadBytes: () => 0,
  problem: (fence) =>
    keylessProblem(fence) ?? integerProblem('the revision of a fence', fence.after, 0, FENCE_REVISION_MAX),
};
