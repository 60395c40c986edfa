/**
 * What `open` and an embedded server say to each other. Every message is one line of JSON. Applications with different
 * releases may share a directory, so fields can only be added.
 *
 * 1. The opener finds a {@link HoldNote} in the directory's lock file. Otherwise it starts a server, and reads the
 *    {@link Report}s on that server's standard output.
 * 2. The opener connects to the hold port, and the server sends a {@link Greeting}.
 * 3. The opener sends a {@link Request}, and the server sends a {@link Grant} once it serves.
 * 4. The opener ends the connection, or the kernel does. If that was the last hold, the server sends {@link Ending},
 *    and the connection closes with its process. An opener that connects later gets `Ending` in place of a grant.
 */
import type { ErrorCode } from '@kvorum/common';

export interface HoldNote {
  readonly holdPort: number;
}

export type Report =
  /** The server has locked the directory. */
  | { readonly type: 'claimed' }
  /** The server gives up. `unavailable` means that another attempt may succeed. */
  | { readonly type: 'failed'; readonly code: ErrorCode; readonly message: string };

export interface Greeting {
  /** The real path of the server's directory. A copy of that directory has the same lock file. */
  readonly directory: string;
}

export interface Request {
  readonly redis: boolean;
}

export interface Grant {
  readonly clusterId: string;
  readonly port: number;
  /** Present if the opener has asked for it. */
  readonly redisPort?: number;
}

export interface Ending {
  readonly isEnding: true;
}
