/** What short commands can make a group hold. */
import type { Command } from '@kvorum/common';
import { expect, it } from 'vitest';
import { b, cas, put, setHistory } from '../../values.ts';
import { execute, grant, leased, lock, putWith, renew, revoke, Rig, VERSION_4 } from './rig.ts';

const MIB = 1024 * 1024;
const VERSION_3 = { ...VERSION_4, clusterVersion: undefined };

it.each([false, true])('evicts only sessions with large replies beyond the share (after a restart: %s)', (restarts) => {
  const rig = new Rig();
  rig.stamp = { ...VERSION_4, keptReplyBytesMax: 25_000 };
  rig.runAll([put('small', 'v'), put('large', 'v'.repeat(10_000)), put('huge', 'v'.repeat(30_000))]);
  const sessions = ['small', 'large', 'large', 'large', 'huge'].map((key) => {
    const [opened] = rig.apply([{ type: 'open-session' }]);
    return { key, session: opened?.type === 'session' ? opened.session : 0 };
  });
  const keptAfter = (from: number, to: number): boolean[] => {
    for (const { key, session } of sessions.slice(from, to)) {
      rig.apply([{ ...execute([cas(key, undefined, 'x')]), session }]);
      if (restarts) rig.reopen();
    }
    return sessions.slice(0, to).map(({ session }) => rig.state.sessions.hasReply(session, 1));
  };
  expect(keptAfter(0, 4)).toEqual([true, false, true, true]);
  expect(keptAfter(4, 5)).toEqual([true, false, false, false, true]);
});

it.each<[string, (key: string) => Command]>([
  ['failed compare-and-swaps', (key) => cas(key, undefined, 'x')],
  ['deletes that keep previous values', (key) => ({ type: 'delete', key: b(key) })],
])('bounds what the %s of one entry copy, from cluster version 4', (_, commandOf) => {
  const refusals = [VERSION_3, VERSION_4].map((stamp) => {
    const rig = new Rig();
    rig.stamp = stamp;
    const keys = Array.from({ length: 11 }, (_, n) => `k${n}`);
    rig.runAll([grant(1), ...keys.map((key) => put(key, 'v'.repeat(MIB)))]);
    rig.run(setHistory({ prefixes: [b('k')] }));
    const refused = rig.runAll([...keys.map(commandOf), renew(1)]).filter(({ type }) => type === 'refused');
    expect(rig.run(commandOf('k10'))?.type).not.toBe('refused');
    return refused.length;
  });
  expect(refusals).toEqual([0, 2]);
});

it('counts the memory of leases, claims and leased keys until they end', () => {
  const rig = new Rig();
  const bytesAfter = (command: Command): number => (rig.run(command), rig.state.coordination?.leaseBytes ?? NaN);
  const sizes = [grant(1), putWith('k', leased(1)), lock('l', 2)].map(bytesAfter);
  expect(sizes.map((bytes, n) => bytes > (sizes[n - 1] ?? 0))).toEqual([true, true, true]);
  expect(rig.reopen().state.coordination?.leaseBytes).toBe(sizes[2]);
  expect([revoke(1), revoke(2)].map(bytesAfter)[1]).toBe(0);
});
