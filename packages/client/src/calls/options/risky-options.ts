/**
 * Recognizes the unknown options that are unsafe to ignore: the call would write something other than what its caller
 * asked for, or go without a protection that the caller requested. Stateless.
 *
 * An option is risky only if its whole name is one that Kvorum or another store uses, its value asks for something, and
 * the call has no option of its own for the same purpose. Anything else may belong to the application, and programs of
 * 0.3 pass such options.
 */
import { editDistance } from '@kvorum/common/internal';

export type Risk = keyof typeof REMEDIES;

export const REMEDIES = {
  lifetime: 'put, cas and add take a lifetime as ttlMs, keepTtl or lease',
  guard: 'pass a held lock as guard to a write that takes one',
  comparison: 'for a condition, use cas() or atomic().check()',
  existence: 'for a condition, use cas() or atomic().check()',
  bound: 'for a bound, use atomic().add(key, delta, { min, max })',
  repeat: 'pass the id of the write as idempotencyKey',
  conversion: 'the call would store the value as it is given',
  format: 'a bucket takes a codec and a schema in its options',
  transaction: 'within a transaction, write through tx',
  recursion: 'to delete the keys under a prefix, use deletePrefix()',
  dryRun: 'the call has no dry run, and would be executed',
  dryClient: 'a client has no dry run, and its calls would be executed',
  scope: 'the call would not be restricted by it',
  tls: 'the options for security are tls, token and tokenFile',
  credential: 'the options for security are tls, token and tokenFile',
  keyspace: 'a client writes every key as it is given; its namespace() adds a prefix',
  address: 'give the addresses as servers, such as { servers: "HOST:PORT" }',
} as const;

/** The risks of a write of any kind. */
export const WRITE_RISKS: readonly Risk[] = [
  'lifetime',
  'guard',
  'comparison',
  'existence',
  'bound',
  'format',
  'dryRun',
];

/** The options that serve the purpose of a risky one. A call that has one of them does what its caller wants. */
const OWN_OPTIONS: Partial<Record<Risk, readonly string[]>> = {
  lifetime: ['ttlMs', 'lease', 'expiresAtMs'],
  guard: ['guard'],
  repeat: ['idempotencyKey'],
  address: ['servers'],
};

type Test = (value: unknown) => boolean;

const NOTHING: readonly unknown[] = [null, false, 0, -1, Infinity, '', '0', 'false', 'off', 'no', 'none', 'disable'];
/** The address that a client uses without `servers`, or a part of it. */
const DEFAULT_ADDRESS = /^(?:(?:ws|http):\/\/)?(?:localhost|127\.0\.0\.1|0\.0\.0\.0)?:?(?:45678)?(?:\/[a-z/]*)?$/i;

const textOf = (value: unknown): string =>
  typeof value === 'string' || typeof value === 'number' || typeof value === 'bigint' ? String(value) : '';
const isSet: Test = (value) => !NOTHING.includes(value);
const isGiven: Test = (value) => value !== null && value !== false;
const isTrue: Test = (value) => value === true || value === 1 || value === 'true';
const isText: Test = (value) => typeof value === 'string' && isSet(value);
const isNumber: Test = (value) => /^-?\d+(?:\.\d+)?$/.test(textOf(value));
const isInteger: Test = (value) => typeof value === 'bigint' || Number.isInteger(value);
const isPositive: Test = (value) => /^[1-9]\d*$/.test(textOf(value));
const isOtherAddress: Test = (value) =>
  [value]
    .flat()
    .some((each) =>
      isText(each) || isPositive(each) || each instanceof URL ? !isDefaultAddress(each) : has(each, 'host', 'port'),
    );

const UNIT = '(?:in)?(?:ms|millis|milliseconds|s|secs?|seconds|minutes|hours|days)?';
const COMPARED = '(?:version|versionstamp|value|rev|revision|etag|index)';

