/**
 * Broadcast and g-set: elements that are added once each, and must be read everywhere in the end.
 */
import type { Load, Request, Workload } from '../workload.ts';
import { fieldsOf, listField } from '../workload.ts';
import { checkSet } from '../checkers/set-full.ts';

interface Words {
  readonly add: string;
  readonly element: string;
  readonly elements: string;
}

function addAndRead({ add, element, elements }: Words, half: () => boolean): Load {
  let last = -1;
  const read: Request = {
    f: 'read',
    value: undefined,
    isRead: true,
    run: async (ask) => listField(await ask({ type: 'read' }), 'read_ok', elements),
  };
  /** The workers that have made their final read. */
  const done = new Set<number>();
  return {
    next: () => {
      if (half()) return read;
      last += 1;
      const value = last;
      const run: Request['run'] = async (ask) =>
        void fieldsOf(await ask({ type: add, [element]: value }), `${add}_ok`, []);
      return { f: add, value, run };
    },
    final: (worker) => {
      if (done.has(worker)) return undefined;
      done.add(worker);
      return read;
    },
    check: (operations) => checkSet(operations, add),
  };
}

export const broadcast: Workload = {
  program: 'broadcast',
  hasTopology: true,
  start: ({ chance }) =>
    addAndRead({ add: 'broadcast', element: 'message', elements: 'messages' }, () => chance.fraction() < 0.5),
};

export const gSet: Workload = {
  program: 'g-set',
  errorsAreUnknown: true,
  start: ({ chance }) =>
    addAndRead({ add: 'add', element: 'element', elements: 'value' }, () => chance.fraction() < 0.5),
};
