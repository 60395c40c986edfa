/** The gateway and a real Redis get the same GEO commands, and must reply with the same bytes. */
import { startTestCluster } from '@kvorum/testing/cluster';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { completeOr, sampleOf, seedsUpTo } from '@kvorum/test-support/sample';
import { partsOf } from '../support/comparable-reply.ts';
import { GeoCommands, PLACES, POINTS, RESULT } from '../support/geo-commands.ts';
import type { Words } from '../support/random-commands.ts';
import { hasRedisServer, startRedisServer } from '../support/redis-server.ts';

const COMMANDS_PER_RUN = 200;
const PAGED_POINTS = 200;
const allRuns = seedsUpTo(completeOr(10, 1)).flatMap((round) =>
  PLACES.flatMap((place, at) => [
    { seed: 100 * round + at, place, points: 20 },
    { seed: 100 * round + at + 1, place, points: PAGED_POINTS },
  ]),
);
const runs = sampleOf(allRuns, 5);

const textOf = (bulk: string): string => bulk.split('\r\n')[1];
/** The sines of V8 and of the C library can differ in the last bit, which shows in a distance with many digits. */
const withRoundedFractions = (reply: string): string =>
  reply.replaceAll(/(?:\$\d+\r\n|,)(\d+\.\d+)\r\n/g, (_, text: string) => `${Number(text).toPrecision(9)} `);

describe.runIf(process.env['CI'] !== undefined || hasRedisServer())('GEO commands', () => {
  let redis: Awaited<ReturnType<typeof startRedisServer>>;
  let gateway: Awaited<ReturnType<typeof serveRedis>>;

  beforeAll(async () => {
    redis = await startRedisServer();
    return () => redis[Symbol.asyncDispose]();
  });

  beforeAll(async () => {
    const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
    gateway = await serveRedis(cluster);
    return () => gateway[Symbol.asyncDispose]().finally(() => cluster.close());
  }, 60_000);

  /** Fills both servers with the same points. `both` returns Redis's replies, and then the gateway's. */
  async function start({ seed, place, points }: (typeof runs)[number], reachesLimits: boolean) {
    const clients = [await redis.open(), await gateway.open()];
    onTestFinished(() => clients.forEach((client) => client[Symbol.dispose]()));
    const both = (commands: readonly Words[]) => Promise.all(clients.map((client) => client.pipeline(commands)));
    const generator = Object.assign(new GeoCommands(seed, place, points), { reachesLimits });
    await both([['hello', `${2 + (seed % 2)}`], ...generator.opening()]);
    return { generator, both };
  }

  it.for(runs)('reply as in redis-server around $place.name, with $points points and seed $seed', async (run) => {
    const { generator, both } = await start(run, false);
    for (let round = 0; round < COMMANDS_PER_RUN; round += 1) {
      const commands = [...generator.sent(generator.command()), ['zrange', RESULT, '0', '-1', 'withscores']];
      const [expected, actual] = await both(commands);
      expect(actual.slice(0, -1), JSON.stringify(commands)).toEqual(expected.slice(0, -1));
      expect(withRoundedFractions(actual.at(-1)), JSON.stringify(commands)).toBe(withRoundedFractions(expected.at(-1)));
    }
  });

  it.for(runs)('find at least what Redis finds, on the limits around $place.name with seed $seed', async (run) => {
    const { generator, both } = await start(run, true);
    for (let round = 0; round < COMMANDS_PER_RUN / 2; round += 1) {
      const words = generator.command();
      // A member that Redis overlooks would displace another under a COUNT.
      if (words.some((word) => /^count$|store/i.test(word))) continue;
      const [[expected], [actual]] = await both([words]);
      const isList = /^geo(?:search|radius)/i.test(words[0]) && expected.startsWith('*');
      const itemsOf = (reply: string) => partsOf(reply)[1].map(withRoundedFractions);
      const wanted = isList ? expect.arrayContaining(itemsOf(expected)) : expected;
      expect(isList ? itemsOf(actual) : actual, words.join(' ')).toEqual(wanted);
    }
  });

  it.for(runs.filter(({ points }) => points === PAGED_POINTS))(
    "find the members that Redis's GEODIST puts within the radius, on the limits around $place.name with seed $seed",
    async (run) => {
      const { generator, both } = await start(run, true);
      const members = Array.from({ length: run.points }, (_, number) => `point ${number}`);
      const readAll = [
        ['zrange', POINTS, '0', '-1', 'withscores'],
        ['geopos', POINTS, ...members],
        ['geohash', POINTS, ...members],
      ];
      for (const centre of members.slice(0, 10)) {
        const [expected, actual] = await both([
          ...readAll,
          ...members.map((each) => ['geodist', POINTS, centre, each]),
        ]);
        expect(actual).toEqual(expected);
        const radius = generator.reach();
        const inside = members.filter((_, at) => Number(textOf(expected[readAll.length + at])) <= radius);
        const search = ['geosearch', POINTS, 'frommember', centre, 'byradius', `${radius}`, 'm'];
        const [ofRedis, found] = (await both([search])).map(([reply]) => partsOf(reply)[1].map(textOf));
        expect(found.toSorted()).toEqual(inside.sort());
        expect(found).toEqual(expect.arrayContaining(ofRedis));
      }
    },
  );
});
