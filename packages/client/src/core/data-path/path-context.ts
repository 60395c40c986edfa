/**
 * The dependencies and rules that the read path and the write path share.
 */
import type { Channels } from '../routing/channels.ts';
import type { Retries, RetriesHost } from './retries.ts';
import type { ClientPorts } from '../routing/client-ports.ts';
import type { Routes } from '../routing/routes.ts';
import type { Tasks } from './tasks.ts';

export interface PathContext {
  readonly ports: ClientPorts;
  readonly routes: Routes;
  readonly channels: Channels;
  readonly tasks: Tasks;
  readonly retries: Retries;
  readonly host: RetriesHost;
}

/**
 * Codes with which a node rejects a whole batch because of a single operation. The batch is then split, so that only
 * that one fails.
 */
export const PER_OPERATION_CODES: ReadonlySet<string> = new Set([
  'bad-request',
  'cross-partition',
  'forbidden',
  'too-large',
  'unsupported',
  'unsupported-version',
  'wrong-group',
]);
