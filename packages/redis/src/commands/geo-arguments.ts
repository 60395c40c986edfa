/** Parses the arguments of the GEO commands, with Redis's errors in Redis's order. Stateless. */
import type { Position } from '../data/geo/geohash.ts';
import { LATITUDE_MAX, LONGITUDE_MAX, positionOf } from '../data/geo/geohash.ts';
import type { Order } from '../data/geo/search.ts';
import type { Area } from '../data/geo/sphere.ts';
import { parseDouble, parseInteger } from '../data/numbers.ts';
import type { SortedSet } from '../data/sorted-set.ts';
import { formatDouble } from '../resp/format-double.ts';
import { fail, syntaxError } from '../resp/reply.ts';

const METRES_PER_UNIT = new Map([
  ['m', 1],
  ['km', 1000],
  ['ft', 0.3048],
  ['mi', 1609.34],
]);
/** Stands in for a member of an absent key, where the search finds nothing. */
const NOWHERE: Position = { longitude: 0, latitude: 0 };

export type Detail = 'withdist' | 'withhash' | 'withcoord';

/** What the name of a search command implies. */
export interface SearchForm {
  readonly name: string;
  /** The options that its first arguments stand for, in their order. */
  readonly implied: readonly ('fromlonlat' | 'frommember' | 'byradius')[];
  /** Whether it names a key for the result in its first argument, or may do so in an option. */
  readonly stores?: 'always' | 'by-option';
}

export interface Query {
  readonly area: Area;
  readonly metresPerUnit: number;
  readonly details: ReadonlySet<Detail>;
  readonly order: Order;
  readonly count: number;
  /** Whether any `count` matches will do. */
  readonly takesAny: boolean;
  readonly target: string | undefined;
  readonly storesDistance: boolean;
}

export function parsePosition(longitudeText: string, latitudeText: string): Position {
  const [longitude, latitude] = [parseDouble(longitudeText), parseDouble(latitudeText)];
  if (Math.abs(longitude) > LONGITUDE_MAX || Math.abs(latitude) > LATITUDE_MAX)
    fail(`ERR invalid longitude,latitude pair ${withSixDecimals(longitude)},${withSixDecimals(latitude)}`);
  return { longitude, latitude };
}

/** C's `%f`. */
function withSixDecimals(value: number): string {
  if (!Number.isFinite(value)) return formatDouble(value);
  if (Object.is(value, -0)) return '-0.000000';
  return Number.isInteger(value) ? `${BigInt(value)}.000000` : value.toFixed(6);
}

export function parseUnit(text: string): number {
  const metres = METRES_PER_UNIT.get(text.toLowerCase());
  return metres ?? fail('ERR unsupported unit provided. please use M, KM, FT, MI');
}

/** Reads the words after a search's source key. */
export class QueryParser {
  readonly #form: SearchForm;
  readonly #source: SortedSet;
  /** The next word is the last one. */
  readonly #unread: string[];
  readonly #seen = new Set<string>();
  #centre: Position | undefined;
  #areaAt: ((centre: Position) => Area) | undefined;
  #metresPerUnit = 1;
  #order: Order | undefined;
  #count = Infinity;
  #target: string | undefined;
  #storesDistance = false;

  constructor(form: SearchForm, source: SortedSet, words: readonly string[]) {
    this.#form = form;
    this.#source = source;
    this.#unread = words.toReversed();
  }

  /** `target` is the key for the result, if the command's first argument names it. */
  parse(target?: string): Query {
    const { name, implied, stores } = this.#form;
    this.#target = target;
    // Redis does not look at the radius around a member of an absent key.
    if (implied[0] === 'frommember' && this.#source.size === 0) this.#skipMemberAndRadius();
    else for (const option of implied) this.#readArea(option);
    while (this.#unread.length > 0) this.#readOption(this.#next().toLowerCase());

    const details = new Set((['withdist', 'withhash', 'withcoord'] as const).filter((each) => this.#seen.has(each)));
    const takesAny = this.#seen.has('any');
    if (this.#target !== undefined && details.size > 0) {
      const subject = stores === 'always' ? 'GEOSEARCHSTORE' : 'STORE option in GEORADIUS';
      fail(`ERR ${subject} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`);
    }
    const centre = this.#centre ?? fail(`ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for ${name}`);
    const areaAt = this.#areaAt ?? fail(`ERR exactly one of BYRADIUS and BYBOX can be specified for ${name}`);
    if (takesAny && this.#count === Infinity) fail('ERR the ANY argument requires COUNT argument');
    return {
      area: areaAt(centre),
      metresPerUnit: this.#metresPerUnit,
      details,
      order: this.#order ?? (this.#count < Infinity && !takesAny ? 'nearest' : 'scan'),
      count: this.#count,
      takesAny,
      target: this.#target,
      storesDistance: this.#storesDistance,
    };
  }

  #readOption(option: string): void {
    const { implied, stores } = this.#form;
    this.#seen.add(option);
    switch (option) {
      case 'withdist':
      case 'withhash':
      case 'withcoord':
      case 'any':
        return;
      case 'asc':
      case 'desc':
        this.#order = option === 'asc' ? 'nearest' : 'farthest';
        return;
      case 'count':
        this.#count = parseInteger(this.#next());
        if (this.#count <= 0) fail('ERR COUNT must be > 0');
        return;
      case 'store':
      case 'storedist':
        if (stores === 'by-option') this.#target = this.#next();
        else if (stores === undefined || option === 'store') syntaxError();
        this.#storesDistance = option === 'storedist';
        return;
      default:
        if (implied.length > 0) syntaxError();
        this.#readArea(option);
    }
  }

  /** An option may be repeated, but it excludes its alternative. */
  #readArea(option: string): void {
    const seen = this.#seen;
    if (option === 'frommember' && !seen.has('fromlonlat')) this.#centre = this.#positionOfMember(this.#next());
    else if (option === 'fromlonlat' && !seen.has('frommember'))
      this.#centre = parsePosition(this.#next(), this.#next());
    else if (option === 'byradius' && !seen.has('bybox')) this.#readCircle(this.#next(), this.#next());
    else if (option === 'bybox' && !seen.has('byradius')) this.#readBox(this.#next(), this.#next(), this.#next());
    else syntaxError();
  }

  #skipMemberAndRadius(): void {
    this.#unread.splice(-3);
    this.#centre = NOWHERE;
    this.#areaAt = (centre) => ({ type: 'circle', centre, radius: 0 });
  }

  #positionOfMember(member: string): Position {
    if (this.#source.size === 0) return NOWHERE;
    return positionOf(this.#source.scoreOf(member) ?? fail('ERR could not decode requested zset member'));
  }

  #readCircle(radiusText: string, unit: string): void {
    const radius = parseDouble(radiusText, 'ERR need numeric radius');
    if (radius < 0) fail('ERR radius cannot be negative');
    const metres = parseUnit(unit);
    this.#metresPerUnit = metres;
    this.#areaAt = (centre) => ({ type: 'circle', centre, radius: radius * metres });
  }

  #readBox(widthText: string, heightText: string, unit: string): void {
    const width = parseDouble(widthText, 'ERR need numeric width');
    const height = parseDouble(heightText, 'ERR need numeric height');
    if (width < 0 || height < 0) fail('ERR height or width cannot be negative');
    const metres = parseUnit(unit);
    this.#metresPerUnit = metres;
    this.#areaAt = (centre) => ({ type: 'box', centre, width: width * metres, height: height * metres });
  }

  #next(): string {
    return this.#unread.pop() ?? syntaxError();
  }
}
