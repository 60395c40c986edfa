/** Whole nodes in virtual time that split, and a client that sends requests under any number of splits. */
import type { Command, CommandOutcome, GroupId, GroupReply, GroupRequest, NodeId } from '@kvorum/common';
import { encodeCommands, groupOfKey, settingsWith } from '@kvorum/common';
import { countsOf, layoutAfter, splitsOf } from '@kvorum/common/internal';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { names } from '@kvorum/test-support/core/rig';
import { ANONYMOUS, Caller, get, toGroup } from '@kvorum/test-support/core/secured-cluster';
import { b, put, text } from '@kvorum/test-support/core/values';
import { expect } from 'vitest';
import { soleOutcome } from '../../../../src/core/messages/sole-command.ts';
import type { GroupReplica } from '../../../../src/core/replication/group-replica.ts';
import { MACHINE_RECORD } from '../../../../src/core/state/state-machine.ts';
import { gist } from '../transactions/commands.ts';

export const KEYS = names(24);

export interface Shape {
  readonly nodes?: number;
  readonly partitions?: number;
  /** Whether the logs keep so few entries that a node which was down needs a replica snapshot. */
  readonly hasShortLogs?: boolean;
}

export class SplittingCluster {
  readonly nodes: MemoryCluster;
  readonly sessions = new Map<GroupId, number>();
  #sequence = 0;

  /** Each of `KEYS` has its name as its value. */
  constructor({ nodes = 3, partitions = 1, hasShortLogs = false }: Shape = {}) {
    const limits = hasShortLogs ? { sharesPerGroupMax: 1, retainedEntriesMax: 1 } : {};
    const settings = settingsWith({ limits, timings: { deadAfterMs: 0 } });
    this.nodes = MemoryCluster.form(nodes, { partitions, settings });
    for (const key of KEYS) this.write(put(key, key));
  }

  get splits(): number {
    return splitsOf(this.nodes.layout);
  }

  get running(): NodeId[] {
    return this.nodes.ids.filter((id) => this.nodes.server(id).running !== undefined);
  }

  replica(node: NodeId, group: GroupId): GroupReplica | undefined {
    return this.nodes.server(node).running?.group(group) as GroupReplica | undefined;
  }

  leaderOf(group: GroupId): NodeId {
    const find = (): NodeId | undefined => this.running.find((id) => this.replica(id, group)?.serves);
    this.nodes.until(() => find() !== undefined);
    return find() as NodeId;
  }

  /** A node that leads neither the metadata group nor this one. */
  bystanderOf(group: GroupId): NodeId {
    const leaders = [this.leaderOf(0), this.leaderOf(group)];
    return this.running.find((id) => !leaders.includes(id)) as NodeId;
  }

  groupOf(key: string | Uint8Array, splits = this.splits): GroupId {
    return groupOfKey(layoutAfter(this.nodes.layout, splits), typeof key === 'string' ? b(key) : key);
  }

  /** Waits until the nodes no longer expect the dead to get ready, and starts the split. */
  beginSplit(count: number): void {
    this.nodes.until(() => this.nodes.request(this.leaderOf(0), { type: 'partitions', count })?.type === 'layout');
  }

  awaitCommit(count: number): void {
    this.nodes.until(() => countsOf(this.nodes.layout).at(-1) === count);
  }

  split(count: number): void {
    this.beginSplit(count);
    this.awaitCommit(count);
    this.nodes.settle();
  }

  send(request: GroupRequest, node = this.leaderOf(request.group)): () => GroupReply {
    return new Caller(this.nodes, node, ANONYMOUS).send(toGroup(request)) as () => GroupReply;
  }

  /** A request with the next sequence number of the group's session. */
  request(command: Command, splits = this.splits, group = this.groupOf(command.key, splits)): GroupRequest {
    while (!this.sessions.has(group)) {
      const opened = this.send({ type: 'open-session', group })();
      if (opened.type === 'session') this.sessions.set(group, opened.session);
    }
    this.#sequence += 1;
    const commands = encodeCommands([{ sequence: this.#sequence, command }]);
    return { type: 'execute', group, splits, session: this.sessions.get(group), floor: 0, after: 0, commands };
  }

  outcomeOf(request: GroupRequest): CommandOutcome {
    return soleOutcome(this.send(request)());
  }

  /** Repeats the command until it has a result, and returns that. */
  write(command: Command): CommandOutcome {
    const request = this.request(command);
    let outcome: CommandOutcome;
    this.nodes.until(() => (outcome = this.outcomeOf(request)).type !== 'refused');
    return outcome;
  }

  /** The value, or the code of the refusal. */
  get(key: string, splits = this.splits): string | undefined {
    return valueIn(this.send({ type: 'read', group: this.groupOf(key, splits), splits, query: get(key) })());
  }

  /** Writes so much that short logs drop every earlier entry. */
  outrunLogs(): void {
    for (const key of KEYS) this.write(put(key, key));
    this.nodes.run(2000);
  }

  storedKeys(node: NodeId, group: GroupId): string[] {
    const records = this.nodes.server(node).stateStorage.dump(group);
    return records.filter(({ key }) => key[0] === MACHINE_RECORD).map(({ key }) => text(key.subarray(1)));
  }

  /** Every running member votes in each of its groups, and stores exactly the group's part of `KEYS`. */
  expectDivided(): void {
    const { nodes } = this;
    const places = () =>
      nodes.layout.groups
        .slice(1)
        .flatMap(({ id, members }) => members.filter((node) => this.running.includes(node)).map((node) => [node, id]));
    nodes.settle();
    nodes.until(() =>
      places().every(([node, group]) => {
        const replica = this.replica(node, group);
        const isCurrent = replica?.applied.splits === this.splits && !replica.applied.isBeingReplaced;
        return isCurrent && replica.healthy && replica.isVoter && !replica.applied.hasUnflushed;
      }),
    );
    for (const [node, group] of places()) {
      const stored = this.storedKeys(node, group).filter((key) => KEYS.includes(key));
      expect(stored, `group ${group} on n${node}`).toEqual(KEYS.filter((key) => this.groupOf(key) === group).sort());
    }
    for (const key of KEYS) nodes.until(() => this.get(key) === key);
  }
}

export function valueIn(reply: GroupReply): string | undefined {
  return reply.type === 'value' ? reply.found && text(reply.found.value) : gist(soleOutcome(reply));
}
