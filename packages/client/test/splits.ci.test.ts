/** Calls that span a split, with whole clients on a cluster in memory. */
import { Readable } from 'node:stream';
import { encodeUtf8, groupOfKey } from '@kvorum/common';
import { countingRandom } from '@kvorum/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { refusal } from '../../server/src/core/messages/replies.ts';
import { ClusterSnapshots } from '../../server/src/core/features/snapshots/cluster-snapshots.ts';
import { RequestDispatcher } from '../../server/src/core/node/request-dispatch.ts';
import { BackupRig, CLIENT, KEYS } from '@kvorum/test-support/core/backup-rig';
import { formatToken, parseToken } from '../src/calls/options/session-token.ts';
import { transactionPartsOf } from '../src/gateway/transaction-parts.ts';
import type { NetworkClient } from '../src/client/network-client.ts';
import type { Client } from '../src/index.ts';

const TIMEOUT = { timeoutMs: 30_000 };

function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, place) => prefix + String(place).padStart(4, '0'));
}

async function fill(rig: BackupRig, keys: readonly string[]): Promise<void> {
  await rig.wait(Promise.all(keys.map((key) => rig.client.put(key, 'v'))));
}

async function textsOf(rig: BackupRig, keys: readonly string[]): Promise<(string | undefined)[]> {
  return (await rig.wait(rig.connect().getMany(keys))).map((found) => found?.text);
}

/** Returns a client that knows the present layout. */
async function connected(rig: BackupRig, after?: string): Promise<Client> {
  const client = rig.connect({ after });
  await rig.wait(client.ready());
  return client;
}

/** Splits the cluster once the clients have received `count` more frames. */
function splitAfterFrames(rig: BackupRig, count: number, partitions: number): void {
  let left = count;
  let isSplitting = false;
  rig.isLost = (from) => {
    if (from !== CLIENT) left -= 1;
    if (left > 0 || isSplitting) return false;
    isSplitting = true;
    queueMicrotask(() => rig.split(partitions));
    return false;
  };
}

/** Refuses whole requests as a removed node does, which proves nothing about their earlier attempts. */
function refuseFirstExecutes(count: number): void {
  const { dispatch } = RequestDispatcher.prototype;
  let left = count;
  const spy = vi.spyOn(RequestDispatcher.prototype, 'dispatch');
  spy.mockImplementation(function (this: RequestDispatcher, body, responder, link) {
    if (left === 0 || body.type !== 'group' || body.request.type !== 'execute')
      return dispatch.call(this, body, responder, link);
    left -= 1;
    responder.reply(refusal('wrong-group', 'not here'));
  });
  onTestFinished(() => spy.mockRestore());
}

describe('a write', () => {
  it('of a stale client reaches the heir of its key, after several splits', async () => {
    const rig = await BackupRig.start(1);
    rig.split(2);
    rig.split(6);
    const written = await rig.wait(Promise.all(KEYS.map((key) => rig.client.put(key, 'new'))));
    expect(written.map(({ served }) => served.group)).toEqual(
      KEYS.map((key) => groupOfKey(rig.cluster.layout, encodeUtf8(key))),
    );
    expect(await textsOf(rig, KEYS)).toEqual(KEYS.map(() => 'new'));
  });

  it.each([
    ['reply', (from: number) => from !== CLIENT],
    ['request', (from: number) => from === CLIENT],
  ])('runs once if its %s is lost before the split', async (_what, isLost) => {
    const rig = await BackupRig.start(2);
    const counters = numbered('counter/', 20);
    const transfer = counters.reduce((builder, key) => builder.add(key, 10), rig.client.atomic());
    rig.isLost = isLost;
    const writes = [...counters.map((key) => rig.client.add(key, 1, TIMEOUT)), transfer.commit(TIMEOUT)];
    await rig.wait(rig.sleep(200));
    rig.split(4);
    rig.isLost = () => false;
    refuseFirstExecutes(3);
    await rig.wait(Promise.all(writes));
    expect(await textsOf(rig, counters)).toEqual(counters.map(() => '11'));
  });

  it('with an idempotency key is not repeated, although it now spans partitions', async () => {
    const rig = await BackupRig.start(1);
    const counters = numbered('counter/', 8);
    const addToAll = () =>
      counters.reduce((builder, key) => builder.add(key, 1), rig.client.atomic()).commit({ idempotencyKey: 'all' });
    const addToEach = () => Promise.all(counters.map((key) => rig.client.add(key, 10, { idempotencyKey: key })));
    await rig.wait(addToAll());
    await rig.wait(addToEach());
    rig.split(4);
    expect((await rig.wait(addToAll())).applied).toBe(true);
    await rig.wait(addToEach());
    expect(await textsOf(rig, counters)).toEqual(counters.map(() => '11'));
  });
});

