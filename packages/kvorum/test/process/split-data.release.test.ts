/** Real servers and the offline tools open directories with a finished split, and with the shadows of a second one. */
import { createReadStream, readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import type { Client } from '@kvorum/client';
import { expect } from 'vitest';
import { unpack } from '@kvorum/test-support/fixture';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import { it, served, valuesOf } from './support/stored-cluster.ts';

const FIXTURE = 'format-11-split';
const YEAR_MS = 365 * 24 * 60 * 60 * 1000;
const STAGES = ['unsplit', 'split', 'prepared'];

const offline = (...args: string[]): Promise<string> => outputOf(Release.current.kvorum('server', ...args));

async function expectIndexAndTtls(client: Client): Promise<void> {
  const users = client.bucket('users', { indexes: { team: { key: (user) => user.team } } });
  for (const stage of STAGES) {
    expect(await users.index('team').getAll(stage)).toHaveLength(6);
    expect((await client.ttl(`${stage}/ttl`))?.expiresInMs).toBeLessThanOrEqual(YEAR_MS);
  }
}

it.concurrent('completes the second split from the stored shadows, and has every kind of state', async ({ at }) => {
  const expected = unpack(FIXTURE, at('.'));
  const { coordination, entries } = JSON.parse(readFileSync(at('split.json'), 'utf8'));
  expect(await offline('inspect', at('n1'))).toMatch(/SHADOWS OF GROUP.*\n(\d +12 +\d+ +ready *\n){6}/);

  const prepare = async (client: Client): Promise<void> => {
    await until('end of the split', WAIT_MS_MAX, async () => !(await client.cluster.progress()).inProgress);
    expect([client.layout?.formerCounts, client.layout?.groups.length]).toEqual([[3, 6], 13]);
    await expectIndexAndTtls(client);
    for (const { name, lease, token } of coordination) {
      expect(await client.leases.get(lease)).toMatchObject({ keyCount: 12 });
      expect(await client.mutex(name).state()).toMatchObject({ holders: [{ token }], waiting: 1 });
    }
    const changes = await Readable.from(client.history({ prefix: 'past/' })).toArray();
    const found = changes.map(({ keyText, type, version, previous }) => ({
      keyText,
      type,
      version,
      previous: previous?.text,
    }));
    // The order of one transaction's changes depends on their groups.
    const byKey = (a, b): number => a.keyText.localeCompare(b.keyText);
    expect(found.sort(byKey)).toEqual(entries.sort(byKey));
    expect(await client.verify()).toMatchObject({ differing: 0 });
  };
  expect(await served(at('.'), { prepare })).toMatchObject(expected);
  expect(await offline('inspect', at('n1'))).not.toContain('SHADOWS');
});

it.concurrent('salvages the directories', { tags: 'release' }, async ({ at }) => {
  const expected = valuesOf(unpack(FIXTURE, at('.')));
  await offline('salvage', at('n1'), at('n2'), '--output', at('salvaged'));
  const prepare = async (client: Client): Promise<void> => {
    await client.restore(() => createReadStream(at('salvaged')), { onKind: () => undefined });
    await expectIndexAndTtls(client);
  };
  // A backup leaves out the leased keys.
  const kept = [...expected].filter(([key]) => !Buffer.from(key, 'hex').includes('/leased/'));
  expect([...valuesOf(await served(at('new'), { prepare }))]).toEqual(expect.arrayContaining(kept));
});
