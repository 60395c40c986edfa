/** Progress as occasional lines on standard error, for a log, where no spinner can be drawn. */
import { escapeControls } from '../text/terminal-text.ts';
import type { Output } from './output.ts';

const LINE_INTERVAL_MS = 10_000;

/** Prints nothing with --json, because programs parse standard error then, as for `backup - --json`. */
export function progressLog({ output, isJson }: { output: Output; isJson: boolean }): (text: string) => void {
  let shownMs = performance.now();
  return (text) => {
    if (isJson || performance.now() - shownMs < LINE_INTERVAL_MS) return;
    shownMs = performance.now();
    output.notice(escapeControls(text));
  };
}
