/** Every command that writes to a cluster, with the state that it needs and the state that it changes. */
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect } from 'vitest';
import type { ChangeRequest, Client } from '@kvorum/client';
import { formatAddress } from '@kvorum/common';
import { addressOf } from '../../../testing/src/cluster/test-node.ts';
import { enforce } from '../../src/access/enforce-program.ts';
import { createToken, revokeToken } from '../../src/access/token-program.ts';
import { runSetBackupInterval } from '../../src/cluster/backup-interval-command.ts';
import { runChange, runRecover } from '../../src/cluster/change-commands.ts';
import { surveyCluster } from '@kvorum/client/internal';
import { runPurgeHistory, runSetHistory } from '../../src/cluster/history-commands.ts';
import { runSetQuota } from '../../src/cluster/quota-commands.ts';
import type { ClusterAction } from '../../src/cluster/run-command.ts';
import type { SecuredCluster } from './secured-cluster.ts';
import { advance } from './secured-cluster.ts';

/** The arguments of `kvorum client`, the text of its `-e`, or an administrative command. */
export type Invocation = readonly string[] | string | ClusterAction;

export interface WritingCommand {
  /** The options of the cluster's nodes. */
  readonly options?: object;
  /** Prepares a cluster whose `KEYS` have the value 1. `file` is an unused path. */
  prepare(cluster: SecuredCluster, file: string): Invocation | Promise<Invocation>;
  /** Reads what the command changes. */
  read(client: Client, file: string): unknown;
}

/** They lie in both partitions. */
export const KEYS = ['k/a', 'k/b', 'k/c', 'k/d'];

const CREATE_FILE = 'fs.writeFileSync(process.argv[1], "")';
const yes = true;
const threeNodes = { clusterSize: 3 };

const values = (client: Client) => Promise.all(KEYS.map(async (key) => (await client.get(key))?.text));
const expires = async (client: Client) => (await client.ttl('k/a'))?.expiresInMs !== undefined;
const leases = async (client: Client) => (await client.leases.list()).length;
const tokens = async (client: Client) => (await client.tokens.list()).map(({ name }) => name);
const quotas = async (client: Client) => (await client.cluster.quotas()).map(({ keysMax }) => keysMax);

/** The unfinished restore, during which the cluster shows no keys. */
async function restoreOf(client: Client): Promise<unknown> {
  return (await surveyCluster(client, await client.ready(), { timeoutMs: 1000 })).restore;
}

async function changes(client: Client): Promise<string[]> {
  const types: string[] = [];
  for await (const { type } of client.history({ prefix: 'k/' })) types.push(type);
  return types;
}

async function endOfChange(client: Client): Promise<void> {
  while ((await client.cluster.progress()).inProgress) await advance(100);
}

async function nodesWithReplicas(client: Client): Promise<Set<number>> {
  await endOfChange(client);
  return new Set(client.layout?.groups.flatMap((group) => group.members));
}

async function members(client: Client): Promise<unknown> {
  await endOfChange(client);
  return [client.layout?.nodes.length, client.layout?.groups.map((group) => group.members.length)];
}

const plain = (invocation: Invocation, read: WritingCommand['read'] = values): WritingCommand => ({
  prepare: () => invocation,
  read,
});

const after = (
  setUp: (client: Client) => Promise<unknown>,
  invocation: Invocation,
  read: WritingCommand['read'],
): WritingCommand => ({ prepare: ({ client }) => setUp(client).then(() => invocation), read });

const change =
  (request: ChangeRequest): ClusterAction =>
  (context) =>
    runChange(context, request, { yes });

/** A command that holds a lock while its program creates the file. */
const holding = (...words: string[]): WritingCommand => ({
  prepare: (_cluster, file) => [
    ...words,
    '--ttl',
    '1h',
    '--wait',
    '3s',
    '--',
    process.execPath,
    '-e',
    CREATE_FILE,
    file,
  ],
  read: (_client, file) => existsSync(file),
});

