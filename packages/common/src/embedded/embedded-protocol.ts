/**
 * What an opener of a directory and its embedded server say to each other. Every message is one line of JSON, and the
 * two sides take turns. Applications with different releases may share a directory, so fields can only be added.
 *
 * 1. The opener reads {@link Access} in the run folder that the file `LOCK` names. If there is none, it starts a
 *    server, and reads the {@link Report}s on that server's standard output.
 * 2. The opener connects, and sends a {@link Challenge}. The server answers with its own, and with its {@link Proof}.
 * 3. The opener checks that proof, and sends its own with a {@link Request}. The server checks it in turn.
 * 4. For a reference (`hold`), the server sends a {@link Grant} once it serves, or {@link Ending} if its last reference
 *    has ended. The reference lasts until the opener sends another line, or the connection closes. The server then
 *    closes the connection; after the last reference, it does so by exiting.
 * 5. For another request, the server sends an empty object, and the connection then carries that protocol.
 *
 * The secret never travels, and each run of the server has a new one. So a program that takes a dead server's port can
 * neither answer an opener nor pass its proof on.
 */
import type { ErrorCode } from '../errors/errors.ts';

export const LOOPBACK = '127.0.0.1';

/** The names in the run folder. */
export const ACCESS_FILE = 'access';
export const SERVER_SOCKET = 'server';
/** The server's descriptor of its starter's reference. Node.js would close the standard input when a launcher exits. */
export const FIRST_REFERENCE_DESCRIPTOR = 3;

export interface Access {
  readonly secret: string;
  /** Where the server listens if the run folder cannot have its socket: at a Windows pipe, or on loopback. */
  readonly fallback?: { readonly path: string } | { readonly port: number };
}

export type Report =
  /** The server has locked the directory, and listens. */
  | { readonly type: 'claimed' }
  /** The server gives up. `unavailable` means that another attempt may succeed. */
  | { readonly type: 'failed'; readonly code: ErrorCode; readonly message: string };

export interface Challenge {
  readonly challenge: string;
}

export interface Proof {
  /** The HMAC-SHA256 of {@link provenText} under the secret, in hexadecimal. */
  readonly proof: string;
}

export interface ReferenceOptions {
  /** Whether the server must open its Redis port. */
  readonly redis: boolean;
  /** Whether that port serves FLUSHALL, and FLUSHDB in database 0, while the reference lasts. */
  readonly redisAllowFlush?: boolean;
}

export type Request =
  | ({ readonly type: 'hold' } & ReferenceOptions)
  | { readonly type: 'client' }
  /** A Redis client's connection that the opener relays. That client must log in with `password`. */
  | { readonly type: 'redis'; readonly password: string };

export interface RedisLogin {
  readonly port: number;
  readonly password: string;
}

export interface Grant {
  readonly clusterId: string;
  readonly isFinalized: boolean;
  /** Present if the opener has asked for it. `network` is the server's {@link networkId}. */
  readonly redis?: RedisLogin & { readonly network: number | undefined };
}

export interface Ending {
  readonly isEnding: true;
}

/** Is the same in every container and through every link, but differs for a copy. */
export function directoryIdOf({ dev, ino }: { readonly dev: bigint; readonly ino: bigint }): string {
  return `${dev}:${ino}`;
}

/** Processes with the same id share a loopback interface. Only Linux has several, and reports an id. */
export function networkId(stat: (file: string) => { readonly ino: number }): number | undefined {
  try {
    return stat('/proc/self/ns/net').ino;
  } catch {
    return undefined;
  }
}

/** A copy of an open directory has the original's secret, so a proof also covers the directory's id. */
export function provenText(
  prover: 'opener' | 'server',
  directoryId: string,
  challenges: { readonly opener: string; readonly server: string },
): string {
  return JSON.stringify([prover, directoryId, challenges.opener, challenges.server]);
}
