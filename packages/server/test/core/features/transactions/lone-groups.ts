/**
 * Three groups, each with one real replica, and a real coordinator whose requests a test can hold back, repeat and
 * refuse.
 */
import type {
  Command,
  CommandOutcome,
  ExecuteRequest,
  GroupId,
  GroupReply,
  GroupRequest,
  OperationType,
  Query,
} from '@kvorum/common';
import { encodeCommands, groupOfKey, MetricsRegistry, unwrapped } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { b, layoutOf, seatOf, text } from '@kvorum/test-support/core/values';
import { Admission } from '../../../../src/core/features/admission.ts';
import type { Waiter } from '../../../../src/core/replication/group-replica.ts';
import { GroupReplica } from '../../../../src/core/replication/group-replica.ts';
import { sequencePaxos } from '../../../../src/core/replication/protocols.ts';
import { nodeRequest, soleCommand, soleOutcome } from '../../../../src/core/messages/sole-command.ts';
import type { Refused } from '../../../../src/core/messages/replies.ts';
import { notLeader, refusal } from '../../../../src/core/messages/replies.ts';
import type { Tables } from '../../../../src/core/state/tables.ts';
import { Coordinator } from '../../../../src/core/features/transactions/coordinator.ts';
import { gist, intentOf, tagsOf } from './commands.ts';

const PARTITIONS = 3;
const ROUND_MS = 100;

/** A key in each of the groups 1, 2 and 3. Whatever is appended to it stays in that group. */
export const [A, B, C] = tagsOf(PARTITIONS) as [string, string, string];

export class Pending implements Waiter {
  answer: GroupReply | undefined;

  reply(reply: GroupReply): void {
    if (this.answer !== undefined) throw new Error('a request was answered twice');
    this.answer = reply;
  }

  get outcome(): CommandOutcome | undefined {
    return this.answer && soleOutcome(this.answer);
  }

  /** See {@link gist}. For a read, the type of its reply. */
  get state(): string | undefined {
    if (this.answer === undefined) return 'waiting';
    return this.answer.type === 'results' || this.answer.type === 'refused' ? gist(this.outcome) : this.answer.type;
  }
}

/** A request of the coordinator. */
export interface Sent {
  /** Such as "prepare 2". */
  readonly name: string;
  readonly command: Command;
  /** Executes it, each time anew. The reply goes to the coordinator, unless there is another waiter. */
  deliver(waiter?: Waiter): void;
  /** Executes it after the coordinator has been told that its outcome is unknown. */
  deliverLate(): void;
  answer(reply: GroupReply): void;
  refuse(code: Refused['code']): void;
}

export class LoneGroups {
  readonly replicas = new Map<GroupId, GroupReplica>();
  readonly sent: Sent[] = [];
  /** The groups whose leader the coordinator cannot reach. */
  readonly down = new Set<GroupId>();
  readonly layout: ReturnType<typeof layoutOf>;
  readonly #clock = new ManualClock();
  readonly #awake = new Set<GroupId>();
  readonly #sessions = new Map<GroupId, number>();
  readonly #toHold: string[] = [];
  #coordinator = this.#newCoordinator();
  #sequence = 0;

