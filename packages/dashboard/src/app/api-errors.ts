/**
 * Tells the node's errors from a proxy's. Stateless.
 */

/** The node's answer with an error status. A request that gets no answer rejects with the error of `fetch`. */
export class ApiError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/**
 * An answer that is not the node's. Its status says nothing about the token, the key, or whether a write was applied.
 */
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

/** Rejects unless the response is a success of the node. */
export async function checked(response: Response): Promise<Response> {
  // The API serves no HTML, but a proxy's sign-in page has status 200.
  if (response.ok && !response.headers.get('content-type')?.startsWith('text/html')) return response;
  const body = (await response.json().catch(() => undefined)) as { error?: unknown } | undefined;
  throw typeof body?.error === 'string' ? new ApiError(response.status, body.error) : new ProxyError(response.status);
}

/** Repeating such a request would only fill the node's audit log. */
export function isRefusal(error: unknown): boolean {
  const status = statusOf(error);
  return status !== undefined && status < 500 && status !== 429;
}

export function explainListError(noun: 'Keys' | 'Members' | 'Locks' | 'Leases' | 'Clients', error: unknown): string {
  if (error instanceof ProxyError) return `${noun} cannot be listed: ${error.message}.`;
  if (!(error instanceof ApiError)) return `${noun} cannot be listed: the node does not answer.`;
  if (error.status !== 403) return `${noun} cannot be listed: ${error.message}`;
  return `This token may not list these ${noun.toLowerCase()} (${error.message}).`;
}

export function explainWriteError(error: unknown): string {
  if (error instanceof ApiError && (error.status < 500 || error.status === 503 || error.status === 507))
    return `Nothing was written: ${error.message}`;
  if (error instanceof ProxyError && error.status === 413)
    return 'Nothing was written: a proxy refused the value as too large (HTTP status 413). Raise its limit on request bodies.';
  if (error instanceof ProxyError && error.status >= 400 && error.status < 500)
    return `Nothing was written: ${error.message}.`;
  const cause = error instanceof ProxyError ? `: ${error.message}` : '';
  return `The write was not confirmed and may have been applied${cause}. It may also still take effect. Another attempt is a new write, which succeeds only if the key is in the state shown here.`;
}
