/**
 * The contenders for one lock, and what they were told. A holder never checks whether it still holds the lock, and
 * sometimes writes after its release, so only the guard protects the data. Each process also observes the lock, as the
 * followers of an election do.
 */
import type { TransactionOperation } from '@kvorum/common';
import { encodeUtf8, NO_EXPIRY } from '@kvorum/common';
import type { HeldClaim } from '@kvorum/client/core';
import type { LockHistory } from '../../checkers/index.ts';
import type { Application } from './application.ts';
import { atomic } from './application.ts';
import type { Program } from './applications.ts';
import type { Holding } from './lease-load.ts';
import { LEASE_TTLS_MS } from './lease-load.ts';

const WRITES_MAX = 3;
const WRITE_PAUSE_MS_MAX = 400;

export class LockLoad implements Program, LockHistory {
  readonly name: string;
  readonly permits: number;
  readonly grants: { readonly token: number; readonly atMs: number }[] = [];
  readonly writes: { readonly token: number; readonly version: number }[] = [];
  readonly holdings: Holding[] = [];

  constructor(name: string, permits: number) {
    this.name = name;
    this.permits = permits;
  }

  run(app: Application): void {
    const { random, timeoutMs, world } = app.host;
    const name = encodeUtf8(this.name);
    app.leases.observe(
      name,
      (holder) => void (holder && this.grants.push({ token: holder.token, atMs: world.nowMs })),
      (error) => app.host.complain(`lock ${this.name}: observing ended with ${error.code}: ${error.message}`),
    );
    app.repeat((done) => {
      const ttlMs = random.pick(LEASE_TTLS_MS);
      const spec = { name, ttlMs, permits: this.permits, value: name, waits: random.chance(0.85) };
      app.leases.claim(spec)(random.pick([timeoutMs, Infinity, Infinity]), (claim) => {
        if (claim === undefined || claim instanceof Error) done();
        else this.#hold(app, claim, done);
      });
    });
  }

  #hold(app: Application, { token, lease }: HeldClaim, done: () => void): void {
    const { random, timeoutMs, world } = app.host;
    app.host.count('locks acquired');
    this.grants.push({ token, atMs: world.nowMs });
    this.holdings.push({ app, lease });
    this.#write(app, token, random.int(1, WRITES_MAX), () => {
      app.leases.revoke(lease.id, timeoutMs, () => this.#write(app, token, random.chance(0.1) ? 1 : 0, done));
    });
  }

  #write(app: Application, token: number, count: number, done: () => void): void {
    if (count === 0) return done();
    const { host } = app;
    const key = encodeUtf8(host.spansGroups ? `guarded/${host.random.int(1, 3)}` : `guarded/{${this.name}}`);
    const put: TransactionOperation = { type: 'put', key, value: encodeUtf8(host.freshValue()), expiry: NO_EXPIRY };
    app.after(host.random.int(0, WRITE_PAUSE_MS_MAX), () => {
      app.submit(atomic([{ type: 'lock', key: encodeUtf8(this.name), token }], [put]), (reply) => {
        if (reply instanceof Error) {
          if (reply.code === 'lock-lost') host.count('stale writes refused');
        } else if (reply.type === 'result' && reply.result.type === 'committed') {
          host.count('guarded writes committed');
          this.writes.push({ token, version: reply.result.version });
        }
        this.#write(app, token, count - 1, done);
      });
    });
  }
}
