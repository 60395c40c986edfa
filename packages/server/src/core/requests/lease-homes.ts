/**
 * Checks a command against the home group that its lease id encodes. Stateless. The state machine knows no layout, and relies on this.
 */
import type { Command, GroupId, Layout, LeaseId, Problem, Query } from '@kvorum/common';
import { formatLeaseId, homeOfLease } from '@kvorum/common';

/** `group` is a data group of the layout. */
export function leaseHomeProblem(operation: Command | Query, group: GroupId, layout: Layout): Problem | undefined {
  switch (operation.type) {
    case 'lease-grant':
      return homeOfLease(operation.lease) < layout.groups.length
        ? undefined
        : refuse(operation.lease, 'is not of this cluster');
    case 'lock':
      return notAtHome(operation.lease, group);
    case 'lease-link': {
      const { lease, part } = operation;
      // Without a part the command only reads, which any group may serve.
      if (part === undefined) return undefined;
      if (part.group !== group && part.group < layout.groups.length) return notAtHome(lease, group);
      return refuse(lease, `cannot list a part in group ${part.group}`);
    }
    default:
      return undefined;
  }
}

function notAtHome(lease: LeaseId, group: GroupId): Problem | undefined {
  const home = homeOfLease(lease);
  return home === group ? undefined : refuse(lease, `has its home in group ${home}, not in group ${group}`);
}

function refuse(lease: LeaseId, why: string): Problem {
  return { code: 'bad-request', message: `lease ${formatLeaseId(lease)} ${why}` };
}
