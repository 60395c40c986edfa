/**
 * Characters that word processors and web pages put in place of ASCII syntax. They look right, so a message has to name them.
 */

const lookalikes: readonly (readonly [pattern: RegExp, kind: string, remedy: string])[] = [
  [/[“”„‟‘’‚‛«»]/, 'a curly quote', 'curly quotes do not quote, so use straight ones (")'],
  [/(?! )\p{Zs}/u, 'a no-break or other special space', 'use a plain space'],
  [/[\u00ad\u200b\u200e\u200f\u2060\ufeff]/, 'an invisible character', 'delete it'],
  [/[\u2010-\u2015\u2212]/, 'a typographic dash', 'use "-"'],
];

/** Names a lookalike in `text` and its remedy; undefined if there is none. @internal */
export function explainLookalike(text: string): string | undefined {
  for (const [pattern, kind, remedy] of lookalikes) {
    const code = pattern.exec(text)?.[0].codePointAt(0);
    if (code !== undefined) return `U+${code.toString(16).toUpperCase().padStart(4, '0')} is ${kind}: ${remedy}`;
  }
  return undefined;
}
