/**
 * Reads the cluster's settings for a backup, and sets them in a restore. Both need the role admin. Stateless.
 *
 * Invariant: a restore changes only a setting that has its default, and reports every other one that it does not set.
 */
import type { ErrorCode, GroupId, Layout } from '@kvorum/common';
import { hasLeader, KvorumError, mapKeyToBytes } from '@kvorum/common';
import type { HistoryPolicy, HistorySetCommand } from '@kvorum/common/internal';
import {
  dataGroups,
  DEFAULT_HISTORY_POLICY,
  KEYSPACE_EVENTS_KEY,
  READ_HISTORY_POLICY,
  supports,
} from '@kvorum/common/internal';
import type { SavedSettings } from '../core/backup-settings.ts';
import { DEFAULT_SETTINGS, differingFields, eventFlagsIn } from '../core/backup-settings.ts';
import { resultIn, unexpected } from './calls/results.ts';
import type { ClientContext } from './context.ts';
import { currentLayout } from './current-layout.ts';
import { PageStore } from './pages/page-store.ts';
import type { CallOptions } from './key-value.ts';
import type { RestoreOmission } from './backup/omissions.ts';
import { FIRST_GROUP } from './backup/restore-markers.ts';

type Setting = keyof HistoryPolicy | 'keyspaceEvents';

/** What a restore has done with the backup's settings. */
export interface SettingsOutcome {
  /** The names of the settings that are now as in the backup. */
  readonly restored: readonly string[];
  /** Names the settings for which the cluster keeps its own values. */
  readonly warning?: string | undefined;
  readonly omissions: readonly RestoreOmission[];
}

const OPT_OUT = 'to restore without settings, use --no-settings (settings: false)';

const NAMES: Readonly<Record<Setting, string>> = {
  isEnabled: 'history off',
  ageMs: 'history --age',
  bytes: 'history --size',
  prefixes: 'history --keep-previous',
  excluded: 'history --exclude',
  keyspaceEvents: 'notify-keyspace-events',
};

/** Returns the defaults unless the sender is an admin. The history's settings are those of the first partition. */
export async function readClusterSettings(
  context: ClientContext,
  layout: Layout,
  options: CallOptions,
): Promise<SavedSettings> {
  if (!canHave(layout, 'isEnabled')) return DEFAULT_SETTINGS;
  const history = await changePolicy(context, layout, FIRST_GROUP, {}, options).catch(unlessAdmin);
  if (history === undefined) return DEFAULT_SETTINGS;
  const events = canHave(layout, 'keyspaceEvents') ? await readEvents(context, options) : undefined;
  return { history, keyspaceEvents: eventFlagsIn(events?.value) };
}

/** A rerun completes an interrupted call, because each partition is compared with the defaults by itself. */
export async function restoreClusterSettings(
  context: ClientContext,
  saved: SavedSettings,
  options: CallOptions,
): Promise<SettingsOutcome> {
  const layout = await currentLayout(
    context,
    context.core.layout ?? (await context.ready(options)),
    options,
    'expiryFeed',
  );
  const wanted: Setting[] = differingFields(saved.history, DEFAULT_HISTORY_POLICY);
  if (saved.keyspaceEvents !== '') wanted.push('keyspaceEvents');
  const possible = wanted.filter((setting) => canHave(layout, setting));
  const kept =
    possible.length === 0 ? [] : await setDefaulted(context, layout, saved, possible, options).catch(unlessAdmin);
  const omitted = (settings: readonly Setting[], code: ErrorCode, cause: string): RestoreOmission[] => {
    const text = notRestored(saved, settings, cause);
    return text === undefined ? [] : [{ part: 'settings', code, message: `${text}; ${OPT_OUT}` }];
  };
  if (kept === undefined)
    return { restored: [], omissions: omitted(wanted, 'forbidden', 'only an admin can restore settings') };
  const impossible = wanted.filter((setting) => !possible.includes(setting));
  return {
    restored: possible.filter((setting) => !kept.includes(setting)).map((setting) => NAMES[setting]),
    warning: notRestored(saved, kept, 'this cluster has other values, which stay'),
    omissions: omitted(impossible, 'unsupported', "this cluster's version or protocol lacks those settings"),
  };
}

