/**
 * Explains why the server cannot start or continue, in a message that includes the remedy. Only an unexpected error has
 * a stack, in a separate field.
 */
import { mayBeHeld } from '@kvorum/client/held-files/internal';
import type { Address, LogFields } from '@kvorum/common';
import { formatAddress, InvalidSettings } from '@kvorum/common';
import { DirectoryInUse, DirectoryUnusable } from '../adapters/storage/data-directory.ts';
import { mountAdvice } from '../adapters/storage/subdirectories.ts';
import { isOutOfDescriptors } from '../adapters/storage/descriptors.ts';
import { NoRoom } from '../adapters/storage/disk-room.ts';
import { UnknownDirectoryFormat } from '../adapters/storage/format-file.ts';
import { SpaceMeter } from '../adapters/storage/free-space.ts';
import { elsewhere } from '../adapters/storage/other-directory.ts';
import { restrictionBehind, systemErrorOf } from '../adapters/storage/system-error.ts';
import { ThreadDied } from '../adapters/storage/tree-thread/thread-died.ts';
import { UnusableSecurityFile } from '../adapters/tls/security-file.ts';
import { CorruptRecord, OtherProtocol, UnknownFormat, UnknownProtocol } from '../core/index.ts';
import type { ServerFlags } from '../config/flags.ts';

export interface Failure {
  readonly message: string;
  readonly fields?: LogFields;
}

type LocationFlags = Pick<ServerFlags, 'host' | 'port' | 'dataDir'>;

export class RedisPortUnusable extends Error {
  constructor(at: Address, { code, message }: NodeJS.ErrnoException) {
    const cause = code === 'EADDRINUSE' ? 'it is in use by another program' : message;
    super(`cannot serve the Redis protocol on ${formatAddress(at)}: ${cause}; choose another port with --redis-port`);
  }
}

export function describeFailure(error: unknown, flags: LocationFlags): Failure {
  if (error instanceof DirectoryInUse || error instanceof DirectoryUnusable) return { message: error.message };
  if (error instanceof UnknownDirectoryFormat || error instanceof UnusableSecurityFile)
    return { message: error.message };
  if (error instanceof UnknownFormat || error instanceof UnknownProtocol) {
    return {
      message: `${error.message}; start the version of Kvorum that wrote ${flags.dataDir}`,
    };
  }
  if (error instanceof InvalidSettings || error instanceof OtherProtocol) return { message: error.message };
  if (error instanceof RedisPortUnusable) return { message: error.message };
  if (error instanceof ThreadDied) return { message: error.message, fields: { stack: error.causeStack } };
  if (error instanceof CorruptRecord) {
    return {
      message:
        `the data in ${flags.dataDir} cannot be used: ${error.message}. ${mountAdvice(flags.dataDir)}The other nodes keep serving while a majority is up. ` +
        'If this node was serving, start it again: it rebuilds from its peers when that is safe. Otherwise ' +
        `"kvorum server repair ${flags.dataDir}" moves the corrupt files aside, and the node recovers from its peers at its next start; repair one node at a time. ` +
        'If a majority is damaged, run "kvorum server salvage" before any repair, and "kvorum cluster recover" after the last. ' +
        'If records/ is corrupt, start the node with an empty --data-dir and --replace NODE instead, and keep the old directory until it has caught up',
    };
  }
  // During startup, a write does not wait for disk space.
  if (error instanceof NoRoom) return describeFailure(error.cause, flags);
  if (!isSystemError(error)) return describeInternalError(error);
  const sentence = describeSystemError(error, flags);
  if (sentence !== undefined) return { message: sentence };
  return { message: `cannot continue: ${systemMessage(error)}`, fields: { stack: error.stack } };
}

/** Why a running server stops after a storage write failed in `directory`, the resolved path of its data directory. */
export function describeStorageFailure(error: Error, directory: string, flags: LocationFlags): Failure {
  const isFileTooLarge = (error as NodeJS.ErrnoException).code === 'EFBIG';
  if (error instanceof CorruptRecord || error instanceof ThreadDied || isFileTooLarge) {
    return describeFailure(error, flags);
  }
  if (isOutOfDescriptors(error)) {
    const { message } = describeFailure(error, flags);
    return { message: `${message}. The data in ${directory} is intact (${error.message})` };
  }
  const remedy = mayBeHeld(error)
    ? 'Give this user access to the directory, and exclude it from programs that hold files, such as a virus scanner'
    : 'Free disk space, or replace the disk and copy the data directory to it';
  return {
    message: `a write to ${directory} failed: ${systemErrorOf(error).message}${describeFreeSpace(directory)}; every acknowledged write is on disk. ${remedy}, then start again`,
  };
}

