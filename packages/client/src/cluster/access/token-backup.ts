/**
 * Saves and restores the access tokens as part of a backup. Stateless.
 *
 * Invariant: tokens are left out only for a reason that the report names. Any other failure fails the backup or the
 * restore.
 */
import type { Address, ReplyBody, SecurityStatus } from '@kvorum/common';
import { formatAddress, KvorumError } from '@kvorum/common';
import type { TokenSet } from '@kvorum/common/internal';
import { revocationsOf } from '@kvorum/common/internal';
import { submitAccess } from '../changes/submit.ts';
import type { ClusterContext } from '../status/survey.ts';
import { ask } from '../status/survey.ts';
import { parseNodeStatus } from '../status/node-status.ts';
import type { TokenReport } from './access.ts';
import { awaitSpread } from './await-spread.ts';

type Omission = Extract<TokenReport, { status: 'omitted' }>;

/** The report is undefined if neither the cluster nor the backup has tokens. */
export interface SavedTokens {
  readonly set?: TokenSet;
  readonly report?: TokenReport;
}

export interface TokenRestore {
  /** Call it once all keys are written, while the restore can still be resumed. The sender keeps its rights. */
  merge(): Promise<void>;
  /** Call it last, because it may revoke the sender's token. */
  finish(): Promise<TokenReport | undefined>;
}

const RISK =
  'a first admin token that the original cluster has revoked is valid here if the host folders hold its hash';
const NOT_REQUESTED = omitted('not-requested', 'tokens and revocations were left out, as requested');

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
  set: TokenSet | undefined,
  isRequested: boolean,
): Promise<TokenRestore> {
  const without = (report?: TokenReport): TokenRestore => ({
    merge: () => Promise.resolve(),
    finish: () => Promise.resolve(report),
  });
  if (!isRequested) return without(NOT_REQUESTED);
  const { mode, address } = await securityOf(context);
  if (set === undefined) {
    const message = `the backup has no tokens and no revocations; create the tokens again, and note that ${RISK}`;
    return without(mode === 'open' ? undefined : omitted('not-in-backup', message));
  }
  const ignored = "the backup's tokens and revocations were not restored";
  if (mode === 'open')
    return without(omitted('not-secured', `${ignored}: this cluster is not secured, so anyone can use its keys`));
  const submit = (dryRun: boolean) => submitAccess(context, { type: 'restore', dryRun, set }, 'token-merge', address);
  try {
    await submit(true);
  } catch (error) {
    if (lacksRole(error, mode)) return without(omitted('not-admin', `${ignored}: only an admin can do that; ${RISK}`));
    throw explain(error, 'restore');
  }
  let merged: Extract<ReplyBody, { type: 'token-merge' }> | undefined;
  return {
    merge: async () => {
      merged = await submit(false);
    },
    finish: async () => {
      if (merged === undefined) throw new Error('the tokens have not been merged');
      const { version, revoked, skipped, senderName } = merged;
      await awaitSpread(context, senderName === undefined ? version : await revokeSender(context, senderName));
      const counts = { tokens: set.tokens.length - skipped.length, revocations: revocationsOf(set).size };
      return { status: 'restored', ...counts, revoked, skipped, ownTokenRevoked: senderName !== undefined };
    },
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
    if (reply.type === 'refused') throw new KvorumError(reply.code, reply.message);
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
