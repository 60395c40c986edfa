/**
 * Keeps a terminal from stopping the process. Node.js writes to one synchronously, so Ctrl-S or a stalled SSH session
 * would block the event loop.
 */
import { closeSync } from 'node:fs';
import type { WriteStream } from 'node:tty';
import { isatty } from 'node:tty';

interface TerminalHandle {
  readonly fd?: number;
  setBlocking?(isBlocking: boolean): number;
}

/**
 * Makes writes to a terminal queue in memory, as those to a pipe do. Returns false if standard error is a terminal that
 * still blocks.
 * @internal
 */
export function unblockTerminal(): boolean {
  const terminals = [0, 1, 2].filter(isatty);
  // Node.js 20 aborts at exit if it cannot restore the mode of a terminal that has gone away. It skips a closed
  // descriptor.
  process.once('exit', () => {
    for (const descriptor of terminals) if (!isatty(descriptor)) closeSync(descriptor);
  });
  unblock(process.stdout);
  return unblock(process.stderr);
}

/**
 * Makes a terminal non-blocking, and returns false if it cannot. libuv opens the terminal anew, under another
 * descriptor, so the mode does not affect the shell. If that failed, as after `su`, the open file is shared with the
 * shell and stays as it is.
 */
function unblock(stream: WriteStream & { readonly fd: number }): boolean {
  if (!stream.isTTY) return true;
  const { _handle: handle } = stream as { _handle?: TerminalHandle };
  const isPrivate = handle?.fd !== undefined && handle.fd >= 0 && handle.fd !== stream.fd;
  return isPrivate && handle.setBlocking?.(false) === 0;
}
