/** A GEO search finds what a look at every member finds, and reads few pages to do so. */
import { describe, expect, it } from 'vitest';
import { RandomStream } from '../../../simulations/src/world/random-stream.ts';
import { positionOf } from '../src/data/geo/geohash.ts';
import type { Area } from '../src/data/geo/sphere.ts';
import { distanceWithin } from '../src/data/geo/sphere.ts';
import { inPairs } from '../src/resp/encode-reply.ts';
import { GeoCommands, PLACES, POINTS } from './support/geo-commands.ts';
import { MemoryStore } from './support/memory-store.ts';

it.each(PLACES)(
  'a search around $name finds the members in its area, and the nearest and farthest of them',
  (place) => {
    const generator = new GeoCommands(1, place, 1500);
    const store = new MemoryStore();
    store.call(...generator.opening().at(-1));
    store.call('zadd', POINTS, '-inf', 'lowest', '-1', 'negative', '0.5', 'fraction', '1e17', 'high', 'inf', 'highest');
    const { items } = store.call('zrange', POINTS, '0', '(18014398509481984', 'byscore', 'withscores');
    const members = inPairs(items).map(([member, { value }]) => ({ member, position: positionOf(value) }));
    for (let round = 0; round < 40; round += 1) {
      const [longitude, latitude] = generator.position();
      const centre = { longitude, latitude };
      const [width, height] = [generator.reach(), generator.reach()];
      const area: Area = round % 2 ? { type: 'box', centre, width, height } : { type: 'circle', centre, radius: width };
      const shape = area.type === 'box' ? ['bybox', width, height] : ['byradius', width];
      const search = (...options) =>
        store.call(...['geosearch', POINTS, 'fromlonlat', longitude, latitude, ...shape, 'm', ...options].map(String));
      const distances = new Map(members.map(({ member, position }) => [member, distanceWithin(area, position)]));
      const inside = [...distances.keys()].filter((member) => distances.get(member) !== undefined);
      const ascending = inside.map((member) => distances.get(member)).sort((a, b) => a - b);
      const distancesOf = (found) => found.map((member) => distances.get(member));
      const all = search();
      expect(all.toSorted()).toEqual(inside.sort());
      expect(distancesOf(search('count', 7))).toEqual(ascending.slice(0, 7));
      expect(distancesOf(search('count', 7, 'desc'))).toEqual(ascending.reverse().slice(0, 7));
      expect(search('count', 7, 'any')).toEqual(all.slice(0, 7));
    }
  },
);

describe('among 20,000 points in a city', () => {
  const random = new RandomStream(1, 'city');
  const store = new MemoryStore();
  const near = (degrees: number) => `${degrees + random.int(-100_000, 100_000) / 1e6}`;
  const points = Array.from({ length: 20_000 }, (_, number) => [near(10), near(50), `point ${number}`]);
  store.call('geoadd', 'city', ...points.flat());

  it.each([
    'fromlonlat 10 50 byradius 200 m',
    'fromlonlat 10 50 byradius 100 km count 10',
    'fromlonlat 10 50 bybox 100 100 km count 10 desc',
    'fromlonlat 10 50 byradius 100 km count 10 any',
    'fromlonlat -70 40 byradius 9000 km count 10',
    'fromlonlat 10 50.2 byradius 11200 m',
  ])('a search %s reads at most 40 of over 500 pages, in a few rounds', (options) => {
    const [reads, rounds] = [store.reads, store.rounds];
    expect(store.call('geosearch', 'city', ...options.split(' ')).length).toBeGreaterThan(0);
    expect(store.keys.size).toBeGreaterThan(500);
    expect(store.reads - reads).toBeLessThanOrEqual(40);
    expect(store.rounds - rounds).toBeLessThanOrEqual(7);
  });

  it('a search whose matches exceed the memory limit is refused, unless it has a COUNT', () => {
    const small = Object.assign(new MemoryStore(store.keys), { resultBytesMax: 2 * 1024 * 1024 });
    const search = 'geosearch city fromlonlat 10 50 byradius 100 km'.split(' ');
    expect(() => small.call(...search)).toThrow(expect.objectContaining({ code: 'too-large' }));
    expect(() => small.call(...search, 'count', '9000', 'withdist', 'withcoord')).toThrow(/ask for less/);
    expect(small.call(...search, 'count', '9000')).toHaveLength(9000);
  });
});

it.each(['count 3', 'count 3 any', 'count 3 desc'])(
  'a search with %s reads few of the members at one position',
  (options) => {
    const store = new MemoryStore();
    const members = Array.from({ length: 20_000 }, (_, number) => `device ${100_000 + number}`);
    store.call('geoadd', 'depot', ...members.flatMap((member) => ['10', '50', member]));
    const { reads } = store;
    const search = `geosearch depot fromlonlat 10.01 50 byradius 5 km ${options}`.split(' ');
    expect(store.call(...search)).toEqual(members.slice(0, 3));
    expect(store.reads - reads).toBeLessThanOrEqual(40);
  },
);
