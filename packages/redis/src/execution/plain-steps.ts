/** Distinguishes a request with a few long values from one that is large in other ways. Stateless. */
import type { Step } from '../commands/request.ts';
import { hasScript, isRequest } from '../commands/request.ts';
import { VALUE_BYTES_MAX } from '../limits.ts';

const WORDS_MAX = 256;

/** Whether the steps have few words and no script. However long those words are, they then need no thread. */
export function arePlain(steps: readonly Step[]): boolean {
  return hasFewWords(steps) && !hasScript(steps);
}

/** Whether the steps have few words, of which one needs chunks. A script that stores a job's result is an example. */
export function carryLongValue(steps: readonly Step[]): boolean {
  if (!hasFewWords(steps)) return false;
  const words = steps.filter(isRequest).flatMap(({ commands }) => commands.flat());
  return words.some(({ length }) => length > VALUE_BYTES_MAX);
}

function hasFewWords(steps: readonly Step[]): boolean {
  const commands = steps.filter(isRequest).flatMap((request) => request.commands.slice(0, WORDS_MAX + 1));
  return commands.reduce((sum, words) => sum + words.length, 0) <= WORDS_MAX;
}
