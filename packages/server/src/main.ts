/**
 * The server's entry point. It parses the flags before it loads the rest, so that --help and errors in flags are fast.
 */
import { startStorageThreadEarly } from './adapters/process/storage-thread.ts';
import { catchSignals } from './signals.ts';

export async function main(): Promise<void> {
  if (process.argv[2] === 'inspect') {
    await (await import('./inspect.ts')).main();
  } else if (process.argv[2] === 'repair') {
    await (await import('./repair.ts')).main();
  } else if (process.argv[2] === 'salvage') {
    await (await import('./salvage/main.ts')).main();
  } else {
    catchSignals();
    await import('./command-line.ts');
    startStorageThreadEarly();
    await import('./server.ts');
  }
}
