/**
 * The refusal of a command that the URL's namespace cannot confine. Stateless.
 */
import { showBytes } from './text/show-bytes.ts';
import { UsageError } from './text/words.ts';

export function namespaceRefusal(command: string, namespace: string): UsageError {
  const shown = showBytes(Buffer.from(namespace));
  return new UsageError(
    `${command} acts on the whole cluster, but the URL has the namespace "${shown}"; give -s the URL without its path`,
  );
}
