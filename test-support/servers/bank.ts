/**
 * Transfers between accounts in every partition. Each snapshot must have the bank's total, and two ordered writes in
 * their order.
 */
import type { Client } from '@kvorum/client';
import { groupOfKey, KvorumError } from '@kvorum/common';
import { expect } from 'vitest';
import type { Cluster } from './cluster.ts';
import { WAIT_MS_MAX } from './deadline.ts';
import { print } from './print.ts';
import { keyInGroup } from './test-client.ts';
import { Workers } from './workers.ts';

const PREFIX = 'bank/';
const ACCOUNTS = Array.from({ length: 72 }, (_, place) => `${PREFIX}account/${place}`);
const BALANCE = 100;
const TELLERS = Array.from({ length: 6 }, (_, place) => `${PREFIX}teller/${place}`);
export const PATIENT = { timeoutMs: WAIT_MS_MAX / 2 };

type Contents = ReadonlyMap<string, { readonly text: string } | undefined>;

export async function contentsOf(entries: ReturnType<Client['scan']>): Promise<Contents> {
  const contents = new Map<string, { text: string }>();
  for await (const { keyText, text } of entries) contents.set(keyText, { text });
  return contents;
}

/**
 * A snapshot is lost with a node that holds it, and none can be taken while a leader is paused. Nothing else may fail.
 */
export function unlessSnapshotFails<T>(read: () => Promise<T>, attempts = 20): Promise<T> {
  return read().catch((error: unknown) => {
    if (attempts === 1 || !(error instanceof KvorumError) || !['snapshot-expired', 'conflict'].includes(error.code))
      throw error;
    print(`a snapshot failed: ${error.message}`);
    return unlessSnapshotFails(read, attempts - 1);
  });
}

/**
 * Also counts the transfer under the teller's name, so that a lost or repeated one shows although it keeps the total.
 */
function transfer(client: Client, teller: number, n: number): Promise<unknown> {
  const first = n * 7 + teller * 5;
  const places = [first, first + 1 + (n % (ACCOUNTS.length - 1))];
  const [from = '', to = ''] = places.map((place) => ACCOUNTS[place % ACCOUNTS.length]);
  const changes = [
    [from, -7],
    [to, 7],
    [TELLERS[teller] as string, 1],
  ] as const;
  if (teller % 2 === 0)
    return changes.reduce((atomic, [key, delta]) => atomic.add(key, delta), client.atomic()).commit();
  return client.transaction(async (transaction) => {
    for (const [key, delta] of changes)
      transaction.put(key, `${Number((await transaction.get(key))?.text ?? 0) + delta}`);
  });
}

/** A `Workload`, to which a test can add workers that `audit` what they read. */
export async function startBank(cluster: Cluster) {
  const [client, auditor] = [await cluster.connect(PATIENT), await cluster.connect(PATIENT)];
  const layout = await client.ready();
  const partitions = layout.groups.length - 1;
  expect(new Set(ACCOUNTS.map((account) => groupOfKey(layout, Buffer.from(account)))).size).toBe(partitions);
  // A read of one partition after the other would take `a` first, and so have `b` ahead of it.
  const [a, b] = [keyInGroup(layout, 1, `${PREFIX}a`), keyInGroup(layout, partitions, `${PREFIX}b`)];
  const audit = (contents: Contents): void => {
    const valueOf = (key: string): number => Number(contents.get(key)?.text ?? 0);
    expect(ACCOUNTS.reduce((total, account) => total + valueOf(account), 0)).toBe(ACCOUNTS.length * BALANCE);
    expect([0, 1]).toContain(valueOf(a) - valueOf(b));
  };

  await Promise.all(ACCOUNTS.map((account) => client.put(account, `${BALANCE}`)));
  const workers = new Workers(cluster.bench);
  for (const [teller, name] of TELLERS.entries()) workers.repeat(name, 20, (n) => transfer(client, teller, n));
  workers.repeat('a before b', 1, async (n) => {
    for (const key of [a, b]) await client.put(key, `${n}`);
  });
  let takesSnapshots = true;
  workers.repeat('scan', 200, async () => {
    if (!takesSnapshots) return;
    audit(await unlessSnapshotFails(() => contentsOf(auditor.scan({ prefix: PREFIX, snapshot: true }))));
  });
  workers.repeat('getMany', 200, async () => {
    if (!takesSnapshots) return;
    const keys = [...ACCOUNTS, a, b];
    const found = await unlessSnapshotFails(() => auditor.getMany(keys, { snapshot: true }));
    audit(new Map(keys.map((key, place) => [key, found[place]])));
  });

  return {
    workers,
    auditor,
    audit,
    progress: () => workers.progress(),
    /** The transfers go on during the fault, and the audits resume after it. */
    async withoutSnapshots(fault: () => Promise<void>) {
      takesSnapshots = false;
      await workers.progress();
      await fault();
      takesSnapshots = true;
    },
    async check() {
      await workers.stop();
      const final = await contentsOf(auditor.scan({ prefix: PREFIX }));
      audit(final);
      for (const name of TELLERS) expect(final.get(name)?.text, name).toBe(`${workers.steps.get(name)}`);
    },
  };
}
