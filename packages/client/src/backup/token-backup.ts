/**
 * Saves and restores the access tokens as part of a backup. A restore notes the tokens that it adds, and removes those
 * that an earlier restore has added and its own backup lacks. Stateless.
 *
 * Invariant: tokens are left out only for a reason that the report names. Any other failure fails the backup or the
 * restore.
 */
import type { AccessRequest, Address, ReplyBody, SecurityStatus } from '@kvorum/common';
import { formatAddress, KvorumError } from '@kvorum/common';
import type { HashedToken, TokenSet } from '@kvorum/common/internal';
import { errorOf, fingerprintOf, hasRule, revocationsOf, REVOKED_TOKENS_MAX } from '@kvorum/common/internal';
import type { RestoreNotes } from '../history/restore-notes.ts';
import { submitAccess } from '../cluster/changes/submit.ts';
import type { ClusterContext } from '../cluster/status/survey.ts';
import { ask } from '../cluster/status/survey.ts';
import { parseNodeStatus } from '../cluster/status/node-status.ts';
import type { TokenReport } from '../cluster/access/access.ts';
import { awaitSpread } from '../cluster/access/await-spread.ts';

type Omission = Extract<TokenReport, { status: 'omitted' }>;

/** The report is undefined if neither the cluster nor the backup has tokens. */
export interface SavedTokens {
  readonly set?: TokenSet;
  readonly report?: TokenReport;
}

export interface TokenRestore {
  /** The names of an earlier restore's tokens, which `merge` removes. */
  readonly removed: readonly string[];
  /** Call it once all keys are written, while the restore can still be resumed. The sender keeps its rights. */
  merge(): Promise<void>;
  /** Call it last, because it may revoke the sender's token. */
  finish(): Promise<TokenReport | undefined>;
}

/** The start of the name of a token's note, which ends with the token's fingerprint. */
const NOTE = 'token ';
const NO_TOKENS: TokenSet = { tokens: [], revoked: [], seeded: [] };

const RISK =
  'a first admin token that the original cluster has revoked is valid here if the host folders hold its hash';
const NOT_REQUESTED = omitted('not-requested', 'tokens and revocations were left out, as requested');
const NOT_IN_BACKUP = omitted(
  'not-in-backup',
  `the backup has no tokens and no revocations; create the tokens again, and note that ${RISK}`,
);

export async function saveTokens(context: ClusterContext, isRequested: boolean): Promise<SavedTokens> {
  if (!isRequested) return { report: NOT_REQUESTED };
  const { mode, address } = await securityOf(context);
  if (mode === 'open') return {};
  try {
    const { set } = await submitAccess(context, { type: 'backup' }, 'token-set', address);
    return { set, report: { status: 'saved', tokens: set.tokens.length, revocations: revocationsOf(set).size } };
  } catch (error) {
    const missing = 'the backup has no tokens and no revocations';
    const cause = "only an admin can back them up; use an admin's token, or --no-tokens (tokens: false)";
    if (lacksRole(error, mode)) return { report: omitted('not-admin', `${missing}: ${cause}`) };
    throw explain(error, 'back up');
  }
}

