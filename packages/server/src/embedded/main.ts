/**
 * `kvorum server embedded --data-dir DIR [--temporary]`: the server that `open` from `kvorum/local` starts. It is a
 * one-node cluster without a port, which runs for as long as somebody holds it. embedded-protocol.ts in `common`
 * describes the exchange.
 *
 * The directory is claimed before the rest of the server is loaded, so that a server that loses a race ends early.
 */
import { rmSync, writeSync } from 'node:fs';
import { Socket } from 'node:net';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { retryIfHeldSync } from '@kvorum/client/held-files/internal';
import type { ErrorCode } from '@kvorum/common';
import { InvalidSettings, KvorumError } from '@kvorum/common';
import type { Ending, Report } from '@kvorum/common/internal';
import { EMBEDDED_ADDRESS, FIRST_REFERENCE_DESCRIPTOR, sendLine } from '@kvorum/common/internal';
import { redirectLog } from '../adapters/logs/log-output.ts';
import { DirectoryUnusable } from '../adapters/storage/data-directory.ts';
import { NoRoom } from '../adapters/storage/disk-room.ts';
import { explainError, systemErrorOf } from '../adapters/storage/system-error.ts';
import { CorruptRecord, UnknownFormat } from '../core/index.ts';
import { embed } from '../process/embedding.ts';
import { ignoreSignals, signalActions } from '../process/signals.ts';
import { claimForEmbedding } from './claim.ts';
import { Gate } from './gate.ts';
import { References } from './references.ts';
import { closeInheritedDescriptors } from './inherited-descriptors.ts';
import { LogFile } from './log-file.ts';
import { findLost } from './lost-files.ts';
import { chooseDatabase1, markIfNew } from './new-store.ts';
import { checkIsOneNode } from './one-node.ts';
import { makeDataPrivate } from './private-files.ts';
import { Service } from './service.ts';
import { SocketPort } from './socket-port.ts';

/** The default would take a container's whole limit, which the application needs too. */
const MEMORY = '256MiB';
/** The codes of the system's errors that another attempt would meet again. */
const LASTING_FAULTS: Readonly<Record<string, ErrorCode>> = {
  EACCES: 'bad-request',
  EPERM: 'bad-request',
  EROFS: 'bad-request',
  ENOSPC: 'bad-request',
  EDQUOT: 'bad-request',
  EFBIG: 'unsupported',
  EMFILE: 'unsupported',
};
/** A process manager may send these to all processes of an application, whose shutdown handler needs the server. */
const APPLICATION_SIGNALS = ['SIGINT', 'SIGUSR2'] as const;
const CHANGE_OWNER = '; give this user every file in the directory, as with "chown -R"';
const OTHER_TEMPORARY_FOLDER =
  'set TMPDIR (on Windows, TEMP) to another temporary folder, or pass a directory to open()';
const STANDARD_OUTPUT = 1;
const OPTIONS = { 'data-dir': { type: 'string' }, temporary: { type: 'boolean' } } as const;

/** Claims the directory, sets the server's flags, and loads the server. Ends the process if that fails. */
export async function startEmbedded(args: string[], loadServer: () => Promise<void>): Promise<void> {
  ignoreSignals(APPLICATION_SIGNALS);
  try {
    closeInheritedDescriptors();
    const { 'data-dir': directory, temporary = false } = parseArgs({ args, options: OPTIONS }).values;
    if (directory === undefined) throw new Error('only open() from kvorum/local starts an embedded server');
    await start(directory, temporary, loadServer);
  } catch (error) {
    reportFailure(explainError(error as Error), error, args.includes('--temporary'));
    process.exit(1);
  }
}

