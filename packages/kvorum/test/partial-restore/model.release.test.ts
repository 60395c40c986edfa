/** Random data, damage and flags. The model is a map from each key to what the Redis port shows of it. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { objectsOf } from '@kvorum/test-support/cli/cluster-session';
import { completeOr, seedsUpTo } from '@kvorum/test-support/sample';
import { items, startRig } from './rig.ts';

const DATABASES = ['0', '11'];
const NAMES = ['a', 'a/', 'a/1', 'a/2', 'a/3', 'a/4', 'a0', 'b/1'];
const LARGE = items(100);
const READS = [
  ['get'],
  ['lrange', '0', '-1'],
  ['hgetall'],
  ['smembers'],
  ['zrange', '0', '-1', 'withscores'],
  ['xrange', '-', '+'],
];
const EDITS = [
  ['set', ''],
  ['set', 'text'],
  ['rpush', 'one'],
  ['rpush', ...LARGE],
  ['hset', ...LARGE],
  ['hset', 'field', 'value'],
  ['sadd', ...LARGE],
  ['zadd', ...LARGE.flatMap((member, at) => [String(at % 7), member])],
  ['xadd', '1-*', ...LARGE],
  ['expire', '10000'],
  ['persist'],
  ['del'],
  ['del'],
  ['rename', 'a/1'],
  ['rename', 'b/1'],
];

const edit = fc.tuple(fc.constantFrom(...DATABASES), fc.constantFrom(...NAMES), fc.constantFrom(...EDITS));
const edits = fc.array(edit, { minLength: 25, maxLength: 25 });
const round = fc.record({
  damage: edits,
  database: fc.constantFrom(...DATABASES),
  prefix: fc.constantFrom('a', 'a/'),
});

const seeds = seedsUpTo(completeOr(12, 3));

test.each(seeds)('a restore and its rerun match the model with seed %i', async (seed) => {
  const { redis, backUp, restore } = await startRig(1 + (seed % 3));
  const apply = (list: [string, string, string[]][]) =>
    redis.pipeline(
      list.flatMap(([database, name, [verb, ...rest]]) => [
        ['select', database],
        [verb!, name, ...rest],
      ]),
    );
  async function observe(): Promise<Map<string, string>> {
    const state = new Map<string, string>();
    for (const database of DATABASES)
      for (const name of NAMES) {
        const reads = READS.map(([verb, ...rest]) => [verb!, name, ...rest]);
        const [, ttl, ...replies] = await redis.pipeline([['select', database], ['ttl', name], ...reads]);
        if (!ttl!.startsWith(':-2')) state.set(`${database} ${name}`, `${ttl!.startsWith(':-1')} ${replies.join()}`);
      }
    return state;
  }
  await apply(fc.sample(edit, { seed, numRuns: 40, unbiased: true }));
  const saved = await observe();
  const file = await backUp();

  const modes = ['', ' --overwrite', ' --delete', ' --overwrite --delete'];
  const rounds = fc.sample(round, { seed: -seed, numRuns: modes.length, unbiased: true });
  for (const [at, { damage, database, prefix }] of rounds.entries()) {
    const flags = `--json --database ${database} --prefix ${prefix}${modes[at]}`;
    await apply(damage);
    const model = await observe();
    const counts = { created: 0, overwritten: 0, deleted: 0, skipped: 0 };
    for (const name of NAMES.filter((each) => each.startsWith(prefix))) {
      const key = `${database} ${name}`;
      const value = saved.get(key);
      if (value === undefined) {
        if (flags.includes('--delete') && model.delete(key)) counts.deleted += 1;
      } else if (!model.has(key) || (flags.includes('--overwrite') && model.get(key) !== value)) {
        counts[model.has(key) ? 'overwritten' : 'created'] += 1;
        model.set(key, value);
      }
    }
    const summaryOf = async (words: string) => objectsOf((await restore(file, words)).out).at(-1);
    expect(await summaryOf(`${flags} --dry-run`)).toMatchObject({ preview: true, ...counts });
    expect(await summaryOf(flags)).toMatchObject({ preview: false, ...counts });
    expect(await observe()).toEqual(model);
    expect(await summaryOf(flags)).toMatchObject({ created: 0, overwritten: 0, deleted: 0, skipped: 0 });
  }
});
