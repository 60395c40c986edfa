/** What the transactions of one caller run on. */
import type { ServerClock } from '../../data/server-clock.ts';
import type { RedisMetrics } from '../../redis-metrics.ts';
import type { Runners } from '../threads/runners.ts';
import type { Residents } from './residents.ts';
import type { Store } from './store.ts';

export interface TransactionHost {
  readonly store: Store;
  readonly runners: Runners;
  readonly residents: Residents;
  readonly metrics: RedisMetrics;
  readonly clock: ServerClock;
}
