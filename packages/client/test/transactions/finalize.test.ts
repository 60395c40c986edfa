/** Keys without a common tag, in a cluster that cannot run transactions across partitions, or has just begun to. */
import { decodeCommands } from '@kvorum/common';
import { expect, it, onTestFinished } from 'vitest';
import { FakeServer } from '@kvorum/test-support/fake-server';
import type { Client } from '../../src/index.ts';
import { connect } from '../../src/index.ts';
import { refusal } from '../shared-cluster.ts';

async function start(settings: Partial<FakeServer>): Promise<{ server: FakeServer; client: Client }> {
  const server = Object.assign(await FakeServer.start(), { partitions: 4, clusterVersion: 2, ...settings });
  onTestFinished(() => server.stop());
  server.silentFor.add('execute');
  const client = await connect({ servers: server.name });
  onTestFinished(() => client.close({ force: true }));
  return { server, client };
}

const keys = ['a', 'b', 'c', 'd', 'e'];
const read = (client: Client) => client.transaction((tx) => Promise.all(keys.map((key) => tx.get(key))));
const writes = {
  atomic: (client: Client) => keys.reduce((atomic, key) => atomic.put(key, ''), client.atomic()).commit(),
  transaction: (client: Client) => client.transaction((tx) => keys.forEach((key) => tx.put(key, ''))),
};

function commandsAt({ requests }: FakeServer): string[] {
  return requests.flatMap(({ body }) =>
    body.type === 'group' && body.request.type === 'execute'
      ? decodeCommands(body.request.commands).map(({ command }) => command.type)
      : [],
  );
}

it.each(Object.entries(writes))('refuses %s across partitions until the finalize', async (_, write) => {
  const { server, client } = await start({});
  await expect(write(client)).rejects.toMatchObject(refusal('cross-partition', /cluster finalize.*same tag/));
  server.clusterVersion = 3;
  write(client).catch(() => undefined);
  await expect.poll(() => commandsAt(server)).toEqual(['distributed']);
});

it('refuses a read-only transaction across partitions until the finalize, but not getMany', async () => {
  const { server, client } = await start({});
  await expect(read(client)).rejects.toMatchObject(refusal('cross-partition', /cluster finalize/));
  expect(await client.getMany(keys, { snapshot: true })).toHaveLength(keys.length);
  server.clusterVersion = 3;
  expect(await read(client)).toHaveLength(keys.length);
});

it('refuses writes and snapshots across partitions under a register protocol', async () => {
  const { client } = await start({ protocol: 'last-writer-wins', clusterVersion: 3 });
  await expect(writes.atomic(client)).rejects.toMatchObject(refusal('cross-partition', /^a transaction must/));
  await expect(client.getMany(keys, { snapshot: true })).rejects.toMatchObject(refusal('unsupported'));
});
