import type { Client } from '../src/index.ts';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ClientPool } from '../src/gateway/client-pool.ts';

const IDLE_MS = 1000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function rig() {
  const closed: string[] = [];
  const pool = new ClientPool(2, IDLE_MS);
  const connect = (id: string) => ({ close: () => Promise.resolve(void closed.push(id)) }) as Client;
  return { pool, closed, acquire: (id: string) => pool.acquire({ id, connect: () => connect(id) }) };
}

it('shares a client only among requests with the same credential', () => {
  const { acquire } = rig();
  expect(acquire('a').client).toBe(acquire('a').client);
  expect(acquire('a').client).not.toBe(acquire('b').client);
});

it('makes room by closing the least recently used client, but none that is in use', () => {
  const { pool, closed, acquire } = rig();
  const [a, b] = [acquire('a'), acquire('b')];
  expect(() => acquire('c')).toThrow('limit of 2 tokens');
  pool.release(b);
  vi.advanceTimersByTime(1);
  pool.release(a);
  acquire('c');
  expect(closed).toEqual(['b']);
});

it('closes idle clients, and then keeps no timer', () => {
  const { pool, closed, acquire } = rig();
  const streaming = acquire('streaming');
  pool.release(acquire('idle'));
  vi.advanceTimersByTime(2 * IDLE_MS);
  expect(closed).toEqual(['idle']);
  pool.release(streaming);
  vi.advanceTimersByTime(2 * IDLE_MS);
  expect([closed, vi.getTimerCount()]).toEqual([['idle', 'streaming'], 0]);
});
