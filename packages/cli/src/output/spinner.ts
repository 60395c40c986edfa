/**
 * Shows that something is going on, once it takes long enough for somebody to wonder; `work` may tell how far it is.
 * Without a terminal, `log` gets that progress.
 */
import yoctoSpinner from 'yocto-spinner';
import type { Output } from './output.ts';
import { isCapable } from '../text/style.ts';
import { escapeControls } from '../text/terminal-text.ts';

const SPINNER_AFTER_MS = 500;

export async function withSpinner<T>(
  output: Output,
  text: string,
  work: (tell: (text: string) => void) => Promise<T>,
  log: (text: string) => void = () => undefined,
): Promise<T> {
  if (!isCapable(output.notices, output.env) || output.env['CI'] !== undefined) return work(log);
  const spinner = yoctoSpinner({ stream: output.notices, handleSignals: false });
  let latest = text;
  const timer = setTimeout(() => spinner.start(latest), SPINNER_AFTER_MS);
  try {
    return await work((told) => {
      latest = escapeControls(told);
      // Setting the text draws it, and only a spinner that was started clears its line.
      if (spinner.isSpinning) spinner.text = latest;
    });
  } finally {
    clearTimeout(timer);
    if (spinner.isSpinning) spinner.stop();
  }
}