/** Changes nothing. Rejects if an admin cannot restore the tokens, so that no key is written in vain. */
export async function prepareTokenRestore(
  context: ClusterContext,
  saved: TokenSet | undefined,
  isRequested: boolean,
  notes: RestoreNotes,
): Promise<TokenRestore> {
  const without = (report?: TokenReport): TokenRestore => ({
    removed: [],
    merge: () => Promise.resolve(),
    finish: () => Promise.resolve(report),
  });
  if (!isRequested) return without(NOT_REQUESTED);
  const { mode, address } = await securityOf(context);
  const ignored = "the backup's tokens and revocations were not restored";
  if (mode === 'open')
    return without(
      saved && omitted('not-secured', `${ignored}: this cluster is not secured, so anyone can use its keys`),
    );
  const set = saved ?? NO_TOKENS;
  const staleNotes = notes.names.filter(
    (name) => name.startsWith(NOTE) && !set.tokens.some((token) => noteOf(token) === name),
  );
  if (saved === undefined && staleNotes.length === 0) return without(NOT_IN_BACKUP);
  let present: readonly HashedToken[];
  const stale = () => present.filter((token) => staleNotes.includes(noteOf(token)));
  const submit = (dryRun: boolean) =>
    submitAccess(context, mergeRequest(context, set, stale(), dryRun), 'token-merge', address);
  try {
    present = (await submitAccess(context, { type: 'backup' }, 'token-set', address)).set.tokens;
    await submit(true);
  } catch (error) {
    if (!lacksRole(error, mode)) throw explain(error, 'restore');
    const stay = staleNotes.length > 0 ? ', and the tokens of an earlier restore stay' : '';
    return without(omitted('not-admin', `${ignored}${stay}: only an admin can do that; ${RISK}`));
  }
  let merged: Extract<ReplyBody, { type: 'token-merge' }> | undefined;
  return {
    removed: stale().map(({ name }) => name),
    merge: async () => {
      const added = set.tokens.filter(({ hash }) => !present.some((token) => token.hash === hash));
      await Promise.all(added.map((token) => notes.set(noteOf(token), token.name)));
      merged = await submit(false);
      await notes.delete(staleNotes);
    },
    finish: async () => {
      if (merged === undefined) throw new Error('the tokens have not been merged');
      const { version, revoked, skipped, senderName } = merged;
      await awaitSpread(context, senderName === undefined ? version : await revokeSender(context, senderName));
      if (saved === undefined) return NOT_IN_BACKUP;
      const counts = { tokens: set.tokens.length - skipped.length, revocations: revocationsOf(set).size };
      return { status: 'restored', ...counts, revoked, skipped, ownTokenRevoked: senderName !== undefined };
    },
  };
}

function noteOf({ hash }: HashedToken): string {
  return `${NOTE}${fingerprintOf(hash)}`;
}

/** Until the finalize, the only way to remove the `stale` tokens is to revoke them. */
function mergeRequest(
  { layout }: ClusterContext,
  set: TokenSet,
  stale: readonly HashedToken[],
  dryRun: boolean,
): AccessRequest {
  const withdrawn = stale.map(({ hash }) => fingerprintOf(hash));
  if (hasRule(layout, 'withdrawnTokens')) return { type: 'replace', dryRun, set, withdrawn };
  return {
    type: 'restore',
    dryRun,
    set: { ...set, revoked: [...set.revoked, ...withdrawn].slice(-REVOKED_TOKENS_MAX) },
  };
}

/** Returns the version of the token table to wait for. */
async function revokeSender(context: ClusterContext, name: string): Promise<number> {
  try {
    return (await submitAccess(context, { type: 'revoke', name })).version;
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    // An attempt whose reply was lost has revoked the token.
    if (error.code === 'unauthenticated') return 0;
    const remedy = `it expires within minutes, or run "kvorum token revoke ${name}"`;
    const message = `${error.message}; only the revocation of this client's own token is missing: ${remedy}`;
    throw new KvorumError(error.code, message, { cause: error, outcome: 'unknown' });
  }
}

/** Asks all servers at once, so that one that is down delays nothing. */
async function securityOf(context: ClusterContext): Promise<{ mode: SecurityStatus['mode']; address: Address }> {
  const { layout, seeds } = context;
  const answers = [...layout.nodes.map(({ address }) => address), ...seeds].map(async (address) => {
    const reply = await ask(context, address, { type: 'status' }, context.timeoutMs);
    if (reply instanceof KvorumError) throw reply;
    if (reply.type === 'refused') throw errorOf(reply);
    const status = reply.type === 'status' ? parseNodeStatus(reply.json) : undefined;
    if (status?.clusterId !== layout.clusterId)
      throw new KvorumError('unavailable', `${formatAddress(address)} sent no status of this cluster`);
    return { mode: status.security?.mode ?? 'open', address };
  });
  return Promise.any(answers).catch(({ errors }: AggregateError) => {
    throw errors[0];
  });
}

/** A transitional node also serves clients without a token. */
function lacksRole(error: unknown, mode: SecurityStatus['mode']): boolean {
  if (!(error instanceof KvorumError)) return false;
  return error.code === 'forbidden' || (error.code === 'unauthenticated' && mode === 'transitional');
}

function explain(error: unknown, verb: string): unknown {
  if (!(error instanceof KvorumError) || error.code === 'cancelled' || error.code === 'closed') return error;
  const message = `cannot ${verb} the tokens: ${error.message}; to ${verb} only the keys, use --no-tokens (tokens: false)`;
  return new KvorumError(error.code, message, { cause: error, outcome: 'not-applied' });
}

function omitted(reason: Omission['reason'], message: string): Omission {
  return { status: 'omitted', reason, message };
}
