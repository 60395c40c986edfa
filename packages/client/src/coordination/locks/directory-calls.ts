/** Implements `client.locks`. Stateless. */
import { formatLeaseId, KvorumError, PAGE_KEYS_MAX } from '@kvorum/common';
import type { ListedHolder, ListedLock } from '@kvorum/common/internal';
import { breakClaim, describeLock, listLocks } from '../../core/leases/lock-listing.ts';
import { throwAsNotApplied } from '../../core/steps/errors.ts';
import { badRequest, checkInteger, scanRange } from '../../calls/options/arguments.ts';
import type { Bytes } from '../../calls/key-value.ts';
import type { LeaseContext } from '../leases/lease-context.ts';
import type { RequestOptions } from '../leases/leases.ts';
import { textDecoder } from '../../calls/boundary/results.ts';
import { holderOf } from './leader-observer.ts';
import type { LockHolderInfo, LockInfo, Locks } from './lock-directory.ts';
import type { KeyScope } from '../../calls/options/key-scope.ts';

const DEFAULT_LIMIT = 100;

export function locksByName(context: LeaseContext): Locks {
  const { engine } = context;
  const { keyScope } = context.scope;
  const find = (given: Bytes, options: RequestOptions): Promise<ListedLock | undefined> => {
    const name = keyScope.lockName(given).slice();
    return context.request(options, engine.procedure(describeLock, name)).catch(throwAsNotApplied);
  };
  return {
    async list(options = {}) {
      const range = keyScope.range(scanRange(options));
      const limit = checkInteger('limit', options.limit ?? DEFAULT_LIMIT, 1, PAGE_KEYS_MAX);
      const page = await context.request(options, engine.procedure(listLocks, range, limit)).catch(throwAsNotApplied);
      const locks = page.locks.map((lock) => lockInfoOf(keyScope, lock));
      return { locks, cursor: page.hasMore ? locks.at(-1)?.name : undefined };
    },

    async get(name, options = {}) {
      const lock = await find(name, options);
      return lock && lockInfoOf(keyScope, lock);
    },

    async break(name, options = {}) {
      const { token } = options;
      if (token !== undefined) checkInteger('token', token, 1, Number.MAX_SAFE_INTEGER);
      const holder = choose((await find(name, options))?.holders ?? [], token);
      if (holder === undefined) return undefined;
      try {
        const existed = await context.request(options, engine.procedure(breakClaim, holder.lease));
        return existed ? holderInfoOf(holder) : undefined;
      } catch (cause) {
        if (!(cause instanceof KvorumError) || cause.outcome === 'not-applied') throw cause;
        const message = `${cause.message}; the holder to break has the fencing token ${holder.token}`;
        throw new KvorumError(cause.code, message, { cause, outcome: 'unknown' });
      }
    },
  };
}

function choose(holders: readonly ListedHolder[], token: number | undefined): ListedHolder | undefined {
  if (token !== undefined) return holders.find((holder) => holder.token === token);
  if (holders.length <= 1) return holders[0];
  const message = `the lock has ${holders.length} holders; list them, and give the fencing token of the one to break`;
  throw badRequest(message);
}

function lockInfoOf(keyScope: KeyScope, { name: stored, permits, holders, waiting }: ListedLock): LockInfo {
  const name = keyScope.localKey(stored);
  return { name, nameText: textDecoder.decode(name), permits, holders: holders.map(holderInfoOf), waiting };
}

function holderInfoOf(holder: ListedHolder): LockHolderInfo {
  const { label, lease, ageMs } = holder;
  return { ...holderOf(holder), label: label === '' ? undefined : label, lease: formatLeaseId(lease), ageMs };
}
