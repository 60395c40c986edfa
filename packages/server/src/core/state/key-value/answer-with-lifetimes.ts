/** Answers a get or a scan, and adds to each entry of a page its remaining TTL or its lease. Stateless. */
import type { OrderedRecords, Query } from '@kvorum/common';
import { answerQuery } from '@kvorum/common';
import type { KeyRecord } from './key-record.ts';
import { withLifetime } from './key-record.ts';
import type { LiveKeys } from './key-table.ts';

export function answerWithLifetimes(keys: LiveKeys, query: Query, logMs: number): ReturnType<typeof answerQuery> {
  const lifetimes: KeyRecord[] = [];
  const records: OrderedRecords = {
    get: (key) => keys.get(key),
    *inOrder(range, reverse, onPause) {
      for (const record of keys.inOrder(range, reverse, onPause)) {
        lifetimes.push(record);
        yield record;
      }
    },
  };
  const answer = answerQuery(records, query);
  if (answer.type === 'value') return answer;
  return { ...answer, entries: answer.entries.map((entry, place) => withLifetime(entry, lifetimes[place], logMs)) };
}
