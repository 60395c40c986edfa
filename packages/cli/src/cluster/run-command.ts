/**
 * Runs one command of `kvorum cluster`, shows its error, and chooses the exit status.
 */
import { KvorumError } from '@kvorum/client';
import { exitStatus, statusOfError } from '../exit-status.ts';
import { explainError } from '../explain-error.ts';
import { HumanPrinter } from '../human-printer.ts';
import { JsonPrinter } from '../json-printer.ts';
import type { Printer } from '../printer.ts';
import type { ClusterCommandContext } from './change-commands.ts';

export type ClusterAction = (context: ClusterCommandContext) => Promise<void>;

const RESUME = 'Repeat the command to wait for the change; "kvorum cluster status" shows it, and "cancel" stops it.';

export async function runClusterCommand(context: ClusterCommandContext, action: ClusterAction): Promise<number> {
  try {
    await action(context);
    return await context.output.finish(exitStatus.done);
  } catch (error) {
    return context.output.finish(showError(context, error));
  }
}

export function printerOf({ json, output }: ClusterCommandContext): Printer {
  return json ? new JsonPrinter(output) : new HumanPrinter(output);
}

/** Returns the exit status. */
function showError(context: ClusterCommandContext, error: unknown): number {
  const shown = explainError(error, undefined, context.client.servers);
  if (shown === undefined) throw error;
  if (!(error instanceof KvorumError)) {
    printerOf(context).error(shown);
    return exitStatus.usage;
  }
  const isInterrupted = error.code === 'cancelled' && context.signal.aborted;
  if (error.outcome === 'unknown') printerOf(context).error({ ...shown, message: error.message, hint: RESUME });
  else printerOf(context).error(isInterrupted ? shown : { ...shown, message: error.message });
  if (isInterrupted) return exitStatus.interrupted;
  return error.code === 'cancelled' ? exitStatus.mismatch : statusOfError(error);
}
