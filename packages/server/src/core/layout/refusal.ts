/**
 * The outcome of a change, and the refusals that several changes share. Stateless.
 */
import type { ErrorCode, Layout, NodeId } from '@kvorum/common';
import { EPOCH_MAX, METADATA_PROTOCOL, nodeName } from '@kvorum/common';

export interface Refused {
  readonly refusal: { readonly code: ErrorCode; readonly message: string };
}

export type ChangeOutcome = { readonly layout: Layout } | Refused;

/** The default code is one that clients do not retry. */
export function refuse(message: string, code: ErrorCode = 'bad-request'): Refused {
  return { refusal: { code, message } };
}

/** Refuses if the cluster cannot move replicas at all. */
export function refuseUnsupported(layout: Layout): Refused | undefined {
  const lab = layout.groups.find(({ protocol }) => protocol !== METADATA_PROTOCOL);
  if (lab !== undefined) {
    return refuse(
      `this cluster runs ${lab.protocol}, which cannot move replicas; only a cluster that runs ${METADATA_PROTOCOL} can change its members`,
      'unsupported',
    );
  }
  if (layout.epoch >= EPOCH_MAX) return refuse('the layout has reached its last epoch', 'out-of-range');
  return undefined;
}

export function refuseUnknown({ nodes }: Layout, ids: readonly NodeId[]): Refused | undefined {
  const unknown = ids.find((id) => !nodes.some((node) => node.id === id));
  if (unknown === undefined) return undefined;
  return refuse(`${nodeName(unknown)} is not a node of this cluster; "kvorum cluster status" lists the nodes`);
}
