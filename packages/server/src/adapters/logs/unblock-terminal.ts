/**
 * Node.js writes to a terminal synchronously, so Ctrl-S or a stalled SSH session would block the event loop.
 */
import type { WriteStream } from 'node:tty';

interface TerminalHandle {
  readonly fd?: number;
  setBlocking?(isBlocking: boolean): number;
}

/**
 * Makes writes to a terminal queue in memory, as those to a pipe do. Returns false if the stream is a terminal that still blocks.
 *
 * libuv opens the terminal anew, under another descriptor, so the mode does not affect the shell. If that failed, as after `su`, the
 * open file is shared with the shell and stays as it is.
 * @internal
 */
export function unblockTerminal(stream: WriteStream & { readonly fd: number }): boolean {
  if (!stream.isTTY) return true;
  const { _handle: handle } = stream as { _handle?: TerminalHandle };
  const isPrivate = handle?.fd !== undefined && handle.fd >= 0 && handle.fd !== stream.fd;
  return isPrivate && handle.setBlocking?.(false) === 0;
}
