/**
 * The server's entry point. It parses the flags before it loads the rest, so that --help and errors in flags are fast.
 */
import { startStorageThreadEarly } from './adapters/process/storage-thread.ts';
import { permissionModelRefusal } from './process/permission-model.ts';
import { catchSignals } from './process/signals.ts';

const isQuestion = (word: string): boolean => ['--help', '-h', '--version', '-V'].includes(word);

export async function main(): Promise<void> {
  const subcommand = process.argv[2];
  const refusal = permissionModelRefusal();
  const needsFsync = subcommand !== 'inspect' && subcommand !== 'salvage' && !process.argv.some(isQuestion);
  if (refusal !== undefined && needsFsync) {
    process.stderr.write(`error: ${refusal}\n`);
    process.exitCode = 1;
  } else if (subcommand === 'inspect') {
    const inspect = await import('./tools/inspect.ts');
    await inspect.main();
  } else if (subcommand === 'repair') {
    const repair = await import('./tools/repair.ts');
    await repair.main();
  } else if (subcommand === 'salvage') {
    const salvage = await import('./tools/salvage/main.ts');
    await salvage.main();
  } else {
    catchSignals();
    if (subcommand === 'embedded') {
      const { startEmbedded } = await import('./embedded/main.ts');
      await startEmbedded(process.argv.slice(3), loadServer);
    } else await loadServer();
  }
}

async function loadServer(): Promise<void> {
  // Importing server-start.ts parses the flags, and importing server.ts starts the server.
  await import('./process/server-start.ts');
  startStorageThreadEarly();
  await import('./wiring/server.ts');
}