describe('a transaction', () => {
  it('that has read in one partition commits across several', async () => {
    const rig = await BackupRig.start(1);
    let runs = 0;
    const copy = rig.client.transaction(async (transaction) => {
      const found = await Promise.all(KEYS.map((key) => transaction.get(key)));
      runs += 1;
      if (runs === 1) rig.split(4);
      for (const [place, key] of KEYS.entries()) transaction.put(key, `${found[place]?.text}+`);
    }, TIMEOUT);
    await rig.wait(copy);
    expect(await textsOf(rig, KEYS)).toEqual(KEYS.map(() => 'old+'));
  });

  it('notices a key that has come and gone in any heir', async () => {
    const rig = await BackupRig.start(1);
    const parts = transactionPartsOf(rig.client);
    const keys = numbered('absent/', 8).map(encodeUtf8);
    const read = () => rig.wait(Promise.all(keys.map((key) => parts.read(key, false))));
    const before = await read();
    await fill(rig, ['other']);
    const after = await read();
    rig.split(4);
    const writer = await connected(rig);
    const groupOf = (key: Uint8Array) => groupOfKey(rig.cluster.layout, key);
    const elsewhere = keys.find((key) => groupOf(key) !== groupOf(keys.at(-1)!))!;
    await rig.wait(writer.put(elsewhere, '').then(() => writer.delete(elsewhere)));
    expect(await rig.wait(parts.areSteady(before, after))).toBe(false);
  });

  it.each([0, 4])('of many parts is divided again, if the split comes after %i replies', async (frames) => {
    const rig = await BackupRig.start(1);
    const keys = numbered('part/', 1300);
    const steps = keys
      .map(encodeUtf8)
      .map((key) => ({ key, operation: { type: 'put', key, value: key, expiry: { type: 'none' } } as const }));
    if (frames === 0) rig.split(2);
    else splitAfterFrames(rig, frames, 2);
    expect((await rig.wait(transactionPartsOf(rig.client).commitLarge(steps))).isCommitted).toBe(true);
    expect(rig.cluster.layout.formerCounts).toEqual([1]);
    expect(await rig.wait(rig.client.count({ prefix: 'part/' }))).toBe(keys.length);
  });
});

