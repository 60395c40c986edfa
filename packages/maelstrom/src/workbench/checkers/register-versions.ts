/**
 * Infers the order of versions of registers. If a transaction read one value of a key and then wrote another, the
 * second follows the first. The absent value precedes all others. Nothing else is known about the order.
 */
import { describe } from '../history.ts';
import type { Operation } from '../history.ts';
import type { Step } from './dependency-graph.ts';
import type { Transaction, Versions } from './transaction-types.ts';
import { indexWrites } from './writes.ts';

type Anomaly = Versions['anomalies'][number];

/** A key and a value, as JSON. */
type Version = string;

interface Register {
  /** The transactions that found the key absent, and those that wrote it. */
  readonly foundNothing: Set<number>;
  readonly writers: Set<number>;
  /** For each version: the transactions that read it and then overwrote it, with the versions that they wrote. */
  readonly updates: Map<Version, { readonly place: number; readonly next: Version }[]>;
}

export function registerVersions(transactions: readonly Transaction[], failed: readonly Operation[]): Versions {
  const anomalies: Anomaly[] = [];
  const steps: Step[] = [];
  const registers = new Map<string, Register>();
  const { writers, refused } = indexWrites('w', transactions, failed);
  for (const [place, { operations }] of transactions.entries())
    for (const [type, key] of operations) if (type === 'w') registerOf(registers, key).writers.add(place);
  const readers = new Map<Version, Set<number>>();
  for (const [place, transaction] of transactions.entries()) {
    if (!transaction.isOk) continue;
    for (const [key, { value, next }] of readsOf(transaction, anomalies)) {
      const register = registerOf(registers, key);
      if (value === null) {
        register.foundNothing.add(place);
        continue;
      }
      const version = JSON.stringify([key, value]);
      readers.set(version, (readers.get(version) ?? new Set()).add(place));
      const writer = writers.get(version);
      const operation = refused.get(version);
      if (writer === undefined && operation === undefined)
        anomalies.push({ name: 'unwritten', text: `${version} was read, and nobody wrote it` });
      if (writer === undefined && operation !== undefined)
        anomalies.push({ name: 'G1a', text: `${version} was read, and ${describe(operation)} was refused` });
      if (writer?.isLast === false && writer.place !== place)
        anomalies.push({ name: 'G1b', text: `${version} was written over in its own transaction, and read` });
      if (writer?.place === place)
        anomalies.push({ name: 'future-read', text: `${version} was read by a transaction that wrote it later` });
      if (writer !== undefined) steps.push({ from: writer.place, kind: 'wr', to: place });
      if (next === undefined) continue;
      const updates = register.updates.get(version) ?? [];
      register.updates.set(version, [...updates, { place, next: JSON.stringify([key, next]) }]);
    }
  }
  for (const { foundNothing, writers: all, updates } of registers.values()) {
    for (const from of foundNothing) for (const to of all) steps.push({ from, kind: 'rw', to });
    if ([...foundNothing].filter((place) => all.has(place)).length > 1)
      anomalies.push({ name: 'lost-update', text: 'two transactions found nothing at a key, and both wrote it' });
    for (const [version, ofVersion] of updates) {
      if (ofVersion.length > 1)
        anomalies.push({
          name: 'lost-update',
          text: `${ofVersion.length} transactions read ${version} and wrote over it`,
        });
      for (const { place: to } of ofVersion) {
        const writer = writers.get(version);
        if (writer !== undefined) steps.push({ from: writer.place, kind: 'ww', to });
        for (const from of readers.get(version) ?? []) steps.push({ from, kind: 'rw', to });
      }
    }
    if (hasCycle(updates))
      anomalies.push({ name: 'cyclic-versions', text: 'the values of a key follow each other in a circle' });
  }
  return { anomalies, dependencies: steps.filter(({ from, to }) => from !== to) };
}

function registerOf(registers: Map<string, Register>, key: unknown): Register {
  const name = JSON.stringify(key);
  let register = registers.get(name);
  if (register === undefined)
    registers.set(name, (register = { foundNothing: new Set(), writers: new Set(), updates: new Map() }));
  return register;
}

/**
 * For each key that the transaction read before writing it: the value that it read, and the last value that it wrote
 * afterwards, if any.
 */
function readsOf(
  { operation, operations }: Transaction,
  anomalies: Anomaly[],
): Map<unknown, { readonly value: unknown; readonly next: unknown }> {
  const reads = new Map<unknown, { readonly value: unknown; readonly next: unknown }>();
  const now = new Map<unknown, unknown>();
  for (const [type, key, value] of operations) {
    const read = reads.get(key);
    if (type === 'w') {
      if (read !== undefined) reads.set(key, { value: read.value, next: value });
    } else if (now.has(key)) {
      if (now.get(key) !== value)
        anomalies.push({ name: 'internal', text: `${JSON.stringify(operations)} (${describe(operation)})` });
    } else reads.set(key, { value, next: undefined });
    now.set(key, value);
  }
  return reads;
}

function hasCycle(updates: Register['updates']): boolean {
  const done = new Set<Version>();
  const visit = (version: Version, path: ReadonlySet<Version>): boolean => {
    if (path.has(version)) return true;
    if (done.has(version)) return false;
    done.add(version);
    return (updates.get(version) ?? []).some(({ next }) => visit(next, new Set([...path, version])));
  };
  return [...updates.keys()].some((version) => visit(version, new Set()));
}
