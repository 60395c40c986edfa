/**
 * What the server does differently when an application has started it with `open`. See embedded/main.ts.
 *
 * State: the embedding, which is set before server.ts is loaded.
 */
import type { Address } from '@kvorum/common';
import type { DataDirectory } from './adapters/storage/data-directory.ts';
import type { Node } from './core/index.ts';
import type { Failure } from './start-failure.ts';

export interface EmbeddedServer {
  readonly node: Node;
  readonly address: Address;
  /** Opens the Redis port, and returns its number. Call it at most once. */
  serveRedis(port: number): Promise<number>;
}

export interface Embedding {
  /** The data directory, which is already claimed. */
  readonly directory: DataDirectory;
  onStarted(server: EmbeddedServer): Promise<void>;
  onFailure(failure: Failure, cause: unknown): void;
}

export let embedding: Embedding | undefined;

export function embed(given: Embedding): void {
  embedding = given;
}
