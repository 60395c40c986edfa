/**
 * Requests to the node that served the page.
 *
 * State: the token, in sessionStorage, so it ends with the tab. It travels only in the Authorization header.
 */
const TOKEN_ITEM = 'kvorum-token';

/** An answer with an error status. A request that gets no answer rejects with the error of `fetch`. */
export class ApiError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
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
  // Relative to /ui/, so that it also holds behind a proxy that adds a path prefix.
  const response = await fetch(`..${path}`, { ...init, headers, cache: 'no-store' });
  if (response.ok) return response;
  const body = (await response.json().catch(() => undefined)) as { error?: unknown } | undefined;
  throw new ApiError(response.status, typeof body?.error === 'string' ? body.error : `HTTP ${response.status}`);
}

export function get(path: string, timeoutMs: number, signal: AbortSignal): Promise<Response> {
  return request(path, { signal: AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]) });
}

export async function getJson<Body>(path: string, timeoutMs: number, signal: AbortSignal): Promise<Body> {
  return (await (await get(path, timeoutMs, signal)).json()) as Body;
}
