/** The GEO commands. Their keys are sorted sets, whose scores stand for positions. */
import type { Draft } from '../data/draft.ts';
import type { Position } from '../data/geo/geohash.ts';
import { geohashOf, positionOf, scoreAt } from '../data/geo/geohash.ts';
import type { Match } from '../data/geo/search.ts';
import { comparatorOf, GeoSearch } from '../data/geo/search.ts';
import { distanceBetween } from '../data/geo/sphere.ts';
import { checkResultBytes } from '../resp/encode-reply.ts';
import type { Reply } from '../resp/reply.ts';
import { NO_ARRAY, syntaxError } from '../resp/reply.ts';
import type { Arguments, Command, Commands } from './command.ts';
import { reading, writing } from './command.ts';
import type { Query, SearchForm } from './geo-arguments.ts';
import { parsePosition, parseUnit, QueryParser } from './geo-arguments.ts';
import { addScored } from './sorted-sets.ts';
import { expectResult, extentOfPart, storeResult } from './store-result.ts';

/** About the memory of one detail of a match in a reply. */
const DETAIL_BYTES = 128;
const AROUND_POSITION = ['fromlonlat', 'byradius'] as const;
const AROUND_MEMBER = ['frommember', 'byradius'] as const;

export const geoCommands: Commands = {
  geoadd: writing(-5, add),
  geopos: reading(-2, (draft, [key, ...members]) =>
    positionsOf(draft, key, members).map((position) => (position === undefined ? NO_ARRAY : coordinatesOf(position))),
  ),
  geohash: reading(-2, (draft, [key, ...members]) =>
    positionsOf(draft, key, members).map((position) => (position === undefined ? null : geohashOf(position))),
  ),
  geodist: reading(-4, distance),
  geosearch: searching(-7, { name: 'geosearch', implied: [] }),
  geosearchstore: searching(-8, { name: 'geosearchstore', implied: [], stores: 'always' }),
  georadius: searching(-6, { name: 'georadius', implied: AROUND_POSITION, stores: 'by-option' }),
  georadius_ro: searching(-6, { name: 'georadius_ro', implied: AROUND_POSITION }),
  georadiusbymember: searching(-5, { name: 'georadiusbymember', implied: AROUND_MEMBER, stores: 'by-option' }),
  georadiusbymember_ro: searching(-5, { name: 'georadiusbymember_ro', implied: AROUND_MEMBER }),
};

function add(draft: Draft, [key, ...words]: Arguments): Reply {
  const start = words.findIndex((word) => !/^(?:nx|xx|ch)$/i.test(word));
  if (start < 0 || (words.length - start) % 3 !== 0) syntaxError();
  const flags = new Set(words.slice(0, start).map((word) => word.toLowerCase()));
  if (flags.has('nx') && flags.has('xx')) syntaxError();
  const entries = Array.from({ length: (words.length - start) / 3 }, (_, place) => {
    const [longitude = '', latitude = '', member = ''] = words.slice(start + 3 * place, start + 3 * place + 3);
    return { member, score: scoreAt(parsePosition(longitude, latitude)) };
  });
  return addScored(draft, key, { flags, entries });
}

function positionsOf(draft: Draft, key: string, members: readonly string[]): (Position | undefined)[] {
  const sorted = draft.collection(key, 'zset');
  sorted.scores.prefetch(members);
  return members.map((member) => {
    const score = sorted.scoreOf(member);
    return score === undefined ? undefined : positionOf(score);
  });
}

function distance(draft: Draft, [key, first, second, ...rest]: Arguments): Reply {
  if (rest.length > 1) syntaxError();
  const metresPerUnit = parseUnit(rest[0] ?? 'm');
  const [from, to] = positionsOf(draft, key, [first, second]);
  return from === undefined || to === undefined ? null : formatDistance(distanceBetween(from, to) / metresPerUnit);
}

function searching(arity: number, form: SearchForm): Command {
  const run: Command['run'] = (draft, args) => search(draft, form, args);
  if (form.stores === undefined) return reading(arity, run);
  return writing(arity, run, form.stores === 'always' ? (args) => args.slice(0, 2) : sourceAndTarget);
}

/** The keys of a command with a STORE option. The last such option counts, and none can precede the fifth argument. */
function sourceAndTarget(args: Arguments): string[] {
  let target: string | undefined;
  for (let at = 4; at + 1 < args.length; at += 1) {
    if (!/^store(?:dist)?$/i.test(args[at] as string)) continue;
    at += 1;
    target = args[at];
  }
  return target === undefined ? [args[0]] : [args[0], target];
}

function search(draft: Draft, form: SearchForm, args: Arguments): Reply {
  const target = form.stores === 'always' ? args[0] : undefined;
  const [key = '', ...words] = args.slice(target === undefined ? 0 : 1);
  const source = draft.collection(key, 'zset');
  const query = new QueryParser(form, source, words).parse(target);
  const { area, order, count, takesAny, details } = query;
  const matches = new GeoSearch(area, takesAny ? 'scan' : order).find(draft.host, source.order, count);
  if (takesAny) matches.sort(comparatorOf(order));
  if (query.target !== undefined) {
    expectResult(draft, 'zset', extentOfPart(source, matches.length));
    return store(draft, query.target, query, matches);
  }
  checkResultBytes(matches.length * details.size * DETAIL_BYTES, draft.host.resultBytesMax);
  return matches.map((match) => (details.size === 0 ? match.member : withDetails(match, query)));
}

function store(draft: Draft, target: string, { storesDistance, metresPerUnit }: Query, matches: Match[]): Reply {
  const byDistance = ({ member, distance }: Match) => ({ member, score: distance / metresPerUnit });
  return storeResult(draft, target, 'zset', storesDistance ? matches.map(byDistance) : matches);
}

function withDetails({ member, distance, score }: Match, { details, metresPerUnit }: Query): Reply {
  const items: Reply[] = [member];
  if (details.has('withdist')) items.push(formatDistance(distance / metresPerUnit));
  if (details.has('withhash')) items.push(Math.trunc(score));
  if (details.has('withcoord')) items.push(coordinatesOf(positionOf(score)));
  return items;
}

function formatDistance(value: number): string {
  return value.toFixed(4);
}

/** Redis prints a coordinate with 17 decimals, without trailing zeros. */
function coordinatesOf({ longitude, latitude }: Position): Reply {
  return [longitude, latitude].map((degrees) => {
    const text = degrees.toFixed(17).replace(/\.?0+$/, '');
    return { type: 'double', value: Number(text), text };
  });
}
