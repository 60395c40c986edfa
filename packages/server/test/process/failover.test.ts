/**
 * A server dies without a word, stands still or leaves while clients write: how long they wait, and how it comes back.
 */
import { beforeAll, describe, expect, it } from 'vitest';
import { sharedBench } from './support/bench.ts';
import { Cluster } from './support/cluster.ts';
import { until } from './support/deadline.ts';
import { SteadyLoad } from './support/load.ts';
import { isPosix } from './support/platform.ts';
import { print } from './support/print.ts';

const OUTSTANDING = 50;
/** The design's bar: "gap seen by a client on leader kill with the default settings: at most 1 s". */
const GAP_MS_MAX = 1000;
/** So soon after it is well a server leads its share again. */
const HOME_MS_MAX = 10_000;
/** Writes of each group before a fault, after it and after the return. */
const PHASE_WRITES = 100;

describe('under load', () => {
  const bench = sharedBench();
  let cluster: Cluster;

  beforeAll(async () => {
    cluster = await Cluster.form(bench, 3);
  }, 30_000);

  /** How many groups the server leads; makes sure that it leads some. */
  async function leaderships(place: number): Promise<number> {
    return until(`group led by server ${place}`, 5000, async () => {
      const { groups } = await cluster.server(place).status();
      return groups.filter((group) => group.leading).length;
    });
  }

  async function busiestLeader(): Promise<{ place: number; led: number }> {
    const statuses = await cluster.statuses();
    const leads = statuses.map(({ groups }) => groups.filter((group) => group.leading).length);
    const led = Math.max(...leads);
    return { place: leads.indexOf(led), led };
  }

  it.each([0, 1, 2])('SIGKILL of server %i: writes go on within a second, and it catches up', async (place) => {
    const load = await SteadyLoad.start(cluster.client(), OUTSTANDING, `kill-${place}`);
    await load.progress(PHASE_WRITES);
    const led = await leaderships(place);
    const before = load.takeGap();

    await cluster.server(place).end('SIGKILL');
    await load.progress(PHASE_WRITES);
    const killed = load.takeGap();

    cluster.start(place);
    await cluster.healthy();
    await load.progress(PHASE_WRITES);
    const back = load.takeGap();
    await load.stop();
    const applied = await cluster.caughtUp();

    print(
      `SIGKILL of server ${place}, leader of ${led} groups, ${load.acked.size} writes: longest gap of a group ` +
        `${killed.text}; before ${before.text}, at the return ${back.text}`,
    );
    expect(load.failed).toEqual([]);
    expect(applied.size).toBe(13);
    expect(killed.ms).toBeLessThanOrEqual(GAP_MS_MAX);
    expect(back.ms).toBeLessThanOrEqual(GAP_MS_MAX);
  });

  it('a server that comes back leads its share again within 10 s, and writes do not wait for it', async () => {
    const isEven = async (): Promise<boolean> => {
      const led = (await cluster.statuses()).map(({ groups }) => groups.filter((group) => group.leading).length);
      return Math.max(...led) - Math.min(...led) <= 1 && led.reduce((sum, count) => sum + count) === 13;
    };
    await until('even load', HOME_MS_MAX, isEven);
    const load = await SteadyLoad.start(cluster.client(), OUTSTANDING, 'home');
    await load.progress(PHASE_WRITES);
    load.takeGap();
    await load.progress(PHASE_WRITES);
    const before = load.takeGap();
    await cluster.server(0).end('SIGKILL');
    await load.progress(PHASE_WRITES);
    const killed = load.takeGap();
    cluster.start(0);
    await cluster.healthy();
    const back = load.takeGap();
    const healthyMs = performance.now();
    await until('even load after the return', HOME_MS_MAX, isEven);
    const tookMs = performance.now() - healthyMs;
    await load.progress(PHASE_WRITES);
    const moving = load.takeGap();
    await load.stop();

    print(
      `each server led its share ${Math.round(tookMs)} ms after the return; longest gap of a group meanwhile ${moving.text}; ` +
        `before ${before.text}, at the kill ${killed.text}, at the return ${back.text}`,
    );
    expect(load.failed).toEqual([]);
    expect(moving.ms).toBeLessThanOrEqual(GAP_MS_MAX);
  });

  it.runIf(isPosix)(
    'SIGSTOP of one leader after the other: writes go on elsewhere, and it follows when it goes on',
    async () => {
      const load = await SteadyLoad.start(cluster.client(), OUTSTANDING, 'stop');
      await load.progress(PHASE_WRITES);
      for (let turn = 0; turn < 3; turn += 1) {
        const { place, led } = await busiestLeader();
        load.takeGap();

        const server = cluster.server(place);
        server.signal('SIGSTOP');
        try {
          // Every worker that waits for the stopped one has gone elsewhere by then.
          await load.progress(PHASE_WRITES);
        } finally {
          server.signal('SIGCONT');
        }
        const stopped = load.takeGap();
        await cluster.healthy();
        await load.progress(PHASE_WRITES);
        const back = load.takeGap();
        print(`SIGSTOP of the leader of ${led} groups: ${stopped.text}; after SIGCONT ${back.text}`);
        expect(stopped.ms).toBeLessThanOrEqual(GAP_MS_MAX);
        expect(back.ms).toBeLessThanOrEqual(GAP_MS_MAX);
      }
      await load.stop();
      await cluster.caughtUp();
      expect(load.failed).toEqual([]);
    },
  );

  it('SIGTERM of a server that leads: no write fails, and others lead before it is gone', async () => {
    const load = await SteadyLoad.start(cluster.client(), OUTSTANDING, 'term');
    await load.progress(PHASE_WRITES);
    const { place, led } = await busiestLeader();
    load.takeGap();
    const exit = await cluster.server(place).end('SIGTERM');
    await load.progress(PHASE_WRITES);
    const left = load.takeGap();
    cluster.start(place);
    await cluster.healthy();
    await load.stop();
    await cluster.caughtUp();

    print(`SIGTERM of the leader of ${led} groups: ${left.text}`);
    expect(exit).toEqual({ code: 0, signal: null });
    expect(load.failed).toEqual([]);
    expect(left.ms).toBeLessThanOrEqual(GAP_MS_MAX);
  });
});
