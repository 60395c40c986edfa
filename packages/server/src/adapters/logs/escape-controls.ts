/** Control characters, line separators, and the marks that reorder bidirectional text. */
const CONTROLS = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

/**
 * Escapes control characters, so that text from the network can neither forge a log line nor drive a terminal. The
 * result is valid in a JSON string.
 */
export function escapeControls(text: string): string {
  return text.replaceAll(CONTROLS, (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
