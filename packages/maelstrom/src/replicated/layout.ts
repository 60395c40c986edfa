/** Builds a Kvorum layout of Maelstrom's nodes. A node's id is its position in the list, counted from 1. */
import type { Layout } from '@kvorum/common';
import { computeLayout } from '@kvorum/common';
import { SERVED_VERSION_MIN } from '@kvorum/common/internal';
import type { MaelstromNode } from '../node/maelstrom-node.ts';

export function layoutOf({ nodeIds }: MaelstromNode, partitions: number, replication: number): Layout {
  // The addresses are made up, because they are never dialled and a node's name may be no valid host name.
  const nodes = nodeIds.map((_, place) => {
    const name = `node-${place + 1}`;
    return { id: place + 1, instance: name, address: { host: name, port: 1 } };
  });
  return { ...computeLayout('maelstrom', nodes, { partitions, replication }), clusterVersion: SERVED_VERSION_MIN };
}
