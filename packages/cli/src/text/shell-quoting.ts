/** Quotes the words of commands that users copy into a shell. Stateless. */

/** A word that needs no quotes, in a shell or at the prompt. */
export const PLAIN = /^[\w@./-][\w@.,:/+=-]*$/;

/** Quotes an argument for a POSIX shell, or for cmd.exe on Windows. */
export function quoteForShell(argument: string): string {
  if (PLAIN.test(argument)) return argument;
  if (process.platform !== 'win32') return `'${argument.replaceAll("'", "'\\''")}'`;
  return `"${argument.replaceAll(/(\\*)("|$)/g, '$1$1$2$2')}"`;
}
