/**
 * Guesses the keys that a lone script will compute, so that its thread need not stop to have them read. The scripts of
 * a job queue number their keys. If a script has found `job:7` and then `job:8`, its next run probably needs `job:9`.
 * Within a batch, read-ahead.ts makes such guesses.
 *
 * State: for each script, the successors of the keys that its last run found.
 */
import { LRUCache } from 'lru-cache';
import type { Request, Step } from '../../commands/request.ts';
import { isRequest } from '../../commands/request.ts';
import type { Reads } from '../../data/draft-host.ts';
import { isReadAhead } from '../../data/names.ts';
import { parseNumberedKey, raiseNumber } from '../numbered-keys.ts';

const SCRIPTS_MAX = 64;
const KEYS_MAX = 8;

interface Successor {
  readonly key: string;
  /** Whether the key before this one was a successor too. */
  readonly continuesSeries: boolean;
}

export class KeySeries {
  readonly #successorsByScript = new LRUCache<string, readonly Successor[]>({ max: SCRIPTS_MAX });

  guess(steps: readonly Step[]): string[] {
    const sha = loneRequestIn(steps)?.scripts?.[0]?.sha;
    const successors = sha === undefined ? undefined : this.#successorsByScript.get(sha);
    return successors?.filter(({ continuesSeries }) => continuesSeries).map(({ key }) => key) ?? [];
  }

  /** Learns from the keys that a committed run has used. */
  learn(steps: readonly Step[], used: readonly string[], reads: Reads): void {
    const request = loneRequestIn(steps);
    const sha = request?.scripts?.[0]?.sha;
    if (request === undefined || sha === undefined) return;
    const found = used.filter((key) => reads.get(key) !== undefined && isReadAhead(key)).slice(-KEYS_MAX);
    const previous = this.#successorsByScript.get(sha) ?? [];
    const successors = found.flatMap((key) => {
      const numbered = request.keys.includes(key) ? undefined : parseNumberedKey(key);
      if (numbered === undefined) return [];
      return { key: raiseNumber(numbered, 1), continuesSeries: previous.some((each) => each.key === key) };
    });
    this.#successorsByScript.set(sha, successors);
  }
}

function loneRequestIn(steps: readonly Step[]): Request | undefined {
  const [step] = steps as readonly [Step];
  return steps.length === 1 && isRequest(step) ? step : undefined;
}
