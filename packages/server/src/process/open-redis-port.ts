/** What the process can do with its Redis port once the port is open. wiring/redis-port.ts opens it. */
import type { Socket } from 'node:net';
import type { Address } from '@kvorum/common';
import type { Node } from '../core/index.ts';

export type PasswordCheck = (password: string) => boolean;

export interface RedisPort {
  readonly address: Address;
  /** Why Sentinel clients would fail to connect, with the remedy. */
  readonly warning: string | undefined;
  /** Makes the port known to the cluster of the node, which advertises `nodeAddress`. */
  attach(node: Node, nodeAddress: Address): void;
  /** Serves a connection that has arrived elsewhere, and has a password of its own. */
  accept(socket: Socket, isPassword: PasswordCheck): void;
  /** Stops listening, and gives the commands that have arrived `graceMs` to finish. */
  drain(graceMs: number): Promise<void>;
}
