/**
 * A complaint without its numbers, hashes and quoted strings. Two runs fail in the same way if their complaints have
 * the same kind.
 */

export function complaintKind(complaint: string): string {
  const [firstLine = ''] = complaint.split('\n', 1);
  // Checkers state the violated property first, and the evidence after a semicolon.
  const [claim = ''] = firstLine.split(';', 1);
  return claim
    .replaceAll(/"(?:[^"\\]|\\.)*"/g, '"…"')
    .replaceAll(/\b(?=[0-9a-f]*\d)[0-9a-f]{8,}\b/g, '#')
    .replaceAll(/\d+(?:\.\d+)?/g, '#')
    .replaceAll(/#(?:, #)+/g, '#')
    .trim();
}
