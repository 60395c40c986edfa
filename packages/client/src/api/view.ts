/** What a call needs to know about the client or namespace that it was made on. */
import type { Shutdown } from './calls/shutdown.ts';
import type { ClientContext } from './context.ts';
import { KeyScope } from './options/key-scope.ts';

export interface View {
  /** The connection, which all namespaces share. It takes and returns stored keys. */
  readonly context: ClientContext;
  readonly scope: KeyScope;
  /** Ends the watches, leases and locks that were opened through the view. */
  readonly shutdown: Shutdown;
}

/** The view of the client itself, whose keys are the stored ones. */
export function wholeView(context: ClientContext): View {
  return { context, scope: KeyScope.WHOLE, shutdown: context.shutdown };
}
