/** A whole node whose flushes fall behind during a split's preparation. */
import { encodeCommands, settingsWith } from '@kvorum/common';
import { expect, it, vi } from 'vitest';
import { filled, markRestore } from './split-rig.ts';

it.each([
  ['the limit', false, 7],
  ['a quarter, in a preparation, of the limit', true, 2],
])('a leader refuses writes beyond %s of unflushed changes', (_, isPreparing, accepted) => {
  const settings = settingsWith({ limits: { unflushedBytesMax: 128_000, flushBytes: 1000 } });
  const cluster = filled(1, { partitions: 1, settings });
  if (isPreparing) cluster.request(1, { type: 'partitions', count: 2 });
  // The restore holds the commit back.
  markRestore(cluster);
  cluster.run(2000);
  vi.spyOn(cluster.server(1).stateStorage, 'commit').mockReturnValue();
  const ask = (request) => cluster.ask(1, { type: 'group', forward: true, request });
  const { session } = ask({ type: 'open-session', group: 1 });
  const put = (sequence: number) => {
    const command = { type: 'put', key: Uint8Array.of(sequence), value: new Uint8Array(10_000) };
    const commands = encodeCommands([{ sequence, command }]);
    return ask({ type: 'execute', group: 1, session, floor: 1, after: 0, commands });
  };
  // The first put goes with the flush that hangs.
  const codes = Array.from({ length: 10 }, (_, at) => put(at + 1).code).slice(1);
  expect(codes.indexOf('busy')).toBe(accepted);
});
