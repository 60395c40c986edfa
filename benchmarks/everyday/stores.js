/**
 * Starts each store with one client, behind the same operations. `lock` and `watch` resolve to a function that ends
 * them. `counts` returns the requests and fsyncs so far, as the servers count them.
 */
import path from 'node:path';
import { Cluster, THIS_CHECKOUT } from '../lib/cluster.js';
import { sum } from '../lib/statistics.js';
import * as etcd from '../stores/etcd.js';
import * as kvorum from '../stores/kvorum.js';

/** As Kvorum's client does. */
const RENEWALS_PER_TTL = 3;

export const stores = { kvorum: startKvorum, etcd: startEtcd };

async function startKvorum(checkout = THIS_CHECKOUT) {
  const cluster = await Cluster.start({ checkout, flags: ['--redis-port', 0] });
  const client = await kvorum.connect({ access: cluster.access, checkout });
  return {
    name: checkout === THIS_CHECKOUT ? 'Kvorum' : `Kvorum (${path.basename(checkout)})`,
    pids: cluster.pids,
    redisPort: (await cluster.status(0)).redisPort,
    get: (key) => client.get(key),
    put: (key, value) => client.put(key, value),
    putWithTtl: (key, value, ttlMs) => client.put(key, value, { ttlMs }),
    async lock(name, ttlMs) {
      const held = await client.mutex(name, { ttlMs }).acquire();
      return () => held.release();
    },
    async watch(key) {
      const watch = client.watch({ key });
      await watch.ready;
      return () => watch.close();
    },
    async counts() {
      const metric = await cluster.metrics();
      return { requests: metric('requests_total{.*}'), syncs: metric('log_sync_duration_seconds_count') };
    },
    async stop() {
      await client.close();
      await cluster.stop();
    },
  };
}

/** The client uses the leader's HTTP gateway. */
async function startEtcd() {
  const { pids, urls, leader, stop } = await etcd.startMembers();
  const post = async (route, body) => {
    const response = await fetch(`${leader}/v3/${route}`, { method: 'POST', body: JSON.stringify(body) });
    if (!response.ok) throw new Error(`etcd refused ${route}: ${await response.text()}`);
    return response;
  };
  const call = async (route, body) => (await post(route, body)).json();
  const grant = async (ttlMs) => (await call('lease/grant', { TTL: ttlMs / 1000 })).ID;
  const put = (key, value, lease) => call('kv/put', { key: btoa(key), value: btoa(value), lease });
  return {
    name: `etcd ${etcd.version()}`,
    pids,
    get: (key) => call('kv/range', { key: btoa(key) }),
    put,
    putWithTtl: async (key, value, ttlMs) => put(key, value, await grant(ttlMs)),
    async lock(name, ttlMs) {
      const lease = await grant(ttlMs);
      await call('lock/lock', { name: btoa(name), lease });
      const timer = setInterval(() => call('lease/keepalive', { ID: lease }), ttlMs / RENEWALS_PER_TTL);
      return () => {
        clearInterval(timer);
        return call('lease/revoke', { ID: lease });
      };
    },
    async watch(key) {
      const events = (await post('watch', { create_request: { key: btoa(key) } })).body.getReader();
      await events.read();
      return () => events.cancel();
    },
    async counts() {
      const pages = await Promise.all(urls.map(async (url) => (await fetch(`${url}/metrics`)).text()));
      const total = (series) => sum([...pages.join('\n').matchAll(series)].map(([, value]) => Number(value)));
      return {
        requests: total(/^grpc_server_msg_received_total\S* (.*)$/gm),
        syncs: total(/^etcd_disk_wal_fsync_duration_seconds_count (.*)$/gm),
      };
    },
    stop,
  };
}
