/** Counts and logs the violated invariants of the gateways, and of the clients that they run inside the server. */
import type { Logger, Metrics } from '@kvorum/common';
import type { ViolationReporter } from '@kvorum/common/internal';

export function violationReporter(metrics: Metrics, logger: Logger): ViolationReporter {
  const violations = metrics.counter('invariant_violations_total');
  return (invariant, isFirst) => {
    violations.add(1);
    if (!isFirst) return;
    const message = `a gateway violates an invariant: ${invariant}; the node keeps serving; report this as a bug`;
    logger.error(message, { event: 'invariant.violated' });
  };
}
