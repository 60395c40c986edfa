/** Wraps text for a terminal. */

const WIDTH = 100;

export type Definition = readonly [term: string, meaning: string];

/** Breaks at spaces; every line but the first begins with `indent`. */
export function wrap(text: string, indent = ''): string[] {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    if (last === undefined) lines.push(word);
    else if (last.length + 1 + word.length > WIDTH) lines.push(`${indent}${word}`);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines;
}

export function definitionLines(definitions: readonly Definition[]): string[] {
  return definitions.flatMap(([term, meaning]) => wrap(`  ${term}: ${meaning}`, '    '));
}
