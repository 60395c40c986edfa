/**
 * Finds the possible holders of unique values for one long run of writes, such as a migration. Records that today's
 * schema rejects stay marked, and the settler would read such a backlog again for each batch.
 *
 * State, per copy: the marks that the run has read, and the entries that their records had then.
 */
import { groupOfKey, groupsOfPrefix } from '@kvorum/common';
import { keyBytes } from '../../calls/options/arguments.ts';
import type { KeySource } from './key-source.ts';
import type { Lead } from './lead.ts';
import { leadOf } from './lead.ts';
import { isListedFor } from './placements.ts';
import type { PrepareToAdd } from './possible-holders.ts';
import { prepareToAdd, readEntries } from './possible-holders.ts';
import { homeGroupOf } from './registration.ts';
import type { StoredIndex } from './stored-index.ts';
import type { States } from './unsettled-records.ts';
import { candidatesAmong, readMarkedSince } from './unsettled-records.ts';

interface Backlog {
  states: States;
  /** The keys of records, by entry. A record may have changed since. */
  readonly holders: Map<string, string[]>;
}

/** The run must await each call of the result for one index before the next. */
export function rememberingMarks(): PrepareToAdd {
  const backlogs = new Map<string, Backlog>();
  return async (source, index, entryKeys) => {
    if (!index.isUnique || entryKeys.size === 0 || !index.placement.isOwn)
      return prepareToAdd(source, index, entryKeys);
    const backlog: Backlog = backlogs.get(index.marker) ?? { states: new Map(), holders: new Map() };
    backlogs.set(index.marker, backlog);
    // The entries come first, because one that expires meanwhile leaves a mark. The commit notices one that appears.
    const entries = await readEntries((entryKey) => readEntry(source, index, entryKey), [...entryKeys]);
    await catchUp(source, index, backlog);
    if (!(await isReady(source, index, backlog.states))) return prepareToAdd(source, index, entryKeys);
    const named = new Map(entries.map(({ entryKey, key }) => [entryKey, [key]]));
    return (entryKey) =>
      [...(named.get(entryKey) ?? []), ...(backlog.holders.get(entryKey) ?? [])].map((key) => ({ entryKey, key }));
  };
}

async function catchUp(source: KeySource, index: StoredIndex, backlog: Backlog): Promise<void> {
  const { holders } = backlog;
  backlog.states = await readMarkedSince(source, index, backlog.states, async (records) => {
    for (const { entryKey, key } of await candidatesAmong(records, index, () => true))
      holders.set(entryKey, [...new Set(holders.get(entryKey)).add(key)]);
  });
}

async function isReady(source: KeySource, index: StoredIndex, states: States): Promise<boolean> {
  const isVerified = groupsOfPrefix(source.layout, keyBytes(index.marker)).every((it) => states.get(it)?.isVerified);
  return isVerified && isListedFor(source, index, states.get(homeGroupOf(source, index.marker))?.since);
}

async function readEntry(source: KeySource, index: StoredIndex, entryKey: string): Promise<Lead | undefined> {
  const key = keyBytes(entryKey);
  const query = { type: 'index-entry', key, marker: keyBytes(index.marker), detail: 'holders' } as const;
  const { entries, served } = await source.query(groupOfKey(source.layout, key), query, 'index-entries');
  return entries[0] && leadOf(index, { ...entries[0], served });
}
