/** The short trials of memory-trials.js. Each gets a new cluster, and calls `report` after each phase. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { on } from 'node:events';
import { decodeReplies, encodeRequests } from '@kvorum/common';
import { fill, inParallel, until } from '../lib/load.js';
import { MIB } from '../lib/processes.js';
import { openWebSocket } from '../overload/loads.js';

const PATIENT = { timeoutMs: 120_000 };
const POLL_MS = 500;
const RETURNING = 2;
const SESSIONS = 300_000;
const SESSIONS_PER_FRAME = 1000;
const KEYS_PER_LEASE = 500;
const LEASES_MAX = 2000;
/** Longer than it takes to grant the leases. A renewal then gives them all one deadline. */
const EXPIRY_MS = 90_000;
const SNAPSHOTS = 32;
const MISMATCHES = 1000;

export const trials = { restart, sessions, revocation, expiry, snapshots, mismatches };

/** One server misses all data and catches up. Then all are killed right after further writes. */
async function restart(cluster, report, { dataMb, valueBytes }) {
  const client = await cluster.connect(PATIENT);
  const keys = Math.ceil((dataMb * 1e6) / valueBytes);
  const load = { keys, value: randomBytes(valueBytes), outstanding: Math.min(1000, Math.ceil(MIB / valueBytes)) };
  await cluster.kill(RETURNING, 'SIGKILL');
  await fill(client, load);
  await cluster.launch(RETURNING, '/livez');
  await report(`${dataMb} MB without one server`);
  await fill(client, { ...load, keys: keys / 4 });
  await untilCaughtUp(cluster);
  await report('its catch-up, under writes');
  await fill(client, { ...load, keys: keys / 10 });
  await Promise.all(cluster.founders.map((index) => cluster.kill(index, 'SIGKILL')));
  await cluster.form();
  assert.equal(await client.count(), keys);
  await report('a restart of all, and a count');
}

async function untilCaughtUp(cluster) {
  const { groups: targets } = await cluster.status(0);
  const hasReached = ({ group, appliedIndex }) =>
    appliedIndex >= targets.find((target) => target.group === group).appliedIndex;
  const countReached = async () => (await cluster.status(RETURNING)).groups.filter(hasReached).length;
  // Each group has its own timeout, because snapshots arrive one at a time.
  for (let count = 1; count <= targets.length; count += 1)
    await until(`the catch-up of ${count} groups`, async () => (await countReached()) >= count, POLL_MS);
}

/** Opens sessions as very many short-lived clients would, while one client goes on writing. */
async function sessions(cluster, report) {
  const client = await cluster.connect();
  const partitions = client.layout.groups.length - 1;
  const socket = await openWebSocket(cluster.addresses[0], cluster.access);
  const frames = on(socket, 'message');
  let [id, answered] = [0, 0];
  const open = () => ({
    id: (id += 1),
    body: { type: 'group', forward: true, request: { type: 'open-session', group: 1 + (id % partitions) } },
  });
  while (id < SESSIONS) {
    socket.send(encodeRequests(Array.from({ length: SESSIONS_PER_FRAME }, open)));
    await client.put(`modest-${id}`, 'value');
    while (answered < id) answered += decodeReplies((await frames.next()).value[0]).length;
  }
  socket.close();
  await report(`${SESSIONS} sessions`);
}

/** One server misses the grants, and so gets the leases in replica snapshots. */
async function revocation(cluster, report, flags) {
  const client = await cluster.connect(PATIENT);
  await cluster.kill(RETURNING);
  const leases = await grantLeases(cluster, flags, { ttlMs: 3_600_000, renew: false });
  await cluster.launch(RETURNING, '/livez');
  await untilCaughtUp(cluster);
  await report(`${await client.count()} leased keys, and a catch-up`);
  await Promise.all(leases.map((id) => client.leases.revoke(id)));
  await untilCaughtUp(cluster);
  assert.equal(await client.count(), 0);
  await report('their revocation');
}

async function expiry(cluster, report, flags) {
  const client = await cluster.connect(PATIENT);
  const leases = await grantLeases(cluster, flags, { ttlMs: EXPIRY_MS, renew: false });
  await Promise.allSettled(leases.map((id) => client.leases.renew(id)));
  await untilNoLeases(cluster);
  await report(`the expiry of ${leases.length} leases`);
}

/** Grants leases with keys until the cluster refuses them for lack of memory, and returns their ids. */
async function grantLeases(cluster, { keyBytes }, options) {
  const client = await cluster.connect();
  let isRefused = false;
  const grant = async (n) => {
    const { id: lease } = await client.lease(options);
    const batch = client.atomic();
    for (let key = 0; key < KEYS_PER_LEASE; key += 1) batch.put(`{${n}}${key}`.padEnd(keyBytes, '.'), '', { lease });
    await batch.commit();
  };
  const onError = ({ code, message }) => (isRefused ||= code === 'limit-exceeded' || message.includes('out of memory'));
  await inParallel(
    2,
    (n) => n < LEASES_MAX && !isRefused,
    (n) => grant(n).catch(onError),
  );
  // The list includes the grants whose replies timed out.
  return (await client.leases.list(PATIENT)).map(({ id }) => id);
}

async function untilNoLeases(cluster) {
  for (const index of cluster.founders)
    await until(
      'the end of the leases',
      async () => (await cluster.status(index)).groups.every(({ leases }) => !leases),
      POLL_MS,
    );
}

/** Each snapshot begins after a burst of writes, and stays open. */
async function snapshots(cluster, report) {
  const client = await cluster.connect(PATIENT);
  const scans = [];
  for (let n = 0; n < SNAPSHOTS; n += 1) {
    await fill(client, { keys: 10_000, value: randomBytes(200) });
    const scan = client.keys({ snapshot: true, timeoutMs: 1000 })[Symbol.asyncIterator]();
    await scan.next().then(
      () => scans.push(scan),
      () => undefined,
    );
  }
  await report(`${scans.length} open snapshots`);
  await Promise.all(scans.map((scan) => scan.return()));
}

/** Large commands that change nothing still fill the log. */
async function mismatches(cluster, report) {
  const client = await cluster.connect(PATIENT);
  const value = randomBytes(MIB / 2);
  const fail = (n) => client.atomic().check(`${n}`, { exists: true }).put(`${n}`, value).commit();
  await inParallel(4, (n) => n < MISMATCHES, fail);
  await report(`${MISMATCHES} large writes whose check fails`);
}
