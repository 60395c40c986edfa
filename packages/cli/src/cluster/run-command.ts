/**
 * Runs one administrative command, shows its error, and chooses the exit status.
 */
import { KvorumError } from '@kvorum/client';
import { exitStatus, statusOfError } from '../exit-status.ts';
import { explainError } from '../explain-error.ts';
import { HumanPrinter } from '../human-printer.ts';
import { JsonPrinter } from '../json-printer.ts';
import type { Printer } from '../printer.ts';
import type { ClusterCommandContext } from './change-commands.ts';

/** May resolve with an exit status; the default is success. */
export type ClusterAction = (context: ClusterCommandContext) => Promise<void> | Promise<number>;

const RESUME = 'Repeat the command to wait for the change; "kvorum cluster status" shows it, and "cancel" stops it.';

export async function runClusterCommand(
  context: ClusterCommandContext,
  action: ClusterAction,
  ifUnknown = RESUME,
): Promise<number> {
  try {
    const status = await action(context);
    return await context.output.finish(typeof status === 'number' ? status : exitStatus.done);
  } catch (error) {
    return context.output.finish(showError(context, error, ifUnknown));
  }
}

export function printerOf({ json, output }: Pick<ClusterCommandContext, 'json' | 'output'>): Printer {
  return json ? new JsonPrinter(output) : new HumanPrinter(output);
}

/** Returns the exit status. */
function showError(context: ClusterCommandContext, error: unknown, ifUnknown: string): number {
  const shown = explainError(error, undefined, context.client.servers);
  if (shown === undefined) throw error;
  if (!(error instanceof KvorumError)) {
    printerOf(context).error(shown);
    return exitStatus.usage;
  }
  const isInterrupted = error.code === 'cancelled' && context.signal.aborted;
  if (error.outcome === 'unknown') printerOf(context).error({ ...shown, message: error.detail, hint: ifUnknown });
  else printerOf(context).error(isInterrupted ? shown : { ...shown, message: error.detail });
  if (isInterrupted) return exitStatus.interrupted;
  return error.code === 'cancelled' ? exitStatus.mismatch : statusOfError(error);
}
