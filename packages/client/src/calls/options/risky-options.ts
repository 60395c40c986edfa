/**
 * Lists the unknown options that are unsafe to ignore: the call would write something other than what its caller asked
 * for, or go without a protection that the caller requested. Stateless.
 */
export type Risk = keyof typeof REMEDIES;

export const REMEDIES = {
  lifetime: 'put, cas and add take a lifetime as ttlMs, keepTtl or lease',
  guard: 'pass a held lock as guard to a write that takes one',
  comparison: 'for a condition, use cas() or atomic().check()',
  existence: 'for a condition, use cas() or atomic().check()',
  bound: 'for a bound, use atomic().add(key, delta, { min, max })',
  repeat: 'pass the id of the write as idempotencyKey',
  format: 'a bucket takes a codec and a schema in its options',
  transaction: 'within a transaction, write through tx',
  recursion: 'to delete the keys under a prefix, use deletePrefix()',
  dryRun: 'there is no dry run, so the writes would be executed',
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

/** The names that Kvorum or another store uses for each purpose. Case, `_` and `-` are disregarded. */
const NAMES: Record<Risk, readonly string[]> = {
  lifetime: [
    'ttl',
    'ttlMs',
    'keepTtl',
    'lease',
    'ex',
    'px',
    'exAt',
    'pxAt',
    'ttlSeconds',
    'expire',
    'expires',
    'expiry',
    'expiration',
    'expirationTtl',
    'expireIn',
    'expiresIn',
    'expireAt',
    'expiresAt',
    'maxAge',
    'leaseId',
  ],
  guard: ['guard', 'lock', 'fencingToken'],
  comparison: [
    'version',
    'versionstamp',
    'expected',
    'expectedVersion',
    'expectedValue',
    'ifVersion',
    'ifMatch',
    'prevValue',
    'cas',
    'condition',
  ],
  existence: ['nx', 'xx', 'ifAbsent', 'ifExists', 'ifNotExists', 'onlyIfAbsent', 'ifNoneMatch', 'overwrite'],
  bound: ['min', 'max'],
  repeat: ['idempotencyKey'],
  format: ['codec', 'schema'],
  transaction: ['tx'],
  recursion: ['recursive'],
  dryRun: ['dryRun'],
  scope: ['prefix', 'prefixes', 'role'],
  tls: ['tls', 'ssl', 'secure'],
  credential: ['password'],
  keyspace: ['db', 'keyPrefix'],
  address: ['servers', 'server', 'host', 'hosts', 'port', 'url', 'endpoint', 'endpoints'],
};

const RISK_BY_NAME = new Map(
  (Object.keys(NAMES) as Risk[]).flatMap((risk) => NAMES[risk].map((name) => [name.toLowerCase(), risk])),
);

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
  const plainName = name.toLowerCase().replaceAll(/[_-]/g, '');
  const risk = RISK_BY_NAME.get(plainName);
  if (risk === undefined || !risks.includes(risk) || !asksForSomething(plainName, risk, value)) return undefined;
  return [name, ...(OWN_OPTIONS[risk] ?? [])].some(follows) ? undefined : risk;
}

/**
 * A falsy value turns an option off. The exceptions are `overwrite: false`, and 0 as a bound or as the version of an
 * absent key. `version` and `db` are common names, so they count only as numbers.
 */
function asksForSomething(name: string, risk: Risk, value: unknown): boolean {
  if (name === 'overwrite') return value === false;
  if ((name === 'version' || name === 'db') && typeof value !== 'number') return false;
  if (value === 0 || value === 0n) return risk === 'bound' || risk === 'comparison';
  return Boolean(value);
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

function has(value: unknown, ...names: string[]): boolean {
  return typeof value === 'object' && value !== null && names.every((name) => name in value);
}
