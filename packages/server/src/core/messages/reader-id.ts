/**
 * Whose share of a node's time a read counts against. It consists of hashes, so that a forwarded read can carry it
 * cheaply. Stateless.
 */
import type { NodeId } from '@kvorum/common';
import { crc32 } from '@kvorum/common';
import type { Holder } from '@kvorum/common/internal';
import { encodeAll } from '@kvorum/common/internal';

/** @internal */
export type ReaderId = readonly [token: number, host: number, name: number, connection: number];

/** The reader id of a client. `remote` names the connection, which tells apart the unnamed programs of a host. */
export function readerOfClient([token, host, name]: Holder, remote?: string): ReaderId {
  const hash = (text = ''): number => crc32(encodeAll((writer) => writer.text(text)));
  return [hash(token), hash(host), hash(name), hash(remote)];
}

/** The reader id for a node's own reads, and for those that it forwards without naming their client. */
export function readerOfNode(node: NodeId): ReaderId {
  return [node, 0, 0, 0];
}
