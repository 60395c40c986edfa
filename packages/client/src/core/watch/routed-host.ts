/**
 * The `WatchHost` of a real client: its routes, its channels and its read path.
 */
import type { Page, ScanQuery, Served } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import { pagesIn, addressOf } from '@kvorum/common/internal';
import type { Channels } from '../routing/channels.ts';
import type { ClientPorts } from '../routing/client-ports.ts';
import type { Routes } from '../routing/routes.ts';
import type { Call, Done } from '../state/task.ts';
import type { PageAt, WatchHost } from './watch-host.ts';

export interface PageReader {
  submit(query: ScanQuery, timeoutMs: number, done: Done, wanted: undefined, address: GroupAddress): Call;
  cancel(call: Call): void;
}

export function routedHost(ports: ClientPorts, routes: Routes, channels: Channels, reader: PageReader): WatchHost {
  const { clock, random, timings } = ports;
  return {
    clock,
    random,
    timings,
    layout: () => routes.layout,
    refreshLayout: () => routes.refresh(),
    leaderOf: (group) => channels.leaderOf(group),
    isReachable: (node) => routes.isReachable(node),
    attemptTimeoutMs: (node) => routes.reader(node).link.usualPatienceMs,
    advancedMs: (node) => routes.reader(node).link.advancedMs(),
    linkOf: (node) => routes.reader(node).link,
    checkConnection: (node) => routes.checkConnection(node),
    open: (node, request, credit, onPushed, done) =>
      routes.reader(node).link.openStream(request, credit, onPushed, done),
    read: (group, query, done) => {
      let isCancelled = false;
      const onOutcome: Done = (outcome) =>
        clock.defer(() => {
          if (isCancelled) return;
          if (outcome instanceof KvorumError) done(outcome);
          else if (outcome.type === 'page') done(joined(pagesIn(outcome)));
          else done(new KvorumError('bad-request', `unexpected reply type from the server: ${outcome.type}`));
        });
      const address = addressOf(routes.layout ?? {}, group);
      const call = reader.submit(query, timings.watchReadTimeoutMs, onOutcome, undefined, address);
      return () => {
        isCancelled = true;
        reader.cancel(call);
      };
    },
    observe: (group, revision) => {
      channels.of(group).noteRevision(revision);
      channels.advanceTo(revision);
    },
  };
}

/** The pages of a run as one page. The loader needs only a revision that none of its entries is ahead of. */
function joined(pages: readonly (Page & { readonly served: Served })[]): PageAt {
  const { next, served } = pages.at(-1) as (typeof pages)[number];
  const entries = pages.flatMap((page) => page.entries);
  return { entries, count: entries.length, next, revision: served.revision };
}
