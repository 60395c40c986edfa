/**
 * Node.js decodes the arguments of a process as UTF-8 and silently replaces other bytes with U+FFFD, so different keys,
 * values or file names would become the same one.
 */
import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';

/** The reason to refuse arguments that may have been altered; undefined if they are exact. @internal */
export function explainAlteredArguments(argv: readonly string[]): string | undefined {
  const altered = argv.findIndex((argument) => argument.includes('\ufffd'));
  if (altered === -1 || wasGivenUtf8()) return undefined;
  return (
    `argument ${altered + 1} is not UTF-8, or has U+FFFD in place of such bytes; ` +
    'in a key or value, write them as \\xHH with -e, or pass the value as @FILE'
  );
}

/** Only Linux shows the original bytes, and npm and npx have replaced them before this process starts. */
function wasGivenUtf8(): boolean {
  if (process.env['npm_execpath'] !== undefined) return false;
  try {
    const given = readFileSync('/proc/self/cmdline');
    return isUtf8(given) && given.includes('\ufffd');
  } catch {
    return false;
  }
}
