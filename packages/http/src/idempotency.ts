/**
 * Turns the `Idempotency-Key` header into the digests that are replicated with a write. Stateless.
 *
 * Invariant: the digests depend on the request alone, and are the same at every node and in every release.
 */
import { digestOf } from '@kvorum/client/internal';
import type { Idempotency } from '@kvorum/common';
import { encodeUtf8, IDEMPOTENCY_KEY_BYTES_MAX } from '@kvorum/common';
import { badRequest } from './errors.ts';
import { percentDecode } from './percent-decode.ts';
import type { Call, Route } from './route.ts';

type Request = Pick<Call, 'request' | 'name' | 'bytes'>;

/** Undefined for a read, and without the header. Throws a 400 if the key is invalid or the route cannot honour it. */
export function idempotencyOf(route: Route, call: Request): Idempotency | undefined {
  const header = call.request.headers['idempotency-key'];
  if (header === undefined || route.method === 'GET') return undefined;
  if (route.takesIdempotencyKey !== true) {
    throw badRequest(
      `${route.method} ${route.path} takes several steps or writes to several partitions, and an Idempotency-Key covers one write in one; omit the header, which makes each repeat a new request`,
    );
  }
  const key = Buffer.from(String(header), 'latin1');
  if (key.length === 0 || key.length > IDEMPOTENCY_KEY_BYTES_MAX)
    throw badRequest(`the Idempotency-Key must have 1 to ${IDEMPOTENCY_KEY_BYTES_MAX} bytes, not ${key.length}`);
  return { key: digestOf([key]), fingerprint: fingerprint(route, call) };
}

/** For the next attempt of a request, whose own key would only get the stored mismatch of the last attempt. */
export function nextAttempt({ key, fingerprint }: Idempotency): Idempotency {
  return { key: digestOf([key, fingerprint]), fingerprint };
}

function fingerprint({ method, path }: Route, { request, name, bytes }: Request): Uint8Array {
  const { 'if-match': ifMatch = '', 'if-none-match': ifNoneMatch = '' } = request.headers;
  const texts = [method, path, ifMatch, ifNoneMatch].map((text) => encodeUtf8(text));
  return digestOf([...texts, name, bytes, ...parametersOf(request.url ?? '')]);
}

/** Decoded and sorted. A retry may have another timeout. */
function parametersOf(url: string): Uint8Array[] {
  const query = url.includes('?') ? url.slice(url.indexOf('?') + 1) : '';
  return query
    .replaceAll('+', ' ')
    .split('&')
    .filter((pair) => pair !== '' && !pair.startsWith('timeout='))
    .map((pair) => percentDecode(pair))
    .sort((a, b) => Buffer.compare(a, b));
}
