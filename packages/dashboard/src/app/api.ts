/**
 * Requests to the node that served the page.
 *
 * State: the token, in sessionStorage, so it ends with the tab. It travels only in the Authorization header.
 */
const TOKEN_ITEM = 'kvorum-token';

/** The node's answer with an error status. A request that gets no answer rejects with the error of `fetch`. */
export class ApiError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** An answer that is not the node's. Its status says nothing about the token, the key, or whether a write was applied. */
export class ProxyError extends Error {
  readonly status: number;

  constructor(status: number) {
    super(`a proxy answered with ${status < 300 ? 'a page of its own' : `HTTP status ${status}`}`);
    this.status = status;
  }
}

export function statusOf(error: unknown): number | undefined {
  return error instanceof ApiError ? error.status : undefined;
}

export function storedToken(): string | undefined {
  return sessionStorage.getItem(TOKEN_ITEM) ?? undefined;
}

export function storeToken(token: string | undefined): void {
  if (token === undefined) sessionStorage.removeItem(TOKEN_ITEM);
  else sessionStorage.setItem(TOKEN_ITEM, token);
}

export async function request(path: string, init: RequestInit): Promise<Response> {
  const headers = new Headers(init.headers);
  const token = storedToken();
  if (token !== undefined) headers.set('authorization', `Bearer ${token}`);
  // Shows the node that the request is same-origin, even if a proxy rewrites Host.
  headers.set('x-requested-with', 'dashboard');
  // Relative to /ui/, so that it also holds behind a proxy that adds a path prefix.
  const response = await fetch(`..${path}`, { ...init, headers, cache: 'no-store' });
  // The API serves no HTML, but a proxy's sign-in page has status 200.
  if (response.ok && !response.headers.get('content-type')?.startsWith('text/html')) return response;
  const body = (await response.json().catch(() => undefined)) as { error?: unknown } | undefined;
  throw typeof body?.error === 'string' ? new ApiError(response.status, body.error) : new ProxyError(response.status);
}

export function get(path: string, timeoutMs: number, signal: AbortSignal): Promise<Response> {
  return request(path, { signal: AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]) });
}

export async function getJson<Body>(path: string, timeoutMs: number, signal: AbortSignal): Promise<Body> {
  return (await (await get(path, timeoutMs, signal)).json()) as Body;
}
