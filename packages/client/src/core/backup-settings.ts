/**
 * The cluster's settings in a backup: those of the history, and Redis's keyspace events. They are the entries of a
 * section without an end, which released clients skip as a failed attempt. Only a setting that differs from its default
 * is restored, so a cluster that has changed none writes no such section.
 */
import type { GroupId } from '@kvorum/common';
import {
  bytesToMapKey,
  decodeAll,
  DecodeError,
  defaultLimits,
  mapKeyToBytes,
  operationProblem,
  Writer,
} from '@kvorum/common';
import type { HistoryPolicy } from '@kvorum/common/internal';
import {
  DEFAULT_HISTORY_POLICY,
  READ_HISTORY_POLICY,
  readHistoryPolicy,
  writeHistoryPolicy,
} from '@kvorum/common/internal';
import type { BackupEntry, Block } from './backup-blocks.ts';

/** The id of the section. */
export const SETTINGS: GroupId = 0xfffc;

export interface SavedSettings {
  readonly history: HistoryPolicy;
  /** The flags of `notify-keyspace-events`. */
  readonly keyspaceEvents: string;
}

export const DEFAULT_SETTINGS: SavedSettings = { history: DEFAULT_HISTORY_POLICY, keyspaceEvents: '' };

const HISTORY = 'history';
const KEYSPACE_EVENTS = 'keyspace-events';
export const HISTORY_FIELDS = ['isEnabled', 'ageMs', 'bytes', 'prefixes', 'excluded'] as const;

/** The fields in which two policies differ. */
export function differingFields(a: HistoryPolicy, b: HistoryPolicy): (keyof HistoryPolicy)[] {
  return HISTORY_FIELDS.filter((field) => fieldText(a, field) !== fieldText(b, field));
}

/** A text that is equal for equal values. The order of prefixes has no meaning. */
export function fieldText(policy: HistoryPolicy, field: keyof HistoryPolicy): string {
  const value = policy[field] ?? [];
  return JSON.stringify(typeof value === 'object' ? value.map((prefix) => bytesToMapKey(prefix)).sort() : value);
}

/** The flags in the value of `KEYSPACE_EVENTS_KEY`. The cursor after them means nothing in another cluster. */
export function eventFlagsIn(stored: Uint8Array = new Uint8Array()): string {
  return bytesToMapKey(stored).split(' ')[0] ?? '';
}

export function settingsBlocks({ history, keyspaceEvents }: SavedSettings): Block[] {
  const entries: BackupEntry[] = [];
  if (differingFields(history, DEFAULT_HISTORY_POLICY).length > 0) {
    const writer = new Writer();
    writeHistoryPolicy(writer, history);
    entries.push({ key: mapKeyToBytes(HISTORY), version: 0, value: writer.finish() });
  }
  if (keyspaceEvents !== '')
    entries.push({ key: mapKeyToBytes(KEYSPACE_EVENTS), version: 0, value: mapKeyToBytes(keyspaceEvents) });
  if (entries.length === 0) return [];
  return [
    { type: 'group', group: SETTINGS },
    { type: 'entries', entries },
  ];
}

/** Throws a DecodeError. Ignores other names, so that a later release can add settings. */
export function readSettings(entries: readonly BackupEntry[]): SavedSettings {
  const valueOf = (name: string) => entries.find(({ key }) => bytesToMapKey(key) === name)?.value;
  const policy = valueOf(HISTORY);
  const history = policy === undefined ? DEFAULT_HISTORY_POLICY : decodeAll(policy, readHistoryPolicy);
  const problem = operationProblem({ ...READ_HISTORY_POLICY, ...history }, defaultLimits);
  if (problem !== undefined) throw new DecodeError(problem.message);
  const keyspaceEvents = eventFlagsIn(valueOf(KEYSPACE_EVENTS));
  if (!/^[A-Za-z$]{0,32}$/.test(keyspaceEvents)) throw new DecodeError('malformed flags of keyspace events');
  return { history, keyspaceEvents };
}
