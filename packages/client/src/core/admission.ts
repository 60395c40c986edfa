/**
 * The checks that an operation passes before it is sent. An operation that cannot be encoded, or that no server would accept,
 * fails alone instead of disturbing its batch.
 */
import type { Layout, Problem } from '@kvorum/common';
import { defaultLimits, operationProblem, operationTypes, tagProblem } from '@kvorum/common';
import type { Call } from './task.ts';

/** Basic operations pass unchecked: the API has validated their arguments, and they are the hot path. */
export function admissionProblem({ operation, group }: Call, layout: Layout): Problem | undefined {
  if (operationTypes.has(operation.type)) return undefined;
  if (group >= layout.groups.length) return { code: 'bad-request', message: `the cluster has no group ${group}` };
  return operationProblem(operation, defaultLimits) ?? tagProblem(layout, operation);
}
