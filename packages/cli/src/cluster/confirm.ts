/**
 * Asks the operator to confirm a change. Each function resolves if the change is confirmed, and rejects otherwise.
 */
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { KvorumError } from '@kvorum/client';
import type { Output } from '../output/output.ts';
import { isTerminal } from '../text/style.ts';
import { escapeControls } from '../text/terminal-text.ts';
import { UsageError } from '../text/words.ts';

export interface Dialog {
  readonly input: Readable;
  readonly output: Output;
  readonly signal: AbortSignal;
}

export async function confirmChange(dialog: Dialog): Promise<void> {
  if (!isTerminal(dialog.input))
    throw new UsageError('nothing was changed: there is no terminal to confirm on; add --yes to apply the plan');
  if (!/^y(es)?$/i.test(await readAnswer(dialog, 'Apply this plan? [y/N] ')))
    throw new UsageError('not confirmed; nothing was changed');
}

/** Naming the cluster guards a script against recovering the wrong one. `given` is the value of --confirm. */
export async function confirmRecovery(dialog: Dialog, clusterId: string, given: string | undefined): Promise<void> {
  const answer = given ?? (await readAnswer(dialog, `To accept the loss, type the cluster id "${clusterId}": `));
  if (answer === clusterId) return;
  throw new UsageError(
    `not confirmed; nothing was changed. Type the cluster id, or pass --confirm ${clusterId}; --yes is not enough`,
  );
}

/** The next line of the input; empty at its end. */
async function readAnswer({ input, output, signal }: Dialog, question: string): Promise<string> {
  await output.flushed();
  output.notices.write(escapeControls(question));
  // The terminal keeps its own line editing, so Ctrl-C stays a signal.
  const lines = createInterface({ input, terminal: false, signal });
  const answer = await new Promise<string | undefined>((resolve) => {
    lines.once('line', resolve).once('close', () => resolve(undefined));
    lines.once('error', () => resolve(undefined));
  });
  lines.close();
  if (answer === undefined || !isTerminal(input)) output.notice('');
  if (signal.aborted) throw new KvorumError('cancelled', 'cancelled; nothing was changed');
  return answer?.trim() ?? '';
}
