/**
 * Asks every node for its status, and follows the answers to the newest layout. Stateless.
 *
 * Invariant: a survey holds only answers from the very nodes that its layout names.
 */
import type { Address, Layout, NodeId, ReplyBody, RequestBody } from '@kvorum/common';
import { formatAddress, isSameAddress, KvorumError } from '@kvorum/common';
import type { ClientCore } from '../../core/index.ts';
import { asking } from '../../core/procedures/requests.ts';
import { throwIfAborted, toPromise } from '../bridge.ts';
import type { NodeStatus } from '../node-status.ts';
import { parseNodeStatus } from '../node-status.ts';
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

const STATUS_TIMEOUT_MS = 1000;

/** `firstAttemptMs` is how long a node that its peers suspect is waited for. */
export async function survey(context: ClusterContext, firstAttemptMs?: number): Promise<Survey> {
  const { core, seeds } = context;
  const answers = new Map<string, { readonly address: Address; readonly status: NodeStatus | undefined }>();
  for (;;) {
    const layout = core.layout ?? context.layout;
    const known = [...seeds, ...layout.nodes.map(({ address }) => address)];
    const unasked = new Map(known.map((address) => [formatAddress(address), address]));
    for (const name of answers.keys()) unasked.delete(name);
    if (unasked.size === 0) {
      if (core.denial !== undefined) throw new KvorumError('unauthenticated', core.denial.message);
      const members = layout.nodes.flatMap(({ id, address }) => {
        const status = answers.get(formatAddress(address))?.status;
        return status?.node === id ? [[id, status] as const] : [];
      });
      return { layout, statuses: new Map(members) };
    }
    const targets = [...unasked.values()].map((address) => ({
      address,
      id: layout.nodes.findLast((node) => isSameAddress(node.address, address))?.id,
    }));
    const results = await askAll(
      targets,
      async ({ address }, attemptMs) => ({ address, status: await statusAt(context, address, attemptMs) }),
      context.timeoutMs,
      firstAttemptMs,
    );
    for (const result of results) answers.set(formatAddress(result.address), result);
    const [newest] = [...answers.values()].sort((a, b) => (b.status?.epoch ?? 0) - (a.status?.epoch ?? 0));
    if (newest?.status === undefined || newest.status.epoch <= layout.epoch) continue;
    const reply = await ask(
      context,
      newest.address,
      { type: 'layout' },
      attemptMsAt(context, newest.address, STATUS_TIMEOUT_MS),
    );
    if (!(reply instanceof KvorumError)) core.adoptLayout(newest.address, reply);
  }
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

/** Resolves with the reply, or with the reason why there is none. Rejects if the call is cancelled or the client is closed. */
export async function ask(
  { core, signal }: ClusterContext,
  address: Address,
  body: RequestBody,
  timeoutMs: number,
): Promise<ReplyBody | KvorumError> {
  throwIfAborted(signal);
  return (await toPromise(asking(core, address, body, timeoutMs), signal)).answer;
}
