/**
 * Refuses a write with a header that its caller expects to decide what is written, and that the route would ignore.
 * Other unknown headers pass, because proxies and libraries add their own. Stateless.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { badRequest, quote } from './errors.ts';
import type { Route } from './route.ts';

interface Purpose {
  /** Matches the names that other stores use for the purpose, without dashes and without a vendor's prefix. */
  readonly names: RegExp;
  /** A repeated PUT or DELETE changes nothing more, and a deleted key has no lifetime. */
  readonly methods: readonly string[];
  /** The values that ask for nothing, in upper case. */
  readonly harmless: readonly string[];
  /** The query parameters and headers that serve the purpose. A request with one of them does what its caller wants. */
  readonly servedBy?: readonly string[];
  readonly remedy: string;
}

const STORING = ['PUT', 'POST'];
const WRITING = [...STORING, 'DELETE'];
const FALSE = ['', 'F', 'FALSE'];
const OFF = [...FALSE, '0'];
const CONDITIONS = 'use If-Match or If-None-Match on a key, or the checks of POST /v1/txn';
const AS_IT_IS = 'the request would be executed as it is';

const PURPOSES: readonly Purpose[] = [
  {
    names: /^(?:ifversion|ifmatch|versionstamp|expected(?:version|value)?|prevvalue|cas|condition)$/,
    methods: WRITING,
    harmless: FALSE,
    remedy: CONDITIONS,
  },
  {
    names: /^(?:nx|xx|(?:only)?ifabsent|if(?:not)?exists|ifnonematch)$/,
    methods: STORING,
    harmless: OFF,
    remedy: CONDITIONS,
  },
  { names: /^overwrite$/, methods: STORING, harmless: ['T', 'TRUE', '1'], remedy: CONDITIONS },
  {
    // Expires and Max-Age are about caches (RFC 9111), and not about the key's lifetime.
    names: /^(?:(?:keep|expiration)?ttl|ttlms|ttlseconds|[ep]x(?:at)?|expir(?:e|y|ation|es?in|es?at)|lease(?:id)?)$/,
    methods: STORING,
    harmless: OFF,
    servedBy: ['ttl', 'keepTtl', 'lease'],
    remedy: 'use the query parameter ttl, keepTtl or lease',
  },
  {
    names: /^(?:guard|lock|fencingtoken)$/,
    methods: WRITING,
    harmless: OFF,
    servedBy: ['lock'],
    remedy: 'use the query parameters lock and token',
  },
  {
    names: /^idempotencykey$/,
    methods: ['POST'],
    harmless: OFF,
    servedBy: ['idempotency-key'],
    remedy: 'the header is named Idempotency-Key',
  },
  { names: /^dryrun$/, methods: WRITING, harmless: OFF, remedy: AS_IT_IS },
  ...WRITING.map((method) => ({
    names: /^(?:http)?method(?:override)?$/,
    methods: [method],
    harmless: [method, ''],
    remedy: AS_IT_IS,
  })),
];

/** What senders put before a name, and between its words. */
const DECORATION = /^(?:x-)?(?:kvorum-)?|[_-]/g;

export function refuseIgnoredHeaders(route: Route, headers: IncomingHttpHeaders, query: object): void {
  if (!WRITING.includes(route.method)) return;
  const isGiven = (name: string): boolean =>
    Boolean(name === 'idempotency-key' ? headers[name] : (query as Record<string, unknown>)[name]);
  for (const name in headers) {
    if (name === 'if-match' || name === 'if-none-match') {
      if (route.headers?.['If-Match'] !== undefined) continue;
      throw badRequest('this route does not take If-Match or If-None-Match; use the checks of POST /v1/txn');
    }
    const plainName = name.replaceAll(DECORATION, '');
    const purpose = PURPOSES.find(({ names, methods }) => methods.includes(route.method) && names.test(plainName));
    if (purpose === undefined || purpose.servedBy?.some(isGiven) === true) continue;
    if (!purpose.harmless.includes(String(headers[name]).toUpperCase()))
      throw badRequest(`this route would ignore the header ${quote(name)}; ${purpose.remedy}`);
  }
}
