/**
 * Collects the facts that the probes judge. adapters/http/probes.ts has the checks. Stateless.
 */
import type { Timings } from '@kvorum/common';
import type { NodeStatus } from '@kvorum/common/internal';
import type { Check, ProbeSources } from '../adapters/http/probes.ts';
import {
  catchUpCheck,
  certificateCheck,
  healthChecks,
  livenessChecks,
  newcomerCheck,
  readinessChecks,
  servingChecks,
  shutdownCheck,
} from '../adapters/http/probes.ts';
import type { ProcessMetrics } from '../adapters/process/process-metrics.ts';
import type { Node } from '../core/index.ts';
import type { NodeSecurity } from './node-security.ts';

/** Each component is absent until it has started. */
interface ProbedComponents {
  readonly node?: Node;
  readonly security?: NodeSecurity;
  readonly storageFailure?: string;
}

export function nodeProbes(
  components: ProbedComponents,
  { loop }: ProcessMetrics,
  { turnMsMax }: Timings,
  isStopping: () => boolean,
): ProbeSources {
  const currentStatus = (): NodeStatus | undefined => components.node?.report();
  const readiness = (status: NodeStatus | undefined): readonly Check[] =>
    readinessChecks({ state: undefined, ...status, stopping: isStopping() });
  const certificate = (): Check => certificateCheck(components.security?.certificates.current.expiresAtMs, Date.now());
  return {
    liveness: () =>
      livenessChecks({ sinceTurnMs: loop.sinceTurnMs, turnMsMax, storageFailure: components.storageFailure }),
    readiness: () => readiness(currentStatus()),
    serving: () => {
      const status = currentStatus();
      return [
        ...readiness(status),
        ...(status?.state === 'member' ? servingChecks(status) : []),
        newcomerCheck(status),
        certificate(),
      ];
    },
    health: () => {
      const status = currentStatus();
      const groups = status?.groups ?? [];
      return [
        ...healthChecks(components.node?.healthy === true, groups, status),
        catchUpCheck(groups),
        newcomerCheck(status),
        certificate(),
        shutdownCheck(isStopping()),
      ];
    },
  };
}
