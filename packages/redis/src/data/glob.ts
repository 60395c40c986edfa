/** Redis's patterns: `*`, `?`, `[a-z]`, `[^a]` and `\`. Matching takes at most the product of the two lengths. */

/** A literal character, or a test of one. Undefined is the star. */
type Part = string | ((character: string) => boolean) | undefined;

const PART = /\*+|\\.|\[\^?(?:\\.|[^\]]-.|[^\]])*\]?|./gs;
const CLASS_ITEM = /\\(.)|([^\]])-(.)|([^\]])/gs;

export class Glob {
  /** Every match begins with it. */
  readonly prefix: string;
  readonly #parts: readonly Part[];
  /** In Redis, `**` does not. */
  readonly #matchesEmpty: boolean;

  constructor(pattern: string) {
    this.#parts = (pattern.match(PART) ?? []).map(partOf);
    this.#matchesEmpty = pattern === '' || pattern === '*';
    const firstWildcard = this.#parts.findIndex((part) => typeof part !== 'string');
    this.prefix = (this.#parts.slice(0, firstWildcard < 0 ? undefined : firstWildcard) as string[]).join('');
  }

  matches(text: string): boolean {
    if (text === '') return this.#matchesEmpty;
    const parts = this.#parts;
    let [next, afterStar, starEnd] = [0, -1, 0];
    for (let at = 0; at < text.length;) {
      const [part, character] = [parts[next], text[at] as string];
      if (next < parts.length && part === undefined) [afterStar, starEnd] = [(next += 1), at];
      else if (typeof part === 'function' ? part(character) : part === character) [next, at] = [next + 1, at + 1];
      else if (afterStar < 0) return false;
      else [next, at] = [afterStar, (starEnd += 1)];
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
  return (character) => ranges.some(([low, high]) => low <= character && character <= high) !== isNegated;
}
