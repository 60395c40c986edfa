/**
 * Two simpler programs that lead up to kafka.ts.
 *
 * `kafkaSingle` is one node that keeps everything in memory. It sends no messages to other nodes, and its data is lost
 * with it.
 *
 * `kafkaLinKv` is any number of stateless nodes. Each log is one value of the service `lin-kv`, changed by
 * compare-and-swap. A record takes two requests, or more if nodes compete for a key. A log is read and written whole,
 * so the cost grows with its length. Partitions between nodes have no effect. A compare-and-swap whose reply is lost
 * has an unknown outcome.
 */
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import { fieldOf, textOf, textsOf } from '../node/message.ts';
import { RpcError } from '../node/rpc-error.ts';
import { Logs, notAllCommitted, offsetsOf, pollReply } from './kafka.ts';

/** Compare-and-swap attempts for one update. Each failed attempt means that another update of the key succeeded. */
const SWAP_ATTEMPTS_MAX = 100;

export function kafkaSingle(node: MaelstromNode): void {
  const logs = new Logs();
  logs.serve(node);
  node.handle('send', (body) => ({ type: 'send_ok', offset: logs.append(textOf(body, 'key'), fieldOf(body, 'msg')) }));
  node.handle('commit_offsets', (body) => {
    logs.commit(offsetsOf(body));
    return { type: 'commit_offsets_ok' };
  });
}

export function kafkaLinKv(node: MaelstromNode): void {
  const read = async (key: string): Promise<unknown> => {
    try {
      return (await node.rpc('lin-kv', { type: 'read', key }))['value'];
    } catch (error) {
      if (error instanceof RpcError && error.is('key-does-not-exist')) return undefined;
      // A failed read has changed nothing, so the error is definite.
      throw new RpcError('temporarily-unavailable', 'lin-kv does not answer');
    }
  };
  /** Applies `change` to the key's value with compare-and-swap, and returns the new value. */
  const update = async <T>(key: string, change: (before: T | undefined) => T): Promise<T> => {
    for (let attempt = 0; attempt < SWAP_ATTEMPTS_MAX; attempt += 1) {
      const from = (await read(key)) as T | undefined;
      const to = change(from);
      if (to === from) return to;
      try {
        await node.rpc('lin-kv', { type: 'cas', key, from: from ?? null, to, create_if_not_exists: true });
        return to;
      } catch (error) {
        // `precondition-failed` means that another update came first, so retry.
        if (!(error instanceof RpcError) || !error.is('precondition-failed')) throw error;
      }
    }
    throw new RpcError('temporarily-unavailable', `too many concurrent updates of "${key}"; retry later`);
  };
  node.handle('send', async (body) => {
    const record = fieldOf(body, 'msg');
    const log = await update<unknown[]>(`log ${textOf(body, 'key')}`, (before = []) => [...before, record]);
    return { type: 'send_ok', offset: log.length - 1 };
  });
  node.handle('poll', async (body) => {
    const offsets = offsetsOf(body);
    const logs = Object.keys(offsets).map(
      async (key) => [key, ((await read(`log ${key}`)) ?? []) as unknown[]] as const,
    );
    return pollReply(offsets, new Map(await Promise.all(logs)));
  });
  node.handle('commit_offsets', async (body) => {
    const offsets = Object.entries(offsetsOf(body));
    const commits = offsets.map(([key, offset]) =>
      update<number>(`committed ${key}`, (at = 0) => Math.max(at, offset)),
    );
    await Promise.all(commits).catch(notAllCommitted);
    return { type: 'commit_offsets_ok' };
  });
  node.handle('list_committed_offsets', async (body) => {
    const all = textsOf(body, 'keys').map(async (key) => [key, await read(`committed ${key}`)]);
    const committed = (await Promise.all(all)).filter(([, offset]) => offset !== undefined);
    return { type: 'list_committed_offsets_ok', offsets: Object.fromEntries(committed) as unknown };
  });
}
