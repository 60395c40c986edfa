/**
 * Grants leases, attaches keys in several groups to them, and revokes them or lets them expire. Leases take keys from
 * each other.
 *
 * State: every lease that a client has held.
 */
import type { AtomicCommand, TransactionOperation } from '@kvorum/common';
import { encodeUtf8 } from '@kvorum/common';
import type { KeptLease } from '@kvorum/client/core';
import { addressOfKey } from '@kvorum/client/core/internal';
import type { Application } from './application.ts';
import { atomic } from './application.ts';
import type { Program } from './applications.ts';

export const LEASE_TTLS_MS = [1000, 1500, 3000];
const KEYS = 8;
const KEYS_PER_LEASE_MAX = 3;
const HOLD_MS_MAX = 3000;

export interface Holding {
  readonly app: Application;
  readonly lease: KeptLease;
}

export class LeaseLoad implements Program {
  readonly holdings: Holding[] = [];

  run(app: Application): void {
    const { random, timeoutMs } = app.host;
    app.repeat((done) => {
      const renews = random.chance(0.7);
      app.leases.grant(random.pick(LEASE_TTLS_MS), renews)(timeoutMs, (lease) => {
        if (lease instanceof Error) return done();
        this.holdings.push({ app, lease });
        const revoke = (): void => app.leases.revoke(lease.id, timeoutMs, done);
        const hold = (): void => app.after(random.int(0, HOLD_MS_MAX), revoke);
        putKeys(app, lease, random.int(1, KEYS_PER_LEASE_MAX), renews ? hold : done);
      });
    });
  }
}

/** Puts keys with the lease. It continues after the lease has ended, as a careless application would. */
function putKeys(app: Application, lease: KeptLease, count: number, done: () => void): void {
  const { host } = app;
  const { layout } = app.core;
  if (count === 0 || layout === undefined) return done();
  const next = (): void => app.after(host.random.int(0, 500), () => putKeys(app, lease, count - 1, done));
  const first = host.random.int(1, KEYS);
  const keys = (host.spansGroups ? [first, (first % KEYS) + 1] : [first]).map((place) => encodeUtf8(`lease/${place}`));
  const command = (): AtomicCommand => atomic([], keys.map(putOf));
  const attach = ([key, ...rest]: readonly Uint8Array[]): void => {
    if (key === undefined) return app.submit(command(), next, addressOfKey(layout, keys[0] as Uint8Array));
    app.leases.attach(lease.id, addressOfKey(layout, key))(host.timeoutMs, (error) =>
      error instanceof Error ? next() : attach(rest),
    );
  };
  const putOf = (key: Uint8Array): TransactionOperation => {
    return { type: 'put', key, value: encodeUtf8(host.freshValue()), expiry: { type: 'lease', lease: lease.id } };
  };
  attach(keys);
}
