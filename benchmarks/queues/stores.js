/**
 * The stores that the queue benchmark compares. `clients` has BullMQ's arguments for each server that takes clients,
 * `bestClients` has those over which many connections should spread, and `usage` returns what the servers have spent so
 * far.
 */
import { createPostgresBackend } from 'bullmq';
import { Cluster } from '../lib/cluster.js';
import { until } from '../lib/load.js';
import { startPostgres } from '../lib/postgres.js';
import { cpuUsWithChildren, HOST, usageOf } from '../lib/processes.js';
import { startRedisServer } from '../lib/redis-server.js';

const atPort = (port) => ({ connection: { host: HOST, port } });

/** With `hasSingleLeader`, the node of the first client leads every partition. */
export async function kvorumStore({ partitions, checkout, hasSingleLeader = false }) {
  const cluster = await Cluster.start({ partitions, checkout, flags: ['--redis-port', 0] });
  if (hasSingleLeader) await leadFromFirstNode(cluster);
  const statuses = await Promise.all(cluster.founders.map((node) => cluster.status(node)));
  const clients = statuses.map(({ redisPort }) => atPort(redisPort));
  const [ledByFirst] = await cluster.leaderships();
  return {
    pids: cluster.pids,
    clients,
    bestClients: ledByFirst === statuses[0].groups.length ? clients.slice(0, 1) : clients,
    async usage() {
      const metric = await cluster.metrics();
      const mainUs = cluster.pids.map((pid) => usageOf(pid).mainUs);
      return { cpuUs: cpuUsWithChildren(cluster.pids), mainUs, turns: metric('turn_duration_seconds_count') };
    },
    stop: () => cluster.stop(),
  };
}

async function leadFromFirstNode(cluster) {
  const admin = await cluster.connect();
  await admin.cluster.change({ type: 'leaders', mode: 'single', node: cluster.addresses[0] });
  const groups = admin.layout.groups.length;
  await admin.close();
  await until('a single leader', async () => (await cluster.leaderships())[0] === groups);
}

export async function redisStore() {
  const { port, pids, stop } = await startRedisServer();
  const clients = [atPort(port)];
  return { pids, clients, bestClients: clients, usage: async () => ({ cpuUs: cpuUsWithChildren(pids) }), stop };
}

export async function postgresStore() {
  const { url, pids, stop } = await startPostgres();
  const client = { connection: { connectionString: url, migrate: true }, backend: createPostgresBackend };
  return { pids, clients: [client], usage: async () => ({ cpuUs: cpuUsWithChildren(pids) }), stop };
}