/** The rules that recognize risky options. Each pattern lists whole names, in lowercase and without punctuation. */
const RULES = (
  [
    ['lifetime', `(?:p?ttl|timetolive|maxage|life(?:time|span)|validfor|deleteafter)${UNIT}`, isSet],
    ['lifetime', `p?expir(?:e|es|y|ation)(?:in|at|after|ttl|time|date)?${UNIT}`, isSet],
    ['lifetime', '[ep]x(?:at)? exp keepttl lease(?:id)? ephemeral', isSet],
    ['guard', 'guard lock(?:token)? fence fencing(?:token)?', isSet],
    ['guard', 'token', Number.isInteger],
    [
      'comparison',
      `(?:(?:only)?if|expect|expected|prev|previous|old)${COMPARED} ifmatch cas modifyindex versionstamp`,
      isGiven,
    ],
    [
      'comparison',
      'if unless onlyif if(?:not)?(?:eq|equals?|match) (?:pre)?conditions? checks? compare gt lt etag',
      isSet,
    ],
    ['comparison', 'expected', (value) => value !== false],
    ['comparison', 'version rev revision', isInteger],
    [
      'existence',
      '[nx]x (?:only)?if(?:not)?(?:exists?|absent|present|missing|new) ifnonematch createonly must(?:not)?exist no(?:overwrite|clobber|replace)',
      isSet,
    ],
    ['existence', '(?:allow)?(?:overwrite|replace) upsert', (value) => value === false],
    ['existence', 'prevexists?', (value) => typeof value === 'boolean'],
    ['bound', '(?:min|max)(?:imum|value)? floor ceiling (?:lower|upper)bound', isNumber],
    ['bound', 'initial(?:value)?', isPositive],
    ['repeat', 'idempoten(?:cy|ce|t)(?:key|token|id)? dedup(?:e|lication)?(?:key|id)', isSet],
    ['conversion', 'append merge', isTrue],
    ['conversion', 'encoding', (value) => value === 'base64' || value === 'hex'],
    ['transaction', 'tx txn transaction', (value) => has(value, 'attempt', 'put')],
    ['recursion', 'prefix withprefix recurse recursive', isTrue],
    ['format', 'codec schema', isSet],
    ['dryRun', '(?:is)?dry(?:run)? simulate preview', isSet],
    // Among an application's settings, `preview` and `simulate` are about its own features.
    ['dryClient', '(?:is)?dry(?:run)?', isSet],
    ['scope', 'prefix(?:es)? filter include exclude role', isSet],
    [
      'tls',
      '(?:use|enable|require|force)?(?:ssl|tls)(?:enabled|required|mode|options|config)? secure https (?:tls|ssl)?(?:ca|cacert|cert)(?:file)?',
      isSet,
    ],
    ['tls', 'protocol scheme', (value) => /^(?:https|wss):?$/.test(typeof value === 'string' ? value : '')],
    [
      'credential',
      '(?:access|auth|api|bearer|kvorum)?token(?:file|path)? pass(?:word)? (?:api|auth)key authorization',
      isText,
    ],
    ['tls', 'credentials', (value) => has(value, 'rootCertificate')],
    ['credential', 'auth credentials?', (value) => isText(value) || has(value, 'password') || has(value, 'token')],
    ['keyspace', 'db database', isPositive],
    ['keyspace', 'keyprefix', isText],
    [
      'address',
      '(?:kvorum|base|server)?(?:servers?|hosts?|hostname|port|urls?|uri|endpoints?|addr|address(?:es)?)',
      isOtherAddress,
    ],
    ['address', 'kvorum cluster nodes seeds serverlist socket connectionstring', isOtherAddress],
  ] satisfies [Risk, string, Test][]
).map(([risk, names, asks]) => ({ risk, pattern: new RegExp(`^(?:${names.replaceAll(' ', '|')})$`), asks }));

/** The names whose misspellings are recognized, up to one typing error. */
const SPELLINGS = ['ttlms', 'keepttl', 'lease', 'guard', 'expectedversion', 'idempotencykey', 'servers', 'tokenfile'];

/** The words that are close to one of `SPELLINGS`, but are no typing errors. */
const WORDS = /^(?:leases|leash|least|leave|guards)$/;

/**
 * Returns the one of `risks` that ignoring the option would run. `follows` tells which options the call has and
 * honours.
 */
export function riskOf(
  name: string,
  value: unknown,
  risks: readonly Risk[],
  follows: (name: string) => boolean,
): Risk | undefined {
  const plain = name.toLowerCase().replaceAll(/[^a-z\d]/g, '');
  const meant = (WORDS.test(plain) ? [] : SPELLINGS).find((spelling) => editDistance(plain, spelling) === 1) ?? plain;
  return RULES.find(
    ({ risk, pattern, asks }) =>
      risks.includes(risk) &&
      (pattern.test(plain) || pattern.test(meant)) &&
      asks(value) &&
      ![name, ...(OWN_OPTIONS[risk] ?? [])].some(follows),
  )?.risk;
}

/** Whether an argument that stands in place of options, or after them, has a meaning that is not in its fields. */
export function isMisplaced(argument: unknown, risks: readonly Risk[]): boolean {
  if (argument instanceof Date || has(argument, 'id', 'revoke')) return risks.includes('lifetime');
  if (has(argument, 'name', 'token', 'release')) return risks.includes('guard');
  if (argument instanceof Map) return argument.size > 0;
  return (
    argument instanceof Promise || ((Array.isArray(argument) || argument instanceof Uint8Array) && argument.length > 0)
  );
}

export function isDefaultAddress(value: unknown): boolean {
  return DEFAULT_ADDRESS.test(String(value));
}

function has(value: unknown, ...names: string[]): boolean {
  return typeof value === 'object' && value !== null && names.every((name) => name in value);
}
