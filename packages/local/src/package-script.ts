/**
 * Notices that `npx` or `npm run` was told to stop. They signal only the shell that runs their script, and some shells
 * end without signalling their command. Stateless.
 */

/** A parent's exit raises no event. */
const CHECK_INTERVAL_MS = 100;
/** A command of a script that starts with the program, after any variables. `npx` quotes the name. */
const KVORUM_COMMAND = /(?:^|&&|;)\s*(?:\w+=\S*\s+)*['"]?(?:\S*\/)?kvorum['"]?(?:\s|$)/;
/** An `&` that is no part of `&&` or of a redirection. */
const BACKGROUND = /(?<![&>])&(?![&>])/;

/** Whether the shell of `script` waits for Kvorum, and so ends before it only by a signal. */
export function waitsForKvorum(script: string): boolean {
  return KVORUM_COMMAND.test(script) && !BACKGROUND.test(script);
}

/** Sends this process the SIGTERM that has ended its package script. A detached process gets none. */
export function stopWithPackageScript(): void {
  if (!waitsForKvorum(process.env['npm_lifecycle_script'] ?? '')) return;
  const shell = process.ppid;
  const timer = setInterval(() => {
    if (process.ppid === shell) return;
    clearInterval(timer);
    process.kill(process.pid, 'SIGTERM');
  }, CHECK_INTERVAL_MS).unref();
}
