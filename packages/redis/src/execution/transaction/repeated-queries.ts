/**
 * Guesses the queries of a lone EVALSHA. If a script has asked for a key's TTL or a channel's receivers twice in a row,
 * its next run probably needs them too, and with them can stay on the event loop.
 *
 * State: for each script and its first key, the queries of the last committed run. Invariant: a guess is used once, so
 * a wrong one burdens only one attempt.
 */
import { LRUCache } from 'lru-cache';
import type { Request, Step } from '../../commands/request.ts';
import { isRequest } from '../../commands/request.ts';

const SCRIPTS_MAX = 64;
const QUERIES_MAX = 8;

interface LastRun {
  readonly queries: readonly string[];
  /** The queries that the run before had asked too. */
  readonly guesses: string[];
}

export class RepeatedQueries {
  readonly #lastRuns = new LRUCache<string, LastRun>({ max: SCRIPTS_MAX });

  takeGuesses(steps: readonly Step[]): string[] {
    const request = loneEvalShaIn(steps);
    if (request === undefined) return [];
    return this.#lastRuns.get(nameOf(request))?.guesses.splice(0) ?? [];
  }

  /** Learns from the queries of a committed run. */
  learn(steps: readonly Step[], asked: readonly string[]): void {
    const request = loneEvalShaIn(steps);
    if (request === undefined || asked.length === 0) return;
    const name = nameOf(request);
    const earlier = this.#lastRuns.get(name)?.queries ?? [];
    const queries = asked.slice(-QUERIES_MAX);
    this.#lastRuns.set(name, { queries, guesses: queries.filter((query) => earlier.includes(query)) });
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
