/**
 * The loads of a small application. `open(store)` sets one up. It returns the `operation` to call `rate` times a
 * second, and `close`, which removes whatever would cause work during the next load.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { keyOf } from '../lib/load.js';
import { openQueues } from './queues.js';

const VALUE = 'x'.repeat(100);
/** So short that sessions expire while they are measured. */
const SESSION_TTL_MS = 2000;
const LOCKS = 20;
const LOCK_TTL_MS = 15_000;

const waiting = { unit: 'second', rate: 0 };

export const loads = {
  idle: { title: 'Idle', ...waiting, open: () => ({}) },
  puts: { title: '100 puts/s', unit: 'put', rate: 100, open: openPuts },
  sessions: { title: '20 sessions/s with TTLs', unit: 'session', rate: 20, open: openSessions },
  locks: { title: `${LOCKS} held locks and idle watches`, ...waiting, open: openLocks },
  jobs: { title: '10 jobs/s', unit: 'job', rate: 10, needsRedis: true, open: openQueues },
};

function openPuts(store) {
  return { operation: (number) => store.put(keyOf(number), VALUE) };
}

function openSessions(store) {
  return {
    async operation(number) {
      await store.putWithTtl(`session-${number}`, VALUE, SESSION_TTL_MS);
      await store.get(`session-${number}`);
    },
    close: () => delay(SESSION_TTL_MS),
  };
}

async function openLocks(store) {
  const open = (_, number) => [store.lock(`lock-${number}`, LOCK_TTL_MS), store.watch(`setting-${number}`)];
  const closers = await Promise.all(Array.from({ length: LOCKS }, open).flat());
  return { close: () => Promise.all(closers.map((close) => close())) };
}
