/** Walks over one partition take no more round trips than those over twelve. All run in virtual time. */
import type { Client } from '@kvorum/client';
import { BackupRig } from '@kvorum/test-support/core/backup-rig';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Proposals } from '../../server/src/core/replication/proposals.ts';
import { NodeLink } from '../src/core/links/node-link.ts';

/** About 30 pages with values, and 7 without. */
const KEYS = Array.from({ length: 6500 }, (_, place) => `key/${String(place).padStart(4, '0')}`);
const VALUE = 'v'.repeat(300);
const prefix = 'key/';

async function filledRig(partitions = 1, keys = KEYS): Promise<BackupRig> {
  const rig = new BackupRig(partitions);
  await rig.wait(Promise.all(keys.map((key) => rig.client.put(key, VALUE))));
  return rig;
}

/** Runs the work, and returns its result, the queries that it has sent, and its requests with commands. */
async function observe<Result>(rig: BackupRig, work: (client: Client) => Promise<Result>) {
  const spy = vi.spyOn(NodeLink.prototype, 'request');
  onTestFinished(() => spy.mockRestore());
  const result = await rig.wait(work(rig.client));
  const requests = spy.mock.calls.flatMap(([body]) => (body.type === 'group' ? body.request : []));
  spy.mockRestore();
  const queries = requests.flatMap((request) => ('query' in request ? request.query : []));
  return { result, queries, writes: requests.filter(({ type }) => type === 'execute') };
}

async function keysOf(entries: AsyncIterable<{ keyText: string }>): Promise<string[]> {
  const keys: string[] = [];
  for await (const { keyText } of entries) keys.push(keyText);
  return keys;
}

async function stateOf(client: Client): Promise<string[]> {
  const keys: string[] = [];
  for await (const event of await client.watch({ prefix, start: 'state' })) {
    if (event.type === 'synced') break;
    if (event.type === 'put') keys.push(event.keyText);
  }
  return keys;
}

it('reads one partition in runs of pages', async () => {
  const rig = await filledRig();
  const walks: Record<string, [walk: (client: Client) => Promise<unknown>, expected: unknown]> = {
    count: [(client) => client.count({ prefix }), KEYS.length],
    scan: [(client) => keysOf(client.scan({ prefix })), KEYS],
    reverse: [(client) => keysOf(client.keys({ prefix, reverse: true })), KEYS.toReversed()],
    eventual: [(client) => keysOf(client.keys({ prefix, level: 'eventual' })), KEYS],
    snapshot: [(client) => keysOf(client.scan({ prefix, snapshot: true })), KEYS],
    listing: [(client) => keysOf(client.scan({ prefix, limit: 1000 })), KEYS.slice(0, 1000)],
    state: [stateOf, KEYS],
    history: [(client) => keysOf(client.history({ prefix })), KEYS.toReversed()],
  };
  const roundTrips: Record<string, number> = {};
  for (const [name, [walk, expected]] of Object.entries(walks)) {
    const { result, queries } = await observe(rig, walk);
    expect(result, name).toEqual(expected);
    roundTrips[name] = queries.length;
  }
  expect(roundTrips).toEqual({
    count: 1,
    scan: 4,
    reverse: 2,
    eventual: 2,
    snapshot: 4,
    listing: 1,
    state: 3,
    history: 3,
  });

  const du = await observe(rig, (client) => client.du({ prefix }));
  expect(du.result).toMatchObject({ keys: KEYS.length, isEstimate: false });
  expect(du.queries.filter(({ key }) => Buffer.from(key).toString().startsWith(prefix))).toHaveLength(2);

  const backup = await observe(rig, () => rig.backUp());
  expect(backup.result).toMatchObject({ kind: 'snapshot', keys: KEYS.length });
  expect(backup.queries.filter((query) => query.type === 'scan' && query.detail === 'values').length).toBeLessThan(8);
});

it('deletes several batches of one partition at once, each in a log entry of its own', async () => {
  const rig = await filledRig();
  const propose = vi.spyOn(Proposals.prototype, 'propose');
  onTestFinished(() => propose.mockRestore());
  const reports: number[] = [];
  const onProgress = () => void reports.push(rig.nowMs);
  rig.delayMs = (from, to) => (from === 0 || to === 0 ? 200 : 0);
  const { result, queries, writes } = await observe(rig, (client) => client.deletePrefix(prefix, { onProgress }));
  expect([result.deleted, queries.length, writes.length]).toEqual([KEYS.length, 1, 7]);
  // Six batches share the first round trip.
  expect(reports.filter((atMs) => atMs < reports[0] + 200)).toHaveLength(6);
  expect(propose.mock.results.flatMap(({ value }) => value).length).toBeGreaterThanOrEqual(7);
});

it('continues the runs of a scan and of a prefix delete in the heirs of a split', async () => {
  const rig = await filledRig();
  const seen: string[] = [];
  const scan = async (): Promise<void> => {
    for await (const { keyText } of rig.client.scan({ prefix })) if (seen.push(keyText) === 150) rig.split(2);
  };
  await rig.wait(scan());
  expect(seen).toEqual(KEYS);

  const onProgress = vi.fn().mockImplementationOnce(() => rig.split(4));
  expect(await rig.wait(rig.client.deletePrefix(prefix, { onProgress }))).toEqual({ deleted: KEYS.length });
  expect(await rig.wait(rig.client.count({ prefix }))).toBe(0);
});

it('asks for no runs with twelve partitions', async () => {
  const rig = await filledRig(12, KEYS.slice(0, 20));
  const { queries } = await observe(rig, async (client) => [await client.count(), await stateOf(client)]);
  expect(queries.filter((query) => 'run' in query && query.run !== undefined)).toEqual([]);
});
