/** Seeded GEO commands around one place, in the notation of random-commands.ts. */
import type { Words } from './random-commands.ts';
import { CALLING_SCRIPTS, RandomCommands } from './random-commands.ts';

export const POINTS = 'points';
export const RESULT = 'result';
export const LATITUDE_MAX = 85.05112878;

/** The points lie within `degrees` of a place's position. */
export const PLACES = [
  { name: 'a street', longitude: 18.07, latitude: 59.33, degrees: 0.004 },
  { name: 'a city', longitude: -73.98, latitude: 40.76, degrees: 0.1 },
  { name: 'the origin', longitude: 0, latitude: 0, degrees: 2 },
  { name: 'the date line', longitude: 180, latitude: -17, degrees: 1 },
  { name: 'the north pole', longitude: 100, latitude: 85, degrees: 10 },
  { name: 'the south pole at the date line', longitude: -180, latitude: -85, degrees: 3 },
  { name: 'the Pacific', longitude: -170, latitude: 0, degrees: 45 },
  { name: 'the world', longitude: 0, latitude: 0, degrees: 180 },
];
export type Place = (typeof PLACES)[number];

const ORDER = '[asc|desc] [count <count>|count <count> any|any count <count>]';
const DETAILS = '{withdist|withhash|withcoord}';
const RARELY_WRONG =
  '[||||||||||any|count|x|withdist|store <target>|storedist|frommember <member>|bybox 1 1 m|byradius 1]';
const AREA = '<centre> <shape>';

export const GEO_GRAMMAR = {
  geoadd: '<geo> {||nx|xx|ch} <longitude> <latitude> <member> {<longitude> <latitude> <member>}',
  geopos: '<geo> {<member>}',
  geohash: '<geo> {<member>}',
  geodist: '<geo> <member> <member> [<any unit>]',
  geosearch: `<geo> ${AREA} ${ORDER} ${DETAILS} ${RARELY_WRONG}`,
  geosearchstore: `<target> <geo> ${AREA} ${ORDER} [storedist] ${RARELY_WRONG}`,
  georadius: `<geo> <longitude> <latitude> <reach> <unit> ${ORDER} <details or store> ${RARELY_WRONG}`,
  georadius_ro: `<geo> <longitude> <latitude> <reach> <unit> ${ORDER} ${DETAILS} ${RARELY_WRONG}`,
  georadiusbymember: `<geo> <member> <reach> <unit> ${ORDER} <details or store> ${RARELY_WRONG}`,
  georadiusbymember_ro: `<geo> <member> <reach> <unit> ${ORDER} ${DETAILS} ${RARELY_WRONG}`,
};

const PHRASES: Record<string, string[]> = {
  centre: ['frommember <member>', 'fromlonlat <longitude> <latitude>'],
  shape: ['byradius <reach> <unit>', 'bybox <reach> <reach> <unit>'],
  'details or store': [DETAILS, DETAILS, 'store <target>', 'storedist <target>', 'storedist x store <target>'],
  'any unit': ['<unit>'],
};
const UNITS = Object.entries({ m: 1, km: 1000, KM: 1000, ft: 0.3048, Mi: 1609.34 });
const NO_NUMBERS = ['', 'x', ' 1', 'nan', '1e999', '-1', '-0', 'inf', '180.0000001', '-85.05112879', '1e30'];

export class GeoCommands extends RandomCommands {
  /** Whether points may lie on the eastern and northern limits, and areas cover a pole. Redis then misses members. */
  reachesLimits = true;
  readonly #place: Place;
  readonly #points: number;
  #unit = UNITS[0];

  constructor(seed: number, place: Place, points: number) {
    super(seed);
    this.#place = place;
    this.#points = points;
  }

  opening(): Words[] {
    const points = Array.from({ length: this.#points }, (_, number) => [...this.position(), `point ${number}`]);
    return [['flushall'], ['set', 'text', 'x'], ['geoadd', POINTS, ...points.flat().map(String)]];
  }

  /** If the place reaches a limit, one position in ten lies on it. */
  position(): [longitude: number, latitude: number] {
    const { random } = this;
    const { longitude, latitude, degrees } = this.#place;
    const margin = this.reachesLimits ? 0 : 1e-7;
    const between = (low: number, high: number): number => low + (random.nextUint32() / 2 ** 32) * (high - low);
    const [south, north] = [Math.max(-LATITUDE_MAX, latitude - degrees), Math.min(LATITUDE_MAX, latitude + degrees)];
    const polarLimits = [south, north].filter((each) => Math.abs(each) === LATITUDE_MAX);
    const isOnDateLine = Math.abs(longitude) + degrees >= 180 && random.chance(0.1);
    // Points in a corner would have equal distances, whose order Redis leaves open.
    const isAtPole = polarLimits.length > 0 && (this.reachesLimits || !isOnDateLine) && random.chance(0.1);
    const east = isOnDateLine ? random.pick([-180, 180]) : between(longitude - degrees, longitude + degrees);
    return [
      Math.min(180 - margin, Math.abs(east) > 180 ? east - 360 * Math.sign(east) : east),
      Math.min(LATITUDE_MAX - margin, isAtPole ? random.pick(polarLimits) : between(south, north)),
    ];
  }

  /** A distance in metres, up to twice the place's size. */
  reach(): number {
    const { latitude, degrees } = this.#place;
    const toPole = 90 - Math.min(LATITUDE_MAX, Math.abs(latitude) + degrees);
    const most = this.reachesLimits ? 4 * degrees : Math.min(4 * degrees, toPole);
    return 111_000 * most * 2 ** (this.random.int(-80, 0) / 10);
  }

  command(): Words {
    const { random } = this;
    this.#unit = random.pick(UNITS);
    const form = random.pick(Object.entries(GEO_GRAMMAR)).join(' ');
    const words = this.expand(form.replaceAll(/<(.*?)>/g, (all, name: string) => random.pick(PHRASES[name] ?? [all])));
    return random.chance(0.95) ? words : words.slice(0, random.int(1, words.length));
  }

  /** Returns the commands that send `words` alone, in a MULTI or in a script. The last reply has that of `words`. */
  sent(words: Words): Words[] {
    const { random } = this;
    if (random.chance(0.7)) return [words];
    return random.chance(0.5) ? [['multi'], words, ['exec']] : [['eval', random.pick(CALLING_SCRIPTS), '0', ...words]];
  }

  protected override draw(name: string): string {
    const { random } = this;
    const mostly = (usual: unknown, rare: Words): string => (random.chance(0.97) ? String(usual) : random.pick(rare));
    const draws: Record<string, () => string> = {
      geo: () => mostly(POINTS, ['absent', 'absent', 'text']),
      target: () => RESULT,
      member: () => mostly(`point ${random.int(0, this.#points - 1)}`, ['', 'nobody', '\xff\0']),
      longitude: () => mostly(this.position()[0], NO_NUMBERS),
      latitude: () => mostly(this.position()[1], NO_NUMBERS),
      reach: () => mostly(this.reach() / this.#unit[1], [...NO_NUMBERS, '0', '0']),
      unit: () => mostly(this.#unit[0], ['', 'yd']),
      count: () => mostly(random.pick([1, 2, 5, 40]), ['0', '-1', 'x', '9223372036854775807']),
    };
    return draws[name]();
  }
}
