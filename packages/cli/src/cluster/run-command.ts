/**
 * Runs one administrative command, shows its error, and chooses the exit status.
 */
import { KvorumError } from '@kvorum/client';
import type { Caller } from '../command.ts';
import { exitStatus, statusOfError } from '../process/exit-status.ts';
import { explainError } from '../explain-error.ts';
import type { Destination, Report } from '../output/report.ts';
import { printError, printMessage } from '../output/report.ts';
import type { Dialog } from './confirm.ts';

export interface ClusterCommandContext extends Caller, Destination, Dialog {
  /** The absolute path of the CA file that the client trusts. */
  readonly caFile?: string | undefined;
}

export type ClusterAction = (context: ClusterCommandContext) => Promise<Report>;

const RESUME = 'Repeat the command to wait for the change; "kvorum cluster status" shows it, and "cancel" stops it.';

export async function runClusterCommand(
  context: ClusterCommandContext,
  action: ClusterAction,
  ifUnknown = RESUME,
): Promise<number> {
  try {
    const report = await action(context);
    printMessage(context, report);
    if (report.hasWritten === true) await context.output.flushWriteResult();
    return await context.output.finish(report.status ?? exitStatus.done);
  } catch (error) {
    return context.output.finish(showError(context, error, ifUnknown));
  }
}

/** Returns the exit status. */
function showError(context: ClusterCommandContext, error: unknown, ifUnknown: string): number {
  const shown = explainError(error, undefined, context.client.servers);
  if (shown === undefined) throw error;
  if (!(error instanceof KvorumError)) {
    printError(context, shown);
    return exitStatus.usage;
  }
  const isInterrupted = error.code === 'cancelled' && context.signal.aborted;
  if (error.outcome === 'unknown') printError(context, { ...shown, message: error.detail, hint: ifUnknown });
  else printError(context, isInterrupted ? shown : { ...shown, message: error.detail });
  if (isInterrupted) return exitStatus.interrupted;
  return error.code === 'cancelled' ? exitStatus.mismatch : statusOfError(error);
}
