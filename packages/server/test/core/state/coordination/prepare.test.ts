import { deserialize, serialize } from 'node:v8';
import type { AtomicCommand } from '@kvorum/common';
import { encodeRestoreMarker, KEEP_EXPIRY, MetricsRegistry } from '@kvorum/common';
import { expect, it } from 'vitest';
import { atomic, grant, GROUP, leased, putWith, Rig, step, ttl } from '@kvorum/test-support/core/rig';
import { b, put } from '@kvorum/test-support/core/values';
import { loadTables } from '../../../../src/core/state/tables.ts';
import { EntryContext } from '../../../../src/core/state/entry-context.ts';
import { RecordCache } from '../../../../src/core/state/key-value/record-cache.ts';
import type { Draft } from '../../../../src/core/state/commands/transaction.ts';
import { commit, prepare } from '../../../../src/core/state/commands/transaction.ts';
import { flushAll } from '../../../../src/core/state/side-records.ts';
import type { Flush } from '../../../../src/core/storage/record-span.ts';

const contentsOf = ({ records }: Flush): unknown[] =>
  Array.from(records, ({ key, value }) => [[...key], value && [...value]]);

it('prepare changes nothing, and its draft can be encoded and committed after a restart', () => {
  const marker = { digest: 'd', clusterId: 'c', madeMs: 5, keys: 1, restored: 0, resumable: true };
  const rig = new Rig();
  rig.run({ type: 'cas-version', key: b(''), expectedVersion: 0, next: encodeRestoreMarker(marker) });
  const token = rig.state.applied.revision;
  rig.runAll([grant(1), put('deleted', 'v'), put('touched', 'v'), putWith('counter', ttl(500), '1')]);
  rig.flush();
  const command = atomic(
    [
      step.put('restored', 'v', ttl(100)),
      step.put('leased', 'v', leased(1)),
      step.add('counter', 2n, { expiry: KEEP_EXPIRY }),
      step.touch('touched', ttl(200)),
      step.get('deleted'),
      step.delete('deleted'),
      step.put('transient', 'v'),
      step.delete('transient'),
    ],
    [{ type: 'version', key: b('restored'), version: token }],
  ) as AtomicCommand;
  const load = (): ReturnType<typeof loadTables> =>
    loadTables({ group: GROUP, storage: rig.storage }, { cache: new RecordCache(0), metrics: new MetricsRegistry() });

  const before = load();
  const draft = prepare(before.keys, before.leases, command, rig.state.applied.revision + 1, new EntryContext());
  expect(contentsOf(flushAll(before.all))).toEqual([]);
  const decoded = deserialize(serialize(draft)) as Draft;
  expect(decoded).toStrictEqual(draft);

  const after = load();
  expect(commit(after.keys, decoded)).toEqual(rig.run(command));
  expect(contentsOf(flushAll(after.all))).toEqual(contentsOf(rig.state.machine.startFlush()));
  expect(['counter', 'deleted', 'restored'].map((key) => rig.get(key))).toEqual(['3', undefined, 'v']);
});
