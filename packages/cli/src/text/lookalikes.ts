/**
 * What text picks up from word processors, web pages and terminals. It looks right or is invisible, so a message has to
 * name it.
 */

const lookalikes: readonly (readonly [pattern: RegExp, kind: string, remedy: string])[] = [
  [/[“”„‟‘’‚‛«»]/, 'a curly quote', 'curly quotes do not quote; use straight ones (")'],
  [/(?! )\p{Zs}/u, 'a no-break or other special space', 'use a plain space'],
  [/[\u00ad\u200b\u200e\u200f\u2060\ufeff]/, 'an invisible character', 'delete it'],
  [/[\u2010-\u2015\u2212]/, 'a typographic dash', 'use "-"'],
  [/[\uff01-\uff5e]/, 'a full-width character', 'use its ASCII form'],
];

/** Names a lookalike in `text` and its remedy; undefined if there is none. @internal */
export function explainLookalike(text: string): string | undefined {
  if (text.includes('```')) return 'remove the Markdown code fence (```)';
  if (text.includes('\x1b[')) return 'remove the colour codes of the terminal';
  for (const [pattern, kind, remedy] of lookalikes) {
    const code = pattern.exec(text)?.[0].codePointAt(0);
    if (code !== undefined) return `U+${code.toString(16).toUpperCase().padStart(4, '0')} is ${kind}: ${remedy}`;
  }
  return undefined;
}
