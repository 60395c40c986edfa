/**
 * Makes text safe for a terminal. Messages, names and addresses come from the network, and must not move the cursor,
 * retitle the window or forge lines.
 */

/** Controls, line and paragraph separators, and the characters that reorder text. */
const CONTROL = /[\p{Cc}\p{Zl}\p{Zp}\u202a-\u202e\u2066-\u2069]/gu;
/** The rest of an escape sequence that `Paint` produces. */
const STYLE = /^\[(?:1|2|22|31|32|33|36|39)m/;

/** Escapes every control character. For text from the network, before it is painted. */
export function escapeControls(text: string): string {
  return text.replaceAll(CONTROL, hexEscapes);
}

/** The last defence, for finished output: keeps line feeds and tabs, and with `isPainted` this program's colours. */
export function escapeOutput(text: string, isPainted: boolean): string {
  return text.replaceAll(CONTROL, (char, at: number) => {
    const isStyle = isPainted && char === '\x1b' && STYLE.test(text.slice(at + 1, at + 5));
    return isStyle || char === '\n' || char === '\t' ? char : hexEscapes(char);
  });
}

/** `JSON.stringify` escapes only the ASCII controls. */
export function toJsonLine(value: object): string {
  return JSON.stringify(value).replaceAll(CONTROL, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

export function hexEscapes(text: string): string {
  return Buffer.from(text).toString('hex').replaceAll(/../g, '\\x$&');
}
