/**
 * Recognizes the unknown options that a caller must have expected to have an effect: misspelt ones, those of another method, and
 * those of other stores. Stateless.
 */
import { closestName } from '@kvorum/common';
import { parseSeed } from './arguments.ts';

/** Returns the remedy if ignoring the option is unsafe. */
export type Risk = (name: string, options: Readonly<Record<string, unknown>>) => string | undefined;

interface Family {
  /** Matches the lowercase words of a name, joined by spaces. */
  readonly pattern: RegExp;
  /** Lowercase names whose misspellings belong to the family. */
  readonly spellings: readonly string[];
  readonly remedy: string;
}

/** `words` match anywhere in a name, and `names` only as a whole. Both are patterns, separated by spaces. */
function family(remedy: string, words: string, names: string, spellings: readonly string[] = []): Family {
  const anyOf = (list: string): string => `(?:${list.replaceAll(' ', '|')})`;
  return { pattern: new RegExp(`\\b${anyOf(words)}\\b|^${anyOf(names)}$`), spellings, remedy };
}

const writeFamilies = [
  family('pass a key from createIdempotencyKey() as idempotencyKey', 'idempoten\\w* dedup\\w* once', 'nonce', [
    'idempotencykey',
  ]),
  family(
    'put, cas and add take a lifetime as ttlMs, keepTtl or lease',
    '(?:keep|p)?ttl\\w* p?expir\\w* [ep]x(?:at)? exp lease\\w* life\\w* live age persist\\w* ephemeral retention retain until evict\\w*',
    'tll tl tlt duration\\b.* sec(?:ond)?s ms millis\\w* minutes hours days valid.for keep session(?:.id)? delete.after.*',
    ['ttlms', 'keepttl', 'lease', 'expires'],
  ),
  family(
    'pass a held lock as guard to a write that takes one',
    'guard\\w* lock\\w* mutex fenc\\w* acquire release',
    'tokens? held',
    ['guard', 'tokens'],
  ),
  family(
    'for a condition, use cas() or atomic().check()',
    'if\\w* unless when where only [nx]x gt lt cas expect\\w* (?:pre)?cond\\w* checks? compare match\\w* exists? existing absent present missing ' +
      'version\\w* rev revision etag prev previous old overwrite override replace clobber upsert insert create exclusive unique',
    '(?:modify.)?index current(?:.value)? update mode flags?',
    ['version', 'expected', 'expectedversion', 'ifversion', 'overwrite'],
  ),
  family(
    'for a bound, use atomic().add(key, delta, { min, max })',
    'bound\\w* floor ceil\\w* cap clamp\\w* saturate overflow negative lower upper least most',
    '(?:min|max)(?:imum)?(?:.?(?:val|value|count|sum|total|balance))? limit',
  ),
  family(
    'it would be ignored, and the call would write something else',
    'dry\\w* simulate preview prefix\\w* recurs\\w* range namespace bucket db database filter include exclude ' +
      'append merge initial default encoding codec schema tx txn transaction role',
    'keys? value delta by amount step from to start end all force ignore.value',
  ),
];

const addressFamily = family(
  'give the addresses as servers, such as { servers: "HOST:PORT" }',
  'servers? host\\w* ports? urls? uris? endpoints? addr\\w* nodes? seeds? peers? members? brokers? cluster sentinels? dsn href',
  'socket(?:.path)? path ips? target contact.points connection(?:.?string)?',
  ['servers'],
);

const connectFamilies = [
  family(
    'the options for security are tls, token and tokenFile',
    'tls ssl secure https ca cert\\w* token\\w* auth\\w* credentials? pass(?:word)? secret',
    'user(?:.?name)? key(?:.file)? api.key protocol scheme',
    ['token', 'tokenfile'],
  ),
  family(
    'a client writes every key as it is given; bucket() adds a prefix or a TTL',
    'db database namespace prefix bucket ttl\\w* expir\\w* lease guard dry\\w* readonly',
    'read.only',
  ),
];

function remedyIn(families: readonly Family[], name: string): string | undefined {
  const words = name
    .replaceAll(/(?<=[a-z\d])(?=[A-Z])|[^A-Za-z\d]+/g, ' ')
    .trim()
    .toLowerCase();
  const isMisspelt = ({ spellings }: Family): boolean => closestName(name, spellings) !== undefined;
  return (families.find(({ pattern }) => pattern.test(words)) ?? families.find(isMisspelt))?.remedy;
}

/** These settings ask for what a write does anyway. An access token is not a fencing token. */
const DEFAULT_SETTING =
  /^(?:(?:overwrite|replace|upsert|force)=true|(?:dry_?run|recursive|[nx]x)=false|encoding=utf-?8|token=kvorum_.*)$/i;
/** These versions are the calling program's, not the key's. */
const PROGRAM_VERSION = /^(?:app|api|client|service|sdk)_?version$/i;

/** Flags an option that looks like a condition, a bound, a lifetime, or anything else that decides what is written. */
export const writeRisk: Risk = (name, { [name]: value }) => {
  const isDefault =
    (typeof value === 'boolean' || typeof value === 'string') && DEFAULT_SETTING.test(`${name}=${value}`);
  return isDefault || PROGRAM_VERSION.test(name) ? undefined : remedyIn(writeFamilies, name);
};

/** A program may give `put` and `delete` the same options, and a deleted key has no TTL. */
export const deleteRisk: Risk = (name, options) =>
  name === 'ttlMs' || name === 'keepTtl' ? undefined : writeRisk(name, options);

/** Flags a credential or a setting that decides what is written. Without `servers`, also flags an address under any name, since the default would be used. */
export const connectRisk: Risk = (name, { [name]: value, servers }) => {
  if (servers !== undefined) return remedyIn(connectFamilies, name);
  const hasAddress = [value].flat().some((each) => each instanceof URL || isAddress(each));
  return hasAddress ? addressFamily.remedy : remedyIn([addressFamily, ...connectFamilies], name);
};

function isAddress(value: unknown): boolean {
  return typeof value === 'string' && value.split(',').some((part) => parseSeed(part.trim()) !== undefined);
}