describe('a range', () => {
  it.each([{}, { reverse: true }, { snapshot: true }])(
    'is scanned exactly across two splits with %o',
    async (options) => {
      const rig = await BackupRig.start(1);
      const keys = numbered('row/', 2400);
      await fill(rig, keys);
      const seen: string[] = [];
      const scan = async (): Promise<void> => {
        for await (const { keyText } of rig.client.keys({ prefix: 'row/', ...options })) {
          seen.push(keyText);
          if (seen.length === 50) rig.split(2);
          if (seen.length === 150) rig.split(4);
        }
      };
      await rig.wait(scan());
      expect(seen).toEqual('reverse' in options ? keys.toReversed() : keys);
    },
  );

  it('is counted, measured and deleted exactly by stale clients', async () => {
    const rig = await BackupRig.start(2);
    await fill(rig, numbered('row/', 100));
    const [counter, pinner, measurer] = [await connected(rig), await connected(rig), await connected(rig)];
    rig.split(4);
    expect(await rig.wait(counter.count({ prefix: 'row/' }))).toBe(100);
    expect(await rig.wait(pinner.count({ prefix: 'row/', snapshot: true }))).toBe(100);
    expect((await rig.wait(measurer.du({ prefix: 'row/' }))).keys).toBe(100);
    expect(await rig.wait(rig.client.deletePrefix('row/'))).toEqual({ deleted: 100 });
    expect(await rig.wait(rig.client.count())).toBe(KEYS.length);
  });

  it('is deleted and measured exactly if the split comes between two batches', async () => {
    const rig = await BackupRig.start(1);
    await fill(rig, numbered('row/', 2400));
    splitAfterFrames(rig, 2, 2);
    expect((await rig.wait(rig.client.du({ prefix: 'row/' }))).keys).toBe(2400);
    const onProgress = vi.fn().mockImplementationOnce(() => rig.split(4));
    expect(await rig.wait(rig.client.deletePrefix('row/', { onProgress }))).toEqual({ deleted: 2400 });
    expect(await rig.wait(rig.client.count())).toBe(KEYS.length);
  });
});

describe('a session token', () => {
  it('from before the split is valid afterwards', async () => {
    const rig = await BackupRig.start(1);
    const token = rig.client.session.token();
    rig.split(4);
    const reader = await connected(rig, token);
    for (const level of ['session', 'causal', 'sequential'] as const) {
      const found = await rig.wait(Promise.all(KEYS.map((key) => reader.get(key, { level }))));
      expect(found.map((each) => each?.text)).toEqual(KEYS.map(() => 'old'));
    }
  });

  it.each(['session', 'causal'] as const)(
    'that names a child makes a stale client read there at level %s',
    async (level) => {
      const rig = await BackupRig.start(1);
      const former = rig.cluster.layout;
      rig.split(2);
      const key = KEYS.find((each) => groupOfKey(rig.cluster.layout, encodeUtf8(each)) === 2)!;
      const writer = await connected(rig);
      await rig.wait(writer.put(key, 'new'));
      const reader = rig.connect({ after: writer.session.token() });
      (reader as NetworkClient)
        .context()
        .core.adoptLayout(former.nodes[0]!.address, { type: 'layout', layout: former });
      expect((await rig.wait(reader.get(key, { level })))?.text).toBe('new');
    },
  );

  it('that names a group which no split has made is refused', async () => {
    const rig = await BackupRig.start(1);
    rig.split(2);
    const { clusterId } = parseToken(rig.client.session.token()!);
    const reader = await connected(rig, formatToken({ clusterId, revisions: new Map([[3, 1]]) }));
    await expect(rig.wait(reader.get('key/0', { level: 'session' }))).rejects.toThrow('names group 3');
  });
});

