/** Implements `client.lease` and `client.leases`. Stateless. */
import type { LeaseStatus } from '@kvorum/common';
import { formatLeaseId, KvorumError } from '@kvorum/common';
import type { KeptLease } from '../../core/index.ts';
import { describe } from '../arguments.ts';
import { throwAsNotApplied } from '../transactions/commit.ts';
import { refuseUnknownOptions } from '../unknown-options.ts';
import { checkLeaseId, checkLeaseTtl } from './lease-arguments.ts';
import type { LeaseContext } from './lease-context.ts';
import { LeaseHandle } from './lease-handle.ts';
import type { Lease, LeaseInfo, LeaseOptions, Leases } from './leases.ts';

export async function grantLease(context: LeaseContext, options: LeaseOptions): Promise<Lease> {
  const ttlMs = checkLeaseTtl(options ?? {});
  refuseUnknownOptions.lease(options);
  const { renew = true, idempotency } = options;
  if (typeof renew !== 'boolean')
    throw new KvorumError('bad-request', `renew must be a boolean; got ${describe(renew)}`);
  const lease = await context.request<KeptLease>(options, (timeoutMs, done) =>
    idempotency === undefined
      ? context.engine.grant(ttlMs, renew, timeoutMs, done)
      : context.engine.grantOnce(ttlMs, idempotency, timeoutMs, done),
  );
  return new LeaseHandle(context, lease);
}

export function leasesById(context: LeaseContext): Leases {
  const { engine } = context;
  return {
    async get(id, options = {}) {
      refuseUnknownOptions.getLease(options);
      const lease = checkLeaseId(id);
      try {
        const status = await context.request<LeaseStatus>(options, (ms, done) => engine.describe(lease, ms, done));
        return { ...infoOf(status), keyCount: status.keyCount };
      } catch (error) {
        if (error instanceof KvorumError && error.code === 'lease-expired') return undefined;
        return throwAsNotApplied(error);
      }
    },

    async list(options = {}) {
      refuseUnknownOptions.listLeases(options);
      const leases = await context
        .request<LeaseStatus[]>(options, (ms, done) => engine.list(ms, done))
        .catch(throwAsNotApplied);
      return leases.sort((a, b) => a.lease - b.lease).map(infoOf);
    },

    async renew(id, options = {}) {
      refuseUnknownOptions.renewLease(options);
      const lease = checkLeaseId(id);
      const ttlMs = await context.request<number>(options, (ms, done) => engine.renew(lease, ms, done));
      return infoOf({ lease, ttlMs, remainingMs: ttlMs });
    },

    async keep(id, options = {}) {
      refuseUnknownOptions.keepLease(options);
      const lease = checkLeaseId(id);
      const kept = await context.request<KeptLease>(options, (ms, done) => engine.keep(lease, ms, done));
      return new LeaseHandle(context, kept);
    },

    async revoke(id, options = {}) {
      refuseUnknownOptions.revokeLease(options);
      return { existed: await context.revoke(checkLeaseId(id), options) };
    },
  };
}

function infoOf({ lease, ttlMs, remainingMs }: Pick<LeaseStatus, 'lease' | 'ttlMs' | 'remainingMs'>): LeaseInfo {
  return { id: formatLeaseId(lease), ttlMs, remainingMs };
}
