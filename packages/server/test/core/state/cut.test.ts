/** What a cut, and the splits of a logged command, do to a group's state. */
import { expectMark } from '@kvorum/test-support/core/expect-mark';
import { execute, grant, renew, Rig, step } from '@kvorum/test-support/core/rig';
import { put } from '@kvorum/test-support/core/values';
import { describe, expect, it } from 'vitest';
import { checkEntry } from '../../../src/core/replication/inputs/peer-input.ts';
import { encodeBatch } from '../../../src/core/state/batch.ts';
import { RenewalForecast } from '../../../src/core/state/leases/renewal-forecast.ts';
import { abort, intentOf, prepare } from '../features/transactions/commands.ts';

const cut = { type: 'cut', counts: [1, 2], members: [[1]] } as const;
const entryOf = (...commands) => ({ elapsedMs: 0, outageMs: 0, commands });

describe('a cut', () => {
  it('takes a revision, and puts the state out of use until it is reloaded', () => {
    const rig = new Rig();
    rig.apply([cut]);
    expect(rig.state).toMatchObject({ splits: 1, applied: { revision: 1 }, isBeingReplaced: true });
    expect(rig.state.startFlush()).toHaveProperty('cut');
  });

  it('does nothing while the group has an intent', () => {
    expectMark('split-cut-without-effect');
    const rig = new Rig();
    const intent = intentOf(rig.run(prepare([step.put('k', 'v')])));
    rig.apply([cut]);
    expect(rig.state).toMatchObject({ splits: 0, isBeingReplaced: false });
    rig.run(abort(intent));
    rig.apply([cut]);
    expect(rig.state.splits).toBe(1);
  });

  it('does nothing unless it is the next one', () => {
    const rig = new Rig();
    rig.apply([{ ...cut, counts: [1, 2, 4] }]);
    expect(rig.state.splits).toBe(0);
    rig.apply([{ type: 'counts', counts: [1, 2] }]);
    rig.flush().state.reload();
    rig.apply([cut]);
    expect(rig.state).toMatchObject({ splits: 1, isBeingReplaced: false });
  });

  it.each([
    ['shares its entry', 1, [cut, execute([put('k', 'v')])]],
    ['is in a group that is no parent', 2, [cut]],
    ['is in the metadata group', 0, [cut]],
    ['has impossible counts', 1, [{ ...cut, counts: [2, 3] }]],
    ['has a child without members', 1, [{ ...cut, members: [[]] }]],
  ])('is not accepted from a peer if it %s', (_why, group, commands) => {
    expect(() => checkEntry(group, encodeBatch(entryOf(...commands)))).toThrow(/cut|counts/);
  });
});

it('a command that is logged before its cut is not executed', () => {
  const rig = new Rig();
  expect(rig.apply([{ ...execute([put('k', 'v')]), splits: 1 }])).toMatchObject([{ results: [{ code: 'busy' }] }]);
  expect(rig.get('k')).toBeUndefined();
});

it('a renewal is foreseen only under the splits of the state, and not beyond a cut', () => {
  const rig = new Rig();
  rig.run(grant(1));
  const forecast = new RenewalForecast(rig.state.coordination.leases, 0, ({ splits }) => splits === 1);
  const renewal = (splits: number) => forecast.read(entryOf({ ...execute([renew(1)]), splits }))?.type;
  expect([0, 1, 2].map(renewal)).toEqual([undefined, 'renewed', undefined]);
  forecast.read(entryOf(cut));
  expect(renewal(1)).toBeUndefined();
});
