/** The counter workloads: clients add at any node, and the final reads must return the sum. */
import type { Operation, Verdict } from '../history.ts';
import { describe, verdictOf } from '../history.ts';
import type { Request, Workload } from '../workload.ts';
import { fieldsOf, integerField } from '../workload.ts';

function counter(program: string, deltaMin: number): Workload {
  return {
    program,
    errorsAreUnknown: true,
    start: ({ chance }) => {
      const read: Request = {
        f: 'read',
        value: undefined,
        isRead: true,
        run: async (ask) => integerField(await ask({ type: 'read' }), 'read_ok', 'value'),
      };
      const done = new Set<number>();
      return {
        next: () => {
          if (chance.fraction() < 0.5) return read;
          const delta = deltaMin + chance.below(5 - deltaMin);
          return {
            f: 'add',
            value: delta,
            run: async (ask) => void fieldsOf(await ask({ type: 'add', delta }), 'add_ok', []),
          };
        },
        final: (worker) => {
          if (done.has(worker)) return undefined;
          done.add(worker);
          return read;
        },
        check: checkCounter,
      };
    },
  };
}

export const pnCounter = counter('pn-counter', -5);
export const gCounter = counter('g-counter', 0);

/** Each final read must be the sum of all acknowledged additions, and of some of those whose outcome is not known. */
export function checkCounter(operations: readonly Operation[]): Verdict {
  const additions = operations.filter(({ f }) => f === 'add');
  let sums = new Set([0]);
  for (const { value, outcome } of additions) {
    const delta = value as number;
    if (outcome === 'ok') sums = new Set([...sums].map((sum) => sum + delta));
    else if (outcome === 'info') sums = new Set([...sums].flatMap((sum) => [sum, sum + delta]));
  }
  const possible = [...sums].sort((a, b) => a - b);
  const wanted = possible.length === 1 ? String(possible[0]) : `one of ${possible.slice(0, 10).join(', ')}`;
  const reads = operations.filter(({ f, outcome, isFinal }) => f === 'read' && outcome === 'ok' && isFinal);
  const problems = reads.flatMap((read) =>
    sums.has(read.result as number) ? [] : [`${describe(read)} is ${String(read.result)}; it must be ${wanted}`],
  );
  if (reads.length === 0) return { valid: 'unknown', problems: ['there is no final read'], figures: {} };
  return verdictOf(problems, { additions: additions.length, finalReads: reads.map(({ result }) => result) });
}
