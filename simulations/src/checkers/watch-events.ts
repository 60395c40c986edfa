/**
 * A watcher receives the decided changes of its keys: in order, without an omission or a duplicate, and up to the last
 * one. A state, at the start or after a reset, is the result of a prefix of those changes, and the events after it
 * continue from there. It may lack a key that was overdue by then, whose removal is still to come.
 *
 * The checker does not read cursors. It keeps the positions in the list of changes at which the watcher can be, and
 * each step must leave at least one. A watch that is resumed from a cursor continues the same history, so a wrong
 * cursor shows as an omission or a duplicate.
 */
import type { LogMoment } from './log-moment.ts';

export interface KeyChange {
  readonly type: 'put' | 'delete' | 'expired';
  readonly key: string;
  /** Only a put has one. */
  readonly value: string | undefined;
  readonly revision: number;
  /** Only a change that a watcher received has this flag. */
  readonly hasMore?: boolean;
}

export interface DecidedChange extends KeyChange {
  readonly at: LogMoment;
  /** The revision from which reads have not shown the key, if this change removes an overdue one. */
  readonly absentFrom?: number | undefined;
  /** When the entry of that revision was proposed. */
  readonly absentFromMs?: number | undefined;
}

/** The keys that exist, each as the put that wrote it. */
export interface WatchedState {
  readonly type: 'state';
  readonly puts: readonly KeyChange[];
}

/** What one watcher received from one group. */
export interface WatchHistory {
  readonly name: string;
  /** When the watch was established, in true time. It may miss the changes that were proposed until then. */
  readonly readyMs: number;
  readonly steps: readonly (KeyChange | WatchedState)[];
}

interface Span {
  readonly first: number;
  readonly last: number;
}

/**
 * `changes` are the group's decided changes of the watched keys. The history must have been recorded until the group
 * was quiet.
 */
export function watchComplaints({ name, readyMs, steps }: WatchHistory, changes: readonly DecidedChange[]): string[] {
  const missable = changes.filter(({ at }) => at.proposedMs <= readyMs).length;
  let positions = Array.from({ length: missable + 1 }, (_, position) => position);
  for (const step of steps) {
    const [earliest = 0] = positions;
    const latest = positions.at(-1) ?? 0;
    if (step.type === 'state') {
      positions = positionsOfState(step, changes).filter((position) => position >= earliest);
      if (positions.length > 0) continue;
      const puts = step.puts.map(describeChange).join(', ');
      return [`watch ${name}: the state [${puts}] did not exist at or after ${describeChange(changes[earliest - 1])}`];
    }
    positions = positions.filter((position) => isSameChange(step, changes[position])).map((position) => position + 1);
    if (positions.length === 0)
      return [`watch ${name}: received ${describeChange(step)}, expected ${describeChange(changes[latest])}`];
  }
  const missed = changes[positions.at(-1) ?? 0];
  return missed === undefined ? [] : [`stalled watch ${name}: never received ${describeChange(missed)}`];
}

/**
 * `hasMore` must join the received changes of a transaction. It may join other writes only between the parts of a large
 * one. `changes` are all of the group, and `partBases` identifies the transaction of each revision that is a part.
 */
export function hasMoreComplaints(
  { name, steps }: WatchHistory,
  changes: readonly KeyChange[],
  partBases: ReadonlyMap<number, number>,
): string[] {
  const received = steps.filter((step) => step.type !== 'state');
  const [required, allowed] = [spansOf(received, partBases), spansOf(changes, partBases)];
  for (const [at, step] of steps.entries()) {
    const next = steps[at + 1];
    // A reset may interrupt the changes of a transaction, so `hasMore` is not checked next to one.
    if (step.type === 'state' || next?.type === 'state') continue;
    const [from, to] = [step.revision, next?.revision ?? Infinity];
    const isJoinedBy = (spans: Span[]): boolean =>
      from === to || spans.some(({ first, last }) => first <= from && to <= last);
    if (step.hasMore ? !isJoinedBy(allowed) : isJoinedBy(required))
      return [`watch ${name}: hasMore is ${step.hasMore} between ${describeChange(step)} and ${describeChange(next)}`];
  }
  return [];
}

/** The first and last revision of each large transaction among the changes. */
function spansOf(changes: readonly KeyChange[], partBases: ReadonlyMap<number, number>): Span[] {
  const spans = new Map<number, Span>();
  for (const { revision } of changes) {
    const base = partBases.get(revision);
    if (base !== undefined) spans.set(base, { first: spans.get(base)?.first ?? revision, last: revision });
  }
  return [...spans.values()];
}

/** The lengths of the prefixes of `changes` that result in the state, ascending. */
function positionsOfState({ puts }: WatchedState, changes: readonly DecidedChange[]): number[] {
  if (new Set(puts.map(({ key }) => key)).size < puts.length) return [];
  const state = new Map<string, KeyChange>();
  const positions: number[] = [];
  const overdue = changes.filter(({ absentFrom }) => absentFrom !== undefined);
  for (let position = 0; position <= changes.length; position += 1) {
    const next = changes[position];
    const splitsRevision = next !== undefined && next.revision === changes[position - 1]?.revision;
    const nextRevision = next?.revision ?? Infinity;
    const hidden = overdue.filter(
      ({ key, revision, absentFrom = Infinity }) =>
        absentFrom < nextRevision && nextRevision <= revision && state.has(key) && !puts.some((put) => put.key === key),
    );
    const isComplete = state.size === puts.length + hidden.length;
    if (!splitsRevision && isComplete && puts.every((put) => isSameChange(put, state.get(put.key))))
      positions.push(position);
    if (next?.type === 'put') state.set(next.key, next);
    else if (next !== undefined) state.delete(next.key);
  }
  return positions;
}

export function isSameChange(a: KeyChange, b: KeyChange | undefined): boolean {
  return a.revision === b?.revision && a.type === b.type && a.key === b.key && a.value === b.value;
}

export function describeChange(change: KeyChange | undefined): string {
  if (change === undefined) return 'no change';
  const { type, key, value, revision } = change;
  return `${type} ${key}${value === undefined ? '' : `=${value.trimEnd()}`} at revision ${revision}`;
}
