/**
 * `kvorum server embedded --data-dir DIR [--temporary]`: the server that `open` from `kvorum/local` starts. It is a
 * one-node cluster on loopback that runs for as long as somebody holds it. protocol.ts describes the exchange.
 *
 * The directory is claimed before the rest of the server is loaded, so that a server that loses a race ends early.
 */
import { rmSync, writeSync } from 'node:fs';
import { parseArgs } from 'node:util';
import type { ErrorCode } from '@kvorum/common';
import { InvalidSettings, KvorumError } from '@kvorum/common';
import { redirectLog } from '../adapters/logs/log-output.ts';
import { DirectoryUnusable } from '../adapters/storage/data-directory.ts';
import { CorruptRecord, UnknownFormat } from '../core/index.ts';
import { embed } from '../embedding.ts';
import { ignoreSignals, signalActions } from '../signals.ts';
import { claimForEmbedding } from './claim.ts';
import { Holds } from './holds.ts';
import { LogFile } from './log-file.ts';
import { checkIsOneNode } from './one-node.ts';
import { portOrAny, readPorts } from './ports-file.ts';
import type { Report } from './protocol.ts';
import { Service } from './service.ts';

/** The default would take a container's whole limit, which the application needs too. */
const MEMORY = '256MiB';
const NO_PERMISSION = ['EACCES', 'EPERM', 'EROFS'];
/** PM2 and nodemon send these to all descendants of an application, whose shutdown handler still needs the server. */
const APPLICATION_SIGNALS = ['SIGINT', 'SIGUSR2'] as const;
const STANDARD_OUTPUT = 1;
const OPTIONS = { 'data-dir': { type: 'string' }, temporary: { type: 'boolean' } } as const;

/** Claims the directory, and sets the flags with which the server then starts. Ends the process if that fails. */
export async function prepareEmbedding(args: string[]): Promise<void> {
  ignoreSignals(APPLICATION_SIGNALS);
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
  let hasStarted = false;
  // A start is not interrupted, because its storage thread could create a removed directory again.
  const stopIfReleased = (): void => {
    if (hasStarted && holds.areReleased) signalActions.stop('SIGTERM');
  };
  const holds: Holds = new Holds(process.stdin, {
    greeting: () => ({ directory: directory.path }),
    grant: async (request) => (await serving).grant(request),
    onReleased: stopIfReleased,
  });
  const holdPort = await holds.listen();
  const directory = claimForEmbedding(given, { holdPort });
  process.on('exit', () => {
    directory.release();
    // While it is held, an opener starts the server again.
    if (isTemporary && holds.areReleased) rmSync(directory.path, { recursive: true, force: true, maxRetries: 3 });
  });
  await checkIsOneNode(directory.path);
  report({ type: 'claimed' });

  // The starter stops reading the standard error.
  process.stderr.on('error', () => undefined);
  const log = new LogFile(directory.path);
  redirectLog(log);
  const ports = readPorts(directory.path);
  const port = await portOrAny(ports.port);
  const flags = ['--data-dir', directory.path, '--port', String(port), '--cluster-size', '1', '--memory', MEMORY];
  process.argv = [...process.argv.slice(0, 2), ...flags];
  embed({
    directory,
    onStarted: async (server) => {
      hasStarted = true;
      log.open();
      stopIfReleased();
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
  const isUnusable = [DirectoryUnusable, CorruptRecord, InvalidSettings].some((kind) => cause instanceof kind);
  const isForbidden = NO_PERMISSION.includes((cause as NodeJS.ErrnoException | undefined)?.code ?? '');
  return isUnusable || isForbidden ? 'bad-request' : 'unavailable';
}

function report(message: Report): void {
  try {
    writeSync(STANDARD_OUTPUT, `${JSON.stringify(message)}\n`);
  } catch {
    // The starter has its grant, or has ended.
  }
}
