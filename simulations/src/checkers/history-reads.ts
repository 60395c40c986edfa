/**
 * What a group's history must show. A read returns consecutive decided changes of its keys, newest first. It leaves out
 * only changes that were decided after it began, and changes that the retention allows to be gone. A watch is reset
 * only if such changes follow its cursor. A purge hides the earlier changes of its keys at once, and in the end no
 * replica stores a value that those changes replaced.
 */
import type { LogMoment } from './log-moment.ts';
import type { KeyChange } from './watch-events.ts';
import { describeChange, isSameChange } from './watch-events.ts';

export interface PastChange extends KeyChange {
  readonly wallMs: number;
  /** The name of the token. Empty for an anonymous client and for an expiry. */
  readonly author: string;
  readonly previous: { readonly version: number; readonly value: string } | undefined;
}

export interface RecordedChange extends PastChange {
  /**
   * When its revision was decided. For an intent that is the prepare, because a read waits for the intents on its keys.
   */
  readonly decidedMs: number;
}

/**
 * From the entry `at` on, the changes up to the revision `mayLack` may be gone, and those up to `mustLack` must be
 * gone.
 */
export interface Trim {
  readonly at: LogMoment;
  readonly mayLack: number;
  readonly mustLack: number;
}

/** A purge of the keys in [start, end) in the log. Unless it was acknowledged, the group may have refused it. */
export interface Purge {
  readonly start: string;
  readonly end: string | undefined;
  readonly revision: number;
  readonly at: LogMoment;
  readonly isAcknowledged: boolean;
}

/** The pages of one query to one group. The times are true times. */
export interface HistoryRead {
  readonly name: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly sinceWallMs: number;
  readonly version: number | undefined;
  readonly changes: readonly PastChange[];
  /** Whether the read has reached the last page. */
  readonly isComplete: boolean;
}

export interface WatchReset {
  readonly name: string;
  /** The watcher had received every change up to this revision. */
  readonly revision: number;
  readonly atMs: number;
}

/** `recorded` are the group's committed changes of the keys that were read, oldest first. */
export function historyComplaints(
  read: HistoryRead,
  recorded: readonly RecordedChange[],
  trims: readonly Trim[],
  purges: readonly Purge[] = [],
): string[] {
  const { name, startMs, endMs, sinceWallMs, version, changes, isComplete } = read;
  const hasVersion = ({ revision, previous }: PastChange): boolean =>
    version === undefined || version === revision || version === previous?.version;
  const certain = purges.filter(({ at, isAcknowledged }) => isAcknowledged && at.decidedMs < startMs);
  const shown = changes.find((change) => isPurged(change, certain));
  if (shown !== undefined) return [`history ${name}: returned ${describe(shown)}, which is purged`];

  const possible = purges.filter(({ at }) => at.proposedMs <= endMs);
  const isHidden = (change: PastChange): boolean =>
    isPurged(change, possible) && !changes.some((each) => isSameChange(each, change));
  const matching = recorded
    .filter((change) => change.wallMs >= sinceWallMs && hasVersion(change) && !isHidden(change))
    .reverse();
  const [newest] = changes;
  const first = newest === undefined ? 0 : matching.findIndex((change) => isSameChange(newest, change));
  if (first < 0) return [`history ${name}: returned ${describe(newest)}, which is no committed change that matches`];
  for (const [place, change] of changes.entries()) {
    const expected = matching[first + place];
    if (!isSame(change, expected))
      return [`history ${name}: returned ${describe(change)}, expected ${describe(expected)}`];
  }

  const mayLack = mayLackAt(trims, endMs);
  const absent = [...matching.slice(0, first), ...(isComplete ? matching.slice(first + changes.length) : [])];
  const missing = absent.find(({ revision, decidedMs }) => revision > mayLack && decidedMs < startMs);
  if (missing !== undefined) return [`history ${name}: lacks ${describe(missing)}, which must be retained`];
  const mustLack = trims.reduce(
    (most, trim) => (trim.at.decidedMs < startMs ? Math.max(most, trim.mustLack) : most),
    0,
  );
  const kept = changes.find(({ revision }) => revision <= mustLack);
  return kept === undefined ? [] : [`history ${name}: returned ${describe(kept)}, which must be gone`];
}

/** Checks that a trim or a purge justifies a watch's reset. `purges` are those that concern the watch. */
export function resetComplaints(
  { name, revision, atMs }: WatchReset,
  trims: readonly Trim[],
  purges: readonly Purge[] = [],
): string[] {
  if (purges.some((purge) => revision < purge.revision && purge.at.proposedMs <= atMs)) return [];
  if (revision < mayLackAt(trims, atMs)) return [];
  return [`watch ${name}: reset at revision ${revision}, although the history must have every later change`];
}

/**
 * Checks that `stored`, a replica's state after the sweeps, has no purged value. No value of `changes` may equal or
 * contain another.
 */
export function erasureComplaints(
  name: string,
  stored: string,
  changes: readonly Omit<PastChange, 'author'>[],
  purges: readonly Purge[],
): string[] {
  const certain = purges.filter(({ isAcknowledged }) => isAcknowledged);
  const replaced = changes.flatMap((change) =>
    change.previous && isPurged(change, certain) ? change.previous.value : [],
  );
  const kept = replaced.find((value) => stored.includes(value));
  return kept === undefined ? [] : [`purged value: ${name} still stores ${kept}`];
}

export function isPurged({ key, revision }: Pick<KeyChange, 'key' | 'revision'>, purges: readonly Purge[]): boolean {
  return purges.some(
    ({ start, end, revision: purgedAt }) => revision < purgedAt && key >= start && (end === undefined || key < end),
  );
}

function mayLackAt(trims: readonly Trim[], atMs: number): number {
  return trims.reduce((most, { at, mayLack }) => (at.proposedMs <= atMs ? Math.max(most, mayLack) : most), 0);
}

function isSame(a: PastChange, b: PastChange | undefined): boolean {
  return (
    a.wallMs === b?.wallMs &&
    a.author === b.author &&
    isSameChange(a, b) &&
    a.previous?.version === b.previous?.version &&
    a.previous?.value === b.previous?.value
  );
}

function describe(change: PastChange | undefined): string {
  if (change === undefined) return describeChange(change);
  const { wallMs, author, previous } = change;
  const replaced = previous && `, replacing ${previous.value.trimEnd()} of version ${previous.version}`;
  return `${describeChange(change)} (time ${wallMs}, author "${author}"${replaced ?? ''})`;
}
