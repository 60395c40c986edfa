/**
 * What a handler returns. Stateless.
 */

/** Names are in lower case. @internal */
export type Headers = Readonly<Record<string, string>>;

/** @internal */
export interface Reply {
  readonly status: number;
  /** They are added to `commonHeaders`, and override them. */
  readonly headers: Headers;
  readonly body?: Uint8Array | string;
}

/** No browser runs, embeds or caches a reply, unless its handler says otherwise. */
export const commonHeaders: Headers = {
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
  'content-security-policy': "sandbox; default-src 'none'",
  'cross-origin-resource-policy': 'same-origin',
};

/** @internal */
export function json(body: unknown, status = 200, headers?: Headers): Reply {
  return { status, headers: { 'content-type': 'application/json', ...headers }, body: `${JSON.stringify(body)}\n` };
}
