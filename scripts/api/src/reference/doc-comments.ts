/**
 * Reads the doc comments of a source file, by the name or string literal that follows each.
 */
import { readFileSync } from 'node:fs';

/** The line breaks within a comment, with the margins that follow them. */
const LINE_BREAKS = /(?:\r?\n *\*(?!\/))+|\r?\n *(?= \*\/)/g;
const DOCUMENTED = /\/\*\* ((?:(?!\*\/).)+?)(?: @internal)? \*\/\s+(?:export const |\| ')?([\w-]+)/g;

/** The returned function throws for a name without a comment. */
export function docComments(file: string): (name: string) => string {
  const source = readFileSync(file, 'utf8').replaceAll(LINE_BREAKS, '');
  const comments = new Map([...source.matchAll(DOCUMENTED)].map(([, text, name]) => [name, text]));
  return (name) => {
    const text = comments.get(name);
    if (text === undefined) throw new Error(`${name} in ${file} needs a doc comment for the reference`);
    return text;
  };
}
