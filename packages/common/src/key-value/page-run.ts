/**
 * A _run_ is several consecutive pages of one group in one reply. A walk over twelve partitions has twelve pages in
 * flight. With fewer partitions, each group sends its share of those as a run, so the walk takes no more round trips.
 * Stateless.
 *
 * Invariant: each page of a run is an ordinary page with its own revision. A run may therefore end after any page, and
 * a reader that ignores the later pages still gets the right result.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import type { Layout } from '../layout/layout.ts';
import { shareOf } from '../settings/shares.ts';

/** The bounds of a run. It ends with the page that reaches either of them. @internal */
export interface PageRun {
  readonly pagesMax: number;
  /** The keys, rows or changes of all its pages. */
  readonly itemsMax: number;
}

/** A query whose answer may be followed by further pages. */
export interface Paged {
  /** Asks for a run. @internal */
  readonly run?: PageRun | undefined;
}

/** The pages of the longest run. @internal */
export const RUN_PAGES_MAX = shareOf(1, 1);

/** The longest run that the cluster allows, for a reader that wants this many items. @internal */
export function runFor(items = Infinity): PageRun {
  return { pagesMax: RUN_PAGES_MAX, itemsMax: Math.min(items, Number.MAX_SAFE_INTEGER) };
}

/** The pages that each group of this layout may have in flight for one walk. @internal */
export function runPagesOf(layout: Layout): number {
  return shareOf(1, layout.groups.length - 1);
}

/** Shortens the run of a query to what the layout allows. A run of one page is a plain query. @internal */
export function withinShare<Query extends Paged & { readonly type: string }>(query: Query, layout: Layout): Query {
  const { run } = query;
  if (run === undefined) return query;
  const pagesMax = Math.min(run.pagesMax, runPagesOf(layout));
  return { ...query, run: pagesMax > 1 ? { ...run, pagesMax } : undefined };
}

/** The reply to a query, with the later pages of its run. */
export interface Followed<Page> {
  /** The later pages of the run, in order. @internal */
  readonly following?: readonly Page[] | undefined;
}

/** Returns the pages of a reply, in order. They share all that `served` says, except the revision. @internal */
export function pagesIn<Page extends Followed<unknown> & { readonly served: { readonly revision: number } }>(
  first: Page,
): Page[] {
  if (first.following === undefined) return [first];
  const pages = [first, ...(first.following as readonly Page[])];
  return pages.map((page) => ({
    ...page,
    served: { ...first.served, revision: page.served.revision },
    following: undefined,
  }));
}

export function writeRun(writer: Writer, { pagesMax, itemsMax }: PageRun): void {
  writer.uint(pagesMax, RUN_PAGES_MAX).uint(itemsMax);
}

export function readRun(reader: Reader): PageRun {
  return { pagesMax: reader.uint(RUN_PAGES_MAX), itemsMax: reader.uint() };
}
