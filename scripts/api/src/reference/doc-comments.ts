/**
 * Reads the one-line doc comments of a source file, by the name or string literal that follows each.
 */
import { readFileSync } from 'node:fs';

const DOCUMENTED = /\/\*\* (.+?)(?: @internal)? \*\/\s+(?:export const |\| ')?([\w-]+)/g;

/** The returned function throws for a name without a comment. */
export function docComments(file: string): (name: string) => string {
  const comments = new Map([...readFileSync(file, 'utf8').matchAll(DOCUMENTED)].map(([, text, name]) => [name, text]));
  return (name) => {
    const text = comments.get(name);
    if (text === undefined) throw new Error(`${name} in ${file} needs a one-line doc comment for the reference`);
    return text;
  };
}
