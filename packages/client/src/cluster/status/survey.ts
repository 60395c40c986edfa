/**
 * Asks every node for its status, and follows the answers to the newest layout. Stateless.
 *
 * Invariant: a survey holds only answers from exactly the nodes that its layout names.
 */
import type { Address, Layout, ReplyBody, RequestBody } from '@kvorum/common';
import { formatAddress, isSameAddress, KvorumError } from '@kvorum/common';
import { errorOf } from '@kvorum/common/internal';
import type { ClientCore } from '../../core/index.ts';
import { asking } from '../../core/procedures/requests.ts';
import { throwIfAborted, toPromise } from '../../calls/boundary/bridge.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import type { NodeStatus } from './node-status.ts';
import { parseNodeStatus } from './node-status.ts';
import { askAll } from './ask-all.ts';
import type { ClusterView } from './cluster-view.ts';
import { viewCluster } from './cluster-view.ts';
import type { NodeAnswer, Roster, Survey, Target } from './node-answer.ts';
import { serverOf, statusesOf } from './node-answer.ts';
import type { Inspector } from './status-collector.ts';
import { askThrough } from './status-collector.ts';

export interface ClusterContext {
  readonly core: Pick<ClientCore, 'ask' | 'layout' | 'adoptLayout' | 'submit' | 'cancel'> &
    Partial<Pick<ClientCore, 'denial' | 'patienceMs'>>;
  readonly seeds: readonly Address[];
  /** The layout that was cached when the call began. */
  readonly layout: Layout;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

export type { Survey };

type SurveyOptions = CallOptions & { readonly timeoutMs: number };

const STATUS_TIMEOUT_MS = 1000;

/** Surveys the cluster's nodes. `firstAttemptMs` is how long to wait for a node that its peers suspect. */
export async function survey(
  context: ClusterContext,
  firstAttemptMs?: number,
): Promise<Survey & { readonly answers: readonly NodeAnswer[] }> {
  const { core } = context;
  const keyOf = ({ id, address }: Target): string => `${id} ${formatAddress(address)}`;
  const known = new Map<string, NodeAnswer>();
  let layout = core.layout ?? context.layout;
  // A seed may know a newer layout than any node of the cached one.
  const seeds = context.seeds.filter((seed) => !layout.nodes.some(({ address }) => isSameAddress(address, seed)));
  let nodes: Target[] = [...layout.nodes, ...unknownAt(seeds)];
  while (nodes.length > 0) {
    const answers = await askAndFollow(context, layout, nodes, firstAttemptMs);
    for (const [place, node] of nodes.entries()) known.set(keyOf(node), answers[place] as NodeAnswer);
    layout = core.layout ?? layout;
    nodes = layout.nodes.filter((node) => !known.has(keyOf(node)));
  }
  if (core.denial !== undefined) throw new KvorumError('unauthenticated', core.denial.message);
  const answers = layout.nodes.flatMap((node) => known.get(keyOf(node)) ?? []);
  return { layout, answers, statuses: statusesOf(answers) };
}

/** Asks the nodes, and gives the core the newest layout among them, if it is newer than `layout`. */
export async function askAndFollow(
  context: ClusterContext,
  layout: Layout,
  nodes: readonly Target[],
  firstAttemptMs?: number,
): Promise<NodeAnswer[]> {
  const askStatus = (address: Address, attemptMs: number) => requestStatus(context, address, attemptMs);
  const answers = await askAll(askStatus, { clusterId: layout.clusterId, nodes }, context.timeoutMs, firstAttemptMs);
  const epochs = answers.map((answer) => serverOf(layout, answer)?.epoch ?? 0);
  const epoch = Math.max(...epochs);
  if (epoch > layout.epoch) {
    const { address } = nodes[epochs.indexOf(epoch)] as Target;
    const timeoutMs = attemptMsAt(context, address, Math.max(firstAttemptMs ?? 0, STATUS_TIMEOUT_MS));
    const reply = await ask(context, address, { type: 'layout' }, timeoutMs);
    if (!(reply instanceof KvorumError)) context.core.adoptLayout(address, reply);
  }
  return answers;
}

/** Asks the members of one layout, and returns their view of the cluster. Rejects only if the signal is aborted. */
export async function surveyCluster(client: Inspector, layout: Layout, options: SurveyOptions): Promise<ClusterView> {
  return viewCluster(layout, await inspectAll(client, layout, options), Date.now());
}

/** Returns the status of whichever server answers at each address, for a client that has no layout yet. */
export async function surveyServers(
  client: Inspector,
  addresses: readonly Address[],
  options: SurveyOptions,
): Promise<(NodeStatus | undefined)[]> {
  const answers = await inspectAll(client, { clusterId: '', nodes: unknownAt(addresses) }, options);
  return answers.map(({ displacedBy }) => displacedBy);
}

function inspectAll(client: Inspector, roster: Roster, { signal, timeoutMs }: SurveyOptions): Promise<NodeAnswer[]> {
  const ended = new AbortController();
  const askStatus = askThrough(client, AbortSignal.any([ended.signal, signal ?? []].flat()));
  // A request to a silent node would delay the client's `close`.
  return askAll(askStatus, roster, timeoutMs).finally(() => ended.abort());
}

function unknownAt(addresses: readonly Address[]): Target[] {
  return addresses.map((address, place) => ({ id: -1 - place, address }));
}

/** The timeout of one attempt: `usualMs`, or more for a distant node, and at most the caller's timeout. */
export function attemptMsAt(
  { core, timeoutMs }: { readonly core: Partial<Pick<ClientCore, 'patienceMs'>>; readonly timeoutMs: number },
  address: Address,
  usualMs: number,
): number {
  return Math.min(timeoutMs, Math.max(usualMs, core.patienceMs?.(address) ?? 0));
}

/** Undefined unless a server of this cluster answers. */
export async function statusAt(
  context: ClusterContext,
  address: Address,
  timeoutMs = attemptMsAt(context, address, STATUS_TIMEOUT_MS),
): Promise<NodeStatus | undefined> {
  const status = await requestStatus(context, address, timeoutMs);
  return status instanceof KvorumError || status.clusterId !== context.layout.clusterId ? undefined : status;
}

async function requestStatus(
  context: ClusterContext,
  address: Address,
  timeoutMs: number,
): Promise<NodeStatus | KvorumError> {
  const reply = await ask(context, address, { type: 'status' }, timeoutMs);
  if (reply instanceof KvorumError) return reply;
  if (reply.type === 'refused') return errorOf(reply);
  const status = reply.type === 'status' ? parseNodeStatus(reply.json) : undefined;
  return status ?? new KvorumError('unavailable', 'the server sent a malformed status');
}

/**
 * Resolves with the reply, or with the reason why there is none. Rejects if the call is cancelled or the client is
 * closed.
 */
export async function ask(
  { core, signal }: ClusterContext,
  address: Address,
  body: RequestBody,
  timeoutMs: number,
): Promise<ReplyBody | KvorumError> {
  throwIfAborted(signal);
  return (await toPromise(asking(core, address, body, timeoutMs), signal)).answer;
}

/** Throws unless a member has answered. */
export function requireAnswer({ layout, statuses }: Survey): void {
  if (statuses.size > 0) return;
  const addresses = layout.nodes.map(({ address }) => formatAddress(address)).join(', ');
  throw new KvorumError('unavailable', `no member of the cluster answers; start one of ${addresses}`);
}
