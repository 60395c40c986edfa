/** Real servers open a stored fixture of each released format. */
import { execFile } from 'node:child_process';
import { createReadStream, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import type { Client } from '@kvorum/client';
import { describe, expect, vi } from 'vitest';
import { sampleOf } from '@kvorum/test-support/sample';
import type { Contents } from '@kvorum/test-support/fixture';
import { extract, hex, unpack } from '@kvorum/test-support/fixture';
import { Damage } from '../../../server/src/tools/salvage/damage.ts';
import { replay } from '../../../server/src/tools/salvage/replay.ts';
import { Survivor } from '../../../server/src/tools/salvage/survivor.ts';
import { it, PROGRAM, served, valuesOf } from '../process/support/stored-cluster.ts';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';

// A node on a new port spends seconds on waiting for its old address.
vi.setConfig({ maxConcurrency: 3 });

const DAY_MS = 24 * 60 * 60 * 1000;
const YEAR_MS = 365 * DAY_MS;

it.concurrent.for(sampleOf([4, 5, 6, 9], 3))(
  'opens directories of format %i, with a session token of format 1',
  async (format, { at }) => {
    const expected = unpack(`format-${format}`, at('.'));
    expect(readdirSync(at('n1/state')).join()).toContain('table-');
    expect(await served(at('.'), { after: readFileSync(at('session-token'), 'utf8') })).toEqual(expected);
    expect(readFileSync(at('n1/FORMAT'), 'utf8')).toBe('11\n');
  },
);

it.concurrent('opens directories with a history, and resumes a watch from it', { tags: 'release' }, async ({ at }) => {
  const expected = unpack('format-6-history', at('.'));
  const { cursor, entries } = JSON.parse(readFileSync(at('history.json'), 'utf8')) as {
    cursor: string;
    entries: { keyText: string; type: string; version: number }[];
  };
  const prepare = async (client: Client): Promise<void> => {
    const found = [];
    for await (const { key, type, version, time, value, previous } of client.history({ prefix: 'past/' }))
      found.push({
        keyText: Buffer.from(key).toString(),
        type,
        version,
        time,
        bytes: value?.length,
        previous: previous?.version,
      });
    expect(JSON.parse(JSON.stringify(found))).toEqual(entries);
    expect(await client.cluster.setHistory({})).toMatchObject({ keepPrevious: ['past/'] });

    const resumed = [];
    await using watch = client.watch({ prefix: 'past/', from: cursor });
    for await (const event of watch) {
      if (event.type !== 'stale' && event.type !== 'resumed')
        resumed.push('key' in event ? `${event.keyText} ${event.version}` : event.type);
      if (resumed.length === entries.length) break;
    }
    expect(resumed.sort()).toEqual(entries.map(({ keyText, version }) => `${keyText} ${version}`).sort());
  };
  expect(await served(at('.'), { prepare })).toEqual(expected);
});

const REVERTS = [
  { format: 7, finalizes: false },
  { format: 7, finalizes: true },
  { format: 8, finalizes: false },
];

it.concurrent.for(sampleOf(REVERTS, 3))(
  'continues the interrupted reverts of a fixture, and keeps its purges: %j',
  async ({ format, finalizes }, { at }) => {
    const expected = valuesOf(unpack(`format-${format}-undo`, at('.')));
    type Sent = { init: RequestInit; text: string };
    const recorded = JSON.parse(readFileSync(at('undo.json'), 'utf8')) as {
      prefix: string;
      plan: string;
      entries: { transaction: string }[];
      secret: string;
      requests: [unrelated: Sent, purged: Sent];
    }[];
    expect(recorded).toHaveLength(2);
    const prepare = async (client: Client, [address]: readonly string[]): Promise<void> => {
      const repeat = async ({ init }: Sent) => (await fetch(`http://${address}/v1/txn`, init)).text();
      await client.count();
      if (finalizes) expect(await client.cluster.finalize()).toEqual({ clusterVersion: 9, changed: true });
      for (const { secret, requests } of recorded) {
        expect(await client.history({ key: secret }).next()).toMatchObject({ done: true });
        expect(await repeat(requests[1])).toContain('idempotency-expired');
      }
      // Only a result that is stored with its keys survives this.
      await client.cluster.purgeHistory({ key: 'unrelated' });
      for (const { prefix, plan, entries, requests } of recorded) {
        expect(requests[0].text).toContain('"bad"');
        expect(await repeat(requests[0])).toBe(requests[0].text);

        const found = [];
        for await (const { keyText, version, time, transaction, ttlMs, previous } of client.history({ prefix }))
          found.push({ keyText, version, time, transaction, ttlMs, previous: previous?.text });
        expect(JSON.parse(JSON.stringify(found))).toEqual(entries);
        // One transaction of eight puts, and nine single puts.
        expect([found.length, new Set(found.map(({ transaction }) => transaction)).size]).toEqual([17, 10]);

        const { exclude, heldForMs } = await client.cluster.setHistory({});
        expect([exclude, heldForMs > 0]).toEqual([['cache/'], true]);
        expect(await client.revertPrefix(prefix, { plan })).toMatchObject({ restored: 8, excluded: [`${prefix}gap/`] });
        expect(((await client.ttl(`${prefix}0`))?.expiresInMs ?? 0) / YEAR_MS).toBeCloseTo(1);
        for (let i = 0; i < 8; i += 1) expected.set(hex(Buffer.from(prefix + i)), hex(Buffer.from('good')));
      }
      expect(await client.cluster.setHistory({})).toMatchObject({ heldForMs: 0 });
    };
    expect(valuesOf(await served(at('.'), { prepare }))).toEqual(expected);
  },
);

it.concurrent('opens directories with value files', { tags: 'release' }, async ({ at }) => {
  const expected = unpack('format-6-values', at('.'));
  expect(readdirSync(at('n1/state')).join()).toContain('values-');
  expect(await served(at('.'), { after: readFileSync(at('session-token'), 'utf8') })).toEqual(expected);
});

it.concurrent.for([
  [3, 'format-5-moved'],
  [4, 'format-6-drained'],
])(
  'opens directories with moved replicas, tombstones and a layout of format %i',
  { tags: 'release' },
  async ([, fixture], { at }) => {
    const expected = unpack(fixture, at('.'));
    // The added node runs instead of a founder, so that the groups that both hold need it for a quorum.
    rmSync(at('n3'), { recursive: true });
    renameSync(at('n4'), at('n3'));
    expect(await served(at('.'), { after: readFileSync(at('session-token'), 'utf8') })).toEqual(expected);
  },
);

it.concurrent.for(['directories', 'backup'])(
  'keeps the quota in the %s of format 8',
  { tags: 'release' },
  async (source, { at }) => {
    const expected = unpack('format-8-quotas', at('.'));
    const prepare = async (client) => {
      if (source === 'backup') await client.restore(() => createReadStream(at('backup')));
      expect(await client.cluster.quotas()).toEqual([
        { prefix: 'large-', keys: 41, keysMax: 41, bytes: 41 * 65_544 - 10, bytesMax: 2 ** 30, isEstimate: false },
      ]);
      // Each node enforces the use that its last survey found, which can be older than the counts above.
      for (const { address } of client.layout.nodes)
        await until(
          'a survey of all keys',
          WAIT_MS_MAX,
          async () => (await client.inspect(address)).raw.quotas?.[0].keys === 41,
        );
      await expect(client.put('large-new', '')).rejects.toThrow('quota exceeded');
    };
    expect(valuesOf(await served(at(source === 'backup' ? 'new' : '.'), { prepare }))).toEqual(valuesOf(expected));
  },
);

it.concurrent.for([
  ['directories', { preferred: 2 }],
  ['backup', undefined],
])(
  'has the single leader in the directories of format 10, and not in the backup: %s',
  { tags: 'release' },
  async ([source, singleLeader], { at }) => {
    const expected = unpack('format-10-single-leader', at('.'));
    const prepare = async (client: Client): Promise<void> => {
      if (source === 'backup') await client.restore(() => createReadStream(at('backup')));
      await client.cluster.progress();
      expect(client.layout?.singleLeader).toEqual(singleLeader);
    };
    expect(valuesOf(await served(at(source === 'backup' ? 'new' : '.'), { prepare }))).toEqual(valuesOf(expected));
  },
);

it.concurrent(
  'keeps the credit in directories of format 11, and counts the downtime since',
  { tags: 'release' },
  async ({ at }) => {
    const expected = unpack('format-11-downtime', at('.'));
    const prepare = async (client: Client): Promise<void> => {
      // The fixture holds ten days, and the years since count as thirty.
      expect(((await client.ttl('downtime/100'))?.expiresInMs ?? 0) / DAY_MS).toBeCloseTo(60, 1);
      expect(await client.namespace('downtime/').leases.list()).toMatchObject([{ ttlMs: DAY_MS }]);
    };
    expect(await served(at('.'), { prepare })).toEqual(expected);
    expect(readFileSync(at('n1/FORMAT'), 'utf8')).toBe('11\n');
  },
);

it.concurrent('refuses clients until the restore in directories of format 12 is finished', async ({ at }) => {
  extract('format-12-restoring', at('.'));
  const prepare = async (client: Client): Promise<void> => {
    await expect(client.count()).rejects.toThrow('restore --abandon');
    await client.restore(() => createReadStream(at('backup')));
  };
  const found = await served(at('.'), { prepare });
  expect(Object.keys(found)).toHaveLength(200);
  expect(found[hex(Buffer.from('large-7'))]?.value).toBe('07'.repeat(64 * 1024));
});

it.concurrent('keeps the lost time and the purge in directories of format 12', async ({ at }) => {
  const expected = unpack('format-12-lost-time', at('.'));
  const survivor = new Survivor(at('n1'), new Damage());
  await survivor.read();
  const lostMs = survivor.replicas.map((replica) => replay({ ...replica, tail: [] }).state.lostMs);
  await survivor.close();
  // The metadata group counts no downtime.
  expect(lostMs.map((ms) => Math.round(ms / DAY_MS))).toEqual([0, 10, 10, 10]);

  const prepare = async (client: Client): Promise<void> => {
    // The fixture holds thirty days, and the years since count as thirty more.
    expect(((await client.ttl('downtime/100'))?.expiresInMs ?? 0) / DAY_MS).toBeCloseTo(40, 1);
    expect(await client.history({ key: 'purged' }).next()).toMatchObject({ done: true });
  };
  expect(await served(at('.'), { prepare })).toEqual(expected);
});

it.concurrent.for(['directories', 'salvage', 'backup'])(
  'finds the unsettled records in the %s of format 11',
  { tags: 'release' },
  async (source, { at, cwd }) => {
    extract('format-11-indexes', source === 'directories' ? at('.') : cwd);
    const file = path.join(cwd, source);
    if (source === 'salvage')
      await promisify(execFile)(process.execPath, [PROGRAM, 'server', 'salvage', 'n1', 'n2', 'n3', '--output', file], {
        cwd,
      });
    const indexes = { email: { unique: true, key: (user) => user.email }, team: { key: (user) => user.team } };
    const prepare = async (client: Client): Promise<void> => {
      if (source !== 'directories') await client.restore(() => createReadStream(file), { onKind: () => undefined });
      for (const name of ['flushed', 'logged']) {
        const users = client.bucket(name, { indexes });
        expect((await users.index('team').getAll('red')).map(({ key }) => key)).toEqual(['new', 'user0']);
        expect(await users.index('email').get('user1')).toMatchObject({ key: 'user1' });
        if (source !== 'directories') continue;
        // The sweep deletes the stored orphans. The stored entry list takes along the entries of one more record.
        await client.delete(`${name}/user5`);
        // Two markers, and two entries of each of six records.
        const isSwept = async () => (await client.count({ prefix: `${name}#index#` })) === 2 + 2 * 6;
        await until('end of the sweep', WAIT_MS_MAX, isSwept);
      }
    };
    await served(at('.'), { prepare });
  },
);

it.concurrent('restores a backup of format 1', { tags: 'release' }, async ({ at }) => {
  const expected = unpack('format-4', at('.'));
  const found = await served(at('new'), { prepare: (client) => client.restore(() => createReadStream(at('backup'))) });
  expect(valuesOf(found)).toEqual(valuesOf(expected));
});

describe.concurrent('the fixture with TTLs, leases and locks', () => {
  const withoutLeased = (contents: Contents): Contents =>
    Object.fromEntries(Object.entries(contents).filter(([key]) => !Buffer.from(key, 'hex').includes('/leased/')));

  async function expectTtls(client: Client, name: string): Promise<void> {
    expect(((await client.ttl(`${name}/ttl`))?.expiresInMs ?? 0) / YEAR_MS).toBeCloseTo(1);
    expect(await client.ttl(`${name}/cleared`)).toMatchObject({ expiresInMs: undefined });
  }

  it.for([7, 5])(
    'opens in format %i, and its leases and locks go on working',
    { tags: 'release' },
    async (format, { at }) => {
      const expected = unpack(`format-${format}-coordination`, at('.'));
      const recorded = JSON.parse(readFileSync(at('coordination.json'), 'utf8')) as {
        name: string;
        lease: string;
        token: number;
        claim: string;
      }[];
      expect(recorded).toHaveLength(2);
      const prepare = async (client: Client): Promise<void> => {
        for (const { name, lease, token, claim } of recorded) {
          await expectTtls(client, name);
          expect(await client.leases.get(lease)).toMatchObject({ keyCount: 12 });
          await client.leases.revoke(lease);
          expect(await client.mutex(name).state()).toMatchObject({ holders: [{ token, text: 'first' }], waiting: 1 });
          await client.leases.revoke(claim);
          expect(await client.election(name).leader()).toMatchObject({ text: 'second' });
        }
      };
      expect(await served(at('.'), { prepare })).toEqual(withoutLeased(expected));
    },
  );

  it('has a backup of format 2, which restores', { tags: 'release' }, async ({ at }) => {
    const expected = unpack('format-5-coordination', at('.'));
    const prepare = async (client: Client): Promise<void> => {
      await client.restore(() => createReadStream(at('backup')), { restartTtls: true });
      await expectTtls(client, 'flushed');
    };
    expect(valuesOf(await served(at('new'), { prepare }))).toEqual(valuesOf(withoutLeased(expected)));
  });
});

it.concurrent('repeats the responses that the fixture holds for idempotency keys', async ({ at }) => {
  const expected = unpack('format-5-idempotency', at('.'));
  const requests = JSON.parse(readFileSync(at('requests.json'), 'utf8')) as {
    path: string;
    init: RequestInit;
    status: number;
    text: string;
  }[];
  expect(requests).toHaveLength(14);
  const prepare = async (client: Client, [address]: readonly string[]): Promise<void> => {
    await client.count();
    for (const { path: target, init, status, text } of requests) {
      const response = await fetch(`http://${address}${target}`, init);
      expect([response.status, await response.text()]).toEqual([status, text]);
    }
  };
  expect(await served(at('.'), { prepare })).toEqual(expected);
});

it.concurrent('finishes the transactions that the fixture has left open', async ({ at, expect }) => {
  const expected = unpack('format-6-intents', at('.'));
  for (const node of ['n1', 'n2', 'n3']) {
    const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, 'server', 'inspect', '--json', at(node)]);
    expect(JSON.parse(stdout)).toMatchObject({ format: 6, damage: [] });
  }
  const prepare = async (client: Client): Promise<void> => {
    const unfinished = async () => {
      const { nodes } = await client.ready();
      const statuses = await Promise.all(nodes.map(({ address }) => client.inspect(address)));
      return statuses.flatMap(({ groups }) => groups).filter((group) => group.intents ?? group.commitRecords);
    };
    // It waits for every intent.
    await client.count();
    await expect.poll(unfinished, { timeout: 30_000 }).toEqual([]);
    expect(await client.verify()).toMatchObject({ keys: 6, differing: 0 });
    // The watermark holds up no new transaction.
    const keys = Object.keys(expected).map((key) => Buffer.from(key, 'hex'));
    expect(await keys.reduce((atomic, key) => atomic.get(key), client.atomic()).commit()).toMatchObject({
      applied: true,
    });
  };
  expect(await served(at('.'), { prepare })).toEqual(expected);
});

it.concurrent("resolves a fixture's open transaction parts, and a watch groups its committed ones", async ({ at }) => {
  const expected = unpack('format-8-parts', at('.'));
  const prepare = async (client: Client): Promise<void> => {
    await client.count();
    const hasMore = new Map<string, boolean>();
    for await (const event of client.watch({ prefix: 'finished', from: readFileSync(at('watch-cursor'), 'utf8') }))
      if (event.type === 'put' && hasMore.set(event.keyText, event.hasMore).size === 3) break;
    // The first two keys are two parts in one partition.
    expect([...hasMore.keys()].sort().map((key) => hasMore.get(key))).toEqual([true, false, false]);
  };
  expect(valuesOf(await served(at('.'), { prepare }))).toEqual(valuesOf(expected));
});
