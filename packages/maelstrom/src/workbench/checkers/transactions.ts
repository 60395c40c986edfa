/**
 * Checks transactions against a consistency model, as Elle does (Kingsbury and Alvaro, "Elle: inferring isolation
 * anomalies from experimental observations", VLDB 2020). The reads show the order in which versions were written, and
 * that order gives the dependencies between transactions. A cycle of dependencies is an anomaly that no order explains.
 *
 * Every reported anomaly is real. Less can be inferred for registers than for lists, because a register's value does
 * not show the earlier ones.
 */
import type { Operation, Verdict } from '../history.ts';
import { describe } from '../history.ts';
import type { Dependency, Step } from './dependency-graph.ts';
import { DependencyGraph } from './dependency-graph.ts';
import { appendVersions } from './list-versions.ts';
import { registerVersions } from './register-versions.ts';
import type { AnomalyName, Transaction, TxnOperation } from './transaction-types.ts';

const uncommitted: readonly AnomalyName[] = ['unwritten', 'duplicate-elements', 'cyclic-versions'];
const committed: readonly AnomalyName[] = [...uncommitted, 'G1a', 'G1b', 'incompatible-order', 'future-read'];

interface Model {
  readonly forbids: readonly AnomalyName[];
  /** The model forbids cycles that consist of edges of these kinds. */
  readonly kinds: readonly Dependency[];
  /** Whether only cycles without two consecutive `rw` edges are forbidden. */
  readonly apart?: boolean;
}

const models: Readonly<Record<string, Model>> = {
  'read-uncommitted': { forbids: uncommitted, kinds: ['ww'] },
  'read-committed': { forbids: committed, kinds: ['ww', 'wr'] },
  'monotonic-atomic-view': { forbids: committed, kinds: ['ww', 'wr'] },
  'cursor-stability': { forbids: [...committed, 'lost-update'], kinds: ['ww', 'wr'] },
  'read-atomic': { forbids: [...committed, 'internal'], kinds: ['ww', 'wr'] },
  /** This is Elle's name for the model. Elle's `causal` does not constrain transactions. */
  'causal-cerone': { forbids: [...committed, 'internal'], kinds: ['ww', 'wr'] },
  'repeatable-read': { forbids: [...committed, 'lost-update'], kinds: ['ww', 'wr', 'rw'] },
  'snapshot-isolation': { forbids: [...committed, 'internal', 'lost-update'], kinds: ['ww', 'wr', 'rw'], apart: true },
  serializable: { forbids: [...committed, 'internal', 'lost-update'], kinds: ['ww', 'wr', 'rw'] },
  'strong-session-serializable': {
    forbids: [...committed, 'internal', 'lost-update'],
    kinds: ['ww', 'wr', 'rw', 'process'],
  },
  'strict-serializable': {
    forbids: [...committed, 'internal', 'lost-update'],
    kinds: ['ww', 'wr', 'rw', 'process', 'realtime'],
  },
};

export const consistencyModels = Object.keys(models);

export function checkTransactions(
  operations: readonly Operation[],
  write: 'append' | 'w',
  modelNames: readonly string[],
): Verdict {
  const transactions = operations
    .filter(({ outcome }) => outcome !== 'fail')
    .map((operation): Transaction => {
      const isOk = operation.outcome === 'ok';
      return { operation, operations: (isOk ? operation.result : operation.value) as readonly TxnOperation[], isOk };
    });
  const failed = operations.filter(({ outcome }) => outcome === 'fail');
  const versions = (write === 'append' ? appendVersions : registerVersions)(transactions, failed);
  const graph = new DependencyGraph(2 * transactions.length);
  for (const { from, kind, to } of versions.dependencies) graph.add(from, kind, to);
  addOrderOfClients(graph, transactions);
  const problems = modelNames.flatMap((name) => {
    const model = models[name] as Model;
    const broken = versions.anomalies.filter((anomaly) => model.forbids.includes(anomaly.name));
    const cycle = graph.findCycle(new Set(model.kinds), model.apart);
    return [
      ...broken.map(({ name: anomaly, text }) => `not ${name}: ${anomaly}: ${text}`),
      ...(cycle === undefined ? [] : [`not ${name}: ${nameOf(cycle)}: ${explain(cycle, transactions)}`]),
    ];
  });
  const figures = { transactions: transactions.length, dependencies: versions.dependencies.length };
  if (problems.length > 0) return { valid: false, problems, figures };
  if (versions.dependencies.length === 0)
    return { valid: 'unknown', problems: ['no transaction depends on another one'], figures };
  return { valid: true, problems, figures };
}

/**
 * Adds the `process` and `realtime` edges. To avoid an edge for each pair of transactions, each transaction's end is an
 * extra node of the graph, and these nodes form a chain in time order. A transaction precedes its own end, and follows
 * the last end before its start.
 */
function addOrderOfClients(graph: DependencyGraph, transactions: readonly Transaction[]): void {
  const size = transactions.length;
  const lastOfProcess = new Map<number, number>();
  const byBegin = transactions.map((_, place) => place).sort((a, b) => begin(a) - begin(b));
  const ended = byBegin.filter((place) => transactions[place]?.isOk).sort((a, b) => end(a) - end(b));
  function begin(place: number): number {
    return (transactions[place] as Transaction).operation.invokedMs;
  }
  function end(place: number): number {
    return (transactions[place] as Transaction).operation.endedMs;
  }
  for (const [place, transaction] of ended.entries()) {
    graph.add(transaction, 'realtime', size + transaction);
    const next = ended[place + 1];
    if (next !== undefined) graph.add(size + transaction, 'realtime', size + next);
  }
  let endedBefore = 0;
  for (const place of byBegin) {
    while (endedBefore < ended.length && end(ended[endedBefore] as number) < begin(place)) endedBefore += 1;
    const moment = ended[endedBefore - 1];
    if (moment !== undefined) graph.add(size + moment, 'realtime', place);
    const { process } = (transactions[place] as Transaction).operation;
    const before = lastOfProcess.get(process);
    if (before !== undefined) graph.add(before, 'process', place);
    lastOfProcess.set(process, place);
  }
}

/** Names the cycle as Adya does, by its number of anti-dependencies (`rw` edges). */
function nameOf(cycle: readonly Step[]): string {
  const kinds = cycle.map(({ kind }) => kind);
  const antiDependencies = kinds.filter((kind) => kind === 'rw').length;
  const name = antiDependencies > 1 ? 'G2' : antiDependencies === 1 ? 'G-single' : kinds.includes('wr') ? 'G1c' : 'G0';
  return `${name}${kinds.includes('realtime') ? '-realtime' : kinds.includes('process') ? '-process' : ''}`;
}

function explain(cycle: readonly Step[], transactions: readonly Transaction[]): string {
  const reasons: Record<Dependency, string> = {
    ww: 'wrote before',
    wr: 'was read by',
    rw: 'did not see the write of',
    process: 'was asked before, by the same client,',
    realtime: 'had ended before',
  };
  const textOf = (place: number): string => {
    const { operation, operations } = transactions[place] as Transaction;
    return `${JSON.stringify(operations)} (${describe(operation)})`;
  };
  // Skip the extra nodes for the ends of transactions, so that a chain of them reads as one real-time dependency.
  const steps = cycle.filter(({ from, kind }) => kind !== 'realtime' || from < transactions.length);
  return steps
    .map(
      ({ from, kind }, place) =>
        `${textOf(from)} ${reasons[kind]} ${textOf(steps[(place + 1) % steps.length]?.from ?? from)}`,
    )
    .join('; ');
}
