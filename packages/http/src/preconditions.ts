/**
 * `If-Match` and `If-None-Match` (RFC 9110, 13.1), where a key's entity tag is its version. An absent key has
 * version 0. Stateless.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { Version } from '@kvorum/common';
import { badRequest } from './errors.ts';

/** The versions that a header lists. A tag that is no version matches nothing, and is left out. */
type Tags = readonly Version[] | 'any';

export interface Preconditions {
  readonly match: Tags | undefined;
  readonly noneMatch: Tags | undefined;
  readonly hasWeakMatch: boolean;
}

const TAG = /[\s,]*(W\/)?"([^"]*)"\s*(?:,[\s,]*|$)/gy;

/** Undefined if the request has none. */
export function readPreconditions(headers: IncomingHttpHeaders): Preconditions | undefined {
  const { 'if-match': match, 'if-none-match': noneMatch } = headers;
  if (match === undefined && noneMatch === undefined) return undefined;
  return {
    match: parseTags('If-Match', match),
    noneMatch: parseTags('If-None-Match', noneMatch),
    hasWeakMatch: match?.includes('W/') === true,
  };
}

function parseTags(name: 'If-Match' | 'If-None-Match', header: string | undefined): Tags | undefined {
  if (header === undefined) return undefined;
  if (header === '*') return 'any';
  const tags = [...header.matchAll(TAG)];
  if (tags.length === 0 || tags.map(([tag]) => tag).join('') !== header)
    throw badRequest(`${name} must be * or a list of versions in double quotes, such as "7"`);
  return tags
    .filter(([, weak, tag = '']) => /^[1-9]\d{0,15}$/.test(tag) && (weak === undefined || name === 'If-None-Match'))
    .map(([, , tag]) => Number(tag))
    .filter(Number.isSafeInteger);
}

function includes(tags: Tags, version: Version): boolean {
  return tags === 'any' ? version > 0 : tags.includes(version);
}

/** The header whose condition is false; undefined if both hold. */
export function failedHeader({ match, noneMatch }: Preconditions, version: Version): string | undefined {
  if (match !== undefined && !includes(match, version)) return 'If-Match';
  return noneMatch !== undefined && includes(noneMatch, version) ? 'If-None-Match' : undefined;
}

/** Versions for which the conditions hold, and whether there are no others. */
export function allowedVersions(conditions: Preconditions): { versions: Version[]; isComplete: boolean } {
  const { match, noneMatch } = conditions;
  const isListed = typeof match === 'object';
  const candidates = isListed ? match : [0, Number.MAX_SAFE_INTEGER];
  return {
    versions: candidates.filter((version) => failedHeader(conditions, version) === undefined),
    isComplete: isListed || noneMatch === 'any',
  };
}
