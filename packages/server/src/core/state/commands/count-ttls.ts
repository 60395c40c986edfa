/** Counts a page of keys and summarizes their TTLs, in one pass over the records. Stateless. */
import type { Answer, OrderedRecords, Page, ScanQuery } from '@kvorum/common';
import { answerQuery } from '@kvorum/common';
import type { QueryTime } from '../state-machine.ts';
import type { Tables } from '../tables.ts';
import { lifetimeOf } from './lifetime-of.ts';

export function countTtls(tables: Tables, query: ScanQuery, now: QueryTime): Answer {
  const keys = tables.keys.table.without(tables.overdue.view(now));
  let count = 0;
  let sumMs = 0;
  const counted: OrderedRecords = {
    get: (key) => keys.get(key),
    *inOrder(range, reverse, onPause) {
      for (const found of keys.inOrder(range, reverse, onPause)) {
        // A full page ends the iteration here, so the first key of the next page is not counted.
        yield found;
        const ttlMs = lifetimeOf(tables.leases, found, now)?.expiresInMs;
        if (ttlMs === undefined) continue;
        count += 1;
        sumMs += ttlMs;
      }
    },
  };
  const page = answerQuery(counted, query) as Page;
  return { type: 'page', ...page, ttls: { count, meanMs: count === 0 ? 0 : Math.round(sumMs / count) } };
}
