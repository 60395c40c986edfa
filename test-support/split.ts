import type { Client } from '@kvorum/client';

/** Splits the partitions until there are `count`, and waits until they all serve. The client gets the new layout. */
export async function split(client: Client, count: number): Promise<void> {
  await client.cluster.change({ type: 'partitions', count });
}
