/** The order of the stages of admission, and which of them a request visits. */
import { encodeCommands } from '@kvorum/common';
import { expect, it } from 'vitest';
import { b, put } from '@kvorum/test-support/core/values';
import { Admission } from '../../../src/core/features/admission.ts';

const write = {
  type: 'execute',
  group: 1,
  session: 1,
  commands: encodeCommands([{ sequence: 1, command: put('k', 'v') }]),
};
const read = { type: 'read', group: 1, query: { type: 'get', key: b('k') } };

/** The quota guard holds every write. The other stages let it pass. */
function rig(areNeeded: boolean) {
  const visited: string[] = [];
  const held: (() => void)[] = [];
  const visit = (name: string) => () => void visited.push(name);
  const replica = {
    cuts: { concerns: () => areNeeded, judge: visit('split') },
    reservations: { isActive: areNeeded, take: visit('reservations') },
    intentWaits: { isActive: areNeeded, delay: visit('intent waits') },
    submit: visit('replica'),
  };
  const admission = new Admission(
    { logStorage: {}, layout: () => ({ quotas: areNeeded ? [] : undefined }) },
    {
      transactions: { finisher: { isDelaying: false } },
      memory: { refusalOf: visit('memory') },
      disk: {
        isSpaceScarce: areNeeded,
        take(_, request, waiter, next) {
          visited.push('disk');
          next(request, waiter);
        },
      },
      quotas: { take: (_, request, waiter, next) => held.push(() => next(request, waiter)) },
    },
  );
  return { visited, held, admit: (request) => admission.admit(replica, request, { reply: visit('reply') }) };
}

it('resumes a held write after the stage that has held it', () => {
  const { visited, held, admit } = rig(true);
  admit(write);
  expect(visited.splice(0)).toEqual(['split', 'memory', 'disk']);
  held.pop()?.();
  expect(visited).toEqual(['reservations', 'intent waits', 'replica']);
});

it.each([
  ['a write visits only the stages that it needs', write, false, ['memory', 'replica']],
  ['a read visits no stage', read, true, ['replica']],
])('%s', (_, request, areNeeded, expected) => {
  const { visited, admit } = rig(areNeeded);
  admit(request);
  expect(visited).toEqual(expected);
});
