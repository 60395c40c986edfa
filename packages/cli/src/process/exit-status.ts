/**
 * What a process says by its exit status. Part of the command line's contract, see `kvorum client --help`.
 *
 * Invariant: a command that ends with `usage`, `unreachable` or `denied` has written nothing.
 */
import type { KvorumError } from '@kvorum/common';

export const exitStatus = {
  done: 0,
  /** Also input that cannot be read, and output that cannot be written. */
  usage: 1,
  /** No server answers, or no majority of a group does. */
  unreachable: 2,
  /** Not found, or the key has something that the command cannot go on from. */
  mismatch: 3,
  /** A write may have taken effect, has stopped part of the way, or could not print its result. */
  unknown: 4,
  /** The credentials are missing or refused, or do not allow the command. */
  denied: 5,
  /** A lock was not acquired in time; EX_TEMPFAIL of sysexits.h. */
  notAcquired: 75,
  /** A lock or lease was lost while the command held it. */
  lost: 76,
  /** The program of `lock` or `elect` cannot be run, or does not exist; as in shells. */
  notExecutable: 126,
  notFound: 127,
  /** Stopped with Ctrl-C; what shells use for that. */
  interrupted: 130,
  /** The reader of the output went away; what shells report for SIGPIPE. */
  closedPipe: 141,
} as const;

/** What shells add to a signal's number. */
export const SIGNALLED = 128;

/**
 * Whether a command failed in a way that the next one would repeat, given that no server has accepted the client so
 * far.
 */
export function isCutOff(status: number): boolean {
  return status === exitStatus.unreachable || status === exitStatus.denied;
}

export function statusOfError(error: KvorumError): number {
  if (error.outcome === 'unknown') return exitStatus.unknown;
  switch (error.code) {
    case 'too-large':
    case 'bad-request':
    case 'unsupported':
    case 'foreign-session':
    case 'cross-partition':
    case 'permits-mismatch':
    case 'limit-exceeded':
    case 'invalid-value':
    case 'bad-cursor':
    case 'idempotency-conflict':
      return exitStatus.usage;
    case 'not-a-number':
    case 'out-of-range':
    case 'conflict':
    case 'not-in-history':
    case 'lease-expired':
    case 'lock-lost':
      return exitStatus.mismatch;
    case 'unauthenticated':
    case 'forbidden':
      return exitStatus.denied;
    case 'cancelled':
      return exitStatus.interrupted;
    default:
      return exitStatus.unreachable;
  }
}
