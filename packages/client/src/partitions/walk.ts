/**
 * Runs the calls that choose their partitions themselves, so that a split cannot make them fail or miss a key.
 * Stateless.
 *
 * A call whose partitions are independent continues in the _heirs_ of an outdated partition, which have its keys now.
 * A call that needs all its partitions from one layout starts again.
 */
import type { GroupId, Layout } from '@kvorum/common';
import type { ClientContext } from '../calls/context.ts';
import type { CallOptions } from '../calls/key-value.ts';
import { Partition, splitBehind } from './partition.ts';

/** `next` is the position of the following page, and undefined after the last. It must be valid in every heir. */
export interface Paged<Position> {
  readonly next?: Position | undefined;
}

/** Reads the page at a position, or else the first one. */
export type ReadPage<Position, Page> = (
  partition: Partition,
  from: Position | undefined,
) => Promise<Page & Paged<Position>>;

/** Yields the items of one partition after the other. An heir continues behind the `last` item of its parent. */
export async function* walk<Item>(
  partitions: readonly Partition[],
  itemsOf: (partition: Partition, last: Item | undefined) => AsyncIterable<Item>,
  inherited?: Item,
): AsyncGenerator<Item, void, undefined> {
  for (const partition of partitions) {
    let last = inherited;
    try {
      for await (last of itemsOf(partition, inherited)) yield last;
    } catch (error) {
      yield* walk(partition.heirsAfter(error), itemsOf, last);
    }
  }
}

/** Yields the pages of one partition after the other. */
export function walkPages<Position, Page>(
  partitions: readonly Partition[],
  read: ReadPage<Position, Page>,
): AsyncGenerator<Page & Paged<Position>, void, undefined> {
  return walk<Page & Paged<Position>>(partitions, async function* (partition, last) {
    if (last === undefined || last.next !== undefined) yield* pagesFrom(last?.next, (from) => read(partition, from));
  });
}

/** Yields the page at `start`, and each following one. */
export async function* pagesFrom<Position, Page>(
  start: Position,
  read: (from: Position) => Promise<Page & Paged<Position>>,
): AsyncGenerator<Page & Paged<Position>, void, undefined> {
  let page = await read(start);
  yield page;
  while (page.next !== undefined) {
    page = await read(page.next);
    yield page;
  }
}

/** Runs the step in a partition, or else in all its heirs at once. The results cover each key once. */
export async function inHeirs<Result>(
  partition: Partition,
  step: (partition: Partition) => Promise<Result>,
): Promise<Result[]> {
  try {
    return [await step(partition)];
  } catch (error) {
    return (await Promise.all(partition.heirsAfter(error).map((heir) => inHeirs(heir, step)))).flat();
  }
}

/** Runs the step in the current partition of a group, or of a key. */
export function inPartition<Result>(
  context: ClientContext,
  groupOrKey: GroupId | Uint8Array,
  options: CallOptions,
  step: (partition: Partition) => Promise<Result>,
): Promise<Result> {
  return inOneLayout(context, options, (layout) =>
    step(typeof groupOrKey === 'number' ? Partition.of(layout, groupOrKey) : Partition.ofKey(layout, groupOrKey)),
  );
}

/** Runs the attempt with the current layout, and again with the next one if that becomes outdated. */
export function inOneLayout<Result>(
  context: ClientContext,
  options: CallOptions,
  attempt: (layout: Layout) => Promise<Result>,
): Promise<Result> {
  return repeatAfterSplit(async () => attempt(context.core.layout ?? (await context.ready(options))));
}

/** Runs the attempt again after each split. The attempt must take its partitions from the current layout. */
export async function repeatAfterSplit<Result>(attempt: () => Promise<Result>): Promise<Result> {
  for (let seen = 0; ;) {
    try {
      return await attempt();
    } catch (error) {
      seen = layoutsSeenAfter(error, seen);
    }
  }
}

/** Like `repeatAfterSplit`, for an attempt that yields items. Each attempt must know what the earlier ones yielded. */
export async function* resumeAfterSplit<Item, Result>(
  attempt: () => AsyncGenerator<Item, Result, undefined>,
): AsyncGenerator<Item, Result, undefined> {
  for (let seen = 0; ;) {
    try {
      return yield* attempt();
    } catch (error) {
      seen = layoutsSeenAfter(error, seen);
    }
  }
}

/** Throws the error unless a further split has caused it, so that no attempt repeats for ever. */
function layoutsSeenAfter(error: unknown, seen: number): number {
  const layouts = splitBehind(error)?.counts.length ?? 0;
  if (layouts <= seen) throw error;
  return layouts;
}
