import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { isStrictMode } from '@kvorum/common/internal';
import { extract, fixturePath } from '@kvorum/test-support/fixture';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { expect, it, onTestFinished } from 'vitest';
import { Damage } from '../../src/tools/salvage/damage.ts';
import { replay } from '../../src/tools/salvage/replay.ts';
import { Survivor } from '../../src/tools/salvage/survivor.ts';

/** The server cannot open the LMDB directories of 0.0, and the other two archives hold backups. */
const WITHOUT_REPLICAS = ['lmdb.tar.gz', 'b1ecd312-series.tar.gz', 'old-clients.tar.gz'];
const archives = readdirSync(fixturePath(''))
  .filter((file) => file.endsWith('.tar.gz') && !WITHOUT_REPLICAS.includes(file))
  .map((file) => path.basename(file, '.tar.gz'));

async function replicasIn(directory: string) {
  const damage = new Damage();
  const survivor = new Survivor(directory, damage);
  onTestFinished(() => survivor.close());
  await survivor.read();
  expect(damage.findings).toEqual([]);
  return survivor.replicas;
}

it.each(archives)(
  'each replica of %s keeps every invariant, as stored and after each entry of its log',
  async (name) => {
    expect(isStrictMode()).toBe(true);
    const root = temporaryDirectory();
    extract(name, root);
    const directories = readdirSync(root)
      .map((entry) => path.join(root, entry))
      .filter((directory) => existsSync(path.join(directory, 'log')));
    const replicas = (await Promise.all(directories.map(replicasIn))).flat();
    expect(replicas.length).toBeGreaterThanOrEqual(name.endsWith('-folder') ? 2 : 3);
    for (const replica of replicas) {
      const { state } = replay({ ...replica, tail: [] });
      state.audit(state.invariants);
      for (const entry of replica.tail) {
        if (entry.kind === 'stop-sign') state.skip(state.applied.index);
        else state.apply(state.applied.index, entry.payload);
        state.audit(state.invariants);
      }
      expect(state.applied.index).toBe(replica.appliedIndex + replica.tail.length);
    }
  },
);
