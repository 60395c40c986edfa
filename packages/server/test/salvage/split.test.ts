/** Salvage reads a cluster whose surviving replica is anywhere in two splits. */
import type { Command } from '@kvorum/common';
import { encodeCommands, groupOfKey } from '@kvorum/common';
import { splitsOf } from '@kvorum/common/internal';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { b } from '@kvorum/test-support/core/values';
import { MemoryStateStorage } from '@kvorum/testing';
import { expect, it, vi } from 'vitest';
import { encodeBatch } from '../../src/core/state/batch.ts';
import { storedApplied } from '../../src/core/state/group-state.ts';
import { Damage } from '../../src/tools/salvage/damage.ts';
import { readCluster } from '../../src/tools/salvage/read-cluster.ts';
import { replay } from '../../src/tools/salvage/replay.ts';

const KEYS = Array.from({ length: 40 }, (_, at) => `k${10 + at}`);

/** Splits 1 into 2 into 4, and deletes the keys of group 1 in between. The state of group 1 is from before all that. */
function splitTwice() {
  const cluster = MemoryCluster.form(1, { partitions: 1, replication: 1 });
  const { stateStorage, logStorage, node } = cluster.server(1);
  const before = stateStorage.pin(1);
  const log: unknown[] = [];
  const commit = logStorage.commit.bind(logStorage);
  log.push(...(logStorage.readLog(1)?.entries ?? []));
  vi.spyOn(logStorage, 'commit').mockImplementation((writes, done) => {
    for (const { group, append } of writes)
      if (group === 1 && append) log.splice(append.from, Infinity, ...append.entries);
    commit(writes, done);
  });
  const ask = (request: object) => cluster.ask(1, { type: 'group', forward: true, request: { group: 1, ...request } });
  cluster.until(() => node.group(1)?.serves === true);
  const { session } = ask({ type: 'open-session' });
  let sequence = 0;
  const run = (command: Command): void => {
    sequence += 1;
    const commands = encodeCommands([{ sequence, command }]);
    const reply = ask({
      type: 'execute',
      splits: splitsOf(cluster.layout),
      session,
      floor: sequence,
      after: 0,
      commands,
    });
    expect(reply.results[0].type).not.toBe('refused');
  };
  for (const key of KEYS) {
    const put = { type: 'put', key: b(key), value: b(key), expiry: { type: 'ttl', ttlMs: 3_600_000 } } as const;
    run({ type: 'atomic', key: put.key, checks: [], operations: [put] });
  }
  const unsplit = { layout: cluster.layout, length: log.length };
  cluster.split(2);
  const kept = KEYS.filter((key) => groupOfKey(cluster.layout, b(key)) === 2);
  run({ type: 'delete-range', key: b('k'), end: b('l') });
  cluster.split(4);

  const appliedIndex = storedApplied(1, before).index;
  const salvaged = async (layout = cluster.layout, length = log.length) => {
    const tail = log.slice(appliedIndex, length);
    const rest = { splits: 0, appliedEntries: [], configuration: 0, isWitness: true, isFragment: false };
    const replica = { group: 1, directory: 'n1', node: 1, storage: before, appliedIndex, tail, ...rest };
    const survivor = { directory: 'n1', layout, replicas: [replica] };
    const { groups } = await readCluster([survivor], new Damage(), () => Promise.resolve(), false);
    const keys = [...groups].flatMap(([group, replayed]) =>
      Array.from(replayed.entries(), ({ key }) => {
        expect(groupOfKey(layout, key)).toBe(group);
        return Buffer.from(key).toString();
      }),
    );
    return { keys: keys.sort(), areComplete: [...groups.values()].map(({ isComplete }) => isComplete) };
  };
  return { salvaged, unsplit, kept };
}

const { salvaged, unsplit, kept } = splitTwice();

it('takes the children from an ancestor that has not reached the cut', async () => {
  expect(await salvaged(undefined, unsplit.length)).toEqual({ keys: KEYS, areComplete: [true, true, true, false] });
});

it("replays a log past its cuts, so that the parent's later commands leave the children alone", async () => {
  expect(kept.length).toBeGreaterThan(0);
  expect((await salvaged()).keys).toEqual(kept);
});

it('stops before a cut that no surviving layout knows, and reports the gap', async () => {
  expect(await salvaged(unsplit.layout)).toEqual({ keys: KEYS, areComplete: [false] });
});

it('replays a group that a recovery has restarted empty after a split', () => {
  const commands = encodeCommands([{ sequence: 0, command: { type: 'put', key: b('k'), value: b('v') } }]);
  const tail = [
    { type: 'counts', counts: [1, 2] },
    { type: 'execute', splits: 1, session: 0, floor: 0, after: 0, commands },
  ].map((logged) => ({ kind: 'command', payload: encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [logged] }) }));
  const { state } = replay({ group: 2, storage: new MemoryStateStorage(), tail });
  expect(state.query({ type: 'get', key: b('k') })).toMatchObject({ found: { value: b('v') } });
});
