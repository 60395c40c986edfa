/** The check with which a client sends dependent commits in one request. */
import type { Command, TransactionCheck } from '@kvorum/common';
import { expect, it } from 'vitest';
import { atomic, execute, Rig, step } from '@kvorum/test-support/core/rig';
import { b, put } from '@kvorum/test-support/core/values';
import { exists, prepare } from '../../features/transactions/commands.ts';

const at = (position: number, chain = 1): TransactionCheck => ({ type: 'chain', key: b('a'), chain, position });
const link = (position: number, chain = 1): Command => atomic([step.put('a', `${position}`)], [at(position, chain)]);

it('commits each link at a version of its own', () => {
  const rig = new Rig();
  rig.runAll([link(0), link(1), link(2)]);
  expect(rig.takeEvents()).toEqual(['1 put a=0', '2 put a=1', '3 put a=2']);
});

it('replays the links of a log that 0.9 has written', () => {
  const rig = new Rig();
  rig.state.apply(
    rig.state.applied.index,
    Buffer.from('0000010100000201050161010801610100010001610130000205016101080161010101000161013100', 'hex'),
  );
  expect(rig.takeEvents()).toEqual(['1 put a=0', '2 put a=1']);
});

it.each<[string, Command[]]>([
  ['a gap in its chain', [link(0), link(2)]],
  ['another write', [link(0), put('a', '0'), link(1)]],
  ['a link of another chain', [link(0, 2), link(1)]],
  ['a rejected link', [put('a', '0'), atomic([step.put('a', '0')], [exists('b'), at(0)]), link(1)]],
  ['the stand-in of a refused link', [atomic([], [at(0)]), link(1)]],
])('rejects a link after %s', (_, commands) => {
  expect(new Rig().runAll(commands).at(-1)?.type).toBe('rejected');
});

it('rejects a link whose predecessor is in another request', () => {
  const replies = new Rig().apply([execute([link(0)]), execute([link(1)])]);
  expect(replies).toMatchObject([{ results: [{ type: 'committed' }] }, { results: [{ type: 'rejected' }] }]);
});

it('refuses a link that writes a locked key', () => {
  const rig = new Rig();
  rig.run(prepare([step.put('locked', '1')]));
  const outcomes = rig.runAll([link(0), atomic([step.put('locked', '2')], [at(1)])]);
  expect(outcomes).toMatchObject([{ type: 'committed' }, { type: 'refused', code: 'busy' }]);
});
