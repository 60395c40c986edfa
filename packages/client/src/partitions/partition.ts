/**
 * The keys that one group has in one layout. A split outdates a partition: its requests then fail without having run,
 * and walk.ts continues the call in the partitions that have its keys now.
 */
import type { GroupId, Layout } from '@kvorum/common';
import { groupOfKey, KvorumError } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import { addressOf, countsOf, dataGroups, heirsOf, splitsOf } from '@kvorum/common/internal';
import { unexpected } from '../calls/boundary/results.ts';
import type { ClientContext } from '../calls/context.ts';
import type { CallOptions } from '../calls/key-value.ts';
import type { Freshness, Operation, OperationResult } from '../core/index.ts';
import type { Reply, ReplyOf } from '../core/procedures/requests.ts';
import { GroupSplitError, heirsAfter } from '../core/routing/addresses.ts';
import { refreshLayout } from '../calls/current-layout.ts';

export class Partition {
  readonly group: GroupId;
  /** Names the partition to the client's core. */
  readonly address: GroupAddress;

  static of(layout: Pick<Layout, 'formerCounts'>, group: GroupId): Partition {
    return new Partition(addressOf(layout, group));
  }

  static ofKey(layout: Layout, key: Uint8Array): Partition {
    return Partition.of(layout, groupOfKey(layout, key));
  }

  static all(layout: Layout, groups: readonly GroupId[] = dataGroups(layout)): Partition[] {
    return groups.map((group) => Partition.of(layout, group));
  }

  private constructor(address: GroupAddress) {
    this.group = address.group;
    this.address = address;
  }

  /** Another partition of the same layout. */
  sibling(group: GroupId): Partition {
    return new Partition({ ...this.address, group });
  }

  async submit(
    context: ClientContext,
    operation: Operation,
    options: CallOptions,
    freshness?: Freshness,
  ): Promise<OperationResult> {
    return (await context.submit(operation, options, freshness, this.address)).reply;
  }

  /** Resolves with the leader's answer to a query, or with the result of a command. Either must have this `type`. */
  async ask<Type extends Reply['type']>(
    context: ClientContext,
    operation: Operation,
    type: Type,
    options: CallOptions,
  ): Promise<ReplyOf<Type>> {
    const reply = await this.submit(context, operation, options);
    const answer = reply.type === 'result' ? reply.result : reply;
    if (answer.type !== type) throw unexpected(answer);
    return answer as ReplyOf<Type>;
  }

  /** Fails as a request would, if a split in this layout has outdated the partition. */
  checkCurrentIn(layout: Layout | undefined): void {
    if (layout !== undefined && splitsOf(layout) > this.address.splits) throw new GroupSplitError(layout);
  }

  /** The partitions that have this one's keys in the same layout or a later one. */
  heirsIn(layout: Layout): Partition[] {
    return Partition.all(layout, heirsOf(countsOf(layout), this.address));
  }

  /** The partitions that have this one's keys after the split that caused the error. Throws any other error. */
  heirsAfter(error: unknown): Partition[] {
    const split = splitBehind(error);
    if (split === undefined) throw error;
    return heirsAfter(split, this.address).map((address) => new Partition(address));
  }
}

/** The client's layout, which is refreshed if it lacks the splits that a cursor or a plan of another client names. */
export async function layoutWithSplits(context: ClientContext, splits: number, options: CallOptions): Promise<Layout> {
  const cached = context.core.layout ?? (await context.ready(options));
  return splitsOf(cached) < splits ? refreshLayout(context, cached, options) : cached;
}

/** The failure of a request to an outdated partition, if the error is one or rewords one. */
export function splitBehind(error: unknown): GroupSplitError | undefined {
  if (error instanceof GroupSplitError) return error;
  return error instanceof KvorumError ? splitBehind(error.cause) : undefined;
}
