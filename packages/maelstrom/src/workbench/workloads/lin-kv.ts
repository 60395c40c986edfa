/**
 * Reads, writes and compare-and-swaps of a few keys, each of which must be linearizable.
 */
import type { Call } from '@kvorum/linearizability';
import { checkHistory, UNTOLD } from '@kvorum/linearizability';
import type { Operation, Verdict } from '../history.ts';
import type { Request, Workload } from '../workload.ts';
import { fieldsOf } from '../workload.ts';

/** After this many processes have used a key, its workers move on to a new one. */
const PROCESSES_PER_KEY_MAX = 20;
const VALUES = 5;

export const linKv: Workload = {
  program: 'lin-kv',
  keepsClients: true,
  workersPerNode: 2,
  timeoutMs: (latencyMs) => Math.max(1000, 10 * latencyMs),
  calls: callsOf,
  start: ({ nodes, chance }) => {
    /** The number of workers that share a key. */
    const groupSize = 2 * nodes.length;
    let lastKey = -1;
    /** For each group of workers: its current key, and the processes that have used that key. */
    const keys = new Map<number, { readonly key: number; readonly processes: Set<string> }>();
    /** How often each worker has continued as a new process. */
    const lives = new Map<number, number>();
    const keyOf = (worker: number): number => {
      const group = Math.floor(worker / groupSize);
      const process = `${worker} ${lives.get(worker) ?? 0}`;
      let current = keys.get(group);
      if (
        current === undefined ||
        (current.processes.size >= PROCESSES_PER_KEY_MAX && !current.processes.has(process))
      ) {
        lastKey += 1;
        current = { key: lastKey, processes: new Set() };
        keys.set(group, current);
      }
      current.processes.add(process);
      return current.key;
    };
    return {
      next: (worker) => {
        const key = keyOf(worker);
        if (worker % groupSize < nodes.length) return read(key);
        return chance.below(3) === 0
          ? write(key, chance.below(VALUES))
          : cas(key, chance.below(VALUES), chance.below(VALUES));
      },
      onNewProcess: (worker) => {
        lives.set(worker, (lives.get(worker) ?? 0) + 1);
      },
      check: checkRegisters,
    };
  },
};

function read(key: number): Request {
  return {
    f: 'read',
    value: [key],
    isRead: true,
    run: async (ask) => fieldsOf(await ask({ type: 'read', key }), 'read_ok', ['value']).value,
  };
}

function write(key: number, value: number): Request {
  return {
    f: 'write',
    value: [key, value],
    run: async (ask) => void fieldsOf(await ask({ type: 'write', key, value }), 'write_ok', []),
  };
}

function cas(key: number, from: number, to: number): Request {
  return {
    f: 'cas',
    value: [key, from, to],
    run: async (ask) => void fieldsOf(await ask({ type: 'cas', key, from, to }), 'cas_ok', []),
  };
}

/** Converts the history for the linearizability checker. Refused operations had no effect, and are omitted. */
function callsOf(operations: readonly Operation[]): Call[] {
  return operations.flatMap((operation): Call[] => {
    const { f, process, value, outcome, result, invokedMs, endedMs } = operation;
    const [key, first, second] = value as readonly [key: number, first: unknown, second: unknown];
    const common = {
      client: process,
      key: JSON.stringify(key),
      // Whole microseconds.
      invokedAt: Math.floor(invokedMs * 1000),
      returnedAt: outcome === 'info' ? Infinity : Math.ceil(endedMs * 1000),
    };
    if (outcome === 'fail') return [];
    if (f === 'read') {
      const seen = { value: JSON.stringify(result), version: UNTOLD };
      return [{ ...common, kind: 'get', result: outcome === 'ok' ? seen : 'unknown' }];
    }
    if (f === 'write') {
      const written = { version: UNTOLD };
      return [{ ...common, kind: 'put', value: JSON.stringify(first), result: outcome === 'ok' ? written : 'unknown' }];
    }
    const swapped = { applied: true, version: UNTOLD } as const;
    const [expected, next] = [JSON.stringify(first), JSON.stringify(second)];
    return [{ ...common, kind: 'cas', expected, next, result: outcome === 'ok' ? swapped : 'unknown' }];
  });
}

export function checkRegisters(operations: readonly Operation[]): Verdict {
  const { verdict, findings, figures } = checkHistory(callsOf(operations));
  const problems = findings.map(({ key, explanation = '' }) => `key ${key} is not linearizable: ${explanation}`);
  return {
    valid: verdict === 'linearizable' ? true : verdict === 'unknown' ? 'unknown' : false,
    problems,
    figures: { keys: figures.keys, checked: figures.checkedOperations, overlapping: figures.overlapping },
  };
}
