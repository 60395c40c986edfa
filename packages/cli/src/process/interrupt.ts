/**
 * Ends this process by SIGINT once it has cleaned up after Ctrl-C. A shell stops a script only if the running command
 * died of that signal; after an exit status, even 130, it assumes that the command has handled Ctrl-C, and continues.
 *
 * State: whether the program of `lock` has handled a SIGINT that did not come from the keyboard.
 */
import { exitStatus } from './exit-status.ts';

let isHandled = false;

/** Call this on SIGINT. The process keeps running until it would have exited. @internal */
export function endByInterrupt(): void {
  process.once('exit', (status) => {
    if (!isHandled || status === exitStatus.interrupted) raiseInterrupt();
  });
}

/** Ends the process by SIGINT if it exits with status 130, for a program that handles the signal itself. @internal */
export function endByInterruptIfReported(): void {
  process.once('exit', (status) => {
    if (status === exitStatus.interrupted) raiseInterrupt();
  });
}

/** Keeps the exit status in spite of `endByInterrupt`. */
export function markInterruptHandled(): void {
  isHandled = true;
}

function raiseInterrupt(): void {
  // The status remains on Windows, and for process 1 of a container, which cannot die of its own signal.
  process.exitCode = exitStatus.interrupted;
  if (process.platform === 'win32') return;
  process.removeAllListeners('SIGINT');
  process.kill(process.pid, 'SIGINT');
}
