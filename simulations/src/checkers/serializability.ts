/**
 * Strict serializability of the clients' history. The decided changes give the order of each key's writes, and settle
 * unknown outcomes.
 *
 * 1. The writes of a transaction were made all or none, at most once, and as its client was told.
 * 2. The graph of write-write, write-read, read-write and real-time dependencies has no cycle (Adya, "Weak
 *    Consistency", 1999).
 *
 * A change that no transaction of the history names, such as a delete or an expiry, is a transaction of its own.
 */
import { Complaints } from './complaints.ts';
import { Precedence } from './precedence.ts';
import type { Transaction, TransactionRead } from './transaction-history.ts';
import type { DecidedChange } from './watch-events.ts';

type Span = Pick<Transaction, 'name' | 'invokedMs' | 'returnedMs'>;
/** A vertex is a transaction, or a number: the time at which a transaction returned. */
type Order = Precedence<Span | number>;

/** `changes` are in the order of revisions within each key. */
export function serializabilityComplaints(
  history: readonly Transaction[],
  changes: readonly DecidedChange[],
): string[] {
  const complaints = new Complaints();
  const changesByKey = new Map<string, DecidedChange[]>();
  for (const { key } of history.flatMap(({ reads, writes }) => [...reads, ...writes])) changesByKey.set(key, []);
  for (const change of changes) changesByKey.get(change.key)?.push(change);
  const writers = writersOf(history, changesByKey, complaints);
  const spans = new Set([...writers.values(), ...history.filter(({ outcome }) => outcome !== 'unknown')]);

  const order: Order = new Precedence();
  const writerOf = (change: DecidedChange | undefined): Span | undefined => change && writers.get(change);
  for (const ofKey of changesByKey.values())
    for (const [place, change] of ofKey.entries()) order.add(writerOf(ofKey[place - 1]), writerOf(change));
  for (const reader of history.filter((transaction) => spans.has(transaction))) {
    for (const read of reader.reads) {
      const ofKey = changesByKey.get(read.key) ?? [];
      const places = placesOf(read, reader, ofKey);
      if (places.length === 0) complaints.add(() => `not serializable: ${reader.name} ${impossible(read)}`);
      order.add(writerOf(ofKey[Math.min(...places)]), reader);
      order.add(reader, writerOf(ofKey[Math.max(...places) + 1]));
    }
  }
  if (complaints.count > 0) return complaints.list();
  addRealTime(order, [...spans]);
  const names = order.cycle()?.flatMap((node) => (typeof node === 'number' ? [] : [node.name]));
  return names === undefined ? [] : [`not serializable: each of ${names.join(', ')} must precede the next`];
}

/** Checks rule 1, and returns the transaction that made each change. */
function writersOf(
  history: readonly Transaction[],
  changesByKey: ReadonlyMap<string, readonly DecidedChange[]>,
  complaints: Complaints,
): Map<DecidedChange, Span> {
  const writers = new Map<DecidedChange, Span>();
  for (const change of [...changesByKey.values()].flat()) {
    const { type, key, revision, at } = change;
    const name = `the ${type} of ${key} at revision ${revision}`;
    writers.set(change, { name, invokedMs: change.absentFromMs ?? at.proposedMs, returnedMs: at.decidedMs });
  }
  for (const transaction of history) {
    const { name, writes, outcome } = transaction;
    const made = writes.map(({ key, value }) => changesByKey.get(key)?.filter((each) => each.value === value) ?? []);
    const times = (outcome === 'unknown' ? made.flat().length > 0 : outcome === 'committed') ? 1 : 0;
    for (const [place, { key, value, version }] of writes.entries()) {
      const revisions = (made[place] ?? []).map(({ revision }) => revision);
      if (revisions.length === times && (version === undefined || version === revisions[0])) continue;
      const told = `${outcome}${version === undefined ? '' : ` at version ${version}`}`;
      complaints.add(() => `not atomic: ${name} was ${told}, and wrote ${key}=${value} at [${revisions.join(', ')}]`);
    }
    for (const change of made.flat()) writers.set(change, transaction);
  }
  return writers;
}

/**
 * The indexes of the changes whose result the read can have seen; -1 is the initial state. A value matches one change.
 * An absent key can stem from any removal that was current while the reader ran.
 */
function placesOf({ value, version }: TransactionRead, reader: Span, changes: readonly DecidedChange[]): number[] {
  return [-1, ...changes.keys()].filter((place) => {
    const change = changes[place];
    if (value !== undefined) return change?.value === value && change.revision === version;
    const [fromMs, toMs] = [
      change?.absentFromMs ?? change?.at.proposedMs ?? 0,
      changes[place + 1]?.at.decidedMs ?? Infinity,
    ];
    return change?.value === undefined && fromMs <= reader.returnedMs && reader.invokedMs <= toMs;
  });
}

function impossible({ key, value, version }: TransactionRead): string {
  if (value === undefined) return `found no ${key}, which existed all the time`;
  return `read ${key}=${value} at version ${version}, which nobody committed`;
}

/**
 * Adds the real-time dependencies. They pass through a chain of the transactions' return times, which keeps the number
 * of edges linear. Simultaneous events are not ordered.
 */
function addRealTime(order: Order, spans: readonly Span[]): void {
  const events = [
    ...spans.map((span) => ({ span, atMs: span.invokedMs, isReturn: false })),
    ...spans.map((span) => ({ span, atMs: span.returnedMs, isReturn: true })).filter(({ atMs }) => atMs < Infinity),
  ].sort((a, b) => a.atMs - b.atMs);
  let lastReturn: number | undefined;
  for (const { span, atMs, isReturn } of events) {
    order.add(lastReturn, isReturn ? atMs : span);
    if (!isReturn) continue;
    order.add(span, atMs);
    lastReturn = atMs;
  }
}
