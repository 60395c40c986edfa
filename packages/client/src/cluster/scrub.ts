/**
 * Asks members to scrub their files, and polls their status for the results. It needs no quorum. Stateless.
 *
 * Invariant: a node is `clean` only if a pass that began after the request has read all its files.
 */
import type { NodeLayout } from '@kvorum/common';
import { formatAddress, KvorumError, nodeName } from '@kvorum/common';
import type { Damage, ScrubStatus, Vitals } from '@kvorum/common/internal';
import { describeDamage, fieldsOf, scrubStatusOf } from '@kvorum/common/internal';
import { AGAIN } from '../core/steps/retry.ts';
import { retryAsync } from '../calls/boundary/bridge.ts';
import type { NodeStatus } from './status/node-status.ts';
import { parseNodeStatus } from './status/node-status.ts';
import type { ClusterContext } from './status/survey.ts';
import { ask, statusAt, survey } from './status/survey.ts';
import { selectMembers } from './status/survey-clients.ts';

/** @internal */
export interface ScrubRequest {
  /** Names such as "n3", or addresses. None stands for every member. */
  readonly nodes: readonly string[];
  readonly wait: boolean;
  /** Gets the bytes that a node has read so far. */
  readonly onProgress?: (node: string, readBytes: number) => void;
}

interface Outcome {
  readonly state: 'clean' | 'damaged' | 'started' | 'unfinished' | 'no-answer';
  /** The damage and its remedy, or the reason why the pass did not finish. */
  readonly detail?: string;
  readonly damage?: readonly Damage[];
  readonly readBytes?: number;
}

/** @internal */
export interface NodeScrub extends Outcome {
  readonly node: string;
  readonly address: string;
}

const POLLS = { pauseMsMin: 64, pauseMsMax: 1000 };
/** A long scrub outlasts a lost connection. */
const SILENT_POLLS_MAX = 3;

export async function scrub(context: ClusterContext, request: ScrubRequest): Promise<NodeScrub[]> {
  const { layout, statuses } = await survey(context);
  const named = new Set(request.nodes.flatMap((name) => selectMembers(layout.nodes, name)));
  const members = named.size === 0 ? layout.nodes : [...named];
  return Promise.all(
    members.map(async (member) => {
      const outcome: Outcome = statuses.has(member.id)
        ? await scrubNode(context, member, request)
        : { state: 'no-answer' };
      return { node: nodeName(member.id), address: formatAddress(member.address), ...outcome };
    }),
  );
}

async function scrubNode(
  context: ClusterContext,
  { id, address }: NodeLayout,
  request: ScrubRequest,
): Promise<Outcome> {
  const reply = await ask(context, address, { type: 'scrub' }, context.timeoutMs);
  if (reply instanceof KvorumError) return { state: 'no-answer' };
  if (reply.type === 'refused') throw new KvorumError(reply.code, `${nodeName(id)}: ${reply.message}`);
  const first = reply.type === 'status' ? parseNodeStatus(reply.json) : undefined;
  if (first === undefined) return { state: 'no-answer' };
  if (!request.wait) return { state: 'started' };
  let latest = first;
  let silentPolls = 0;
  return retryAsync<Outcome>(POLLS, async () => {
    const status = await statusAt(context, address, context.timeoutMs);
    if (status?.node !== id) {
      silentPolls += 1;
      return silentPolls < SILENT_POLLS_MAX ? AGAIN : (damageSince(first, latest) ?? { state: 'no-answer' });
    }
    latest = status;
    silentPolls = 0;
    request.onProgress?.(nodeName(id), scrubOf(status).readBytes);
    return outcomeOf(first, status) ?? AGAIN;
  });
}

/** Compares a status with the one that answered the request. Returns undefined while the pass is pending. */
export function outcomeOf(first: NodeStatus, latest: NodeStatus): Outcome | undefined {
  const damaged = damageSince(first, latest);
  if (startOf(first) !== startOf(latest)) return damaged ?? { state: 'unfinished', detail: 'the node has restarted' };
  const before = scrubOf(first);
  const { passes, failure, readBytes } = scrubOf(latest);
  if (passes < before.passes + before.pendingPasses) return undefined;
  return damaged ?? (failure === undefined ? { state: 'clean', readBytes } : { state: 'unfinished', detail: failure });
}

/** Includes the damage that a rebuild has removed between two polls. */
function damageSince(first: NodeStatus, latest: NodeStatus): Outcome | undefined {
  const status = scrubOf(latest);
  const detail = describeDamage(status);
  if (detail !== undefined) return { state: 'damaged', damage: status.damage, detail };
  const { lastRebuild } = status;
  if (lastRebuild === undefined || lastRebuild.atMs === scrubOf(first).lastRebuild?.atMs) return undefined;
  const findings = lastRebuild.damage.map(({ finding }) => finding).join('; ');
  return { state: 'damaged', damage: lastRebuild.damage, detail: `${findings}; the node has begun to rebuild` };
}

function scrubOf({ raw }: NodeStatus): ScrubStatus {
  return scrubStatusOf(raw['scrub']);
}

function startOf({ raw }: NodeStatus): unknown {
  return fieldsOf<Vitals>(raw['vitals']).startedAtMs;
}