describe('a backup', () => {
  it('finishes with the snapshot that it had before the split', async () => {
    const rig = await BackupRig.start(2);
    expect(await rig.backUp(() => rig.split(4))).toMatchObject({ kind: 'snapshot', keys: KEYS.length, attempts: 1 });
    expect(await rig.backUp()).toMatchObject({ kind: 'snapshot', keys: KEYS.length });
  });

  it('without a snapshot continues in the heirs', async () => {
    const rig = await BackupRig.start(2);
    const open = vi.spyOn(ClusterSnapshots.prototype, 'open');
    onTestFinished(() => open.mockRestore());
    open.mockImplementation((responder) => responder.reply(refusal('unsupported', 'no snapshots')));
    const backup = await rig.backUp(() => rig.split(4), { snapshot: false, onKind: () => undefined });
    expect(backup).toMatchObject({ kind: 'per-partition', keys: KEYS.length });
  });

  it('starts again if its only partition splits before the export that replaces a snapshot', async () => {
    const rig = await BackupRig.start(1);
    const open = vi.spyOn(ClusterSnapshots.prototype, 'open');
    onTestFinished(() => open.mockRestore());
    open.mockImplementationOnce((responder) => {
      responder.reply(refusal('unsupported', 'no snapshots'));
      queueMicrotask(() => rig.split(4));
    });
    expect(await rig.backUp()).toMatchObject({ kind: 'snapshot', keys: KEYS.length });
    expect(rig.cluster.layout.formerCounts).toEqual([1]);
  });

  it('is restored although a split commits meanwhile, and then verified by a stale client', async () => {
    const rig = await BackupRig.start(1);
    const chunks = await rig.wait(Readable.from(rig.client.backup()).toArray());
    await rig.wait(rig.client.deletePrefix('key/'));
    const verifier = await connected(rig);
    // A split cannot begin during a restore, so it begins just before.
    const onKind = (): void => void rig.cluster.request(1, { type: 'partitions', count: 3 });
    expect(await rig.wait(rig.client.restore(() => Readable.from(chunks), { onKind }))).toBe(KEYS.length);
    expect(rig.cluster.layout.formerCounts).toEqual([1]);
    expect(await textsOf(rig, KEYS)).toEqual(KEYS.map(() => 'old'));
    expect(await rig.wait(verifier.verify())).toMatchObject({ keys: KEYS.length, differing: 0 });
  });
});

it.each([1, 2])('transfers and reads of one instant stay exact while two splits run, seed %i', async (seed) => {
  const rig = await BackupRig.start(1);
  const random = countingRandom(seed);
  const draw = (below: number): number => random.nextUint32() % below;
  const accounts = numbered('account/', 12);
  const sumOf = (found: readonly ({ text: string } | undefined)[]) =>
    found.reduce((sum, each) => sum + Number(each?.text), 0);
  await rig.wait(Promise.all(accounts.map((key) => rig.client.put(key, '0'))));
  rig.delayMs = (from, to) => (from === CLIENT || to === CLIENT ? draw(30) : 0);
  let transfers = 0;
  const loads: ((client: Client) => Promise<unknown>)[] = [
    async (client) => {
      await client
        .atomic()
        .add(accounts[draw(6)]!, -1)
        .add(accounts[6 + draw(6)]!, 1)
        .add('transfers', 1)
        .commit();
      transfers += 1;
    },
    (client) =>
      client.transaction(async (transaction) => {
        for (const [key, delta] of [
          [accounts[draw(6)]!, 5],
          [accounts[6 + draw(6)]!, -5],
        ] as const)
          transaction.put(key, String(Number((await transaction.get(key))?.text) + delta));
      }, TIMEOUT),
    async (client) => expect(sumOf(await client.getMany(accounts))).toBe(0),
    async (client) =>
      expect(sumOf(await Readable.from(client.scan({ prefix: 'account/', snapshot: true })).toArray())).toBe(0),
    async (client) => expect(await client.count({ prefix: 'account/', level: 'session' })).toBe(accounts.length),
  ];
  let isSplit = false;
  const running = loads.map(async (load, place) => {
    const client = place === loads.length - 1 ? rig.client : rig.connect();
    while (!isSplit) await load(client);
  });
  const splitTwice = async (): Promise<void> => {
    for (const count of [3, 6]) {
      await rig.sleep(200 + draw(300));
      rig.cluster.send(1, { type: 'change', change: { type: 'partitions', count }, dryRun: false });
      while (rig.cluster.layout.groups.length <= count || rig.cluster.layout.goal !== undefined) await rig.sleep(50);
    }
    await rig.sleep(300);
    isSplit = true;
  };
  await rig.wait(Promise.all([...running, splitTwice()]));
  expect(await textsOf(rig, ['transfers'])).toEqual([String(transfers)]);
});
