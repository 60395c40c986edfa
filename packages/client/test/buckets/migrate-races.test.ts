/** Instances of two versions migrate one bucket beside writers, while they fail and are cancelled at random. */
import { expect, it } from 'vitest';
import { RandomStream } from '../../../../simulations/src/world/random-stream.ts';
import type { MigrationStep } from '../../src/index.ts';
import { DELETE, KvorumError } from '../../src/index.ts';
import { keysOf } from '../indexes/support.ts';
import { collect, sharedCluster } from '../shared-cluster.ts';

interface Item {
  /** The steps that have changed the record. */
  readonly steps: readonly string[];
  readonly writes: number;
  readonly name: string;
}

const cluster = await sharedCluster();
const clients = await Promise.all([1, 2, 3].map(() => cluster.connect()));
const KEYS = Array.from({ length: 16 }, (_, at) => `k${10 + at}`);
const indexes = {
  name: { unique: true, key: (item: Item) => item.name },
  steps: { key: (item: Item) => item.steps.join() },
};

it.each([1, 2])('changes each record once per step, and loses no write, with seed %i', async (seed) => {
  const random = new RandomStream(seed, 'races');
  // A tag keeps a bucket in one partition.
  const name = seed % 2 === 0 ? `{items ${seed}}` : `items ${seed}`;
  const items = cluster.client.bucket(name, { indexes });
  const unaware = cluster.client.bucket<Item>(name);
  await items.reindex();
  await Promise.all(KEYS.map((key) => random.pick([items, unaware]).put(key, { steps: [], writes: 0, name: key })));

  const stepNamed =
    (step: string): MigrationStep =>
    (item: Item) => {
      if (random.chance(0.08)) throw new Error('crash');
      return { ...item, steps: [...item.steps, step] };
    };
  const versions = [{ a: stepNamed('a') }, { a: stepNamed('a'), b: stepNamed('b') }];
  const aborts = clients.map(() => new AbortController());
  let running = clients.length;
  const instances = clients.map(async (client, at) => {
    for (let isDone = false; !isDone;) {
      aborts[at] = new AbortController();
      const migration = client
        .bucket(name, { indexes })
        .migrate(versions[Math.min(at, 1)]!, { signal: aborts[at].signal });
      isDone = await migration.then(() => true, failedOnPurpose);
    }
  });
  const ended = instances.map((instance) => instance.finally(() => (running -= 1)));

  const writes = new Map(KEYS.map((key) => [key, 0]));
  while (running > 0) {
    const key = random.pick([...writes.keys()]);
    const deletes = writes.size > 12 && random.chance(0.1);
    await random
      .pick([items, unaware])
      .update(key, (item) => (deletes ? DELETE : { ...item!, writes: item!.writes + 1 }));
    if (deletes) writes.delete(key);
    else writes.set(key, writes.get(key)! + 1);
    if (random.chance(0.25)) random.pick(aborts).abort();
  }
  await Promise.all(ended);

  const expected = Array.from(writes, ([key, count]) => ({ steps: ['a', 'b'], writes: count, name: key }));
  expect((await collect(items.scan())).map(({ value }) => value)).toEqual(expected);
  expect(await keysOf(items.index('steps').getAll('a,b'))).toEqual([...writes.keys()]);
  expect(await keysOf(items.index('name').scan())).toEqual([...writes.keys()]);
});

/** Accepts only the failures that the test causes. */
function failedOnPurpose(error: unknown): false {
  if (error instanceof KvorumError && (error.code === 'cancelled' || error.message.includes('(crash)'))) return false;
  throw error;
}
