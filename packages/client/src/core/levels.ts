/**
 * The consistency levels of reads, as callers name them. Any member of the key's group serves the weaker levels, in one
 * round trip if it is fresh enough.
 */
import type { GroupId, Version } from '@kvorum/common';
import { AGE_MS_MAX, readDuration } from '@kvorum/common';

/**
 * The consistency level of a read.
 *
 * - `linearizable`: observes every write acknowledged before the read began. Served by the leader.
 * - `linearizable:any`: the same guarantee from any member; costs two more messages and takes load off the leader.
 * - `bounded:MS`: observes every write acknowledged at least MS milliseconds before the read began. MS is at most one
 *   day.
 * - `sequential`: all writes and all reads at this level form one total order that respects each client's own order.
 * - `causal`: observes everything this client has seen, and everything that causally precedes it.
 * - `session`: observes this client's earlier writes and reads (read-your-writes and monotonic reads).
 * - `eventual`: returns some acknowledged state of the key, with no bound on staleness.
 */
export type ReadLevel = 'linearizable' | 'linearizable:any' | `bounded:${number}` | WeakLevel;

const weakLevels = ['sequential', 'causal', 'session', 'eventual'] as const;

type WeakLevel = (typeof weakLevels)[number];

/** The names of the read levels, from strongest to weakest, for help texts. */
export const levelNames = ['linearizable', 'linearizable:any', 'bounded:MS', ...weakLevels] as const;

/** The revisions that a client has observed in the groups of a cluster. Reads in its session must observe them too. */
export interface Seen {
  readonly clusterId: string;
  /** The latest revision that the client has written or read in each group. */
  readonly revisions: ReadonlyMap<GroupId, Version>;
}

/** The freshness requirement of a read that any member may serve. */
export type Freshness = (
  | { readonly level: 'linearizable'; readonly ageMsMax: 0 }
  | { readonly level: 'bounded'; readonly ageMsMax: number }
  | { readonly level: WeakLevel; readonly ageMsMax?: undefined }
) & { readonly fallback?: Fallback };

/** The values of {@link Fallback}. */
export const fallbacks = ['leader', 'refuse', 'weaker'] as const;

/**
 * The action to take when a member lags too far behind to serve a read: `leader` reads from the leader, `refuse` fails
 * with the code `behind`, and `weaker` tries the leader and then accepts an eventual read.
 */
export type Fallback = (typeof fallbacks)[number];

/**
 * Parses the name of a read level, such as `bounded:500` or `bounded:2s`.
 *
 * @returns `'linearizable'` for a read from the leader, the freshness requirement for any other level, or `undefined`
 *   for an invalid name.
 */
export function parseLevel(text: string): Freshness | 'linearizable' | undefined {
  if (text === 'linearizable') return text;
  if (text === 'linearizable:any') return { level: 'linearizable', ageMsMax: 0 };
  const level = weakLevels.find((name) => name === text);
  if (level !== undefined) return { level };
  const ageMs = text.startsWith('bounded:') ? readDuration(text.slice('bounded:'.length), 'ms') : undefined;
  return ageMs === undefined || ageMs > AGE_MS_MAX ? undefined : { level: 'bounded', ageMsMax: Math.round(ageMs) };
}