async function start(given: string, isTemporary: boolean, loadServer: () => Promise<void>): Promise<void> {
  let onServing: (service: Service) => void;
  const serving = new Promise<Service>((resolve) => (onServing = resolve));
  let isLoaded = false;
  let hasStarted = false;
  let isRestarting = false;
  // A start is not interrupted, because its storage thread could create a removed directory again.
  const stopIfReleased = (): void => {
    if (hasStarted && references.areReleased) signalActions.stop('SIGTERM');
  };
  const references = new References(firstReference(), stopIfReleased);
  const directory = claimForEmbedding(given);
  process.on('exit', () => {
    if (!isLoaded) directory.markStartFailed();
    directory.release();
    // While it is held, an opener starts the server again.
    if (isTemporary && references.areReleased)
      retryIfHeldSync(() => rmSync(directory.path, { recursive: true, force: true }));
  });
  const gate = new Gate(directory.id, (socket, request) => {
    // This opener waits until the process has ended, and then starts another.
    if (request.type === 'hold' && !references.add(socket, request))
      sendLine(socket, { isEnding: true } satisfies Ending);
    else void serving.then((service) => service.serve(socket, request));
  });
  const filesForOpeners = [path.join(directory.path, 'LOCK'), ...(await gate.open(directory.runFolder))];
  const isNew = markIfNew(directory.path);
  await checkIsOneNode(directory.path);
  makeDataPrivate(directory.path);
  report({ type: 'claimed' });

  // The starter stops reading the standard error.
  process.stderr.on('error', () => undefined);
  const log = new LogFile(directory.path);
  redirectLog(log);
  const port = new SocketPort();
  const flags = ['--data-dir', directory.path, '--cluster-size', '1', '--memory', MEMORY, '--no-http-api'];
  process.argv = [...process.argv.slice(0, 2), ...flags, '--advertise', EMBEDDED_ADDRESS.host];
  embed({
    directory,
    port,
    allowsFlush: () => isTemporary || references.allowFlush,
    onDataIntact: (logger) => {
      const lost = hasStarted && !isRestarting ? findLost(filesForOpeners) : undefined;
      if (lost === undefined) return;
      isRestarting = true;
      logger.warn(`${lost} was removed, so no new client can connect; the server stops, and a client restarts it`);
      signalActions.stop('SIGTERM');
    },
    onStarted: async (server) => {
      if (isNew) await chooseDatabase1(server, directory.path);
      hasStarted = true;
      log.open();
      stopIfReleased();
      onServing(await Service.start(server, directory, (socket) => port.accept(socket)));
    },
    onFailure: ({ message }, cause) => reportFailure(message, cause, isTemporary),
  });
  await loadServer();
  isLoaded = true;
}

function firstReference(): Socket {
  try {
    return new Socket({ fd: FIRST_REFERENCE_DESCRIPTOR, readable: true, writable: false });
  } catch (cause) {
    const message = 'only open() of the same release starts an embedded server; after an upgrade, restart the program';
    throw new KvorumError('unsupported-version', message, { cause });
  }
}

function reportFailure(message: string, cause: unknown, isTemporary: boolean): void {
  if (cause instanceof KvorumError) return report({ type: 'failed', code: cause.code, message: cause.message });
  const remedy = (cause as NodeJS.ErrnoException | undefined)?.code === 'EACCES' ? CHANGE_OWNER : '';
  // The caller of `open` has no flags.
  const told = isTemporary
    ? message.replace(/(?:choose another|move the whole .*) --data-dir/, OTHER_TEMPORARY_FOLDER)
    : message
        .replace('another --data-dir', 'another directory')
        .replace('name its new place in --data-dir', 'open it there');
  report({ type: 'failed', code: codeOf(cause), message: told + remedy });
}

function codeOf(cause: unknown): ErrorCode {
  if (cause instanceof UnknownFormat) return 'unsupported-version';
  const isUnusable = [DirectoryUnusable, CorruptRecord, InvalidSettings].some((kind) => cause instanceof kind);
  if (isUnusable) return 'bad-request';
  if (cause instanceof NoRoom) return codeOf(cause.cause);
  return (cause instanceof Error ? LASTING_FAULTS[systemErrorOf(cause).code ?? ''] : undefined) ?? 'unavailable';
}

function report(message: Report): void {
  try {
    writeSync(STANDARD_OUTPUT, `${JSON.stringify(message)}\n`);
  } catch {
    // The starter has its grant, or has ended.
  }
}
