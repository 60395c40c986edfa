/**
 * `kvorum server embedded --data-dir DIR [--temporary]`: the server that `open` from `kvorum/local` starts. It is a
 * one-node cluster on loopback that runs for as long as somebody holds it. protocol.ts describes the exchange.
 *
 * The directory is claimed before the rest of the server is loaded, so that a server that loses a race ends early.
 */
import { rmSync, writeSync } from 'node:fs';
import { parseArgs } from 'node:util';
import type { ErrorCode } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { redirectLog } from '../adapters/logs/log-output.ts';
import { DirectoryUnusable } from '../adapters/storage/data-directory.ts';
import { UnknownFormat } from '../core/index.ts';
import { embed } from '../embedding.ts';
import { signalActions } from '../signals.ts';
import { claimForEmbedding } from './claim.ts';
import { Holds } from './holds.ts';
import { LogFile } from './log-file.ts';
import { portOrAny, readPorts } from './ports-file.ts';
import type { Report } from './protocol.ts';
import { checkIsAlone, Service } from './service.ts';

/** The default would take a container's whole limit, which the application needs too. */
const MEMORY = '256MiB';
const STANDARD_OUTPUT = 1;
const OPTIONS = { 'data-dir': { type: 'string' }, temporary: { type: 'boolean' } } as const;

/** Claims the directory, and sets the flags with which the server then starts. Ends the process if that fails. */
export async function prepareEmbedding(args: string[]): Promise<void> {
  try {
    const { 'data-dir': directory, temporary = false } = parseArgs({ args, options: OPTIONS }).values;
    if (directory === undefined) throw new Error('only open() from kvorum/local starts an embedded server');
    await prepare(directory, temporary);
  } catch (error) {
    reportFailure((error as Error).message, error);
    process.exit(1);
  }
}

async function prepare(given: string, isTemporary: boolean): Promise<void> {
  let onServing: (service: Service) => void;
  const serving = new Promise<Service>((resolve) => (onServing = resolve));
  const holds = new Holds(process.stdin, {
    greeting: () => ({ directory: directory.path }),
    grant: async (request) => (await serving).grant(request),
    onReleased: () => signalActions.stop('SIGTERM'),
  });
  const holdPort = await holds.listen();
  const directory = claimForEmbedding(given, { holdPort });
  process.on('exit', () => {
    directory.release();
    // While it is held, an opener starts the server again.
    if (isTemporary && holds.areReleased) rmSync(directory.path, { recursive: true, force: true, maxRetries: 3 });
  });
  report({ type: 'claimed' });

  const log = new LogFile(directory.path);
  redirectLog(log);
  const ports = readPorts(directory.path);
  const port = await portOrAny(ports.port);
  const flags = ['--data-dir', directory.path, '--port', String(port), '--cluster-size', '1', '--memory', MEMORY];
  process.argv = [...process.argv.slice(0, 2), ...flags];
  embed({
    directory,
    checkNode: (node) => checkIsAlone(node, directory.path),
    onStarted: async (server) => {
      log.open();
      onServing(await Service.start(server, directory.path, ports));
    },
    onFailure: ({ message }, cause) => reportFailure(message, cause),
  });
}

function reportFailure(message: string, cause: unknown): void {
  if (cause instanceof KvorumError) return report({ type: 'failed', code: cause.code, message: cause.message });
  // The caller of `open` has no flags.
  report({ type: 'failed', code: codeOf(cause), message: message.replace('another --data-dir', 'another directory') });
}

function codeOf(cause: unknown): ErrorCode {
  if (cause instanceof UnknownFormat) return 'unsupported-version';
  return cause instanceof DirectoryUnusable ? 'bad-request' : 'unavailable';
}

function report(message: Report): void {
  try {
    writeSync(STANDARD_OUTPUT, `${JSON.stringify(message)}\n`);
  } catch {
    // The starter has its grant, or has ended.
  }
}
