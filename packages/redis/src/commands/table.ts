/** All data commands, by their names in lower case. */
import type { Draft } from '../data/draft.ts';
import type { Reply } from '../resp/reply.ts';
import { bitCommands } from './bits.ts';
import type { Arguments, Command } from './command.ts';
import { expiryCommands } from './expiry.ts';
import { geoCommands } from './geo.ts';
import { hashCommands } from './hashes.ts';
import { hyperLogLogCommands } from './hyperloglogs.ts';
import { keylessCommands, publishCommands } from './keyless.ts';
import { keyCommands } from './keys.ts';
import { listCommands } from './lists.ts';
import { hrandfield, srandmember, zrandmember } from './random-members.ts';
import { scriptCommands } from './scripts.ts';
import { setAlgebraCommands, sortedAlgebraCommands } from './set-algebra.ts';
import { setCommands } from './sets.ts';
import { sortedSetCommands } from './sorted-sets.ts';
import { streamClaimCommands } from './stream-claims.ts';
import { streamGroupCommands } from './stream-groups.ts';
import { xinfo } from './stream-info.ts';
import { streamPendingCommands } from './stream-pending.ts';
import { streamReadCommands } from './stream-reads.ts';
import { streamCommands } from './streams.ts';
import { stringRangeCommands } from './string-ranges.ts';
import { stringCommands } from './strings.ts';

export const dataCommandGroups = {
  Strings: { ...stringCommands, ...stringRangeCommands },
  Bits: bitCommands,
  HyperLogLogs: hyperLogLogCommands,
  Keys: keyCommands,
  TTLs: expiryCommands,
  Hashes: { ...hashCommands, hrandfield },
  Sets: { ...setCommands, srandmember, ...setAlgebraCommands },
  'Sorted sets': { ...sortedSetCommands, zrandmember, ...sortedAlgebraCommands },
  Geo: geoCommands,
  Lists: listCommands,
  Streams: {
    ...streamCommands,
    ...streamReadCommands,
    ...streamGroupCommands,
    ...streamPendingCommands,
    ...streamClaimCommands,
    xinfo,
  },
  'Pub/sub': publishCommands,
  Scripts: scriptCommands,
  Connection: keylessCommands,
};

export const dataCommands: ReadonlyMap<string, Command> = new Map(
  Object.values(dataCommandGroups).flatMap((group) => Object.entries(group)),
);

const names = new Map(Array.from(dataCommands, ([name, command]) => [command, name]));

/** Whether the data command reads or writes the selected database. */
export function usesDatabase(name: string): boolean {
  return !Object.hasOwn(keylessCommands, name) && !Object.hasOwn(publishCommands, name);
}

export function runCommand(draft: Draft, command: Command, args: Arguments, isReplyDropped = false): Reply {
  const keys = command.keys(args).map((name) => draft.keyOf(name));
  if (keys.length > 1 && command.isBlind?.(args) !== true) draft.prefetch(keys);
  const run = (isReplyDropped ? command.runWithoutReply : undefined) ?? command.run;
  const reply = run(draft, args);
  if (command.writes) draft.consumerTest?.note(draft.step, names.get(command) as string, args, reply);
  return reply;
}
