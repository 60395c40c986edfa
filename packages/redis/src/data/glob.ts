/**
 * Redis's patterns: `*`, `?`, `[a-z]`, `[^a]` and `\`. They are matched on the event loop.
 *
 * State: the steps that are left. Invariant: the work is linear in the length of the texts; a pattern that needs more
 * is refused.
 */
import { PATTERN_BYTES_MAX } from '../limits.ts';
import { fail, ReplyError } from '../resp/reply.ts';

/** A literal character, or a test of one. Undefined is the star. */
type Part = string | ((character: string) => boolean) | undefined;

const PART = /\*+|\\.|\[\^?(?:\\.|[^\]]-.|[^\]])*\]?|./gs;
const CLASS_ITEM = /\\(.)|([^\]])-(.)|([^\]])/gs;

export const TOO_SLOW = 'the pattern takes too long to match; shorten the parts between its stars';
const STEPS_AT_FIRST = 1_000_000;
const STEPS_PER_BYTE = 32;

export function checkPattern({ length }: string): void {
  if (length > PATTERN_BYTES_MAX) fail(`ERR the pattern has ${length} bytes, the limit is ${PATTERN_BYTES_MAX}`);
}

export class Glob {
  readonly pattern: string;
  /** Every match begins with it. */
  readonly prefix: string;
  readonly #parts: readonly Part[];
  /** In Redis, `**` does not. */
  readonly #matchesEmpty: boolean;
  /** The index of the first part behind the last star. */
  readonly #tail: number;
  #steps = STEPS_AT_FIRST;

  constructor(pattern: string) {
    checkPattern(pattern);
    this.pattern = pattern;
    this.#parts = (pattern.match(PART) ?? []).map(partOf);
    this.#tail = this.#parts.lastIndexOf(undefined) + 1;
    this.#matchesEmpty = pattern === '' || pattern === '*';
    const firstWildcard = this.#parts.findIndex((part) => typeof part !== 'string');
    this.prefix = (this.#parts.slice(0, firstWildcard < 0 ? undefined : firstWildcard) as string[]).join('');
  }

  /** The most steps that the text adds to the matching. Only a second star makes the pattern backtrack. */
  stepsFor({ length }: string): number {
    return this.#parts.indexOf(undefined) + 1 < this.#tail ? STEPS_PER_BYTE * length : length;
  }

  matches(text: string): boolean {
    if (text === '') return this.#matchesEmpty;
    const parts = this.#parts;
    let [next, afterStar, starEnd] = [0, -1, 0];
    this.#steps += STEPS_PER_BYTE * text.length;
    for (let at = 0; at < text.length;) {
      this.#steps -= 1;
      if (this.#steps < 0) fail(`ERR ${TOO_SLOW}`);
      const [part, character] = [parts[next], text[at] as string];
      // What follows the last star can only match the end of the text.
      if (next + 1 === this.#tail)
        [next, afterStar, at] = [next + 1, -1, Math.max(at, text.length - parts.length + next + 1)];
      else if (next < parts.length && part === undefined) [next, afterStar, starEnd] = [next + 1, next + 1, at];
      else if (typeof part === 'function' ? part(character) : part === character) [next, at] = [next + 1, at + 1];
      else if (afterStar < 0) return false;
      else {
        starEnd += 1;
        [next, at] = [afterStar, starEnd];
      }
    }
    return parts.slice(next).every((part) => part === undefined);
  }
}

function partOf(source: string): Part {
  if (source.startsWith('*')) return undefined;
  if (source === '?') return () => true;
  if (!source.startsWith('[')) return source.slice(-1);
  const isNegated = source[1] === '^';
  const ranges = [...source.slice(isNegated ? 2 : 1).matchAll(CLASS_ITEM)].map(([, escaped, from, to, plain]) => {
    const single = escaped ?? plain;
    return [from ?? single, to ?? single].sort() as [string, string];
  });
  const known: Record<string, boolean> = {};
  return (character) =>
    (known[character] ??= ranges.some(([low, high]) => low <= character && character <= high) !== isNegated);
}

/** Whether the text matches; undefined if the pattern takes too long to match. */
export function matches(glob: Glob, text: string): boolean | undefined {
  try {
    return text.startsWith(glob.prefix) && glob.matches(text);
  } catch (cause) {
    if (cause instanceof ReplyError) return undefined;
    throw cause;
  }
}
