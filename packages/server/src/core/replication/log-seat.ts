import { GroupLimits } from '../support/group-limits.ts';
import { noServices } from './node-services.ts';
import type { LogSeat, ReplicaSeat } from './replication-protocol.ts';

/** Completes a seat with the group's limits, and with defaults for the services that a node has not added to it. */
export function logSeatOf(given: ReplicaSeat): LogSeat {
  const seat = { ...noServices, ...given };
  return { ...seat, limits: new GroupLimits(seat.settings.limits, seat) };
}
