/** A namespace among neighbours behaves like a plain client of an empty cluster. */
import { completeOr, sampleOf, seedsUpTo } from '@kvorum/test-support/sample';
import { startTestCluster } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { collect } from '../shared-cluster.ts';
import { transcriptOf } from './random-program.ts';

const STEPS = 120;
/** The prefixes of nested namespaces. */
const PATHS = [['shop/'], ['sh', 'op/'], ['shop'], ['{shop}/'], ['läden/', '\u{10ffff}']];

it.each(sampleOf(seedsUpTo(completeOr(20, 5)), 20))(
  'gives the results of a plain client, and spares its neighbours (seed %d)',
  async (seed) => {
    await using empty = await startTestCluster({ nodes: 1, partitions: 3 });
    await using shared = await startTestCluster({ nodes: 1, partitions: 3 });
    const { client } = shared;
    const path = PATHS[seed % PATHS.length];
    const prefix = path.join('');
    const isOutside = (name: string): boolean => name === prefix || !name.startsWith(prefix);
    const neighbours = [...new Set([prefix, 'shop', 'shop.', 'shop/', 'shop0', 'shoq', 'a', 'users/a'])].filter(
      isOutside,
    );
    for (const name of neighbours) {
      await client.put(name, '7');
      await client.mutex(name).acquire();
    }
    const outside = async () =>
      (await collect(client.history({ prefix: '' }))).map(({ keyText }) => keyText).filter(isOutside);

    const view = path.reduce((parent, part) => parent.namespace(part, { allowOverlap: true }), client);
    expect(await transcriptOf(view, seed, STEPS)).toEqual(await transcriptOf(empty.client, seed, STEPS));
    expect((await outside()).sort()).toEqual(neighbours.sort());
  },
);
