/** Tells a request with a few long values from one that is large in other ways. Stateless. */
import type { Step } from '../commands/request.ts';
import { hasScript, isRequest } from '../commands/request.ts';

const WORDS_MAX = 256;

/** Whether the steps have few words and no script. However long those words are, they then need no thread. */
export function arePlain(steps: readonly Step[]): boolean {
  const commands = steps.filter(isRequest).flatMap((request) => request.commands.slice(0, WORDS_MAX + 1));
  return commands.reduce((sum, words) => sum + words.length, 0) <= WORDS_MAX && !hasScript(steps);
}
