/**
 * Refuses a write with a header that its caller expects to decide what is written, and that the route would ignore. Stateless.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { badRequest, quote } from './errors.ts';
import type { Route } from './route.ts';

/** RFC 9110 requires a write to ignore If-Modified-Since and If-Range. */
const REMEDIES = new Map([
  [
    'if(?!-modified-since|-range)(?:-.*)?|etag|cas|expected-.*|overwrite',
    'use If-Match or If-None-Match on a key, or the checks of POST /v1/txn',
  ],
  ['(?:keep-?)?ttl.*|expir.*|lease.*', 'use the query parameter ttl, keepTtl or lease'],
  ['lock(?:-.*)?|guard|fenc.*', 'use the query parameters lock and token'],
  ['idempoten.*', 'the header is named Idempotency-Key'],
  ['(?:http-)?method(?:-override)?|dry-?run', 'the request would be executed as it is'],
]);

const remedies = [...REMEDIES.values()];
/** Has one group for each remedy. */
const SUSPECT = new RegExp(`^(?:x-)?(?:kvorum-)?(?:(${[...REMEDIES.keys()].join(')|(')}))$`);

export function refuseIgnoredHeaders(route: Route, headers: IncomingHttpHeaders): void {
  if (route.method === 'GET') return;
  for (const name in headers) {
    const groups = SUSPECT.exec(name);
    if (groups === null || name === 'idempotency-key') continue;
    // Some HTTP clients send this with every request, to disable caches.
    if (name === 'expires' && /^(?:0|-1)$/.test(headers.expires ?? '')) continue;
    if (name !== 'if-match' && name !== 'if-none-match')
      throw badRequest(
        `this route would ignore the header ${quote(name)}; ${remedies[groups.slice(1).findIndex(Boolean)]}`,
      );
    if (route.headers?.['If-Match'] === undefined)
      throw badRequest('this route does not take If-Match or If-None-Match; use the checks of POST /v1/txn');
  }
}
