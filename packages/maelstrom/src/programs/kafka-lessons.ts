/**
 * Two lessons before kafka.ts.
 *
 * `kafkaSingle`: one node, all in memory. No message, and everything is gone with the node.
 *
 * `kafkaLinKv`: any number of nodes that keep nothing themselves; the logs are values of the service `lin-kv`, changed
 * by compare-and-swap. Two requests a record, more where nodes meet at a key; a log is read and written as a whole, so
 * that the cost grows with it. Partitions between nodes do not matter. A swap whose answer is lost has an unknown
 * outcome.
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
      // Nothing was changed, whatever became of the question.
      throw new RpcError('temporarily-unavailable', 'lin-kv does not answer');
    }
  };
  /** Changes a value by what it is; returns the new one. */
  const update = async <T>(key: string, change: (before: T | undefined) => T): Promise<T> => {
    for (let attempt = 0; attempt < SWAP_ATTEMPTS_MAX; attempt += 1) {
      const from = (await read(key)) as T | undefined;
      const to = change(from);
      if (to === from) return to;
      try {
        await node.rpc('lin-kv', { type: 'cas', key, from: from ?? null, to, create_if_not_exists: true });
        return to;
      } catch (error) {
        // Another node was faster.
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
