/** A token with prefixes sees only the quotas that can apply to its keys. Stateless. */
import { encodeUtf8 } from '@kvorum/common';

/** Whether the quota's prefix overlaps one of the token's. A token without prefixes sees all quotas. */
export function seesQuota(prefixes: readonly Uint8Array[], prefix: string): boolean {
  const bytes = encodeUtf8(prefix);
  return prefixes.length === 0 || prefixes.some((own) => own.every((byte, at) => byte === (bytes[at] ?? byte)));
}

/** Returns a layout, a status or a view as the token sees it. */
export function withVisibleQuotas<Whole extends object>(prefixes: readonly Uint8Array[], whole: Whole): Whole {
  const { quotas } = whole as { readonly quotas?: readonly { readonly prefix: string }[] };
  if (quotas === undefined || prefixes.length === 0) return whole;
  const visible = quotas.filter(({ prefix }) => seesQuota(prefixes, prefix));
  return { ...whole, quotas: visible.length === 0 ? undefined : visible };
}
