/**
 * Kafka-style logs on several nodes. The keys are spread over as many groups as there are nodes, and without faults
 * each group has a different leader. A key's log is what its group's state machine has applied. So one leader decides
 * each key's order, and is replaced if it is cut off. No acknowledged record is lost or changes its offset.
 *
 * A node answers polls at once from what it has applied, even during a partition, and never with a gap. A send is one
 * command. A commit is one command per group, however many keys it names. replicated-machine.ts describes the cost of
 * commands and the effect of failures.
 */
import { encodeUtf8, groupOfKey } from '@kvorum/common';
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import type { Body } from '../node/message.ts';
import { fieldOf, isObject, objectOf, textOf, textsOf } from '../node/message.ts';
import { RpcError } from '../node/rpc-error.ts';
import { Heartbeats } from '../replicated/heartbeats.ts';
import { layoutOf } from '../replicated/layout.ts';
import { ReplicatedMachine } from '../replicated/replicated-machine.ts';

type Command =
  | { readonly type: 'append'; readonly key: string; readonly record: unknown }
  | { readonly type: 'commit'; readonly offsets: Offsets };
type Offsets = Readonly<Record<string, number>>;

/** The most records of one key in the reply to a poll. */
const RECORDS_PER_POLL_MAX = 1000;

/** The logs, and the committed offset of each. */
export class Logs {
  readonly #records = new Map<string, unknown[]>();
  readonly #committed = new Map<string, number>();

  /** Returns the record's offset. */
  append(key: string, record: unknown): number {
    const records = this.#records.get(key) ?? [];
    this.#records.set(key, records);
    return records.push(record) - 1;
  }

  commit(offsets: Offsets): void {
    for (const [key, offset] of Object.entries(offsets))
      this.#committed.set(key, Math.max(offset, this.#committed.get(key) ?? 0));
  }

  /** Answers `poll` and `list_committed_offsets`. */
  serve(node: MaelstromNode): void {
    node.handle('poll', (body) => pollReply(offsetsOf(body), this.#records));
    node.handle('list_committed_offsets', (body) => {
      const committed = textsOf(body, 'keys').flatMap((key) => {
        const offset = this.#committed.get(key);
        return offset === undefined ? [] : [[key, offset]];
      });
      return { type: 'list_committed_offsets_ok', offsets: Object.fromEntries(committed) as unknown };
    });
  }
}

export function kafka(node: MaelstromNode): void {
  const logs = new Logs();
  logs.serve(node);
  node.onInit(() => {
    const layout = layoutOf(node, node.nodeIds.length, node.nodeIds.length);
    const apply = (command: Command): number => {
      if (command.type === 'append') return logs.append(command.key, command.record);
      logs.commit(command.offsets);
      return 0;
    };
    const heartbeats = new Heartbeats(node);
    // Group 0 has no keys.
    const machines = new Map(
      layout.groups
        .slice(1)
        .map(({ id, members }) => [
          id,
          new ReplicatedMachine(node, heartbeats, `group ${id}`, apply, isCommand, members),
        ]),
    );
    const groupOf = (key: string): number => groupOfKey(layout, encodeUtf8(key));
    const execute = (group: number, command: Command): Promise<number> =>
      (machines.get(group) as ReplicatedMachine<Command, number>).execute(command);
    node.handle('send', async (body) => {
      const key = textOf(body, 'key');
      return {
        type: 'send_ok',
        offset: await execute(groupOf(key), { type: 'append', key, record: fieldOf(body, 'msg') }),
      };
    });
    node.handle('commit_offsets', async (body) => {
      const byGroup = splitOffsets(offsetsOf(body), groupOf);
      const commits = byGroup.map(([group, offsets]) => execute(group, { type: 'commit', offsets }));
      await Promise.all(commits).catch(notAllCommitted);
      return { type: 'commit_offsets_ok' };
    });
  });
}

/**
 * Omits keys without new messages: Maelstrom's checker crashes on a key that is only ever answered with an empty list.
 */
export function pollReply(offsets: Offsets, logs: ReadonlyMap<string, readonly unknown[]>): Body {
  const msgs = Object.entries(offsets).flatMap(([key, from]) => {
    const records = logs.get(key)?.slice(from, from + RECORDS_PER_POLL_MAX) ?? [];
    return records.length === 0 ? [] : [[key, records.map((record, place) => [from + place, record])]];
  });
  return { type: 'poll_ok', msgs: Object.fromEntries(msgs) as unknown };
}

function splitOffsets(offsets: Offsets, groupOf: (key: string) => number): (readonly [group: number, Offsets])[] {
  const byGroup = new Map<number, [string, number][]>();
  for (const [key, offset] of Object.entries(offsets)) {
    const group = groupOf(key);
    const entries = byGroup.get(group) ?? [];
    byGroup.set(group, entries);
    entries.push([key, offset]);
  }
  return [...byGroup].map(([group, entries]) => [group, Object.fromEntries(entries)]);
}

function isCommand(value: unknown): value is Command {
  if (!isObject(value)) return false;
  const { type, key, offsets } = value;
  return type === 'append'
    ? typeof key === 'string'
    : type === 'commit' && isObject(offsets) && Object.values(offsets).every(isOffset);
}

function isOffset(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

/**
 * Throws an indefinite error, because the offsets of some keys may have been committed. The client has already advanced
 * its positions, and must discard them.
 */
export function notAllCommitted(error: unknown): never {
  throw new RpcError('crash', `not all offsets are committed: ${(error as Error).message}`);
}

/** Reads and validates the field `offsets`, which maps keys to offsets. */
export function offsetsOf(body: Body): Offsets {
  const offsets = objectOf(body, 'offsets');
  for (const [key, offset] of Object.entries(offsets)) {
    if (isOffset(offset)) continue;
    throw new RpcError('malformed-request', `the offset of ${key} is ${JSON.stringify(offset)}, which is none`);
  }
  return offsets as Offsets;
}
