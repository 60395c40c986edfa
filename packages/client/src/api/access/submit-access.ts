/**
 * Sends a request about the token table to one member after another, and waits for a change to spread. Stateless.
 *
 * Invariant: an error has the outcome `unknown` if any attempt may have been proposed.
 */
import { performance } from 'node:perf_hooks';
import type { AccessReply, AccessRequest, Address, NodeLayout, ReplyBody } from '@kvorum/common';
import { formatAddress, isSameAddress, KvorumError, nodeName } from '@kvorum/common';
import { delay } from '../../adapters/system-clock.ts';
import type { ClusterContext } from '../cluster/survey.ts';
import { ask, attemptMsAt, statusAt } from '../cluster/survey.ts';
import type { NodeStatus } from '../node-status.ts';

/** An attempt may take this long, or as long as all earlier ones together. */
const ATTEMPT_MS = 2000;
const PAUSE_MS = 50;
/** A node that takes longer to learn a change is cut off from the metadata group. */
const SPREAD_MS_MAX = 2000;

export function submitAccess(context: ClusterContext, request: AccessRequest): Promise<AccessReply> {
  return submitFor('access', context, request);
}

/** Resolves with a reply of this type. `first` is the member to begin with. */
export async function submitFor<Type extends ReplyBody['type']>(
  type: Type,
  context: ClusterContext,
  request: AccessRequest,
  first?: Address,
): Promise<Extract<ReplyBody, { type: Type }>> {
  const isChange = request.type !== 'list' && request.type !== 'backup';
  const rank = ({ address }: NodeLayout): number => (first !== undefined && isSameAddress(address, first) ? 0 : 1);
  const startMs = performance.now();
  const deadlineMs = startMs + context.timeoutMs;
  let mayBeProposed = false;
  const failure = ({ code, message, cause }: KvorumError): KvorumError =>
    new KvorumError(code, message, { cause, outcome: mayBeProposed ? 'unknown' : 'not-applied' });

  for (;;) {
    const refusals: KvorumError[] = [];
    let lost: KvorumError | undefined;
    for (const { address } of membersOf(context).toSorted((a, b) => rank(a) - rank(b))) {
      const attemptMs = attemptMsAt(context, address, Math.max(ATTEMPT_MS, performance.now() - startMs));
      const reply = await ask(context, address, { type: 'access', request }, attemptMs).catch((error: unknown) => {
        mayBeProposed ||= isChange;
        throw failure(error as KvorumError);
      });
      if (!(reply instanceof KvorumError) && reply.type === type) return reply as Extract<ReplyBody, { type: Type }>;
      const error = reply instanceof KvorumError ? reply : refusalOf(reply, address);
      const isLost = error === reply && error.code === 'unavailable';
      mayBeProposed ||= isChange && error.outcome === 'unknown';
      if (isLost) lost = error;
      else refusals.push(error);
      // Another member may have a newer token table.
      if (!error.retryable && error.code !== 'unauthenticated') throw failure(error);
      if (performance.now() >= deadlineMs) break;
    }
    const transient = refusals.find(({ retryable }) => retryable);
    const isDenied = refusals.length > 0 && transient === undefined;
    // A refusal says more than a lost connection.
    if (isDenied || performance.now() >= deadlineMs) throw failure((transient ?? refusals[0] ?? lost) as KvorumError);
    await delay(PAUSE_MS);
  }
}

/** Resolves when every node that answers has this version of the token table, or has had its time. Never rejects: the change is made. */
export async function awaitSpread(context: ClusterContext, version: number): Promise<void> {
  const addresses = [...context.seeds, ...membersOf(context).map(({ address }) => address)];
  const hasVersion = (status: NodeStatus | undefined): boolean =>
    (status?.security?.tokenTableVersion ?? version) >= version;
  const waitMs = Math.min(context.timeoutMs, SPREAD_MS_MAX);
  await Promise.allSettled(addresses.map((address) => awaitStatus(context, address, hasVersion, waitMs)));
}

/** Rejects unless every member persists the enforcement in time. Until then a member could be restarted unsecured. */
export async function awaitEnforced(context: ClusterContext): Promise<void> {
  const isEnforced = (status: NodeStatus | undefined): boolean => status?.security?.enforced === true;
  const members = membersOf(context);
  const confirmed = await Promise.all(
    members.map(({ address }) => awaitStatus(context, address, isEnforced, context.timeoutMs).catch(() => false)),
  );
  const others = members.filter((_, at) => !confirmed[at]).map(({ id }) => nodeName(id));
  if (others.length === 0) return;
  const message = `security is enforced, but ${others.join(', ')} did not confirm it; a member adopts it when it reaches the others`;
  throw new KvorumError('unavailable', message, { outcome: 'unknown' });
}

/** Returns whether the node's status passed the test in time. The status is undefined while the node does not answer. */
async function awaitStatus(
  context: ClusterContext,
  address: Address,
  test: (status: NodeStatus | undefined) => boolean,
  waitMs: number,
): Promise<boolean> {
  const deadlineMs = performance.now() + waitMs;
  while (!test(await statusAt(context, address))) {
    if (performance.now() >= deadlineMs) return false;
    await delay(PAUSE_MS);
  }
  return true;
}

function membersOf({ core, layout }: ClusterContext): readonly NodeLayout[] {
  return (core.layout ?? layout).nodes;
}

function refusalOf(reply: ReplyBody, address: Address): KvorumError {
  if (reply.type === 'refused') return new KvorumError(reply.code, reply.message);
  return new KvorumError('bad-request', `${formatAddress(address)} sent an unexpected ${reply.type} reply`);
}
