/** Implements `client.lease` and `client.leases`. Stateless. */
import type { GroupId, LeaseStatus } from '@kvorum/common';
import { encodeUtf8, formatLeaseId, KvorumError } from '@kvorum/common';
import { describeLease, listLeases } from '../../core/leases/lease-protocol.ts';
import { throwAsNotApplied } from '../../core/steps/errors.ts';
import { badArgument } from '../../calls/options/arguments.ts';
import { checkLeaseId, checkLeaseTtl } from './lease-arguments.ts';
import type { LeaseContext } from './lease-context.ts';
import { LeaseHandle } from './lease-handle.ts';
import type { Lease, LeaseInfo, LeaseOptions, Leases } from './leases.ts';

export async function grantLease(context: LeaseContext, options: LeaseOptions, home?: GroupId): Promise<Lease> {
  const ttlMs = checkLeaseTtl(options);
  const { renew = true, idempotency } = options;
  if (typeof renew !== 'boolean') throw badArgument('renew must be a boolean', renew);
  const { engine } = context;
  const namespace = encodeUtf8(context.scope.keyScope.prefix);
  const grant =
    idempotency === undefined ? engine.grant(ttlMs, renew, { home, namespace }) : engine.grantOnce(ttlMs, idempotency);
  const lease = await context.request(options, grant);
  if (renew && idempotency === undefined) context.endOnClose(lease, 'owned');
  return new LeaseHandle(context, lease);
}

export function leasesById(context: LeaseContext): Leases {
  const { engine, scope } = context;
  return {
    async get(id, options = {}) {
      const lease = checkLeaseId(id);
      try {
        const status = await context.request(options, engine.procedure(describeLease, lease));
        return { ...infoOf(status), keyCount: status.keyCount };
      } catch (error) {
        if (error instanceof KvorumError && error.code === 'lease-expired') return undefined;
        return throwAsNotApplied(error);
      }
    },

    async list(options = {}) {
      const listing = engine.procedure(listLeases, encodeUtf8(scope.keyScope.prefix));
      const leases = await context.request(options, listing).catch(throwAsNotApplied);
      return leases.sort((a, b) => a.lease - b.lease).map(infoOf);
    },

    async renew(id, options = {}) {
      const lease = checkLeaseId(id);
      const ttlMs = await context.request(options, engine.renew(lease));
      return infoOf({ lease, ttlMs, remainingMs: ttlMs });
    },

    async keep(id, options = {}) {
      const lease = await context.request(options, engine.keep(checkLeaseId(id)));
      context.endOnClose(lease, 'adopted');
      return new LeaseHandle(context, lease);
    },

    async revoke(id, options = {}) {
      return { existed: await context.revoke(checkLeaseId(id), options) };
    },
  };
}

function infoOf({ lease, ttlMs, remainingMs }: Pick<LeaseStatus, 'lease' | 'ttlMs' | 'remainingMs'>): LeaseInfo {
  return { id: formatLeaseId(lease), ttlMs, remainingMs };
}
