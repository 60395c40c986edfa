/** Splits a command that was typed on one line, with the quoting rules of `redis-cli`. */

/** Bare characters, and then perhaps one quoted part, which must end the word. */
const WORD = /[ \t\r\v\f]*([^ \t\r"']*)(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\'|\\(?!'))*)')?(?=[ \t\r\v\f]|$)/sy;
const ESCAPES: Partial<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };

/** Returns undefined if the quotes are unbalanced. */
export function splitInline(line: string): string[] | undefined {
  const words: string[] = [];
  for (WORD.lastIndex = 0; WORD.lastIndex < line.length;) {
    const match = WORD.exec(line);
    if (match === null || match[0] === '') return undefined;
    const [, bare = '', doubleQuoted, singleQuoted] = match;
    const quoted = doubleQuoted?.replaceAll(/\\(x[\da-fA-F]{2}|.)/gs, unescape) ?? singleQuoted?.replaceAll("\\'", "'");
    if (bare !== '' || quoted !== undefined) words.push(bare + (quoted ?? ''));
  }
  return words;
}

function unescape(_: string, code: string): string {
  return code.length === 3 ? String.fromCharCode(parseInt(code.slice(1), 16)) : (ESCAPES[code] ?? code);
}
