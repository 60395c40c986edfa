/**
 * Reads the cluster's settings for a backup, and sets them in a restore. Both need the role admin. Stateless.
 *
 * Invariant: a restore changes only a setting that has its default or the value that an earlier restore gave it. It
 * reports every other saved setting that it does not set.
 */
import type { ErrorCode, GroupId, Layout, Version } from '@kvorum/common';
import { bytesToMapKey, KvorumError, mapKeyToBytes } from '@kvorum/common';
import type { HistoryPolicy } from '@kvorum/common/internal';
import { dataGroups, DEFAULT_HISTORY_POLICY, KEYSPACE_EVENTS_KEY, READ_HISTORY_POLICY } from '@kvorum/common/internal';
import { hasLog } from '../core/data-path/admission.ts';
import type { SavedSettings } from '../core/backup-settings.ts';
import { DEFAULT_SETTINGS, differingFields, eventFlagsIn, fieldText, HISTORY_FIELDS } from '../core/backup-settings.ts';
import { resultIn } from '../calls/boundary/results.ts';
import type { ClientContext } from '../calls/context.ts';
import { PageStore } from '../attachments/page-store.ts';
import type { CallOptions } from '../calls/key-value.ts';
import type { RestoreOmission } from './omissions.ts';
import { FIRST_GROUP } from '../cluster/restore-markers.ts';
import type { RestoreNotes } from '../history/restore-notes.ts';
import { Partition } from '../partitions/partition.ts';
import { inPartition } from '../partitions/walk.ts';

type Setting = keyof HistoryPolicy | 'keyspaceEvents';

/** What a restore has done with the backup's settings. */
export interface SettingsOutcome {
  /** The names of the settings that are now as in the backup. */
  readonly restored: readonly string[];
  /** The names of the settings that an earlier restore had set, and that have their defaults again. */
  readonly reset: readonly string[];
  /** Names the settings for which the cluster keeps its own values. */
  readonly warning?: string | undefined;
  readonly omissions: readonly RestoreOmission[];
}

const SETTINGS: readonly Setting[] = [...HISTORY_FIELDS, 'keyspaceEvents'];
/** A command that omits `excluded` would leave it unchanged. */
const RESET_POLICY: HistoryPolicy = { ...DEFAULT_HISTORY_POLICY, excluded: [] };

const OPT_OUT = 'to restore without settings, use --no-settings (settings: false)';

/** What the steps of one restore share. */
interface Target {
  readonly context: ClientContext;
  readonly layout: Layout;
  readonly notes: RestoreNotes;
  readonly options: CallOptions;
}

const NAMES: Readonly<Record<Setting, string>> = {
  isEnabled: 'history off',
  ageMs: 'history --age',
  bytes: 'history --size',
  prefixes: 'history --keep-previous',
  excluded: 'history --exclude',
  keyspaceEvents: 'notify-keyspace-events',
};

/** Rejects unless the sender is an admin. The history's settings are those of the first partition. */
export async function readClusterSettings(
  context: ClientContext,
  layout: Layout,
  options: CallOptions,
): Promise<SavedSettings> {
  if (!hasLog(layout)) return DEFAULT_SETTINGS;
  const history = await inPartition(context, FIRST_GROUP, options, (first) =>
    changePolicy(context, first, {}, options),
  );
  const events = await readEvents(context, options);
  return { history, keyspaceEvents: eventFlagsIn(events?.value) };
}

/** A rerun completes an interrupted call, because each partition is compared with the defaults by itself. */
export async function restoreClusterSettings(
  context: ClientContext,
  saved: SavedSettings,
  notes: RestoreNotes,
  options: CallOptions,
): Promise<SettingsOutcome> {
  const wanted = SETTINGS.filter((setting) => textOf(saved, setting) !== textOf(DEFAULT_SETTINGS, setting));
  const stale = SETTINGS.filter((setting) => ![undefined, textOf(saved, setting)].includes(notes.get(setting)));
  if (wanted.length === 0 && stale.length === 0) return { restored: [], reset: [], omissions: [] };
  const layout = context.core.layout ?? (await context.ready(options));
  if (!hasLog(layout)) {
    const lacking = notRestored(saved, wanted, "this cluster's protocol lacks those settings");
    return { restored: [], reset: [], omissions: omissionOf('unsupported', lacking) };
  }
  const target = { context, layout, notes, options };
  try {
    const reset = await resetToDefaults(target, stale);
    const kept = await setDefaulted(target, saved, wanted);
    return {
      restored: namesOf(wanted.filter((setting) => !kept.includes(setting))),
      reset: namesOf(reset.filter((setting) => !wanted.includes(setting))),
      warning: notRestored(saved, kept, 'this cluster has other values, which stay'),
      omissions: [],
    };
  } catch (error) {
    if (!(error instanceof KvorumError) || error.code !== 'forbidden') throw error;
    const cause = 'only an admin can restore settings';
    const text =
      notRestored(saved, wanted, cause) ?? `an earlier restore's ${namesOf(stale).join(', ')} stays: ${cause}`;
    return { restored: [], reset: [], omissions: omissionOf('forbidden', text) };
  }
}

