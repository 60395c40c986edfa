/**
 * Requests to the node that served the page.
 *
 * State: the token, in sessionStorage, so it ends with the tab. It travels only in the Authorization header.
 */
import { checked } from './api-errors.ts';
import { storedItem } from './stored-item.ts';

export const { get: storedToken, set: storeToken } = storedItem('sessionStorage', 'kvorum-token');

export async function request(path: string, init: RequestInit): Promise<Response> {
  const headers = new Headers(init.headers);
  const token = storedToken();
  if (token !== undefined) headers.set('authorization', `Bearer ${token}`);
  // Shows the node that the request is same-origin, even if a proxy rewrites Host.
  headers.set('x-requested-with', 'dashboard');
  // With an admin's rights, this name gets into a node that is full.
  headers.set('kvorum-client-name', 'kvorum-dashboard');
  // Relative to /ui/, so that it also holds behind a proxy that adds a path prefix.
  return checked(await fetch(`..${path}`, { ...init, headers, cache: 'no-store' }));
}

export function get(path: string, timeoutMs: number, signal: AbortSignal): Promise<Response> {
  return request(path, { signal: AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]) });
}

export async function getJson<Body>(path: string, timeoutMs: number, signal: AbortSignal): Promise<Body> {
  return (await (await get(path, timeoutMs, signal)).json()) as Body;
}

/** A further query parameter, or nothing if the value is absent or empty. */
export function parameter(name: string, value = ''): string {
  return value === '' ? '' : `&${name}=${encodeURIComponent(value)}`;
}
