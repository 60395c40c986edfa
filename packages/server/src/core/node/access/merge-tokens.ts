/**
 * Merges the tokens and revocations of a backup into a token table. Stateless.
 *
 * 1. A token that either side has revoked is revoked.
 * 2. The table's other tokens stay as they are. A token of the backup is skipped if one of them has its name.
 * 3. A table whose list of revocations is full may have forgotten one, so it takes no tokens.
 * 4. A revoked sender keeps its rights for `GRACE_MS`, under another name, so that it can finish its restore and then
 *    revoke that name.
 * 5. A withdrawn token is removed like a revoked one, but the table forgets it, so a later backup can add it again.
 *
 * A restore makes a dry run, writes the keys, merges the tokens, and only then clears its markers, so a rerun repeats
 * the merge.
 *
 * Invariant: merging the same backup again returns the same table.
 */
import { equalBytes, TOKEN_TABLE_BYTES_MAX, TOKENS_MAX } from '@kvorum/common';
import type { HashedToken, SkippedToken, TokenMerge, TokenSet } from '@kvorum/common/internal';
import { fingerprintOf, revocationsOf, REVOKED_TOKENS_MAX, SEEDED_TOKENS_MAX } from '@kvorum/common/internal';
import type { Refused } from '../../messages/replies.ts';
import { limitRefusal } from '../../messages/replies.ts';
import type { TokenTable } from './token-table.ts';
import { encodeTable } from './token-table.ts';

const GRACE_MS = 5 * 60_000;
/** Holds both lists of fingerprints at their longest, and an initial admin token. */
const RESERVED_BYTES = 12 * 1024;

/** `senderHash` is undefined unless a token asks for the merge. */
export function mergeTokens(
  table: TokenTable,
  backup: TokenSet,
  senderHash: string | undefined,
  nowMs: number,
  withdrawn: readonly number[] = [],
): { readonly table: TokenTable; readonly merge: TokenMerge } | Refused {
  const revocations = new Set([...revocationsOf(backup), ...revocationsOf(table)]);
  const isRevoked = ({ hash }: HashedToken): boolean => revocations.has(fingerprintOf(hash));
  const removed = table.tokens.filter(isRevoked);
  const isKept = (token: HashedToken): boolean => !isRevoked(token) && !withdrawn.includes(fingerprintOf(token.hash));
  const tokens = table.tokens.filter(isKept);
  const hashes = new Set(tokens.map(({ hash }) => hash));
  const sender = table.tokens.find((token) => token.hash === senderHash && !isKept(token));
  const lingering = sender && withGrace(sender, nowMs);
  if (lingering !== undefined) tokens.push(lingering);
  const names = new Set(tokens.map(({ name }) => name));

  const obstacleTo = (token: HashedToken): SkippedToken['reason'] | undefined => {
    if (isRevoked(token)) return 'revoked';
    if (names.has(token.name)) return 'name-taken';
    return table.revoked.length === REVOKED_TOKENS_MAX ? 'maybe-revoked' : undefined;
  };
  const skipped: SkippedToken[] = [];
  for (const token of backup.tokens) {
    if (hashes.has(token.hash)) continue;
    const reason = obstacleTo(token);
    if (reason === undefined) {
      tokens.push(token);
      hashes.add(token.hash);
      names.add(token.name);
    } else skipped.push({ name: token.name, reason });
  }
  const bytes = encodeTable({ ...table, tokens, revoked: [], seeded: [] }).length;
  if (tokens.length > TOKENS_MAX || bytes > TOKEN_TABLE_BYTES_MAX - RESERVED_BYTES) {
    const message = `the token table cannot hold ${tokens.length} tokens of ${bytes} bytes; revoke unused tokens of this cluster`;
    return limitRefusal('table-full', message);
  }

  // If the list overflows, the backup's revocations go first, unless they have removed a token here.
  const own = new Set([...table.revoked, ...removed.map(({ hash }) => fingerprintOf(hash))]);
  const revoked = [...new Set(backup.revoked.filter((each) => !own.has(each))), ...own].slice(-REVOKED_TOKENS_MAX);
  // A skipped initial admin token would count as revoked if it were listed.
  const present = new Set([...hashes].map(fingerprintOf));
  const seeds = backup.seeded.filter((each) => revocations.has(each) || present.has(each));
  const ownSeeds = table.seeded.filter((each) => !withdrawn.includes(each));
  const seeded = [...new Set([...ownSeeds, ...seeds])].slice(0, SEEDED_TOKENS_MAX);
  const merged = { ...table, tokens, revoked, seeded };
  return {
    table: equalBytes(encodeTable(merged), encodeTable(table)) ? table : merged,
    merge: { revoked: removed.map(({ name }) => name), skipped, senderName: lingering?.name },
  };
}

function withGrace(token: HashedToken, nowMs: number): HashedToken {
  const expiresAtMs = Math.min(token.expiresAtMs ?? Infinity, nowMs + GRACE_MS);
  return { ...token, name: `revoked-${fingerprintOf(token.hash).toString(16)}`, expiresAtMs };
}