/** Why a start ends whose storage thread hangs. */
export function describeSilentThread(silentMs: number, { dataDir }: LocationFlags): Failure {
  return {
    message:
      `the storage thread has shown no sign of life for ${silentMs / 60_000} minutes, so the start is given up; every acknowledged ` +
      `write is on disk. Check the disk of ${dataDir} and the load of the machine, and start again`,
  };
}

/** Describes the free space, because some file systems report a full disk with an error other than ENOSPC. */
function describeFreeSpace(directory: string): string {
  try {
    const space = new SpaceMeter(directory).measureBlocking();
    return space === undefined ? '' : `, with ${Math.floor(space.freeBytes / 2 ** 20)} MiB left there`;
  } catch {
    return '';
  }
}

/** Describes a bug in Kvorum, which the operator can only report. */
function describeInternalError(error: unknown): Failure {
  const { message, stack } = error instanceof Error ? error : new Error(describeThrown(error));
  const line = message.replaceAll(/\s*\n\s*/g, ' ') || 'an error without a message';
  return {
    message: `stopping because of an internal error: ${line}; please report it with the output of --log-level debug`,
    fields: { stack },
  };
}

function describeThrown(thrown: unknown): string {
  return typeof thrown === 'string' ? thrown : `a value that is not an Error was thrown (${typeof thrown})`;
}

/**
 * Whether the error comes from the operating system. The usage errors of Node.js, such as ERR_INVALID_ARG_TYPE, have
 * codes too.
 */
function isSystemError(error: unknown): error is NodeJS.ErrnoException {
  if (!(error instanceof Error)) return false;
  if ('syscall' in error) return true;
  const code = systemErrorOf(error).code ?? '';
  return /^E(?!RR_)[A-Z0-9_]+$/.test(code);
}

function describeSystemError(error: NodeJS.ErrnoException, { host, port, dataDir }: LocationFlags): string | undefined {
  const address = formatAddress({ host, port });
  const isListenError = error.syscall === 'listen' || error.syscall === 'bind';
  const { cause, remedy } = restrictionBehind(error) ?? {};
  switch (systemErrorOf(error).code) {
    case 'EADDRINUSE':
      return `${address} is in use by another program; choose another port with -p`;
    case 'EADDRNOTAVAIL':
      return `${host} is not an address of this machine; choose another with --host`;
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return `${host} cannot be resolved; choose another with --host`;
    case 'EAFNOSUPPORT':
      return `this machine does not support the address family of ${host}; choose another with --host`;
    case 'EINVAL':
      return isListenError ? `cannot listen on ${address}; choose another address with --host` : undefined;
    case 'EACCES':
    case 'EPERM':
      if (isListenError && port > 0 && port < 1024) {
        return `port ${port} is reserved for privileged programs; choose one of 1024 or above with -p`;
      }
      if (isListenError) return `no permission to listen on ${address}; choose another with --host or -p`;
      return `no permission: ${systemMessage(error)}; give this user access to ${dataDir}, or ${elsewhere(dataDir)}`;
    case 'ENOTDIR':
    case 'EISDIR':
    case 'EEXIST':
    case 'EROFS':
      return `${dataDir} cannot be used: ${systemMessage(error)}; ${elsewhere(dataDir)}`;
    case 'ENOSPC':
      return `${cause} in ${dataDir}; ${remedy}, or ${elsewhere(dataDir)}`;
    case 'EDQUOT':
      return `there is no disk space left in ${dataDir} within the quota; ${remedy}, or ${elsewhere(dataDir)}`;
    case 'EFBIG':
      return `files in ${dataDir} have reached the file size limit; raise the limit (ulimit -f) and start again`;
    case 'EMFILE':
    case 'ENFILE':
      return `${cause}; ${remedy} and start again`;
    case 'ENOMEM':
      return `the system is out of memory: ${systemMessage(error)}; free some and start again`;
    case 'EIO':
      return `disk I/O failed: ${systemMessage(error)}; replace the disk, or ${elsewhere(dataDir)}`;
    default:
      return undefined;
  }
}

/** Returns the system's message together with its error code, or the code alone if there is no message. */
function systemMessage(error: NodeJS.ErrnoException): string {
  const { message, code = '' } = systemErrorOf(error);
  if (message === '') return code;
  return message.includes(code) ? message : `${message} (${code})`;
}
