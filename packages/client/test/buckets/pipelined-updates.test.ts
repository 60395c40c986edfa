/** Updates of one key that run before the earlier ones have committed. */
import type { Layout } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { TracedCore } from '../../src/calls/boundary/tracing.ts';
import { DELETE } from '../../src/index.ts';
import type { Verdict } from '../../src/keys/writes/commit.ts';
import { UpdateChain } from '../../src/records/transactions/update-chain.ts';
import { collect, refusal } from '../shared-cluster.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
afterAll(() => cluster.close());
const { client } = cluster;
const rival = await cluster.connect();
const counts = client.bucket<number>('counts');
const increment = (count = 0): number => count + 1;
const upTo = (last: number): number[] => Array.from({ length: last }, (_, index) => index + 1);

it('reads once, commits many updates in one request, and gives each its own entry in the history', async () => {
  const change = vi.fn(increment);
  const submit = vi.spyOn(TracedCore.prototype, 'submit');
  onTestFinished(() => void vi.restoreAllMocks());
  const revisions: number[] = [];
  const onServed = ({ revision }: { revision: number }) => void revisions.push(revision);
  expect(await Promise.all(upTo(100).map(() => counts.update('many', change, { onServed })))).toEqual(upTo(100));
  const gets = submit.mock.calls.filter(([{ type }]) => type === 'get');
  expect([change.mock.calls.length, gets.length]).toEqual([100, 1]);
  // The commands of a request are served at one revision. A pause of the process may divide a request.
  expect(new Set(revisions).size).toBeLessThan(50);
  const changes = await collect(counts.history({ key: 'many' }));
  expect(changes.map(({ value }) => value).toReversed()).toEqual(upTo(100));
});

it.each([0, 1, 5])('keeps the order if a rival writes the value that update %i is about to write', async (raced) => {
  const key = `raced-${raced}`;
  const updates: Promise<number>[] = [];
  let rivalry: Promise<unknown> | undefined;
  const race = async (count = 0): Promise<number> => {
    await updates[raced - 1];
    await (rivalry ??= rival.put(`counts/${key}`, `${count + 1}`));
    return count + 1;
  };
  for (const place of upTo(12)) updates.push(counts.update(key, place - 1 === raced ? race : increment));
  expect(await Promise.all(updates)).toEqual(upTo(13).filter((count) => count !== raced + 1));
});

it('reports an exception only for a value that was committed', async () => {
  const refuse = vi.fn((count?: number): number => {
    throw new Error(`saw ${count}`);
  });
  let rivalry: Promise<unknown> | undefined;
  const losing = async (count = 0) => (await (rivalry ??= rival.put('counts/lost', '10')), count + 1);
  const lost = await Promise.allSettled([losing, refuse, increment].map((change) => counts.update('lost', change)));
  expect(lost).toMatchObject([{ value: 11 }, { reason: { message: 'saw 11' } }, { value: 12 }]);
  refuse.mockClear();
  const kept = await Promise.allSettled([increment, refuse, increment].map((change) => counts.update('kept', change)));
  expect(kept).toMatchObject([{ value: 1 }, { reason: { message: 'saw 1' } }, { value: 2 }]);
  expect(refuse).toHaveBeenCalledOnce();
});

it('follows a deletion, and survives a cancellation and differing timeouts', async () => {
  const abort = new AbortController();
  const cancelling = (count = 0): number => (abort.abort(), count + 100);
  const outcomes = await Promise.allSettled([
    counts.update('mixed', increment),
    counts.update('mixed', () => DELETE),
    counts.update('mixed', increment),
    counts.update('mixed', cancelling, { signal: abort.signal }),
    // Calls whose deadlines differ travel in different requests.
    ...upTo(20).map((place) => counts.update('mixed', increment, { timeoutMs: 60_000 * place })),
  ]);
  const later = upTo(20).map((place) => ({ value: place + 1 }));
  expect(outcomes).toMatchObject([
    { value: 1 },
    { value: undefined },
    { value: 1 },
    { reason: refusal('cancelled') },
    ...later,
  ]);
});

it('sends no chain check below cluster version 9', async () => {
  await using older = await cluster.connect();
  const submit = vi.spyOn(TracedCore.prototype, 'submit');
  onTestFinished(() => void vi.restoreAllMocks());
  await older.get('absent');
  const core = submit.mock.contexts.at(-1) as TracedCore;
  vi.spyOn(core, 'layout', 'get').mockReturnValue({ ...(core.layout as Layout), clusterVersion: 8 });
  const bucket = older.bucket<number>('counts');
  expect(await Promise.all(upTo(20).map(() => bucket.update('older', increment)))).toEqual(upTo(20));
  const checks = submit.mock.calls.flatMap(([operation]) => ('checks' in operation ? operation.checks : []));
  expect(checks.map(({ type }) => type)).toEqual(upTo(20).map(() => 'version'));
});

it('reads a key that the previous link does not know only after that link has ended', async () => {
  const chain = new UpdateChain({ layout: undefined }, () => undefined);
  const owner = { wait: <Value>(promise: Promise<Value>) => promise };
  const [key, get] = [Uint8Array.of(1), vi.fn()];
  let answer = (_verdict: Verdict): void => undefined;
  const verdict = new Promise<Verdict>((resolve) => (answer = resolve));
  void chain.lead(owner).commit({ type: 'atomic', key, checks: [], operations: [] }, [], () => verdict);
  const reading = chain.follow(owner).read?.(key, get);
  expect(get).not.toHaveBeenCalled();
  answer({ type: 'committed', version: 1, results: [] });
  await reading;
  expect(get).toHaveBeenCalledOnce();
});

describe.each(['{one}', 'spread'])('the indexed bucket %s', (name) => {
  interface Player {
    readonly handle: string;
    readonly score: number;
  }
  const indexes = {
    handle: { unique: true, key: ({ handle }: Player) => handle },
    score: { key: ({ score }: Player) => score },
  } as const;
  const players = client.bucket(name, { indexes });
  const scoring = (player?: Player): Player => ({ handle: 'ann', ...player, score: (player?.score ?? 0) + 1 });

  it('fails only the update that takes a used value, and keeps its entries', async () => {
    await players.put('bob', { handle: 'bob', score: 0 });
    const renaming = (handle: string) => (player?: Player) => ({ ...scoring(player), handle });
    const changes = [
      scoring,
      scoring,
      renaming('bob'),
      scoring,
      renaming('x'),
      renaming('y'),
      renaming('ann'),
      scoring,
    ];
    const outcomes = await Promise.allSettled(changes.map((change) => players.update('ann', change)));
    const scores = outcomes.map((each) =>
      each.status === 'fulfilled' ? each.value.score : (each.reason as { code: string }).code,
    );
    expect(scores).toEqual([1, 2, 'unique-violation', 3, 4, 5, 6, 7]);
    expect(await players.index('handle').get('ann')).toMatchObject({ value: { score: 7 } });
    expect([await players.index('handle').count(), await players.index('score').count()]).toEqual([2, 2]);
  });

  it('gives new entries the TTL that an uncommitted update has left', async () => {
    await players.put('cy', { handle: 'cy', score: 1000 }, { ttlMs: 60_000 });
    await Promise.all([{}, {}, { keepTtl: false }, {}].map((options) => players.update('cy', scoring, options)));
    const keys = await collect(client.scan({ prefix: `${name}#index#` }));
    const entries = keys.filter(({ text }) => text === 'cy');
    const ttls = await Promise.all(entries.map(({ key }) => client.ttl(key)));
    expect(ttls.map((ttl) => ttl?.expiresInMs)).toEqual([undefined, undefined]);
  });
});
