/**
 * The transactions across groups that this node coordinates.
 *
 * State: the running transactions and those just refused, by session and sequence number. Invariants: a client's retry
 * joins its running transaction, or keeps the age of the refused one, so that younger ones do not starve it; an intent
 * of a running attempt is not resolved, so a slow transaction is not aborted as long as its coordinator lives.
 */
import type { Counter, ExecuteRequest, GroupReply, Metrics, NumberedCommand } from '@kvorum/common';
import { decodeCommands, unwrapped } from '@kvorum/common';
import type { DistributedCommand, ResolveCommand } from '@kvorum/common/internal';
import type { GroupReplica, Waiter } from '../../replication/group-replica.ts';
import { nodeRequest, soleCommand } from '../../messages/sole-command.ts';
import { refusal } from '../../messages/replies.ts';
import type { CoordinationDependencies } from './coordination.ts';
import { Coordination } from './coordination.ts';
import { Finisher } from './finisher.ts';
import { LargeQueue } from './large-queue.ts';
import type { TransactionHost } from './transaction-host.ts';

interface Running {
  readonly coordination: Coordination;
  readonly waiters: Waiter[];
}

/** How long a refused transaction keeps its age: longer than a client pauses before a retry. */
const REFUSED_ROUNDS = 5;
const STOPPED = refusal('unavailable', 'this node is closing its replicas');

export class Coordinator {
  readonly finisher: Finisher;
  readonly large: LargeQueue;
  readonly #node: TransactionHost;
  readonly #dependencies: CoordinationDependencies;
  readonly #running = new Map<string, Running>();
  readonly #refused = new Map<string, { readonly arrivedMs: number; roundsLeft: number }>();
  #isStopped = false;

  constructor(node: TransactionHost, metrics: Metrics) {
    const host: TransactionHost = {
      ...node,
      sendToLeader: (request, waiter) => (this.#isStopped ? waiter.reply(STOPPED) : node.sendToLeader(request, waiter)),
      mayDelayFinish: (group) => this.#mayDelayFinishes() && node.mayDelayFinish(group),
      admit: (replica, request, waiter) =>
        this.#isStopped ? waiter.reply(STOPPED) : node.admit(replica, request, waiter),
    };
    const count = (outcome: keyof CoordinationDependencies['attempts']): Counter =>
      metrics.counter('transaction_attempts_total', { outcome });
    const attempts = {
      decided: count('decided'),
      conflict: count('conflict'),
      aborted: count('aborted'),
      unknown: count('unknown'),
    };
    this.#node = node;
    this.finisher = new Finisher(host);
    this.#dependencies = { host, finisher: this.finisher, attempts };
    this.large = new LargeQueue(this.#dependencies);
  }

  /** Concurrent transactions share syncs anyway. */
  #mayDelayFinishes(): boolean {
    return !this.#isStopped && this.#running.size <= 1;
  }

  onHeartbeatRound(): void {
    this.finisher.onHeartbeatRound();
    this.large.onHeartbeatRound();
    for (const [name, refused] of this.#refused) {
      refused.roundsLeft -= 1;
      if (refused.roundsLeft === 0) this.#refused.delete(name);
    }
    if (this.large.isActive) this.#dependencies.host.announceLargeRequest();
  }

  /** The running transactions send nothing more. Each ends when its requests in flight are answered. */
  stop(): void {
    this.#isStopped = true;
    // This ends the delay, and sends nothing. The next leaders repeat the finishes.
    this.finisher.sendDelayed();
  }

  /** Takes a `distributed` command for a group that this node leads. */
  start(home: GroupReplica, request: ExecuteRequest, waiter: Waiter): void {
    const [{ sequence, command: outer }] = decodeCommands(request.commands) as [NumberedCommand];
    const command = unwrapped(outer) as DistributedCommand;
    const idempotency = outer.type === 'idempotent' ? outer.idempotency : undefined;
    const { group, principal = 0, session } = request;
    const name = `${group} ${principal} ${session} ${sequence}`;
    const running = this.#running.get(name);
    if (running !== undefined) {
      running.waiters.push(waiter);
      return;
    }
    const arrivedMs = this.#refused.get(name)?.arrivedMs ?? this.#node.clock.monotonicMs();
    const waiters = [waiter];
    const done = (reply: GroupReply): void => {
      this.#running.delete(name);
      if (reply.type === 'refused' && reply.code === 'busy')
        this.#refused.set(name, { arrivedMs, roundsLeft: REFUSED_ROUNDS });
      for (const each of waiters) each.reply(reply);
    };
    const transaction = { request, sequence, command, idempotency, arrivedMs };
    const coordination = new Coordination(this.#dependencies, home, transaction, done);
    this.#running.set(name, { coordination, waiters });
    coordination.attempt();
  }

  /** Takes a `resolve` command for a group that this node leads. */
  resolve(home: GroupReplica, request: ExecuteRequest, waiter: Waiter): void {
    const command = soleCommand(request)?.decode() as ResolveCommand;
    const running = [...this.#running.values()].map(({ coordination }) => coordination);
    const intents = command.intents.filter(({ revision, base }) =>
      command.kind === 'part'
        ? base !== this.large.base
        : !this.finisher.isFinishing({ group: command.group, revision }) &&
          !running.some((each) => each.mayOwn(command.group, revision, base)),
    );
    if (intents.length === 0) waiter.reply(refusal('busy', 'the transactions are still running'));
    else this.#dependencies.host.admit(home, nodeRequest(home.group, { ...command, intents }), waiter);
  }
}
