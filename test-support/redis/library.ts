/** What the programs of the library tests have in common. */
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import type { Bench } from '../servers/bench.ts';
import { HOST } from '../servers/platform.ts';

/** Nothing expires during a test, however busy the machine is. */
export const TTL_S = 3600;
export const TTL_MS = 1000 * TTL_S;

export interface Place {
  readonly bench: Bench;
  readonly port: number;
  /** Of every key that the program uses. */
  readonly prefix: string;
}

/** Rounds are numbered from 1. Each checks what the one before left, so that a lost or repeated write shows. */
export type Round = (n: number) => Promise<void>;
export type Program = (place: Place) => Round | Promise<Round>;

export function urlOf({ port }: Place): string {
  return `redis://${HOST}:${port}`;
}

/** It does not reconnect, so a closed connection fails the test. */
export function ioredisAt({ bench, port }: Omit<Place, 'prefix'>): Redis {
  const redis = new Redis({ host: HOST, port, retryStrategy: () => null });
  bench.atEnd(() => redis.disconnect());
  return redis;
}

export async function nodeRedisAt(place: Place) {
  const redis = await createClient({ url: urlOf(place), socket: { reconnectStrategy: false } }).connect();
  place.bench.atEnd(() => redis.destroy());
  return redis;
}
