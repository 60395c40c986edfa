/**
 * A server is killed, paused or stopped while clients write. Every group takes writes before that server is back, no
 * operation fails, and the server catches up.
 */
import { beforeAll, beforeEach, expect, it } from 'vitest';
import { sharedBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Load } from '@kvorum/test-support/servers/load';
import { isPosix } from '@kvorum/test-support/servers/platform';

/** Two for each partition. */
const WORKERS = 24;
const GROUPS = 13;

const bench = sharedBench();
let cluster: Cluster;
let load: Load;

beforeAll(async () => {
  cluster = await Cluster.form(bench, 3);
}, WAIT_MS_MAX);

beforeEach(async ({ task }) => {
  load = await Load.onEveryGroup(bench, cluster.client(), WORKERS, task.id);
  await load.progressOfEach();
}, WAIT_MS_MAX);

/** The number of groups that each server leads. */
async function leaderships(): Promise<number[]> {
  return (await cluster.statuses()).map(({ groups }) => groups.filter(({ leading }) => leading).length);
}

async function evenLeaderships(): Promise<void> {
  await until('even leaderships', WAIT_MS_MAX, async () => {
    const led = await leaderships();
    return Math.max(...led) - Math.min(...led) <= 1 && led.reduce((sum, count) => sum + count) === GROUPS;
  });
}

async function busiestLeader(): Promise<number> {
  const led = await leaderships();
  return led.indexOf(Math.max(...led));
}

async function expectRecovery(): Promise<void> {
  await cluster.healthy();
  await load.progressOfEach();
  await load.check(cluster.client());
  expect((await cluster.caughtUp()).size).toBe(GROUPS);
}

it('a server that comes back leads its share again', async () => {
  await evenLeaderships();
  await cluster.node(0).kill();
  await load.progressOfEach();
  cluster.start(0);
  await evenLeaderships();
  await expectRecovery();
});

it.each([1, 2])('every group keeps serving after a SIGKILL of leader %i, which then catches up', async (place) => {
  await until(`group led by server ${place}`, WAIT_MS_MAX, async () => (await leaderships())[place] !== 0);
  await cluster.node(place).kill();
  await load.progressOfEach();
  cluster.start(place);
  await expectRecovery();
});

it.runIf(isPosix)('every group keeps serving while SIGSTOP pauses one leader after another', async () => {
  for (let turn = 0; turn < 3; turn += 1) {
    const server = cluster.server(await busiestLeader());
    server.signal('SIGSTOP');
    await load.progressOfEach().finally(() => server.signal('SIGCONT'));
    await cluster.healthy();
    await load.progressOfEach();
  }
  await expectRecovery();
});

it('a leader exits with status 0 on SIGTERM, and every group keeps serving', async () => {
  const place = await busiestLeader();
  expect(await cluster.server(place).end('SIGTERM')).toEqual({ code: 0, signal: null });
  await load.progressOfEach();
  cluster.start(place);
  await expectRecovery();
});
