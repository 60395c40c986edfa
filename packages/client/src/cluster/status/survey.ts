/**
 * Asks every node for its status, and follows the answers to the newest layout. Stateless.
 *
 * Invariant: a survey holds only answers from exactly the nodes that its layout names.
 */
import type { Address, Layout, NodeId, NodeLayout, ReplyBody, RequestBody } from '@kvorum/common';
import { formatAddress, isSameAddress, KvorumError, nodeName } from '@kvorum/common';
import type { ClientCore } from '../../core/index.ts';
import { asking } from '../../core/procedures/requests.ts';
import { throwIfAborted, toPromise } from '../../calls/boundary/bridge.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import type { NodeStatus } from './node-status.ts';
import { parseNodeStatus } from './node-status.ts';
import { askAll } from './ask-all.ts';

export interface ClusterContext {
  readonly core: Pick<ClientCore, 'ask' | 'layout' | 'adoptLayout' | 'submit' | 'cancel'> &
    Partial<Pick<ClientCore, 'denial' | 'patienceMs'>>;
  readonly seeds: readonly Address[];
  /** The layout that was cached when the call began. */
  readonly layout: Layout;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

export interface Survey {
  readonly layout: Layout;
  /** The status of each member that answers. */
  readonly statuses: ReadonlyMap<NodeId, NodeStatus>;
}

/** The status of a node, or the reason why there is none. @internal */
export interface NodeAnswer {
  readonly id: NodeId;
  readonly address: string;
  readonly status: NodeStatus | undefined;
  readonly trouble: string | undefined;
  /** Present if another server answers at the node's address, such as one on an empty data directory. */
  readonly isDisplaced?: true;
}

/** The response from an address, whichever node gave it. Only a server of the surveyed cluster has a `status`. */
interface Finding {
  readonly status: NodeStatus | undefined;
  readonly trouble?: string;
  readonly isDisplaced?: true;
}

/** How a survey reaches the cluster: through the client's core, or through its public interface. */
interface Surveyor {
  readonly seeds: readonly Address[];
  readonly timeoutMs: number;
  layout(): Layout;
  find(address: Address, timeoutMs: number): Promise<Finding>;
  /** Makes `layout` return the layout of the node at `address`. Without it, the survey keeps to one layout. */
  fetchLayout?(address: Address): Promise<void>;
}

interface Inspector {
  inspect(address: Address, options?: CallOptions): Promise<NodeStatus>;
}

const STATUS_TIMEOUT_MS = 1000;

/** Surveys the cluster's nodes. `firstAttemptMs` is how long to wait for a node that its peers suspect. */
export async function survey(context: ClusterContext, firstAttemptMs?: number): Promise<Survey> {
  const { core } = context;
  const surveyor: Surveyor = {
    ...context,
    layout: () => core.layout ?? context.layout,
    find: async (address, timeoutMs) => ({ status: await statusAt(context, address, timeoutMs) }),
    fetchLayout: (address) => fetchLayout(context, address, attemptMsAt(context, address, STATUS_TIMEOUT_MS)),
  };
  const { layout, answers } = await runSurvey(surveyor, firstAttemptMs);
  if (core.denial !== undefined) throw new KvorumError('unauthenticated', core.denial.message);
  return { layout, statuses: statusesOf(answers) };
}

/** Surveys the members of one layout. Rejects only if `signal` is aborted. */
export async function surveyMembers(
  client: Inspector,
  layout: Layout,
  { signal, timeoutMs }: CallOptions & { readonly timeoutMs: number },
): Promise<NodeAnswer[]> {
  const find: Surveyor['find'] = (address, timeoutMs) => inspectAt(client, layout, address, { signal, timeoutMs });
  return (await runSurvey({ seeds: [], timeoutMs, layout: () => layout, find })).answers;
}

/** Asks one member, once. Rejects only if `options.signal` is aborted. @internal */
export async function askNode(
  client: Inspector,
  layout: Layout,
  node: NodeLayout,
  options: CallOptions,
): Promise<NodeAnswer> {
  return answerOf(layout, node, await inspectAt(client, layout, node.address, options));
}

export function statusesOf(answers: readonly NodeAnswer[]): Map<NodeId, NodeStatus> {
  return new Map(answers.flatMap(({ id, status }) => (status === undefined ? [] : [[id, status] as const])));
}

async function runSurvey(
  surveyor: Surveyor,
  firstAttemptMs?: number,
): Promise<{ layout: Layout; answers: NodeAnswer[] }> {
  const findings = new Map<string, Finding & { readonly address: Address }>();
  for (;;) {
    const layout = surveyor.layout();
    const known = [...surveyor.seeds, ...layout.nodes.map(({ address }) => address)];
    const unasked = new Map(known.map((address) => [formatAddress(address), address]));
    for (const name of findings.keys()) unasked.delete(name);
    if (unasked.size === 0) {
      const answers = layout.nodes.map((node) =>
        answerOf(layout, node, findings.get(formatAddress(node.address)) as Finding),
      );
      return { layout, answers };
    }
    const targets = [...unasked.values()].map((address) => ({
      address,
      id: layout.nodes.findLast((node) => isSameAddress(node.address, address))?.id,
    }));
    const results = await askAll(
      targets,
      async ({ address }, attemptMs) => ({ address, ...(await surveyor.find(address, attemptMs)) }),
      surveyor.timeoutMs,
      firstAttemptMs,
    );
    for (const result of results) findings.set(formatAddress(result.address), result);
    const [newest] = [...findings.values()].sort((a, b) => (b.status?.epoch ?? 0) - (a.status?.epoch ?? 0));
    if (newest?.status !== undefined && newest.status.epoch > layout.epoch)
      await surveyor.fetchLayout?.(newest.address);
  }
}

async function inspectAt(client: Inspector, layout: Layout, address: Address, options: CallOptions): Promise<Finding> {
  try {
    const status = await client.inspect(address, options);
    return status.clusterId === layout.clusterId ? { status } : otherServer(status, layout);
  } catch (error) {
    if (options.signal?.aborted) throw error;
    return { status: undefined, trouble: (error as KvorumError).message.replace(`${formatAddress(address)}: `, '') };
  }
}

function answerOf(layout: Layout, { id, address }: NodeLayout, found: Finding): NodeAnswer {
  const { status, trouble, isDisplaced } =
    found.status === undefined || found.status.node === id ? found : otherServer(found.status, layout);
  return { id, address: formatAddress(address), status, trouble, ...(isDisplaced && { isDisplaced }) };
}

function otherServer(status: NodeStatus, layout: Layout): Finding {
  return { status: undefined, trouble: `${whoIs(status, layout)} answers at its address`, isDisplaced: true };
}

/** Names a server that answered in place of the expected node. */
function whoIs({ clusterId, node }: NodeStatus, layout: Layout): string {
  if (clusterId === layout.clusterId) return node === 0 ? 'a server that waits as a spare' : nodeName(node);
  return clusterId === '' ? 'a server without a cluster' : `cluster ${clusterId}`;
}

/** Gives the core the layout of the node at `address`, if that node answers. */
export async function fetchLayout(context: ClusterContext, address: Address, timeoutMs: number): Promise<void> {
  const reply = await ask(context, address, { type: 'layout' }, timeoutMs);
  if (!(reply instanceof KvorumError)) context.core.adoptLayout(address, reply);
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
  const reply = await ask(context, address, { type: 'status' }, timeoutMs);
  const status = !(reply instanceof KvorumError) && reply.type === 'status' ? parseNodeStatus(reply.json) : undefined;
  return status?.clusterId === context.layout.clusterId ? status : undefined;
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
