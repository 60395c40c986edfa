/**
 * Sends a change to one member after another until the cluster accepts or refuses it. Stateless.
 *
 * Invariant: an error has the outcome `unknown` if any attempt may have been proposed.
 */
import { performance } from 'node:perf_hooks';
import type { ClusterChange, Layout, NodeLayout } from '@kvorum/common';
import { formatAddress, KvorumError, METADATA_GROUP } from '@kvorum/common';
import { delay } from '../../adapters/system-clock.ts';
import type { ClusterContext, Survey } from './survey.ts';
import { ask, attemptMsAt } from './survey.ts';

/** An attempt may take this long, or as long as all earlier ones together. */
const ATTEMPT_MS = 4000;
const PAUSE_MS = 100;

/** Resolves with the layout that holds the change. Unless this is a dry run, the client adopts that layout. The survey has at least one answer. */
export async function submitChange(
  context: ClusterContext,
  survey: Survey,
  change: ClusterChange,
  dryRun: boolean,
): Promise<Layout> {
  const members = rankMembers(survey);
  const startMs = performance.now();
  const deadlineMs = startMs + context.timeoutMs;
  let mayBeProposed = false;
  let refusal: KvorumError | undefined;
  for (let attempt = 0; ; attempt += 1) {
    const { address } = members[attempt % members.length] as NodeLayout;
    const attemptMs = attemptMsAt(context, address, Math.max(ATTEMPT_MS, performance.now() - startMs));
    const reply = await ask(context, address, { type: 'change', change, dryRun }, attemptMs).catch(
      (error: unknown) => error as KvorumError,
    );
    let error: KvorumError;
    if (reply instanceof KvorumError) error = reply;
    else if (reply.type === 'refused') error = refusal = new KvorumError(reply.code, reply.message);
    else if (reply.type === 'layout' && reply.layout !== undefined) {
      if (!dryRun) context.core.adoptLayout(address, reply);
      return reply.layout;
    } else error = new KvorumError('bad-request', `${formatAddress(address)} sent an unexpected ${reply.type} reply`);

    mayBeProposed ||=
      !dryRun && ((error !== refusal && error.code !== 'unauthenticated') || error.outcome === 'unknown');
    const isFinal = !error.retryable || error.code === 'cancelled';
    if (isFinal || performance.now() >= deadlineMs) {
      // A refusal says more than a lost connection.
      const { code, message, cause } = isFinal ? error : (refusal ?? error);
      throw new KvorumError(code, message, { cause, outcome: mayBeProposed ? 'unknown' : 'not-applied' });
    }
    await delay(PAUSE_MS);
  }
}

/** The members that answer: those with the newest layout first, and among them the leader of the metadata group. */
function rankMembers(survey: Survey): NodeLayout[] {
  const rankOf = ({ id }: NodeLayout): number => {
    const { epoch = 0, groups = [] } = survey.statuses.get(id) ?? {};
    return 2 * epoch + Number(groups.some(({ group, leading }) => group === METADATA_GROUP && leading));
  };
  return survey.layout.nodes.filter(({ id }) => survey.statuses.has(id)).sort((a, b) => rankOf(b) - rankOf(a));
}
