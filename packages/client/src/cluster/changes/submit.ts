/**
 * Submits an operator's request, round after round, until the cluster accepts or refuses it or the timeout passes.
 * Cluster changes, token requests and finalize differ in whom a round asks. Stateless.
 *
 * Invariant: an error has the outcome `unknown` if any attempt may have been proposed.
 */
import { performance } from 'node:perf_hooks';
import type { AccessRequest, Address, ClusterChange, Layout, NodeLayout, ReplyBody, RequestBody } from '@kvorum/common';
import { formatAddress, isSameAddress, KvorumError, METADATA_GROUP } from '@kvorum/common';
import { errorOf } from '@kvorum/common/internal';
import { withOutcome } from '../../core/steps/errors.ts';
import { asking } from '../../core/procedures/requests.ts';
import { retry } from '../../core/steps/retry.ts';
import type { Action, Steps } from '../../core/steps/steps.ts';
import { perform, performAll } from '../../core/steps/steps.ts';
import { runProcedure, systemHost, throwIfAborted } from '../../calls/boundary/bridge.ts';
import type { ClusterContext, Survey } from '../status/survey.ts';
import { attemptMsAt, requireAnswer } from '../status/survey.ts';

interface Failure {
  /** `lost`: no reply came, or the call was cancelled or the client closed. */
  readonly type: 'lost' | 'refused' | 'unexpected';
  readonly error: KvorumError;
}

interface Submission<Reply> {
  readonly body: RequestBody;
  /** The timeout counts from here. Default: now. */
  readonly startMs?: number;
  /** An attempt may take this long, or as long as all earlier ones together. */
  readonly attemptMs: number;
  accepts(reply: ReplyBody): reply is ReplyBody & Reply;
  mayBeProposed(failure: Failure): boolean;
}

type Answer<Reply> = { readonly type: 'accepted'; readonly reply: Reply } | Failure;
type LayoutReply = Extract<ReplyBody, { type: 'layout' }> & { readonly layout: Layout };

/**
 * A round throws the error that best explains its failure. Another round follows if that is retryable and there is time
 * left.
 */
async function submit<Reply, Result>(
  context: ClusterContext,
  submission: Submission<Reply>,
  round: (send: (member: NodeLayout) => Action<Answer<Reply>>, isLate: () => boolean, number: number) => Steps<Result>,
): Promise<Result> {
  const { startMs = performance.now() } = submission;
  const isLate = (): boolean => performance.now() >= startMs + context.timeoutMs;
  let mayBeProposed = false;
  const send =
    ({ address }: NodeLayout): Action<Answer<Reply>> =>
    (timeoutMs, done) => {
      const attemptMs = attemptMsAt(context, address, Math.max(submission.attemptMs, performance.now() - startMs));
      return asking(
        context.core,
        address,
        submission.body,
        attemptMs,
      )(timeoutMs, (outcome) => {
        const reply = outcome instanceof KvorumError ? outcome : outcome.answer;
        if (!(reply instanceof KvorumError) && submission.accepts(reply)) {
          // A round that asks all members can still fail.
          mayBeProposed = true;
          return done({ type: 'accepted', reply });
        }
        const failure = failureOf(reply, address);
        mayBeProposed ||= submission.mayBeProposed(failure);
        done(failure);
      });
    };
  const policy = { pauseMsMin: 32, pauseMsMax: 128, mayRetry: ({ retryable }: KvorumError) => retryable && !isLate() };
  try {
    throwIfAborted(context.signal);
    return await runProcedure(
      retry(systemHost, policy, (number) => round(send, isLate, number)),
      context.signal,
    );
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    // An abort between two attempts counts like one during an attempt.
    mayBeProposed ||=
      error.code === 'cancelled' && context.signal !== undefined && submission.mayBeProposed({ type: 'lost', error });
    throw withOutcome(error, mayBeProposed ? 'unknown' : 'not-applied');
  }
}

/**
 * Asks one member per round. Resolves with the layout that holds the change, which the client adopts unless this is a
 * dry run. The survey has at least one answer.
 */
export async function submitChange(
  context: ClusterContext,
  survey: Survey,
  change: ClusterChange,
  dryRun: boolean,
): Promise<Layout> {
  requireAnswer(survey);
  const members = rankMembers(survey);
  const submission: Submission<LayoutReply> = {
    body: { type: 'change', change, dryRun },
    attemptMs: 4000,
    accepts: hasLayout,
    mayBeProposed: ({ type, error }) =>
      !dryRun && (error.outcome === 'unknown' || (type !== 'refused' && error.code !== 'unauthenticated')),
  };
  let refusal: KvorumError | undefined;
  return submit(context, submission, function* (send, _isLate, number) {
    const member = members[(number - 1) % members.length] as NodeLayout;
    const answer = yield* perform(send(member));
    if (answer.type === 'accepted') {
      if (!dryRun) context.core.adoptLayout(member.address, answer.reply);
      return answer.reply.layout;
    }
    if (answer.type === 'refused') refusal = answer.error;
    // A refusal explains the failure better than a lost connection does.
    throw isFinal(answer.error) ? answer.error : (refusal ?? answer.error);
  });
}

