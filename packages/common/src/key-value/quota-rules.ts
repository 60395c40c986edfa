/** How a change edits the quotas, and how full a quota is. Stateless. */
import { encodeUtf8 } from '../encoding/codec.ts';
import type { Problem } from '../errors/problem.ts';
import type { Quota } from '../layout/layout.ts';
import { QUOTA_PREFIX_BYTES_MAX, QUOTAS_MAX } from '../settings/limits.ts';
import { badRequest, countProblem, tooLarge } from './definitions.ts';
import type { Use } from './usage.ts';

/** Returns the quotas after the changes, ordered by prefix, or the reason why they are invalid. @internal */
export function changedQuotas(quotas: readonly Quota[], changes: readonly Quota[]): Quota[] | Problem {
  for (const { prefix } of changes) {
    const { length } = encodeUtf8(prefix);
    if (length === 0) return badRequest('the prefix of a quota is empty; name one, such as "logs/"');
    if (length > QUOTA_PREFIX_BYTES_MAX)
      return tooLarge('key-size', 'prefix of a quota', length, QUOTA_PREFIX_BYTES_MAX);
  }
  const latest = new Map([...quotas, ...changes].map((quota) => [quota.prefix, quota]));
  const kept = [...latest.values()].filter(({ bytesMax, keysMax }) => (bytesMax ?? keysMax) !== undefined);
  const excess = countProblem('quotas with this change', kept.length, QUOTAS_MAX, 'table-full');
  if (excess === undefined) return kept.sort((a, b) => (a.prefix < b.prefix ? -1 : 1));
  return { ...excess, message: `${excess.message}; remove one, or give several applications a common prefix` };
}

/** The fraction of a quota at which the status warns. @internal */
export const QUOTA_WARNING_SHARE = 0.8;

/** The larger share that the use takes of the two limits. A limit of 0 is always full. @internal */
export function filledShareOf({ bytes, keys, bytesMax = Infinity, keysMax = Infinity }: Quota & Use): number {
  return Math.max(bytesMax === 0 ? 1 : bytes / bytesMax, keysMax === 0 ? 1 : keys / keysMax);
}
