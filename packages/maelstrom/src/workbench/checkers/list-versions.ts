/**
 * Infers the order of versions of append-only lists. A read shows a whole list, so the longest read of a key gives the
 * order of all its elements, except those that were appended later.
 */
import { describe } from '../history.ts';
import type { Operation } from '../history.ts';
import type { Step } from './dependency-graph.ts';
import type { Transaction, Versions } from './transaction-types.ts';
import type { Writer } from './writes.ts';
import { indexWrites } from './writes.ts';

type Anomaly = Versions['anomalies'][number];

/** What a transaction read of a key, without its own appends. */
interface ListRead {
  readonly place: number;
  readonly list: readonly unknown[];
}

export function appendVersions(transactions: readonly Transaction[], failed: readonly Operation[]): Versions {
  const anomalies: Anomaly[] = [];
  const { writers, refused } = indexWrites('append', transactions, failed);
  const reads = new Map<string, ListRead[]>();
  for (const [place, transaction] of transactions.entries()) {
    if (!transaction.isOk) continue;
    for (const [key, list] of readsOf(transaction, anomalies)) {
      const ofKey = reads.get(key) ?? [];
      reads.set(key, ofKey);
      ofKey.push({ place, list });
    }
  }
  const dependencies = [...reads].flatMap(([key, ofKey]) => {
    const longest = ofKey.reduce((a, b) => (b.list.length > a.list.length ? b : a)).list;
    const elements = longest.map((element) => JSON.stringify([JSON.parse(key), element]));
    for (const element of elements) {
      if (writers.has(element)) continue;
      const operation = refused.get(element);
      if (operation === undefined)
        anomalies.push({ name: 'unwritten', text: `${element} was read, and nobody appended it` });
      else anomalies.push({ name: 'G1a', text: `${element} was read, and ${describe(operation)} was refused` });
    }
    anomalies.push(...lostUpdatesOf(transactions, key, ofKey));
    const unread = [...writers].filter(([element, writer]) => writer.key === key && !elements.includes(element));
    const places = new Set(unread.map(([, { place }]) => place));
    return dependenciesOf(transactions, writers, elements, longest, ofKey, [...places], anomalies);
  });
  return { anomalies, dependencies };
}

/**
 * The lists that the transaction read, by key and without its own appends. A read that contradicts the transaction's
 * own operations is added to `anomalies`.
 */
function readsOf({ operation, operations }: Transaction, anomalies: Anomaly[]): Map<string, readonly unknown[]> {
  const external = new Map<string, readonly unknown[]>();
  const appended = new Map<string, unknown[]>();
  for (const [type, key, value] of operations) {
    const name = JSON.stringify(key);
    const own = appended.get(name) ?? [];
    if (type === 'append') {
      appended.set(name, [...own, value]);
      continue;
    }
    const list = (value ?? []) as readonly unknown[];
    const before = list.slice(0, Math.max(0, list.length - own.length));
    const known = external.get(name);
    if (!isEqual(list.slice(before.length), own) || (known !== undefined && !isEqual(known, before)))
      anomalies.push({ name: 'internal', text: `${JSON.stringify(operations)} (${describe(operation)})` });
    else external.set(name, before);
  }
  return external;
}

/** Finds lost updates: two transactions read the same list of a key, and both appended to it. */
function lostUpdatesOf(transactions: readonly Transaction[], key: string, reads: readonly ListRead[]): Anomaly[] {
  const updated = new Set<number>();
  return reads.flatMap(({ place, list }): Anomaly[] => {
    const { operation, operations } = transactions[place] as Transaction;
    if (!operations.some(([type, other]) => type === 'append' && JSON.stringify(other) === key)) return [];
    if (!updated.has(list.length)) {
      updated.add(list.length);
      return [];
    }
    const text = `${JSON.stringify(list)} was read and appended to twice, the second time by ${describe(operation)}`;
    return [{ name: 'lost-update', text }];
  });
}

function dependenciesOf(
  transactions: readonly Transaction[],
  writers: ReadonlyMap<string, Writer>,
  elements: readonly string[],
  longest: readonly unknown[],
  reads: readonly ListRead[],
  /** The transactions whose appends no read saw. Those appends follow all that were read. */
  unread: readonly number[],
  anomalies: Anomaly[],
): Step[] {
  const steps: Step[] = [];
  const written = elements.map((element) => writers.get(element));
  for (const [at, writer] of written.entries()) {
    const before = written[at - 1];
    if (writer !== undefined && before !== undefined) steps.push({ from: before.place, kind: 'ww', to: writer.place });
  }
  const newest = written.at(-1);
  if (newest !== undefined) for (const to of unread) steps.push({ from: newest.place, kind: 'ww', to });
  for (const { place, list } of reads) {
    const { operation } = transactions[place] as Transaction;
    if (new Set(list).size < list.length)
      anomalies.push({ name: 'duplicate-elements', text: `${JSON.stringify(list)} was read (${describe(operation)})` });
    if (!isEqual(list, longest.slice(0, list.length))) {
      const text = `${JSON.stringify(list)} and ${JSON.stringify(longest)} were read of one key (${describe(operation)})`;
      anomalies.push({ name: 'incompatible-order', text });
      continue;
    }
    const last = written[list.length - 1];
    if (last !== undefined) {
      if (!last.isLast && last.place !== place)
        anomalies.push({
          name: 'G1b',
          text: `${JSON.stringify(list)} is half of a transaction (${describe(operation)})`,
        });
      steps.push({ from: last.place, kind: 'wr', to: place });
    }
    if (written.slice(0, list.length).some((writer) => writer?.place === place))
      anomalies.push({ name: 'future-read', text: `${describe(operation)} read what it appended later` });
    const next = written[list.length];
    if (next !== undefined) steps.push({ from: place, kind: 'rw', to: next.place });
    if (list.length === longest.length) for (const to of unread) steps.push({ from: place, kind: 'rw', to });
  }
  return steps;
}

function isEqual(a: readonly unknown[], b: readonly unknown[]): boolean {
  return a.length === b.length && a.every((each, place) => each === b[place]);
}
