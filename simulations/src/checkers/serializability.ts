/**
 * Strict serializability of transactions, from the clients' history alone. Written values are unique, so a read names its writer, and
 * versions order the writes of each key. The history is strictly serializable if the graph of write-write, write-read, read-write and
 * real-time dependencies has no cycle (Adya, "Weak Consistency", 1999).
 *
 * A transaction with an unknown outcome counts as committed if one of its values was read, and is left out otherwise.
 */
import { Complaints } from './complaints.ts';
import { Precedence } from './precedence.ts';

/** An absent key has version 0 and no value. The keys of a history are never deleted. */
export interface TransactionRead {
  readonly key: string;
  readonly value: string | undefined;
  readonly version: number;
}

export interface Transaction {
  readonly name: string;
  /** Places in the order of all invocations and returns. `returned` is Infinity if the outcome is unknown. */
  readonly invoked: number;
  readonly returned: number;
  /** What it saw before its own writes, including the versions that its checks required. */
  readonly reads: readonly TransactionRead[];
  /** At most one for each key. */
  readonly writes: readonly { readonly key: string; readonly value: string }[];
  /** The version of its writes. With `not-applied` only the reads took place. */
  readonly outcome: number | 'not-applied' | 'unknown';
}

export function serializabilityComplaints(history: readonly Transaction[]): string[] {
  const complaints = new Complaints();
  const versions = commitVersions(history, complaints);
  if (complaints.count > 0) return complaints.list();
  const effective = history.filter((transaction) => transaction.outcome !== 'unknown' || versions.has(transaction));
  const order = new Precedence<Transaction | number>();
  addDataDependencies(order, effective, versions);
  addRealTime(order, effective);
  const names = order.cycle()?.flatMap((node) => (typeof node === 'number' ? [] : [node.name]));
  return names === undefined ? [] : [`not serializable: each of ${names.join(', ')} must precede the next`];
}

/** The version of each transaction that committed. Complains of reads that no such transaction explains. */
function commitVersions(history: readonly Transaction[], complaints: Complaints): Map<Transaction, number> {
  const versions = new Map<Transaction, number>();
  const writers = new Map<string, Transaction>();
  for (const transaction of history) {
    if (typeof transaction.outcome === 'number') versions.set(transaction, transaction.outcome);
    for (const { key, value } of transaction.writes) writers.set(`${key}=${value}`, transaction);
  }
  for (const reader of history) {
    for (const { key, value, version } of reader.reads) {
      if (value === undefined && version === 0) continue;
      const writer = writers.get(`${key}=${value}`);
      if (writer?.outcome === 'unknown' && !versions.has(writer)) versions.set(writer, version);
      if (writer !== undefined && versions.get(writer) === version) continue;
      complaints.add(
        () => `not serializable: ${reader.name} read ${key}=${value} at version ${version}, which nobody committed`,
      );
    }
  }
  return versions;
}

function addDataDependencies(
  order: Precedence<Transaction | number>,
  history: readonly Transaction[],
  versions: ReadonlyMap<Transaction, number>,
): void {
  const writesByKey = new Map<string, { readonly writer: Transaction; readonly version: number }[]>();
  for (const [writer, version] of [...versions].sort(([, a], [, b]) => a - b)) {
    for (const { key } of writer.writes) {
      const writes = writesByKey.get(key) ?? [];
      const last = writes.at(-1);
      order.add(last?.writer, writer);
      // Two writes with one version: neither can be the later one.
      if (last?.version === version) order.add(writer, last.writer);
      writes.push({ writer, version });
      writesByKey.set(key, writes);
    }
  }
  for (const reader of history) {
    for (const { key, version } of reader.reads) {
      const writes = writesByKey.get(key) ?? [];
      const seen = writes.findIndex((write) => write.version === version);
      order.add(writes[seen]?.writer, reader);
      order.add(reader, writes[seen + 1]?.writer);
    }
  }
}

/** A chain of the moments at which transactions returned keeps the number of edges linear. */
function addRealTime(order: Precedence<Transaction | number>, history: readonly Transaction[]): void {
  const events = history
    .flatMap((transaction) => [transaction.invoked, transaction.returned].map((place) => ({ place, transaction })))
    .filter(({ place }) => place < Infinity)
    .sort((a, b) => a.place - b.place);
  let lastReturn: number | undefined;
  for (const { place, transaction } of events) {
    if (place === transaction.invoked) order.add(lastReturn, transaction);
    else {
      order.add(lastReturn, place);
      order.add(transaction, place);
      lastReturn = place;
    }
  }
}
