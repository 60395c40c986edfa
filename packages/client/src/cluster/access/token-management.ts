/**
 * Creates, lists and revokes tokens, and enforces security. Stateless.
 *
 * Invariant: a token's secret never leaves the process; only its hash is sent.
 */
import { isUtf8 } from 'node:buffer';
import type { TokenInfo } from '@kvorum/common';
import { decodeUtf8, isTokenName, limits, tokenProblem } from '@kvorum/common';
import { badArgument, badRequest, checkFlag, describe, valueBytes } from '../../calls/options/arguments.ts';
import type { ClusterOptions } from '../cluster.ts';
import { submitAccess } from '../changes/submit.ts';
import type { ClusterContext } from '../status/survey.ts';
import { lacksSeparator } from '../../calls/options/key-scope.ts';
import { generateToken, hideTokens } from '../../calls/options/secret.ts';
import { refuseUnknownOptions } from '../../calls/options/unknown-options.ts';
import type { EnforceResult, TokenRequest, Tokens } from './access.ts';
import { awaitEnforced, awaitSpread } from './await-spread.ts';

const FIELDS = { name: true, role: true, prefixes: true, allowOverlap: true, expiresAtMs: true } as const;

export function tokenManagement(contextOf: (options: ClusterOptions) => Promise<ClusterContext>): Tokens {
  return {
    async create(request, options = {}) {
      const grant = checkGrant(request);
      const context = await contextOf(options);
      const { token, hash } = generateToken();
      const { version, tokens } = await submitAccess(context, { type: 'create', hash, ...grant });
      await awaitSpread(context, version);
      const createdAtMs = tokens.find(({ name }) => name === grant.name)?.createdAtMs ?? Date.now();
      return { ...grant, createdAtMs, token };
    },

    async list(options = {}) {
      return (await submitAccess(await contextOf(options), { type: 'list' })).tokens;
    },

    async revoke(name, options = {}) {
      checkName(name);
      const context = await contextOf(options);
      // The reply to a revocation cannot tell whether the token existed, because the request may have been retried.
      const { tokens } = await submitAccess(context, { type: 'list' });
      if (!tokens.some((token) => token.name === name)) return { existed: false };
      await awaitSpread(context, (await submitAccess(context, { type: 'revoke', name })).version);
      return { existed: true };
    },
  };
}

export async function enforceSecurity(context: ClusterContext): Promise<EnforceResult> {
  const { isEnforced } = await submitAccess(context, { type: 'list' });
  if (!isEnforced) await submitAccess(context, { type: 'enforce' });
  await awaitEnforced(context);
  return { changed: !isEnforced };
}

function checkGrant(request: unknown): Omit<TokenInfo, 'createdAtMs'> {
  if (typeof request !== 'object' || request === null) throw badArgument('tokens.create takes { name, role }', request);
  refuseUnknownOptions('the request of tokens.create', request as TokenRequest, FIELDS);
  const { name, role, prefixes, allowOverlap, expiresAtMs } = request as TokenRequest;
  checkName(name);
  const isList: boolean = prefixes === undefined || Array.isArray(prefixes);
  if (!isList) throw badArgument('prefixes must be an array', prefixes);
  // A computed list that happens to be empty must not grant every key.
  if (prefixes?.length === 0 && (role === 'reader' || role === 'writer'))
    throw badRequest('the list of prefixes is empty; omit the prefixes to allow all keys');
  const grant = {
    name,
    role,
    prefixes: (prefixes ?? []).map((prefix) => valueBytes(prefix, 'a prefix').slice()),
    ...(expiresAtMs !== undefined && { expiresAtMs }),
  };
  const problem = tokenProblem(grant, limits.keyBytesMax);
  if (problem !== undefined) throw badRequest(problem);
  if (checkFlag('allowOverlap', allowOverlap) !== true) grant.prefixes.forEach(checkSeparator);
  if (expiresAtMs !== undefined && expiresAtMs <= Date.now())
    throw badRequest(`the expiry ${new Date(expiresAtMs).toISOString()} is in the past`);
  return grant;
}

/** Refuses a prefix that would also grant the keys of a tenant with a longer name. A binary prefix has no words. */
function checkSeparator(prefix: Uint8Array): void {
  const text = isUtf8(prefix) ? decodeUtf8(prefix) : '';
  if (lacksSeparator(text))
    throw badArgument(
      'a prefix that ends in a letter or a digit grants longer names too, as "user1" grants "user12"; ' +
        'end it with a separator such as "/", or pass --allow-overlap (allowOverlap: true)',
      text,
    );
}

/** Validates a token's name. Names are logged, so a secret must never be accepted as one. */
function checkName(name: unknown): void {
  if (typeof name === 'string' && hideTokens(name) !== name)
    throw badRequest('give the name of the token, not its secret; "kvorum token list" shows the names');
  if (typeof name !== 'string' || !isTokenName(name))
    throw badRequest(
      `a token name must have 1 to 64 letters, digits, dots, underscores or hyphens; got ${describe(name)}`,
    );
}
