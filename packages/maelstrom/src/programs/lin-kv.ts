/**
 * A linearizable store: Kvorum itself. This file only converts between Maelstrom's JSON keys and values and Kvorum's
 * bytes. store.ts describes how a whole Kvorum node runs in this process.
 *
 * Cost: with N nodes, 2(N - 1) messages per write or read, and fewer if many are concurrent. Failure: the store is
 * available as long as one node reaches a majority in both directions. A node without a route to a majority refuses
 * requests.
 */
import { decodeUtf8, encodeUtf8 } from '@kvorum/common';
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import type { Body } from '../node/message.ts';
import { canonicalText, fieldOf } from '../node/message.ts';
import { RpcError } from '../node/rpc-error.ts';
import { Store } from '../replicated/store.ts';

export function linKv(node: MaelstromNode, partitions: number): void {
  node.replyMsMax = Infinity;
  node.onInit(() => {
    const store = new Store(node, partitions);
    node.handle('read', async (body) => {
      const reply = await store.execute({ type: 'get', key: bytesOf(body, 'key') });
      if (reply.type !== 'value' || reply.found === undefined) throw absent(body);
      return { type: 'read_ok', value: JSON.parse(decodeUtf8(reply.found.value)) as unknown };
    });
    node.handle('write', async (body) => {
      await store.execute({ type: 'put', key: bytesOf(body, 'key'), value: bytesOf(body, 'value') });
      return { type: 'write_ok' };
    });
    node.handle('cas', async (body) => {
      const [key, expected, next] = [bytesOf(body, 'key'), bytesOf(body, 'from'), bytesOf(body, 'to')];
      const reply = await store.execute({ type: 'cas', key, expected, next });
      if (reply.type !== 'result' || reply.result.type !== 'mismatch') return { type: 'cas_ok' };
      if (reply.result.value === undefined) throw absent(body);
      throw new RpcError('precondition-failed', `the value is ${decodeUtf8(reply.result.value)}`);
    });
  });
}

function bytesOf(body: Body, field: string): Uint8Array {
  return encodeUtf8(canonicalText(fieldOf(body, field)));
}

function absent(body: Body): RpcError {
  return new RpcError('key-does-not-exist', `there is no key ${JSON.stringify(body['key'])}`);
}