/** Adds a second node that gets no peer messages, so that the moves to it stay in progress. */
async function startStalledChange(cluster: SecuredCluster): Promise<void> {
  cluster.startNode();
  await advance(2000);
  cluster.topology.split([[2]]);
  const detach = new AbortController();
  const adding = cluster.client.cluster.change(
    { type: 'add', addresses: [formatAddress(addressOf(2))] },
    { signal: detach.signal, onProgress: () => detach.abort() },
  );
  await expect(adding).rejects.toMatchObject({ code: 'cancelled', outcome: 'unknown' });
}

const setQuota = (client: Client) => client.cluster.setQuota('k/', { keys: 50 });

async function nextMillisecond(): Promise<Date> {
  const startMs = Date.now();
  while (Date.now() === startMs) await advance(1);
  return new Date();
}

export const writingCommands: Record<string, WritingCommand> = {
  put: plain(['put', 'k/a', '2']),
  cas: plain(['cas', 'k/a', '1', '2']),
  add: plain(['add', 'k/a']),
  delete: plain(['delete', 'k/a']),
  'delete --prefix': plain(['delete', 'k/', '--prefix']),
  touch: plain(['touch', 'k/a', '1h'], expires),
  persist: after((client) => client.touch('k/a', 3_600_000), ['persist', 'k/a'], expires),
  txn: plain(['txn', ...KEYS.map((key) => `add ${key}`)]),
  'a transaction of deletes in -e': plain(`txn; ${KEYS.map((key) => `delete ${key}`).join('; ')}; commit`),
  'lease grant': plain(['lease', 'grant', '1h'], leases),
  'lease revoke': {
    async prepare({ client }) {
      const lease = await client.lease({ ttlMs: 3_600_000, renew: false });
      for (const key of KEYS) await client.put(key, '2', { lease });
      return ['lease', 'revoke', lease.id];
    },
    read: values,
  },
  'put --lease': {
    async prepare({ client }) {
      const { id } = await client.lease({ ttlMs: 3_600_000, renew: false });
      return ['put', 'k/a', '2', '--lease', id];
    },
    read: values,
  },
  lock: holding('lock', 'job'),
  elect: holding('elect', 'job', 'host-1'),
  'locks break': after(
    (client) => client.mutex('job', { ttlMs: 3_600_000 }).acquire(),
    ['locks', 'break', 'job'],
    async (client) => (await client.locks.get('job'))?.holders.length,
  ),
  revert: {
    async prepare({ client }) {
      const { version } = await client.put('k/a', '2');
      await client.put('k/a', '3');
      return ['revert', 'k/a', String(version)];
    },
    read: values,
  },
  'revert --prefix': {
    async prepare({ client }) {
      const moment = await nextMillisecond();
      await nextMillisecond();
      for (const key of KEYS) await client.put(key, '2');
      return ['revert', '--prefix', 'k/', '--to', moment.toISOString()];
    },
    read: values,
  },
  import: {
    async prepare({ client }, file) {
      await client.deletePrefix('k/');
      await writeFile(file, KEYS.map((key) => `${JSON.stringify({ key, value: '2' })}\n`).join(''));
      return ['import', file];
    },
    read: values,
  },
  restore: {
    async prepare({ client }, file) {
      await setQuota(client);
      await writeFile(file, client.backup());
      await client.cluster.setQuota('k/', null);
      await client.deletePrefix('k/');
      return ['restore', file];
    },
    read: async (client) => (await restoreOf(client)) ?? [await values(client), await quotas(client)],
  },
  'restore --abandon': {
    async prepare({ client }) {
      const backup = await buffer(client.backup());
      await client.deletePrefix('k/');
      const stop = new AbortController();
      const onProgress = (done: number) => done === KEYS.length && stop.abort();
      await expect(client.restore(() => Readable.from([backup]), { signal: stop.signal, onProgress })).rejects.toThrow(
        'again',
      );
      return ['restore', '--abandon'];
    },
    read: async (client) => (await restoreOf(client)) ?? values(client),
  },
  'restore --prefix': {
    async prepare({ client }, file) {
      await client.delete('k/d');
      await writeFile(file, client.backup());
      await client.atomic().delete('k/a').put('k/b', '2').put('k/d', '2').commit();
      return ['restore', file, '--prefix', 'k/', '--overwrite', '--delete'];
    },
    read: values,
  },
  backup: { prepare: (_cluster, file) => ['backup', file], read: (_client, file) => existsSync(file) },
  'cluster set quota': after(setQuota, (context) => runSetQuota(context, { prefix: 'k/', keys: '9' }), quotas),
  'cluster set quota off': after(setQuota, (context) => runSetQuota(context, { prefix: 'k/', state: 'off' }), quotas),
  'cluster set backup-interval': plain(
    (context) => runSetBackupInterval(context, '1h', {}),
    async (client) => (await surveyCluster(client, await client.ready(), { timeoutMs: 1000 })).backup?.everyMs,
  ),
  'cluster set history': plain(
    (context) => runSetHistory(context, { age: '1h', yes }),
    async (client) => {
      const { ageMs, isUniform } = await client.cluster.setHistory({});
      return { ageMs, isUniform };
    },
  ),
  'cluster purge history': plain((context) => runPurgeHistory(context, { wait: false, yes }), changes),
  'cluster purge history --prefix': plain(
    (context) => runPurgeHistory(context, { key: 'k/', prefix: true, wait: false, yes }),
    changes,
  ),
  'cluster set replication': { ...plain(change({ type: 'replication', factor: 3 }), members), options: threeNodes },
  'cluster set partitions': plain(change({ type: 'partitions', count: 4 }), async (client) => {
    await endOfChange(client);
    return client.layout?.groups.length;
  }),
  'cluster drain': { ...plain(change({ type: 'drain', nodes: ['n2'] }), members), options: { clusterSize: 2 } },
  'cluster set leaders': plain(change({ type: 'leaders', mode: 'single' }), async (client) => {
    await client.cluster.progress();
    return client.layout?.singleLeader;
  }),
  'cluster add': {
    async prepare(cluster) {
      cluster.startNode();
      await advance(2000);
      return change({ type: 'add', addresses: [formatAddress(addressOf(2))] });
    },
    read: members,
  },
  'cluster rebalance': {
    async prepare(cluster) {
      await startStalledChange(cluster);
      await cluster.client.cluster.change({ type: 'cancel' });
      cluster.topology.split([]);
      await endOfChange(cluster.client);
      // A plan includes the second node only while the first does not count it as down.
      while (!(await cluster.client.cluster.plan({ type: 'rebalance' })).changed) await advance(100);
      return change({ type: 'rebalance' });
    },
    read: nodesWithReplicas,
  },
  'cluster cancel': {
    async prepare(cluster) {
      await startStalledChange(cluster);
      return change({ type: 'cancel' });
    },
    read: async (client) => (await client.cluster.progress()).failure,
  },
  'cluster recover': {
    options: { ...threeNodes, replication: 3 },
    async prepare({ client, nodes }) {
      for (const node of nodes.slice(1)) node.kill();
      await advance(3000);
      return (context) => runRecover(context, { confirm: client.layout?.clusterId });
    },
    read: members,
  },
  'token create': plain((context) => createToken(context, 'app', { role: 'reader' }), tokens),
  'token revoke': after(
    (client) => client.tokens.create({ name: 'app', role: 'reader' }),
    (context) => revokeToken(context, 'app'),
    tokens,
  ),
  'security enforce': {
    options: { security: { mode: 'transitional', onEnforced: () => undefined } },
    ...plain(enforce, async (client) => (await client.inspect(addressOf(1))).security?.enforced),
  },
};