/** Resets those of `settings` that still have their noted values, and returns them. */
async function resetToDefaults(target: Target, settings: readonly Setting[]): Promise<Setting[]> {
  if (settings.length === 0) return [];
  const { context, notes, options } = target;
  const policies = await readPolicies(target);
  const isNoted = (present: HistoryPolicy, field: keyof HistoryPolicy): boolean =>
    settings.includes(field) && fieldText(present, field) === notes.get(field);
  const reset = new Set<Setting>();
  for (const [group, present] of policies) {
    const fields = HISTORY_FIELDS.filter((field) => isNoted(present, field));
    await copyFields(target, group, RESET_POLICY, fields);
    for (const field of fields) reset.add(field);
  }
  const events = settings.includes('keyspaceEvents') ? await readEvents(context, options) : undefined;
  // CONFIG SET stores a cursor after flags that enable events, so the operator's value differs from the note.
  const hasNotedEvents = events !== undefined && bytesToMapKey(events.value) === notes.get('keyspaceEvents');
  if (hasNotedEvents && (await swapEvents(target, events.version, ''))) reset.add('keyspaceEvents');
  await notes.delete(settings);
  return [...reset];
}

/** Sets those of `settings` that have their defaults. Returns those that keep another value than the saved one. */
async function setDefaulted(target: Target, saved: SavedSettings, settings: readonly Setting[]): Promise<Setting[]> {
  if (settings.length === 0) return [];
  const { notes } = target;
  const kept = new Set<Setting>();
  for (const [group, present] of await readPolicies(target)) {
    const own = differingFields(present, DEFAULT_HISTORY_POLICY);
    const missing = differingFields(present, saved.history).filter((field) => settings.includes(field));
    const fields = missing.filter((field) => !own.includes(field));
    for (const field of fields) if (notes.get(field) === undefined) await notes.set(field, textOf(saved, field));
    await copyFields(target, group, saved.history, fields);
    for (const field of missing) if (own.includes(field)) kept.add(field);
  }
  if (settings.includes('keyspaceEvents') && !(await setEvents(target, saved.keyspaceEvents)))
    kept.add('keyspaceEvents');
  return [...kept];
}

/** Returns false if the cluster keeps other flags. */
async function setEvents(target: Target, flags: string): Promise<boolean> {
  const present = await readEvents(target.context, target.options);
  if (eventFlagsIn(present?.value) !== '') return eventFlagsIn(present?.value) === flags;
  await target.notes.set('keyspaceEvents', flags);
  return swapEvents(target, present?.version ?? 0, flags);
}

/** Returns false if the flags have changed meanwhile. */
async function swapEvents({ context, options }: Target, expectedVersion: Version, flags: string): Promise<boolean> {
  const next = mapKeyToBytes(flags);
  const { reply } = await context.submit(
    { type: 'cas-version', key: KEYSPACE_EVENTS_KEY, expectedVersion, next },
    options,
  );
  return resultIn(reply).type === 'written';
}

/** Rejects unless the sender is an admin. */
function readPolicies({ context, layout, options }: Target): Promise<(readonly [GroupId, HistoryPolicy])[]> {
  const read = async (group: GroupId) =>
    [group, await changePolicy(context, Partition.of(layout, group), {}, options)] as const;
  return Promise.all(dataGroups(layout).map(read));
}

async function copyFields(
  { context, layout, options }: Target,
  group: GroupId,
  policy: HistoryPolicy,
  fields: readonly (keyof HistoryPolicy)[],
): Promise<void> {
  const change = Object.fromEntries(fields.map((field) => [field, policy[field]]));
  if (fields.length > 0) await changePolicy(context, Partition.of(layout, group), change, options);
}

function readEvents(context: ClientContext, options: CallOptions) {
  return new PageStore(context, options).get(KEYSPACE_EVENTS_KEY);
}

/** Returns the group's policy after the change. */
function changePolicy(
  context: ClientContext,
  partition: Partition,
  change: Partial<HistoryPolicy>,
  options: CallOptions,
): Promise<HistoryPolicy> {
  return partition.ask(context, { ...READ_HISTORY_POLICY, ...change, isDetailed: true }, 'history-policy', options);
}

function textOf({ history, keyspaceEvents }: SavedSettings, setting: Setting): string {
  return setting === 'keyspaceEvents' ? keyspaceEvents : fieldText(history, setting);
}

function namesOf(settings: readonly Setting[]): string[] {
  return settings.map((setting) => NAMES[setting]);
}

function omissionOf(code: ErrorCode, text: string | undefined): RestoreOmission[] {
  return text === undefined ? [] : [{ part: 'settings', code, message: `${text}; ${OPT_OUT}` }];
}

/** Gives the saved values too, because the cluster that had them may be gone. */
function notRestored(saved: SavedSettings, settings: readonly Setting[], cause: string): string | undefined {
  if (settings.length === 0) return undefined;
  const words = settings.flatMap((setting) => (setting === 'keyspaceEvents' ? [] : wordsOf(saved.history, setting)));
  const remedies = words.length === 0 ? [] : [`"kvorum cluster set history" (${words.join(' ')})`];
  if (settings.includes('keyspaceEvents')) remedies.push(`CONFIG SET (${saved.keyspaceEvents})`);
  const names = namesOf(settings).join(', ');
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