/** Sets those of `settings` that have their defaults. Returns those that keep another value than the saved one. */
async function setDefaulted(
  context: ClientContext,
  layout: Layout,
  saved: SavedSettings,
  settings: readonly Setting[],
  options: CallOptions,
): Promise<Setting[]> {
  const setIn = async (group: GroupId): Promise<Setting[]> => {
    const present = await changePolicy(context, layout, group, {}, options);
    const own = differingFields(present, DEFAULT_HISTORY_POLICY);
    const missing = differingFields(present, saved.history).filter((field) => settings.includes(field));
    const change = missing
      .filter((field) => !own.includes(field))
      .map((field) => [field, saved.history[field]] as const);
    if (change.length > 0) await changePolicy(context, layout, group, Object.fromEntries(change), options);
    return missing.filter((field) => own.includes(field));
  };
  const kept = new Set((await Promise.all(dataGroups(layout).map(setIn))).flat());
  if (settings.includes('keyspaceEvents') && !(await setEvents(context, saved.keyspaceEvents, options)))
    kept.add('keyspaceEvents');
  return [...kept];
}

/** Returns false if the cluster keeps other flags. */
async function setEvents(context: ClientContext, flags: string, options: CallOptions): Promise<boolean> {
  const present = await readEvents(context, options);
  if (eventFlagsIn(present?.value) !== '') return eventFlagsIn(present?.value) === flags;
  const expectedVersion = present?.version ?? 0;
  const next = mapKeyToBytes(flags);
  const { reply } = await context.submit(
    { type: 'cas-version', key: KEYSPACE_EVENTS_KEY, expectedVersion, next },
    options,
  );
  return resultIn(reply).type === 'written';
}

function readEvents(context: ClientContext, options: CallOptions) {
  return new PageStore(context, options).get(KEYSPACE_EVENTS_KEY);
}

/** Returns the group's policy after the change. */
async function changePolicy(
  context: ClientContext,
  layout: Layout,
  group: GroupId,
  change: Partial<HistoryPolicy>,
  options: CallOptions,
): Promise<HistoryPolicy> {
  const command: HistorySetCommand = {
    ...READ_HISTORY_POLICY,
    ...change,
    isDetailed: canHave(layout, 'excluded') || undefined,
  };
  const result = resultIn((await context.submit(command, options, undefined, group)).reply);
  if (result.type !== 'history-policy') throw unexpected(result);
  return result;
}

function canHave(layout: Layout, setting: Setting): boolean {
  if (!layout.groups.every(({ protocol }) => hasLeader(protocol))) return false;
  if (setting === 'keyspaceEvents') return supports(layout, 'expiryFeed');
  return supports(layout, setting === 'excluded' ? 'undo' : 'history');
}

/** Swallows the refusal of a sender who is no admin. */
function unlessAdmin(error: unknown): undefined {
  if (error instanceof KvorumError && error.code === 'forbidden') return undefined;
  throw error;
}

/** Gives the saved values too, because the cluster that had them may be gone. */
function notRestored(saved: SavedSettings, settings: readonly Setting[], cause: string): string | undefined {
  if (settings.length === 0) return undefined;
  const words = settings.flatMap((setting) => (setting === 'keyspaceEvents' ? [] : wordsOf(saved.history, setting)));
  const remedies = words.length === 0 ? [] : [`"kvorum cluster set history" (${words.join(' ')})`];
  if (settings.includes('keyspaceEvents')) remedies.push(`CONFIG SET (${saved.keyspaceEvents})`);
  const names = settings.map((setting) => NAMES[setting]).join(', ');
  return `the backup's settings for ${names} were not restored: ${cause}; set them with ${remedies.join(' and ')}`;
}

/** The arguments of `kvorum cluster set history` that set the field. */
function wordsOf(history: HistoryPolicy, field: keyof HistoryPolicy): string[] {
  const listed = (flag: string, prefixes: readonly Uint8Array[] = []): string[] =>
    prefixes.map((prefix) => `${flag} ${JSON.stringify(new TextDecoder().decode(prefix))}`);
  switch (field) {
    case 'isEnabled':
      return ['off'];
    case 'ageMs':
      return [`--age ${history.ageMs}ms`];
    case 'bytes':
      return [`--size ${history.bytes}B`];
    case 'prefixes':
      return listed('--keep-previous', history.prefixes);
    case 'excluded':
      return listed('--exclude', history.excluded);
  }
}
