/** What a call needs to know about the client or namespace that it was made on. */
import type { Shutdown } from './boundary/shutdown.ts';
import type { ClientContext } from './context.ts';
import { KeyScope } from './options/key-scope.ts';

export interface ClientScope {
  /** The connection, which all namespaces share. It takes and returns stored keys. */
  readonly context: ClientContext;
  readonly keyScope: KeyScope;
  /** Ends the watches, leases and locks that were opened in this scope. */
  readonly shutdown: Shutdown;
}

/** The scope of the client itself, whose keys are the stored ones. */
export function wholeScope(context: ClientContext): ClientScope {
  return { context, keyScope: KeyScope.WHOLE, shutdown: context.shutdown };
}