  /** `hostedGroups` share the node's memory. */
  constructor(hostedGroups = PARTITIONS, partitions = PARTITIONS) {
    this.layout = { ...layoutOf(partitions, [1]), clusterVersion: 8 };
    const groups = Array.from({ length: partitions }, (_, place) => place + 1);
    const wake = (group: GroupId): void => void this.#awake.add(group);
    const host = { wake, onEvent: () => undefined };
    const seat = { members: [1], clock: this.#clock, hostedGroups: () => hostedGroups };
    for (const group of groups) this.replicas.set(group, new GroupReplica(sequencePaxos, seatOf(group, seat), host));
    while (groups.some((group) => !this.replica(group).serves)) this.rounds(1);
    for (const group of groups) {
      const { answer } = this.submit({ type: 'open-session', group });
      if (answer?.type === 'session') this.#sessions.set(group, answer.session);
    }
  }

  replica(group: GroupId): GroupReplica {
    return this.replicas.get(group) as GroupReplica;
  }

  tables(group: GroupId): Tables {
    return this.replica(group).applied.coordination?.tables as Tables;
  }

  /** The number of intents of each group. */
  get intents(): number[] {
    return [...this.replicas.keys()].map((group) => this.tables(group).intents.size);
  }

  get names(): string[] {
    return this.sent.map(({ name }) => name);
  }

  /** The stored values, whatever locks the keys have. */
  values(...keys: readonly string[]): (string | undefined)[] {
    return keys.map((key) => {
      const found = this.tables(groupOfKey(this.layout, b(key))).keys.get(b(key));
      return found && text(found.value);
    });
  }

  /** Keeps back the next request of each of these names. */
  hold(...names: readonly string[]): void {
    this.#toHold.push(...names);
  }

  last(name: string): Sent {
    const sent = this.sent.findLast((each) => each.name === name);
    if (sent === undefined) throw new Error(`no ${name} among ${this.names.join(', ')}`);
    return sent;
  }

  /** As after a change of leader: the running transactions are forgotten. */
  replaceCoordinator(): void {
    this.#coordinator.stop();
    this.#coordinator = this.#newCoordinator();
  }

  /** Hands the request in, and takes no turn. */
  enqueue(request: GroupRequest): Pending {
    const pending = new Pending();
    this.admit(request, pending);
    return pending;
  }

  submit(request: GroupRequest): Pending {
    const pending = this.enqueue(request);
    this.settle();
    return pending;
  }

  /** A client's request. */
  request(command: Command, group = groupOfKey(this.layout, command.key)): ExecuteRequest {
    const commands = encodeCommands([{ sequence: (this.#sequence += 1), command }]);
    return { type: 'execute', group, session: this.#sessions.get(group) ?? 0, floor: 0, after: 0, commands };
  }

  write(command: Command, group?: GroupId): Pending {
    return this.submit(this.request(command, group));
  }

  read(query: Query, group = groupOfKey(this.layout, query.key)): Pending {
    return this.submit({ type: 'read', group, query });
  }

  /** A command of another node. */
  send(group: GroupId, command: Command): Pending {
    return this.submit(nodeRequest(group, command));
  }

  /** Sends a prepare that must succeed, and returns the revision of its intent. */
  plant(group: GroupId, prepare: Command): number {
    return intentOf(this.send(group, prepare).outcome);
  }

  rounds(count: number): void {
    for (let round = 0; round < count; round += 1) {
      this.#clock.advance(ROUND_MS);
      for (const [group, replica] of this.replicas) {
        replica.onHeartbeatRound(new Map(), false, this.#clock.monotonicMs());
        this.#awake.add(group);
      }
      this.#coordinator.onHeartbeatRound();
      this.settle();
    }
  }

  /** Takes turns until nothing is left to do. No time passes. */
  settle(): void {
    this.#clock.settle();
    for (let turns = 0; this.#awake.size > 0; turns += 1) {
      if (turns > 10_000) throw new Error('the replicas never come to rest');
      for (const group of [...this.#awake]) {
        this.#awake.delete(group);
        const replica = this.replicas.get(group);
        const persist = replica?.turn(this.#clock.monotonicMs()).persist;
        if (persist !== undefined) replica?.input({ type: 'persisted', receipt: persist.receipt });
      }
      this.#clock.settle();
    }
  }

  /** Stands in for the router, on a disk with ample space. The coordinator's own requests have no `type`. */
  admit(request: GroupRequest, waiter: Waiter, type = typeOf(request)): void {
    const memory = { refusalOf: () => undefined };
    const guards = { transactions: this.#coordinator, memory, disk: { refusalIfReadOnly: () => undefined } };
    const admission = new Admission({ logStorage: {}, layout: () => this.layout }, guards);
    admission.admit(this.replica(request.group), request, waiter, type ?? undefined);
  }

  #newCoordinator(): Coordinator {
    return new Coordinator(
      {
        clock: this.#clock,
        replicas: this.replicas,
        layout: () => this.layout,
        shareSync: () => undefined,
        mayDelayFinish: () => false,
        partBytesMax: () => 64 * 1024,
        announceLargeRequest: () => undefined,
        sendToLeader: (request, waiter) =>
          this.#intercept(request, waiter, (to) => {
            if (this.down.has(request.group)) to.reply(notLeader(request.group, 0));
            else this.admit(request, to);
          }),
        admit: (_, request, waiter) => {
          const type = typeOf(request);
          if (type !== 'decide' && type !== 'decide-parts' && type !== 'distributed') this.admit(request, waiter, null);
          else this.#intercept(request, waiter, (to) => this.admit(request, to, null));
        },
      },
      new MetricsRegistry(),
    );
  }

  #intercept(request: GroupRequest, waiter: Waiter, execute: (waiter: Waiter) => void): void {
    const command = unwrapped(commandOf(request)) as Command;
    const name = `${command.type} ${request.group}`;
    const answer = (reply: GroupReply): void => {
      waiter.reply(reply);
      this.settle();
    };
    const deliver = (to = waiter): void => {
      execute(to);
      this.settle();
    };
    const refuse: Sent['refuse'] = (code) => answer(refusal(code, 'refused by the test'));
    const deliverLate = (): void => deliver({ reply: (reply) => waiter.onLateReply?.(reply) });
    this.sent.push({ name, command, deliver, deliverLate, answer, refuse });
    if (this.#toHold.includes(name)) this.#toHold.splice(this.#toHold.indexOf(name), 1);
    else execute(waiter);
  }
}

function typeOf(request: GroupRequest): OperationType | undefined {
  return request.type === 'execute' && request.commands.length === 1 ? unwrapped(commandOf(request)).type : undefined;
}

function commandOf(request: GroupRequest): Command {
  const command = request.type === 'execute' ? soleCommand(request)?.decode() : undefined;
  if (command === undefined) throw new Error('not a request with one command');
  return command;
}
