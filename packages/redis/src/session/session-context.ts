/** What a session command may use of its connection. */
import type { Client } from '@kvorum/client';
import type { Step } from '../commands/request.ts';
import type { Replies } from '../execution/failures.ts';
import type { Store } from '../execution/transaction/store.ts';
import type { Protocol } from '../resp/encode-reply.ts';
import type { RedisCaller, Shared } from '../shared.ts';
import type { Multi } from './multi.ts';
import type { OutageWait } from './outage-wait.ts';
import type { Outlet, Subscriptions } from './subscriptions.ts';

/** What the node knows about the other end of a connection. @internal */
export interface Peer {
  /** The two ends of the socket, as `HOST:PORT`. */
  readonly address: string;
  readonly localAddress: string;
  /** False on a node without security, which ignores passwords. */
  readonly takesTokens: boolean;
  /**
   * Returns undefined for a wrong password, and for none where one is needed. Throws a `KvorumError` for other
   * refusals.
   */
  authenticate(password: string | undefined): RedisCaller | undefined;
  /** Whether the caller with this password has no prefixes. */
  seesAllKeys(password: string | undefined): boolean;
  /** Whether the caller with this password may read all channels that begin with `scope`. It needs no quorum. */
  mayRead?(password: string | undefined, scope: string): boolean;
  /** Called when the client has set its name, or cleared it. */
  onNamed?(name: string): void;
}

/** What all connections of one caller have in common. */
export interface CallerContext {
  readonly shared: Shared;
  readonly peer: Pick<Peer, 'localAddress' | 'takesTokens'>;
  readonly seesAllKeys: boolean;
  readonly client: Client;
}

/** The part of a `Session` that its commands see. session.ts describes the members. */
export interface SessionContext extends CallerContext {
  readonly id: number;
  readonly openedMs: number;
  readonly peer: Peer;
  readonly multi: Multi;
  readonly outageWait: OutageWait;
  readonly subscriptions: Subscriptions;
  readonly outlet: Outlet;
  readonly database: number;
  readonly heldBytes: number;
  readonly isClosed: boolean;
  readonly isAuthenticated: boolean;
  readonly callerId: string;
  readonly store: Store;
  name: string;
  protocol: Protocol;
  hasEnded: boolean;
  awaitsReadyCheck: boolean;
  mayRead(scope: string): boolean;
  logIn(password: string | undefined): void;
  reset(): void;
  execute(steps: readonly Step[]): Promise<Replies>;
  list<Result>(command: keyof Store['listings'], work: () => Result | Promise<Result>): Promise<Result>;
}
