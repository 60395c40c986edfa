/**
 * Asks every node for its status, and follows the answers to the newest layout. Stateless.
 *
 * Invariant: a survey holds only answers from the very nodes that its layout names.
 */
import type { Address, Layout, NodeId, ReplyBody, RequestBody } from '@kvorum/common';
import { formatAddress, KvorumError } from '@kvorum/common';
import type { ClientCore } from '../../core/index.ts';
import type { NodeStatus } from '../node-status.ts';
import { parseNodeStatus } from '../node-status.ts';

export interface ClusterContext {
  readonly core: Pick<ClientCore, 'ask' | 'layout' | 'adoptLayout' | 'submit' | 'cancel'> &
    Partial<Pick<ClientCore, 'denial'>>;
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

export async function survey(context: ClusterContext, timeoutMs = STATUS_TIMEOUT_MS): Promise<Survey> {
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
    await Promise.all(
      [...unasked].map(async ([name, address]) => {
        answers.set(name, { address, status: await statusAt(context, address, timeoutMs) });
      }),
    );
    const [newest] = [...answers.values()].sort((a, b) => (b.status?.epoch ?? 0) - (a.status?.epoch ?? 0));
    if (newest?.status === undefined || newest.status.epoch <= layout.epoch) continue;
    const reply = await ask(context, newest.address, { type: 'layout' }, timeoutMs);
    if (!(reply instanceof KvorumError)) core.adoptLayout(newest.address, reply);
  }
}

/** Undefined unless a server of this cluster answers. */
export async function statusAt(
  context: ClusterContext,
  address: Address,
  timeoutMs = STATUS_TIMEOUT_MS,
): Promise<NodeStatus | undefined> {
  const reply = await ask(context, address, { type: 'status' }, timeoutMs);
  const status = !(reply instanceof KvorumError) && reply.type === 'status' ? parseNodeStatus(reply.json) : undefined;
  return status?.clusterId === context.layout.clusterId ? status : undefined;
}

/** Resolves with the reply, or with the reason why there is none. Rejects if the call is cancelled or the client is closed. */
export function ask(
  { core, signal }: ClusterContext,
  address: Address,
  body: RequestBody,
  timeoutMs: number,
): Promise<ReplyBody | KvorumError> {
  return new Promise((resolve, reject) => {
    const cancel = (): void =>
      reject(new KvorumError('cancelled', 'the operation was cancelled', { cause: signal?.reason }));
    if (signal?.aborted === true) return cancel();
    signal?.addEventListener('abort', cancel, { once: true });
    core.ask(address, body, timeoutMs, (reply) => {
      signal?.removeEventListener('abort', cancel);
      if (reply instanceof KvorumError && reply.code === 'closed') reject(reply);
      else resolve(reply);
    });
  });
}
