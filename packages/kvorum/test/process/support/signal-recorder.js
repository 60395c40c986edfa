/**
 * signal-recorder.js NAME [CHILD]: prints each signal that it receives, and ends on SIGVTALRM, which only a test sends.
 * With CHILD, it starts a copy of itself under that name.
 */
import { spawn } from 'node:child_process';

const [name, child] = process.argv.slice(2);
for (const signal of ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGWINCH'])
  process.on(signal, () => process.stdout.write(`${name} got ${signal}\n`));
process.on('SIGVTALRM', () => process.exit(7));
if (child !== undefined) spawn(process.execPath, [process.argv[1], child], { stdio: 'inherit' });
process.stdout.write(`${name} is ${process.pid}, below ${process.ppid}.\n`);
setTimeout(() => undefined, 60_000);
