/** Who may read a key directly, and when a leader declines. */
import type { Credential } from '@kvorum/common';
import { expect, it, vi } from 'vitest';
import type { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import {
  ANONYMOUS,
  Caller,
  create,
  execute,
  formSecured,
  manage,
  revoke,
  token,
} from '@kvorum/test-support/core/secured-cluster';
import { b, put } from '@kvorum/test-support/core/values';
import { CorruptRecord } from '../../../src/core/index.ts';

const admin = token('admin');

function start() {
  const cluster = formSecured();
  const leader = cluster.server(1).node.group(1)?.leader ?? 0;
  const caller = new Caller(cluster, leader, admin);
  caller.ask(execute(caller.openSession(), [put('app/a', '1'), put('other', '2')]));
  return { cluster, leader, caller };
}

const readAt = (cluster: MemoryCluster, port: number, key: string, credential: Credential = admin) =>
  cluster.server(port).node.directReadsOf(credential).read(b(key));

it("reads a key only with the caller's rights", () => {
  const { cluster, leader } = start();
  manage(cluster, leader, create('app', 'reader', { prefixes: [b('app/')] }), create('eye', 'monitor'));
  cluster.run(1000);
  const valueFor = (credential: Credential, key: string) => readAt(cluster, leader, key, credential)?.found?.value;
  expect(valueFor(admin, 'other')).toEqual(b('2'));
  expect(valueFor(token('app'), 'app/a')).toEqual(b('1'));
  expect(valueFor(token('app'), 'other')).toBeUndefined();
  for (const stranger of [token('eye'), token('unknown'), ANONYMOUS])
    expect(valueFor(stranger, 'app/a')).toBeUndefined();
  manage(cluster, leader, revoke('app'));
  cluster.run(1000);
  expect(valueFor(token('app'), 'app/a')).toBeUndefined();
});

it('declines at a follower, for an invalid key, and while the disk reads slowly', () => {
  const { cluster, leader } = start();
  expect(readAt(cluster, 1 + (leader % 3), 'other')).toBeUndefined();
  expect(readAt(cluster, leader, 'k'.repeat(100_000))).toBeUndefined();
  expect(readAt(cluster, leader, 'absent')).toMatchObject({ found: undefined, removedVersionMax: expect.any(Number) });
  Object.assign(cluster.server(leader).stateStorage, { isSlow: true });
  expect(readAt(cluster, leader, 'other')).toBeUndefined();
});

it('leaves a damaged record to the ordinary read', () => {
  const { cluster, leader } = start();
  const get = vi.spyOn(cluster.server(leader).stateStorage, 'get').mockImplementation(() => {
    throw new CorruptRecord('a block has a wrong checksum');
  });
  expect(readAt(cluster, leader, 'stored')).toBeUndefined();
  expect(get).toHaveBeenCalled();
});

it("declines once the turn's bytes are spent, until the next turn", () => {
  const { cluster, leader, caller } = start();
  caller.ask(execute(caller.openSession(), [put('long', 'x'.repeat(500_000))]));
  const answered = Array.from({ length: 100 }, () => readAt(cluster, leader, 'long') !== undefined);
  expect([answered[0], answered.at(-1)]).toEqual([true, false]);
  caller.openSession();
  expect(readAt(cluster, leader, 'long')).toBeDefined();
});

it('confirms a leader only with a quorum', () => {
  const { cluster, leader } = start();
  const reads = cluster.server(leader).node.directReadsOf(admin);
  const read = reads.read(b('other'))!;
  const confirm = () => {
    const done = vi.fn();
    reads.confirm(read, done);
    cluster.until(() => done.mock.calls.length > 0);
    return done.mock.calls;
  };
  expect(confirm()).toEqual([[true]]);
  cluster.isolate(leader);
  expect(confirm()).toEqual([[false]]);
  cluster.until(() => cluster.server(1 + (leader % 3)).node.group(1)?.term.number !== read.served.ballot);
  cluster.isolate(leader, false);
  cluster.until(() => (readAt(cluster, leader, 'other')?.served.ballot ?? 0) > read.served.ballot);
  // The node leads again, but others have led in between.
  expect(confirm()).toEqual([[false]]);
});
