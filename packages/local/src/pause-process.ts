/**
 * Pauses a child process with SIGSTOP.
 *
 * A paused server cannot notice that its parent has died, and would hold its port and data directory forever. So a
 * shell waits for the end of a pipe from this process, and then continues the server, which shuts down.
 */
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';

/** Returns the function that resumes `child`. Call it also when `child` has ended, because its pid may be reused. */
export function pauseProcess(child: ChildProcess): () => void {
  const watchdog = spawn('/bin/sh', ['-c', 'read _; kill -CONT "$0"', String(child.pid)], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  const resume = (): void => {
    child.kill('SIGCONT');
    watchdog.kill('SIGKILL');
  };
  watchdog.once('error', resume);
  child.kill('SIGSTOP');
  return resume;
}
