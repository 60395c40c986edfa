/**
 * Guesses the keys that a lone EVALSHA will compute, so that its thread need not stop to have them read. The scripts of
 * a job queue number their keys. If a script has found `job:7` and then `job:8`, its next run probably needs `job:9`.
 * If it has asked for a key's TTL or a channel's receivers twice in a row, its next run probably needs them too, and
 * with them can stay on the event loop. Within a batch, read-ahead.ts makes such guesses.
 *
 * State: for each script and its first key, what would follow the last committed run. Invariant: a guess is used once,
 * so a wrong one burdens only one attempt.
 */
import { LRUCache } from 'lru-cache';
import type { Request, Step } from '../../commands/request.ts';
import { isRequest } from '../../commands/request.ts';
import type { Reads } from '../../data/draft-host.ts';
import { isReadAhead } from '../../data/names.ts';
import { parseNumberedKey, raiseNumber } from '../numbered-keys.ts';
import type { Done } from '../run-batch.ts';

const SERIES_MAX = 64;
const KEYS_MAX = 8;

interface Series {
  /** The keys with the next numbers, and the same queries. */
  readonly successors: string[];
  /** The successors of those reads that were successors themselves. */
  readonly guesses: string[];
}

export class KeySeries {
  readonly #seriesByName = new LRUCache<string, Series>({ max: SERIES_MAX });

  takeGuesses(steps: readonly Step[]): string[] {
    const request = loneEvalShaIn(steps);
    if (request === undefined) return [];
    return this.#seriesByName.get(nameOf(request))?.guesses.splice(0) ?? [];
  }

  /** Learns from the keys that a committed run has used, and from its queries. */
  learn(steps: readonly Step[], { used, queries }: Done, reads: Reads): void {
    const request = loneEvalShaIn(steps);
    if (request === undefined) return;
    const name = nameOf(request);
    const expected = this.#seriesByName.get(name)?.successors ?? [];
    const found = used.filter((key) => reads.get(key) !== undefined && isReadAhead(key));
    const series: Series = { successors: [], guesses: [] };
    for (const key of found.slice(-KEYS_MAX)) {
      const numbered = request.keys.includes(key) ? undefined : parseNumberedKey(key);
      if (numbered === undefined) continue;
      const successor = raiseNumber(numbered, 1);
      series.successors.push(successor);
      if (expected.includes(key)) series.guesses.push(successor);
    }
    for (const query of queries.slice(-KEYS_MAX)) {
      series.successors.push(query);
      if (expected.includes(query)) series.guesses.push(query);
    }
    if (series.successors.length > 0) this.#seriesByName.set(name, series);
  }
}

function loneEvalShaIn(steps: readonly Step[]): Request | undefined {
  const [step] = steps as readonly [Step];
  return steps.length === 1 && isRequest(step) && step.scripts?.[0] !== undefined ? step : undefined;
}

/** The first key tells the queues apart that share a script. */
function nameOf({ scripts, keys }: Request): string {
  return `${scripts?.[0]?.sha} ${keys[0]}`;
}
