/** Splits a command that was typed on one line, with the quoting rules of `redis-cli`. */

const SPACES = ' \t\r\v\f';
const QUOTES = `"'`;
/** As in Redis, a vertical tab or a form feed does not end a bare word. */
const BARE_ENDS = ` \t\r${QUOTES}`;
const ESCAPES: Partial<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };

/**
 * A word has bare characters, and then perhaps one quoted part, which must end it. Returns undefined if the quotes are
 * unbalanced. The scan never goes back, so it takes linear time.
 */
export function splitInline(line: string): string[] | undefined {
  const words: string[] = [];
  let at = 0;
  while (at < line.length) {
    if (SPACES.includes(line.charAt(at))) {
      at += 1;
      continue;
    }
    const start = at;
    while (at < line.length && !BARE_ENDS.includes(line.charAt(at))) at += 1;
    let word = line.slice(start, at);
    if (at < line.length && QUOTES.includes(line.charAt(at))) {
      const closing = findClosingQuote(line, at);
      if (closing === undefined) return undefined;
      word += unquote(line.slice(at + 1, closing), line.charAt(at));
      at = closing + 1;
      if (at < line.length && !SPACES.includes(line.charAt(at))) return undefined;
    }
    words.push(word);
  }
  return words;
}

/** A backslash escapes any character in double quotes, and only the quote in single quotes. */
function findClosingQuote(line: string, opening: number): number | undefined {
  const quote = line.charAt(opening);
  for (let at = opening + 1; at < line.length; at += 1) {
    const character = line.charAt(at);
    if (character === quote) return at;
    if (character === '\\' && (quote === '"' || line.charAt(at + 1) === quote)) at += 1;
  }
  return undefined;
}

function unquote(text: string, quote: string): string {
  return quote === '"' ? text.replaceAll(/\\(x[\da-fA-F]{2}|.)/gs, unescape) : text.replaceAll("\\'", "'");
}

function unescape(_: string, code: string): string {
  return code.length === 3 ? String.fromCharCode(parseInt(code.slice(1), 16)) : (ESCAPES[code] ?? code);
}
