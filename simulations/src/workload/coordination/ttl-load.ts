/**
 * Writes a few keys with TTLs, and changes, keeps, removes and overwrites those TTLs. It keeps no history: the decided
 * log has the commands, and watchers see their effects. Some transactions are sent twice, with an idempotency key.
 */
import type { Expiry, TransactionCheck, TransactionOperation } from '@kvorum/common';
import { encodeUtf8, KEEP_EXPIRY, keysWith, NO_EXPIRY } from '@kvorum/common';
import type { Application } from './application.ts';
import { atomic } from './application.ts';
import type { Program } from './applications.ts';
import { submitTwice } from './submit-twice.ts';

export const TTL_MS_MAX = 3000;
const TAGS = ['a', 'b', 'c'];
const NAMES = ['0', '1', '2', 'count'];

export const ttlLoad: Program = {
  run(app) {
    const { random } = app.host;
    app.repeat((done) => {
      if (random.chance(0.04)) {
        const { start, end } = keysWith(encodeUtf8('ttl/'));
        return app.submit({ type: 'delete-range', key: start, end }, done, random.pick(app.groups));
      }
      const prefix = `ttl/{${random.pick(TAGS)}}`;
      const key = encodeUtf8(`${prefix}0`);
      if (random.chance(0.1)) return app.submit({ type: 'put', key, value: encodeUtf8(app.host.freshValue()) }, done);
      const names = random.shuffle(NAMES).slice(0, random.int(1, 3));
      const checks: TransactionCheck[] = random.chance(0.1) ? [{ type: 'exists', key }] : [];
      const prefixOfStep = (): string => (app.host.spansGroups ? `ttl/{${random.pick(TAGS)}}` : prefix);
      const operations = names.map((name) => randomOperation(app, prefixOfStep() + name));
      if (names[0] === 'count') submitTwice(app, atomic(checks, operations), done);
      else app.submit(atomic(checks, operations), done);
    });
  },
};

function randomOperation({ host }: Application, name: string): TransactionOperation {
  const { random } = host;
  const key = encodeUtf8(name);
  // Equal TTLs in one transaction give equal deadlines.
  const ttl = { type: 'ttl', ttlMs: random.pick([100, 500, 1000, random.int(100, TTL_MS_MAX)]) } as const;
  const initial: Expiry = name.endsWith('count') ? { ...ttl, type: 'initial-ttl' } : ttl;
  const expiry = random.pick([ttl, ttl, initial, initial, KEEP_EXPIRY, NO_EXPIRY]);
  const dice = random.int(0, 9);
  if (dice === 0) return { type: 'delete', key };
  if (dice <= 2) return { type: dice === 1 ? 'touch' : 'expire', key, expiry };
  if (name.endsWith('count')) return { type: 'add', key, delta: 1n, expiry };
  return { type: 'put', key, value: encodeUtf8(host.freshValue()), expiry };
}
