/** Short forms of the commands of two-phase commit. */
import type { Command, CommandOutcome, TransactionCheck, TransactionOperation } from '@kvorum/common';
import { groupOfKey, NO_KEY, withIdempotency } from '@kvorum/common';
import type { DecideCommand, DistributedCommand, IntentId, PrepareCommand } from '@kvorum/common/internal';
import { b, layoutOf } from '@kvorum/test-support/core/values';

type Operations = readonly TransactionOperation[];
type Checks = readonly TransactionCheck[];

export const absent = (key: string): TransactionCheck => ({ type: 'version', key: b(key), version: 0 });
export const exists = (key: string): TransactionCheck => ({ type: 'exists', key: b(key) });

/** A tag for each group of a cluster with this many partitions. The first is that of group 1. */
export function tagsOf(partitions: number): string[] {
  const layout = layoutOf(partitions);
  const tags = new Map<number, string>();
  for (let number = 0; tags.size < partitions; number += 1)
    tags.set(groupOfKey(layout, b(`{${number}}`)), `{${number}}`);
  return [...tags].sort(([one], [other]) => one - other).map(([, tag]) => tag);
}

export function distributed(operations: Operations, checks: Checks = []): DistributedCommand {
  return { type: 'distributed', key: (checks[0] ?? operations[0])?.key ?? NO_KEY, checks, operations };
}

export function once(command: DistributedCommand): Command {
  const digest = new Uint8Array(16);
  return withIdempotency(command, { key: digest, fingerprint: digest });
}

export function prepare(operations: Operations, checks: Checks = [], more: Partial<PrepareCommand> = {}): Command {
  return { type: 'prepare', key: b('home'), home: 1, base: 0, ageMs: undefined, checks, operations, ...more };
}

/** The other shares have succeeded, and have no operations. */
export function decide(operations: Operations, intents: readonly IntentId[], base = 0): DecideCommand {
  const others = { type: 'verdict', outcome: { type: 'committed', version: 0, results: [] }, intents } as const;
  const owners = { checks: [], operations: operations.map(() => 0) };
  return { type: 'decide', key: b('home'), base, others, owners, checks: [], operations };
}

export const commit = (...revisions: number[]): Command => ({
  type: 'finish',
  key: NO_KEY,
  commit: revisions,
  abort: [],
});
export const abort = (...revisions: number[]): Command => ({
  type: 'finish',
  key: NO_KEY,
  commit: [],
  abort: revisions,
});

export function resolve({ group, revision }: IntentId, base = 0): Command {
  return { type: 'resolve', key: NO_KEY, group, intents: [{ revision, base }] };
}

export function forget({ group, revision }: IntentId): Command {
  return { type: 'forget', key: NO_KEY, group, revisions: [revision] };
}

/** The revision of the intent that a prepare has made. */
export function intentOf(vote: CommandOutcome | undefined): number {
  if (vote?.type !== 'verdict' || vote.intents[0] === undefined) throw new Error(`no vote, but ${gist(vote)}`);
  return vote.intents[0].revision;
}

/** The code of a refusal or failure, or else the type of the result. */
export function gist(outcome: CommandOutcome | undefined): string | undefined {
  if (outcome?.type === 'verdict') return gist(outcome.outcome);
  return outcome !== undefined && 'code' in outcome ? outcome.code : outcome?.type;
}
