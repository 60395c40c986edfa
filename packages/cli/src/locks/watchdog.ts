/**
 * Terminates a program if this process dies, as by SIGKILL, and so stops renewing the program's lock. A shell in a session of its own
 * waits for the end of a pipe that only this process holds open. Stateless.
 */
import { spawn } from 'node:child_process';

const SCRIPT = 'read line; kill -s TERM -- "$1" && sleep "$2" && kill -s KILL -- "$1"';

/** A negative `pid` names a process group. Returns a function that dismisses the watchdog. */
export function startWatchdog(pid: number, killAfterMs: number): () => void {
  const shell = spawn('/bin/sh', ['-c', SCRIPT, 'kvorum-watchdog', String(pid), String(killAfterMs / 1000)], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  // Windows and minimal containers have no such shell; the program then runs without a watchdog.
  shell.on('error', () => undefined);
  return () => {
    if (shell.pid !== undefined) shell.kill('SIGKILL');
  };
}
