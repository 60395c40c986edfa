/** The runner's child processes. A mutant may make one endless, so none may outlive the runner. */
import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { text } from 'node:stream/consumers';

/** A process that is silent for this long is taken to be endless. It allows for a machine that is busy. */
export const NO_ANSWER_MS = 10 * 60_000;

const running = new Set();

process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(128 + constants.signals[signal]));
// `npm run search` starts the runner with a channel, which closes when the search ends.
process.on('disconnect', () => process.exit(1));
process.channel?.unref();
if (process.connected === false) process.exit(1);

export function startNode(args) {
  const child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  running.add(child);
  child.on('close', () => running.delete(child));
  // The child may end before it has read its input. Its missing answer then shows the failure.
  child.stdin.on('error', () => undefined);
  return child;
}

/** What the process prints until it ends or is killed for taking too long. */
export async function outputOf(args, input, timeoutMs = NO_ANSWER_MS) {
  const child = startNode(args);
  const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
  child.stdin.end(input);
  const output = await text(child.stdout);
  clearTimeout(timer);
  return output;
}
