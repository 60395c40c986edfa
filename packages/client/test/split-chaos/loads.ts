/**
 * The programs of the split scenario. No two of them write the same keys, so each knows the exact result of its calls.
 * A load prepares its keys, and returns a step that the scenario repeats.
 */
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { bytesToMapKey } from '@kvorum/common';
import { expect } from 'vitest';
import type { RandomStream } from '../../../../simulations/src/world/random-stream.ts';
import { checkBackup } from '../../src/internal.ts';
import { answerOf, drawLookUp } from '../indexes/chaos/look-ups.ts';
import type { Program } from '../indexes/chaos/programs.ts';
import type { User } from '../indexes/chaos/users.ts';
import { KEYS, VALUES, valuesOf } from '../indexes/chaos/users.ts';

export type Load = (program: Program, random: RandomStream) => Promise<() => Promise<void>>;

/** A scan of this many keys has more pages than the client reads ahead. */
const SCANNED_KEYS = 2400;
const PAUSES_PER_LISTING = 4;

function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, place) => prefix + String(place).padStart(4, '0'));
}

async function fill({ client }: Program, keys: readonly string[]): Promise<void> {
  await Promise.all(keys.map((key) => client.put(key, 'v')));
}

/** Reads about `count` items with pauses, in which a split can commit and the client can learn of it. */
async function collectSlowly<Item>(
  { client }: Pick<Program, 'client'>,
  items: AsyncIterable<Item>,
  count: number,
  random: RandomStream,
): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) {
    all.push(item);
    if (!random.chance(PAUSES_PER_LISTING / count)) continue;
    await sleep(random.int(0, 600));
    if (random.chance(0.7)) await client.get('absent');
  }
  return all;
}

const scans: Load = async (program, random) => {
  const keys = numbered('scanned/', SCANNED_KEYS);
  await fill(program, keys);
  return async () => {
    const options = { prefix: 'scanned/', reverse: random.chance(0.3), snapshot: random.chance(0.3) };
    const found = await collectSlowly(program, program.client.keys(options), keys.length, random);
    expect(found.map(({ keyText }) => keyText)).toEqual(options.reverse ? keys.toReversed() : keys);
  };
};

const counts: Load = async (program, random) => {
  const keys = numbered('counted/', 40);
  await fill(program, keys);
  return async () => {
    expect(await program.client.count({ prefix: 'counted/', snapshot: random.chance(0.3) })).toBe(keys.length);
  };
};

const histories: Load = async (program, random) => {
  const written: string[] = [];
  return async () => {
    const keys = numbered(`changed/${written.length}/`, 3);
    await fill(program, keys);
    written.push(...keys);
    const changes = await collectSlowly(
      program,
      program.client.history({ prefix: 'changed/' }),
      2 * written.length,
      random,
    );
    expect(changes.map(({ keyText }) => keyText).sort()).toEqual(written.toSorted());
  };
};

const deletes: Load = async (program, random) => async () => {
  const keys = numbered('deleted/', random.int(1, 24));
  await fill(program, keys);
  expect(await program.client.deletePrefix('deleted/')).toEqual({ deleted: keys.length });
  expect(await program.client.count({ prefix: 'deleted/' })).toBe(0);
};

const backups: Load = async (program, random) => {
  const keys = numbered('saved/', 40);
  await fill(program, keys);
  return async () => {
    const backup = program.client.backup({ onWait: () => undefined });
    const chunks = await collectSlowly(program, backup, 3 * PAUSES_PER_LISTING, random);
    let saved: string[] = [];
    const { kind } = await checkBackup(Readable.from(chunks), {
      // A backup that starts again abandons its earlier entries.
      onInstant: () => (saved = []),
      onEntries: (entries) => saved.push(...entries.map(({ key }) => bytesToMapKey(key))),
    });
    expect([kind, saved.filter((key) => key.startsWith('saved/')).sort()]).toEqual(['snapshot', keys]);
  };
};

const lookUps: Load = async (program, random) => {
  const records = new Map<string, User>();
  const put = async (key: string): Promise<void> => {
    const isFree = (email: string): boolean => [...records.values()].every((user) => user.email !== email);
    const email = random.pick([null, ...VALUES.email.filter(isFree)]);
    const user = {
      email,
      team: random.pick(VALUES.team),
      tags: VALUES.tags.filter(() => random.chance(0.5)),
      stamp: 0,
    };
    await program.users.put(key, user);
    records.set(key, user);
  };
  for (const key of KEYS) await put(key);
  return async () => {
    const key = random.pick(KEYS);
    if (random.chance(0.8)) await put(key);
    else if (records.delete(key)) await program.users.delete(key);

    const drawn = drawLookUp(random);
    const lookUp = { ...drawn, options: drawn.options && { ...drawn.options, limit: undefined } };
    const isWanted = (value: string): boolean => value === (lookUp.value ?? value);
    const expected = [...records].filter(([, user]) => valuesOf(lookUp.index, user).some(isWanted));
    const answer = await answerOf(program, lookUp);
    const what = JSON.stringify(lookUp);
    if (typeof answer === 'number') expect(answer, what).toBe(expected.length);
    else expect(answer.map((found) => [found.key, found.value]).sort(), what).toEqual(expected.sort());
  };
};

/** Bursts of updates raise a counter, beside a rival whose values equal those that the updates are about to write. */
const updates: Load = async ({ client }, random) => {
  const indexes = {
    name: { unique: true, key: () => 'hot' },
    tens: { key: (n: number) => Math.floor(n / 10) },
  } as const;
  const indexed = client.bucket('indexed', { indexes });
  const buckets = [client.bucket<number>('plain'), indexed];
  for (const bucket of buckets) await bucket.put('n', 0);
  const refusal = new Error('refused');
  return async () => {
    const bucket = random.pick(buckets);
    const key = `${bucket.name}/n`;
    const before = Number((await client.get(key))?.text);
    const burst = Array.from({ length: random.int(2, 24) }, () => {
      const isRefused = random.chance(0.1);
      const change = (n: number | undefined): number => {
        if (isRefused) throw refusal;
        return (n as number) + 1;
      };
      return bucket.update('n', change).catch((error: unknown) => void expect(error).toBe(refusal));
    });
    const ofRival: number[] = [];
    for (let left = random.int(0, 6); left > 0; left -= 1) {
      const expected = before + random.int(0, 4);
      await sleep(random.int(0, 2));
      if ((await client.cas(key, { expected: `${expected}` }, `${expected + 1}`)).applied) ofRival.push(expected + 1);
    }
    const results = (await Promise.all(burst)).filter((n) => n !== undefined);
    const written = Array.from([...results, ...ofRival], (_, place) => before + place + 1);
    expect(results).toEqual(written.filter((n) => !ofRival.includes(n)));
    const changes = await collectSlowly({ client }, client.history({ key, limit: written.length + 1 }), 1000, random);
    expect(changes.map(({ text }) => Number(text)).toReversed()).toEqual([before, ...written]);
    const tens = Math.floor((before + written.length) / 10);
    if (bucket === indexed)
      expect([await indexed.index('tens').count(), (await indexed.index('tens').getAll(tens)).length]).toEqual([1, 1]);
  };
};

export const loads: readonly Load[] = [scans, counts, histories, deletes, backups, lookUps, updates];
