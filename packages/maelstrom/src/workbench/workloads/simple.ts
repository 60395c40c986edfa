/** The workloads echo and unique-ids, which each have one kind of request and one check. */
import type { Operation, Verdict } from '../history.ts';
import { describe, verdictOf } from '../history.ts';
import type { Workload } from '../workload.ts';
import { fieldsOf } from '../workload.ts';

export const echo: Workload = {
  program: 'echo',
  start: ({ chance }) => ({
    next: () => {
      const text = `Please echo ${chance.below(128)}`;
      return {
        f: 'echo',
        value: text,
        run: async (ask) => fieldsOf(await ask({ type: 'echo', echo: text }), 'echo_ok', ['echo']).echo,
      };
    },
    check: checkEchoes,
  }),
};

export function checkEchoes(operations: readonly Operation[]): Verdict {
  const problems = operations.flatMap((operation) => {
    const { outcome, value, result, error } = operation;
    if (outcome === 'fail') return [`${describe(operation)} was refused: ${error ?? ''}`];
    if (outcome !== 'ok' || JSON.stringify(value) === JSON.stringify(result)) return [];
    return [`${describe(operation)} was asked to say ${JSON.stringify(value)} and said ${JSON.stringify(result)}`];
  });
  return verdictOf(problems);
}

export const uniqueIds: Workload = {
  program: 'unique-ids',
  keepsClients: true,
  start: () => ({
    next: () => ({
      f: 'generate',
      value: undefined,
      run: async (ask) => fieldsOf(await ask({ type: 'generate' }), 'generate_ok', ['id']).id,
    }),
    check: checkIds,
  }),
};

export function checkIds(operations: readonly Operation[]): Verdict {
  const first = new Map<string, Operation>();
  const kinds = new Set<string>();
  const problems: string[] = [];
  for (const operation of operations) {
    if (operation.outcome !== 'ok') continue;
    const id = JSON.stringify(operation.result);
    kinds.add(Array.isArray(operation.result) ? 'list' : typeof operation.result);
    const earlier = first.get(id);
    if (earlier === undefined) first.set(id, operation);
    else problems.push(`${id} was given out twice: ${describe(earlier)}, and ${describe(operation)}`);
  }
  if (problems.length === 0 && (kinds.size > 1 || kinds.has('object'))) {
    const text = `ids of several kinds cannot be compared: ${[...kinds].join(', ')}`;
    return { valid: 'unknown', problems: [text], figures: {} };
  }
  return verdictOf(problems, { ids: first.size });
}
