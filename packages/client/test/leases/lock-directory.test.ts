/**
 * Listing and breaking locks: through the public interface, and against nodes on a manual clock for faults and rights.
 */
import { once } from 'node:events';
import { hostname } from 'node:os';
import { formatLeaseId, homeOfLease, keysWith, NO_KEY } from '@kvorum/common';
import type { ListedLock } from '@kvorum/common/internal';
import { describe, expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { create, manage, token, withTls } from '@kvorum/test-support/core/secured-cluster';
import { b } from '@kvorum/test-support/core/values';
import type { ListedLocks } from '../../src/core/leases/lock-listing.ts';
import { breakClaim, describeLock, listLocks } from '../../src/core/leases/lock-listing.ts';
import { outcomeOf, refusal, sharedCluster } from '../shared-cluster.ts';
import { EngineClient, TIMEOUT_MS } from './engine-client.ts';

const cluster = await sharedCluster();
const { client } = cluster;
/** No renewal can be what tells a holder of its loss. */
const ttlMs = 3_600_000;

describe('locks.list', () => {
  it('shows the holders of mutexes, semaphores and elections', async () => {
    const held = await client.mutex('show/mutex').acquire();
    await client.election('show/election', { label: '007' }).campaign('10.0.0.7');
    for (const label of ['é', '']) await client.semaphore('show/semaphore', 3, { label }).acquire();
    const label = `${hostname()} pid ${process.pid}`;
    const ageMs = expect.any(Number) as number;
    expect(await client.locks.list({ prefix: 'show/' })).toMatchObject({
      locks: [
        { nameText: 'show/election', holders: [{ label: '007', text: '10.0.0.7' }] },
        { name: b('show/mutex'), permits: 1, holders: [{ token: held.token, lease: held.lease.id, label, ageMs }] },
        { permits: 3, holders: [{ label: 'é' }, { label: undefined }], waiting: 0 },
      ],
      cursor: undefined,
    });
    expect(await client.locks.get('show/')).toBeUndefined();
  });

  it.each([
    ['count', 'short/', 40, 7],
    ['size', 'long/'.repeat(200), 400, 1000],
  ])('returns each lock once and in order, when pages end at their %s', async (_end, prefix, count, limit) => {
    const names = Array.from({ length: count }, (_, place) => prefix + String(place).padStart(3, '0'));
    await Promise.all(names.map((name) => client.mutex(name, { ttlMs }).acquire()));
    const pages: string[][] = [];
    let cursor: Uint8Array | undefined;
    do {
      const page = await client.locks.list({ prefix, limit, cursor });
      pages.push(page.locks.map(({ nameText }) => nameText));
      cursor = page.cursor;
    } while (cursor !== undefined);
    expect(pages.flat()).toEqual(names);
    expect(pages.length).toBeGreaterThan(1);
    expect(pages.filter(({ length }) => length === 0 || length > limit)).toEqual([]);
  });
});

describe('locks.break', () => {
  it.each(['another client', 'the same client'])('by %s aborts the holder, but spares its other locks', async (who) => {
    const holder = who === 'the same client' ? client : await cluster.connect();
    const held = await holder.mutex(who, { ttlMs }).acquire();
    const other = await holder.mutex(`${who} 2`, { ttlMs }).acquire();
    await holder.put('own', 'v', { lease: await holder.lease({ ttlMs }) });
    await holder.put('bound', 'v', { lease: held.lease });
    const waiter = client.mutex(who).acquire();
    const aborted = once(held.signal, 'abort');

    expect(await client.locks.break(who)).toMatchObject({ token: held.token });
    await aborted;
    expect(held.signal.reason).toMatchObject({ code: 'lock-lost' });
    const next = await waiter;
    expect(await client.locks.break(who, { token: held.token })).toBeUndefined();
    await held.release();
    expect((await client.locks.get(who))?.holders).toMatchObject([{ token: next.token }]);
    expect((await client.locks.get(`${who} 2`))?.holders).toMatchObject([{ token: other.token }]);
    expect(await client.getMany(['own', 'bound'])).toMatchObject([{ text: 'v' }, undefined]);
  });

  it('needs a token to choose among several holders', async () => {
    const semaphore = client.semaphore('several', 2);
    const [first, second] = [await semaphore.acquire(), await semaphore.acquire()];
    await expect(client.locks.break('several')).rejects.toMatchObject(refusal('bad-request', /2 holders/));
    await client.locks.break('several', { token: second.token });
    expect((await semaphore.state()).holders).toMatchObject([{ token: first.token }]);
  });
});

it.each<[string, () => unknown]>([
  ['bad-request', () => client.mutex('a', { label: 'two\nlines' })],
  ['bad-request', () => client.mutex('a', { label: '\ud800' })],
  ['bad-request', () => client.mutex('a', { label: 7 as never })],
  ['too-large', () => client.election('a', { label: 'é'.repeat(129) })],
  ['bad-request', () => client.locks.list({ limit: 1001 })],
  ['bad-request', () => client.locks.break('')],
  ['bad-request', () => client.locks.break('a', { token: '1' as never })],
  ['bad-request', () => client.locks.break('a', { fencingToken: 1 } as never)],
])('refuses bad arguments: %s %#', async (code, call) => {
  await expect(outcomeOf(call)).rejects.toMatchObject(refusal(code));
});

const holdersOf = (by: EngineClient, name = 'job') =>
  by.call<ListedLock | undefined>((done) => by.engine.procedure(describeLock, b(name))(TIMEOUT_MS, done))?.holders;
const startBreak = (by: EngineClient, lease: number) =>
  by.start<boolean>((done) => by.engine.procedure(breakClaim, lease)(60_000, done));

it('spares the next holder when the reply to a break is lost and its leader dies', () => {
  const nodes = MemoryCluster.form(3, { partitions: 1 });
  const [ann, ben, operator] = [new EngineClient(nodes), new EngineClient(nodes), new EngineClient(nodes)];
  const { lease } = ann.claim({ ttlMs }).wait();
  const waiter = ben.claim({ ttlMs });
  operator.grant();
  operator.loses = 'replies';
  const breaking = startBreak(operator, lease.id);
  const next = waiter.wait();
  nodes.kill(ben.core.leaderOf(1));
  operator.loses = 'nothing';
  expect(breaking.wait()).toBe(true);
  expect(holdersOf(operator)).toMatchObject([{ token: next.token }]);
});

it('lets readers list within their prefixes, and only the owner or an admin break', () => {
  const nodes = MemoryCluster.form(3, { ...withTls('secured'), partitions: 2 });
  nodes.run(1000);
  const prefixes = [b('ann/')];
  manage(
    nodes,
    1,
    create('ann', 'writer', { prefixes }),
    create('ben', 'writer'),
    create('cy', 'reader', { prefixes }),
    create('root', 'admin'),
  );
  nodes.run(1000);
  const as = (name: string) => new EngineClient(nodes, token(name));
  const [ann, ben, cy, root] = [as('ann'), as('ben'), as('cy'), as('root')];
  const claim = () => ann.claim({ name: b('ann/job'), label: 'web-1', ttlMs }).wait().lease;
  const list = (prefix: string) =>
    cy.call<ListedLocks>((done) => cy.engine.procedure(listLocks, keysWith(b(prefix)), 9)(TIMEOUT_MS, done));

  const { id } = claim();
  expect(list('ann/').locks).toMatchObject([{ holders: [{ lease: id, label: 'web-1' }] }]);
  expect(() => list('')).toThrow('outside the key prefixes of token cy ("ann/");');
  for (const stranger of [ben, cy]) expect(() => startBreak(stranger, id).wait()).toThrow(/or an admin, may break/);
  expect(startBreak(as('ann'), id).wait()).toBe(true);

  // An admin also ends the lease's part in another group.
  const lease = claim();
  const away = 3 - homeOfLease(lease.id);
  ann.attach(lease.id, away);
  ann.loses = 'everything';
  expect(startBreak(root, lease.id).wait()).toBe(true);
  const logs = nodes.ids.map((id) => nodes.server(id).log).join();
  expect(logs).toContain(`token root requests: break of the lock with the lease ${formatLeaseId(lease.id)}`);
  expect(holdersOf(root, 'ann/job')).toBeUndefined();
  expect(() => as('ann').submit({ type: 'lease-link', key: NO_KEY, lease: lease.id, part: undefined }, away)).toThrow(
    /has expired/,
  );
});
