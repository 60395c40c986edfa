/** What short commands can make a group hold. */
import type { Command } from '@kvorum/common';
import { expect, it } from 'vitest';
import {
  atomic,
  execute,
  grant,
  leased,
  lock,
  names,
  putAll,
  putWith,
  renew,
  revoke,
  Rig,
  step,
  VERSION_4,
  VERSION_3,
  VERSION_5,
} from '@kvorum/test-support/core/rig';
import { b, cas, put, setHistory } from '@kvorum/test-support/core/values';

const MIB = 1024 * 1024;

it.each([false, true])('evicts only sessions with large replies beyond the share (after a restart: %s)', (restarts) => {
  const rig = new Rig();
  rig.header = { ...VERSION_4, keptReplyBytesMax: 25_000 };
  rig.runAll([put('small', 'v'), put('large', 'v'.repeat(10_000)), put('huge', 'v'.repeat(30_000))]);
  const sessions = ['small', 'large', 'large', 'large', 'huge'].map((key) => ({ key, session: rig.openSession() }));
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
])('bounds what the %s of one entry copy, from cluster version 4', { tags: 'release' }, (_, commandOf) => {
  const refusals = [VERSION_3, VERSION_4].map((header) => {
    const rig = new Rig();
    rig.header = header;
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

it.each([false, true])('evicts idle sessions, then large ones, then old ones (after a restart: %s)', (restarts) => {
  const rig = new Rig();
  const open = (replies: number, elapsedMs = 0): number => {
    const session = rig.openSession(elapsedMs);
    rig.apply([{ ...execute(names(replies).map((key) => put(key, 'v'))), session }]);
    return session;
  };
  const sessions = { idle: open(1), old: open(1, 11_000), recent: open(2), large: open(10) };
  const keptAfterShrinking = (): string => {
    const sessionBytesMax = rig.state.sessions.bytes - 1;
    rig.header = { ...VERSION_5, sessionBytesMax, ...(restarts && { deferred: { span: 0, bytes: 0 } }) };
    (restarts ? rig.reopen() : rig).tick(0);
    return Object.entries(sessions)
      .flatMap(([name, id]) => (rig.state.sessions.hasReply(id, 1) ? name : []))
      .join();
  };
  expect([1, 2, 3, 4].map(keptAfterShrinking)).toEqual(['old,recent,large', 'old,recent', 'recent', '']);
  expect(rig.state.sessions.bytes).toBe(0);
  // Only a stored session leaves a tombstone.
  expect([...rig.state.sessions.startFlush().records]).toHaveLength(restarts ? 1 : 0);
});

it.each([
  [VERSION_4, ['revoked', 'revoked', 'revoked'], 'failed'],
  [VERSION_5, ['revoked', 'revoked', 'refused'], 'refused'],
])(
  'bounds the names of the leased keys that one entry removes (%#)',
  { tags: 'release' },
  (header, revocations, transaction) => {
    const rig = new Rig();
    const leases = [1, 2, 3];
    for (const id of leases) rig.runAll([grant(id), putAll(names(850, `${id}`.repeat(1000)), leased(id))]);
    rig.flush().header = header;
    expect(rig.runAll(leases.map(revoke)).map(({ type }) => type)).toEqual(revocations);

    rig.restart();
    const namesOverdue = atomic(leases.map((id) => step.put(`${id}`, 'v', leased(id))));
    expect(rig.apply([execute([namesOverdue])], 1000, 0, 0)).toMatchObject([{ results: [{ type: transaction }] }]);
    expect(rig.state.coordination?.tables.leases.size).toBe(header === VERSION_5 ? 1 : 0);
    expect(rig.run(namesOverdue)?.type).toBe('failed');
  },
);
