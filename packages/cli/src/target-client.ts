import type { Client, ConnectOptions } from '@kvorum/client';
import type { Target } from '@kvorum/client/internal';
import { createRootClient, visitDirectory } from '@kvorum/client/internal';

/** The client of a cluster or a directory. It leaves the namespace of the target's URL to the caller. */
export async function targetClient(target: Target, options: Omit<ConnectOptions, 'servers'>): Promise<Client> {
  return target.directory === undefined ? createRootClient(target, options) : visitDirectory(target.directory, options);
}
