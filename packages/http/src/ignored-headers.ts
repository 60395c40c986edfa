/**
 * Refuses a write with a header that its caller expects to decide what is written, and that the route would ignore. The
 * library's rules for unknown options apply to the names. Stateless.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { Risk } from '@kvorum/client/internal';
import { riskOf } from '@kvorum/client/internal';
import { badRequest, quote } from './errors.ts';
import type { Route } from './route.ts';

const CONDITIONS = 'use If-Match or If-None-Match on a key, or the checks of POST /v1/txn';

const REMEDIES: Partial<Record<Risk, string>> = {
  comparison: CONDITIONS,
  existence: CONDITIONS,
  lifetime: 'use the query parameter ttl, keepTtl or lease',
  guard: 'use the query parameters lock and token',
  repeat: 'the header is named Idempotency-Key',
  dryRun: 'the request would be executed as it is',
};

/**
 * The risks of an ignored header, by method. A repeated PUT or DELETE changes nothing more, and a deleted key has no
 * lifetime.
 */
const RISKS: Record<string, readonly Risk[]> = {
  PUT: ['comparison', 'existence', 'guard', 'dryRun', 'lifetime'],
  POST: ['comparison', 'existence', 'guard', 'dryRun', 'lifetime', 'repeat'],
  DELETE: ['comparison', 'guard', 'dryRun'],
};

/** The query parameter that stands for each option of the library. */
const PARAMETERS: Partial<Record<string, string>> = { ttlMs: 'ttl', keepTtl: 'keepTtl', lease: 'lease', guard: 'lock' };

/** Senders often put these before the name of an option. */
const VENDOR_PREFIX = /^(?:x-)?(?:kvorum-)?/;

/** These headers are about caches (RFC 9111), and not about the key's lifetime. */
const UNRELATED_HEADERS = ['expires', 'max-age'];

const METHOD_HEADERS = ['method', 'http-method', 'method-override', 'http-method-override'];
const METHODS = ['GET', 'HEAD', 'PUT', 'POST', 'PATCH', 'DELETE'];

/** The values that turn a header's option off. */
const FALSE = ['', 'F', 'FALSE'];

export function refuseIgnoredHeaders(route: Route, headers: IncomingHttpHeaders, query: object): void {
  const risks = RISKS[route.method];
  if (risks === undefined) return;
  const follows = (option: string): boolean =>
    option === 'idempotencyKey'
      ? headers['idempotency-key'] !== undefined
      : Boolean((query as Record<string, unknown>)[PARAMETERS[option] ?? '']);
  const riskOfHeader = (name: string, value: string): Risk | undefined => {
    if (METHOD_HEADERS.includes(name)) return METHODS.includes(value) && value !== route.method ? 'dryRun' : undefined;
    return riskOf(name, value === '0' ? 0 : !FALSE.includes(value), risks, follows);
  };
  for (const name in headers) {
    if (UNRELATED_HEADERS.includes(name)) continue;
    if (name === 'if-match' || name === 'if-none-match') {
      if (route.headers?.['If-Match'] !== undefined) continue;
      throw badRequest('this route does not take If-Match or If-None-Match; use the checks of POST /v1/txn');
    }
    const risk = riskOfHeader(name.replace(VENDOR_PREFIX, ''), String(headers[name]).toUpperCase());
    if (risk !== undefined) throw badRequest(`this route would ignore the header ${quote(name)}; ${REMEDIES[risk]}`);
  }
}
