/**
 * Whole nodes that record the commands that they apply, with their results and effects. Every replica of a partition
 * applies the same commands, so only the first replica to apply one is recorded. That is normally the leader.
 */
import type { GroupId, NodeId } from '@kvorum/common';
import { decodeCommands } from '@kvorum/common';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { vi } from 'vitest';
import type { GroupReplica } from '../../src/core/replication/group-replica.ts';
import { decodeBatch } from '../../src/core/state/batch.ts';
import type { AppliedReply } from '../../src/core/state/group-state.ts';
import { GroupState } from '../../src/core/state/group-state.ts';
import { RecordedClient } from './recorded-client.ts';
import { commandText, resultLines, stateLines } from './step-text.ts';

const PARTITIONS: readonly GroupId[] = [1, 2];
/** Long enough for the leaders to reach their preferred nodes. */
const WARM_UP_MS = 3000;

export class RecordedCluster {
  readonly #nodes = MemoryCluster.form(3, { partitions: PARTITIONS.length });
  readonly #clients = new Map<string, RecordedClient>();
  readonly #keys: readonly string[];
  readonly #output: string[];
  /** The state of the replica that has applied the most entries of each partition. */
  readonly #latest = new Map<GroupId, GroupState>();

  constructor(writes: readonly [string, string][], output: string[]) {
    this.#keys = writes.map(([key]) => key);
    this.#output = output;
    const { length } = output;
    this.#nodes.run(WARM_UP_MS);
    this.#recordEntries();
    const loader = new RecordedClient('loader', this.#nodes, output);
    for (const write of writes) {
      loader.commit([write]);
      this.until(() => !loader.isWaiting);
    }
    loader.kill();
    output.length = length;
  }

  client(name: string): RecordedClient {
    const client = this.#clients.get(name) ?? new RecordedClient(name, this.#nodes, this.#output);
    this.#clients.set(name, client);
    return client;
  }

  until(isDone: () => boolean): void {
    this.#nodes.until(isDone);
  }

  /** The frames that the node has just sent are lost too. */
  crash(node: NodeId): void {
    this.#nodes.isolate(node);
    this.#nodes.kill(node);
    for (const client of this.#clients.values()) client.disconnect(node);
  }

  get isSettled(): boolean {
    const isClean = ({ coordination: { intents, decisions } }: GroupState) => intents.size + decisions.size === 0;
    return [...this.#latest.values()].every(isClean) && ![...this.#clients.values()].some(({ isWaiting }) => isWaiting);
  }

  statusLines(): string[] {
    return PARTITIONS.map((group) => {
      const leader = this.#findNode(group, ({ serves }) => serves);
      const lines = stateLines(this.#latest.get(group), this.#keys, this.#nodes.layout);
      return `partition ${group} is led by ${leader ?? 'no node'}, and has ${lines.join(', ')}`;
    });
  }

  /** Returns the name of the running node whose replica of the partition matches. */
  #findNode(group: GroupId, matches: (replica: GroupReplica) => boolean): string | undefined {
    const id = this.#nodes.ids.find((node) => {
      const replica = this.#nodes.server(node).running?.group(group) as GroupReplica | undefined;
      return replica !== undefined && matches(replica);
    });
    return id === undefined ? undefined : `n${id}`;
  }

  #recordEntries(): void {
    const { apply } = GroupState.prototype;
    const record = this.#recordEntry.bind(this);
    vi.spyOn(GroupState.prototype, 'apply').mockImplementation(function (this: GroupState, index, payload, batch) {
      return record(this, index, payload, () => apply.call(this, index, payload, batch));
    });
  }

  #recordEntry(state: GroupState, index: number, payload: Uint8Array, apply: () => AppliedReply[]): AppliedReply[] {
    const { group } = state;
    if (!PARTITIONS.includes(group) || index < (this.#latest.get(group)?.applied.index ?? 0)) return apply();
    this.#latest.set(group, state);
    const before = stateLines(state, this.#keys, this.#nodes.layout);
    const replies = apply();
    const after = stateLines(state, this.#keys, this.#nodes.layout);
    const node = this.#findNode(group, ({ applied }) => applied.coordination === state.coordination);
    const commands = decodeBatch(payload).commands.flatMap((logged) =>
      logged.type === 'execute' ? decodeCommands(logged.commands) : [],
    );
    const results = replies.flatMap((reply) => (reply.type === 'results' ? reply.results : []));
    const steps = commands.flatMap(({ command }, place) => [
      `${place === 0 ? `${node} applies in partition ${group}` : 'and in the same entry'}: ${commandText(command)}`,
      ...resultLines(command, results[place]).map((line) => `  ${line}`),
    ]);
    const isKey = (line: string): boolean => this.#keys.some((key) => line.startsWith(`${key}=`));
    this.#output.push(
      ...steps,
      ...before.filter((line) => !after.includes(line) && !isKey(line)).map((line) => `  removes ${line}`),
      ...after.filter((line) => !before.includes(line)).map((line) => `  stores ${line}`),
    );
    return replies;
  }
}
