/**
 * What the server does differently when an application has started it with `open`. See embedded/main.ts.
 *
 * State: the embedding, which is set before server.ts is loaded.
 */
import type { Client } from '@kvorum/client';
import type { Logger } from '@kvorum/common';
import type { PortClaim } from '../adapters/http/port-claim.ts';
import type { DataDirectory } from '../adapters/storage/data-directory.ts';
import type { Node } from '../core/index.ts';
import type { PasswordCheck, RedisPort } from './open-redis-port.ts';
import type { Failure } from './start-failure.ts';

export interface EmbeddedServer {
  readonly node: Node;
  /** Creates a client with the node's rights. */
  connect(): Promise<Client>;
  /** Opens the Redis port. Call it at most once. */
  serveRedis(port: number, isPassword: PasswordCheck): Promise<RedisPort>;
}

export interface Embedding {
  /** The data directory, which is already claimed. */
  readonly directory: DataDirectory;
  /** Replaces the node's TCP port. */
  readonly port: PortClaim;
  /** Whether the Redis port serves FLUSHALL, and FLUSHDB in database 0, at the moment. */
  allowsFlush(): boolean;
  /** Called whenever the server has checked that its data is still in the directory. */
  onDataIntact(logger: Logger): void;
  onStarted(server: EmbeddedServer): Promise<void>;
  onFailure(failure: Failure, cause: unknown): void;
}

export let embedding: Embedding | undefined;

export function embed(given: Embedding): void {
  embedding = given;
}