/** Asks one member after another in each round, beginning with `first`. Resolves with a reply of the given type. */
export function submitAccess<Type extends ReplyBody['type'] = 'access'>(
  context: ClusterContext,
  request: AccessRequest,
  type = 'access' as Type,
  first?: Address,
): Promise<Extract<ReplyBody, { type: Type }>> {
  const isChange = request.type !== 'list' && request.type !== 'backup';
  const rank = ({ address }: NodeLayout): number => (first !== undefined && isSameAddress(address, first) ? 0 : 1);
  const submission: Submission<Extract<ReplyBody, { type: Type }>> = {
    body: { type: 'access', request },
    attemptMs: 2000,
    accepts: (reply): reply is Extract<ReplyBody, { type: Type }> => reply.type === type,
    mayBeProposed: ({ error }) =>
      isChange && (error.outcome === 'unknown' || ['cancelled', 'closed'].includes(error.code)),
  };
  return submit(context, submission, function* (send, isLate) {
    const refusals: KvorumError[] = [];
    let lost: KvorumError | undefined;
    for (const member of membersOf(context).toSorted((a, b) => rank(a) - rank(b))) {
      const answer = yield* perform(send(member));
      if (answer.type === 'accepted') return answer.reply;
      const { error } = answer;
      // Another member may have a newer token table.
      if (isFinal(error) && error.code !== 'unauthenticated') throw error;
      if (answer.type === 'lost' && error.code === 'unavailable') lost = error;
      else refusals.push(error);
      if (isLate()) break;
    }
    throw (refusals.find(({ retryable }) => retryable) ?? refusals[0] ?? lost) as KvorumError;
  });
}

/**
 * Asks all members at once in each round, until none refuses. Resolves with the finalized layout. An abort waits for
 * the round's end.
 */
export function submitFinalize(context: ClusterContext, startMs: number): Promise<Layout> {
  const submission: Submission<LayoutReply> = {
    body: { type: 'finalize' },
    startMs,
    attemptMs: 2000,
    accepts: hasLayout,
    mayBeProposed: ({ type, error }) => type === 'lost' || error.code === 'outcome-unknown',
  };
  return submit({ ...context, signal: undefined }, submission, function* (send, isLate) {
    throwIfAborted(context.signal, 'finalize');
    const answers = yield* performAll(membersOf(context).map(send));
    const errorsOf = (type: 'refused' | 'lost') =>
      answers.flatMap((answer) => (answer.type === type ? answer.error : []));
    const errors = [...errorsOf('refused'), ...errorsOf('lost')];
    const permanent = errors.find(isFinal);
    if (permanent !== undefined) throw permanent;
    const accepted = answers.find((answer) => answer.type === 'accepted');
    if (accepted !== undefined && (errorsOf('refused').length === 0 || isLate())) return accepted.reply.layout;
    throw errors[0] ?? new KvorumError('unavailable', 'no member reported its cluster version');
  });
}

export function membersOf({ core, layout }: ClusterContext): readonly NodeLayout[] {
  return (core.layout ?? layout).nodes;
}

/** The members that answer: those with the newest layout first, and among them the leader of the metadata group. */
function rankMembers(survey: Survey): NodeLayout[] {
  const rankOf = ({ id }: NodeLayout): number => {
    const { epoch = 0, groups = [] } = survey.statuses.get(id) ?? {};
    return 2 * epoch + Number(groups.some(({ group, leading }) => group === METADATA_GROUP && leading));
  };
  return survey.layout.nodes.filter(({ id }) => survey.statuses.has(id)).sort((a, b) => rankOf(b) - rankOf(a));
}

function hasLayout(reply: ReplyBody): reply is LayoutReply {
  return reply.type === 'layout' && reply.layout !== undefined;
}

function failureOf(reply: ReplyBody | KvorumError, address: Address): Failure {
  if (reply instanceof KvorumError) return { type: 'lost', error: reply };
  if (reply.type === 'refused') return { type: 'refused', error: errorOf(reply) };
  const message = `${formatAddress(address)} sent an unexpected ${reply.type} reply`;
  return { type: 'unexpected', error: new KvorumError('bad-request', message) };
}

function isFinal({ retryable, code }: KvorumError): boolean {
  return !retryable || code === 'cancelled';
}
