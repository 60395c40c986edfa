/** What `console.log` prints for entries, and that copies and comparisons see plain data. */
import { deepStrictEqual } from 'node:assert';
import { inspect } from 'node:util';
import { expect, it } from 'vitest';
import { text } from '../src/index.ts';
import { collect, sharedCluster } from './shared-cluster.ts';

const { client } = await sharedCluster();

const values = {
  short: Buffer.from('apple'),
  long: Buffer.from('apple'.repeat(100_000)),
  binary: Buffer.concat([Buffer.from('apple\x1b[2J'), Buffer.alloc(100_000, 0xff)]),
};

it.each(Object.entries(values))('shows the text and version of a %s value, in bounded space', async (key, value) => {
  await using watch = client.watch({ key });
  await watch.ready;
  const { version } = await client.put(key, value);
  await using mirror = await client.mirror(key);
  let event = (await watch.next()).value;
  while (event?.type !== 'put') event = (await watch.next()).value;
  const entries = [
    await client.get(key),
    await collect(client.scan({ prefix: key })),
    await collect(client.history({ key })),
    await client.cas(key, { expectedVersion: 0 }, ''),
    await client.transaction((tx) => tx.get(key)),
    mirror.get(key),
    event,
  ];
  for (const shown of entries.map((entry) => inspect(entry))) {
    expect(shown).toMatch(/text: ["'`]apple/);
    expect(shown).toContain(`version: ${version}`);
    expect(shown).not.toContain('\x1b');
    expect(shown).not.toMatch(/ext: \[Getter/);
    expect(shown.length).toBeLessThan(3000);
  }
});

it.each([5, 500])('keeps an entry of %i bytes plain for JSON, copies and comparisons', async (length) => {
  const value = 'x'.repeat(length);
  const { version } = await client.put('plain', value);
  const found = await client.get('plain');
  const plain = { value: new TextEncoder().encode(value), version, served: found?.served, text: value };
  for (const copy of [found, { ...found }, structuredClone(found)]) deepStrictEqual(copy, plain);
  expect(found).toStrictEqual(plain);
  expect(JSON.stringify(found)).toBe(JSON.stringify(plain));
});

it("shows a bucket's entry", async () => {
  const notes = client.bucket('notes', { codec: text() });
  const { version } = await notes.put('k', 'apple');
  expect(inspect(await notes.get('k'))).toContain(`value: 'apple',\n  version: ${version}`);
});
