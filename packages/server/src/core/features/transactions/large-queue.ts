/**
 * Runs large transactions one at a time, at the leader of their home. So they cannot deadlock, and a node holds the
 * parts of only one. The numbered rules are in large-coordination.ts.
 *
 * State: the running transaction, and those that wait, in order of arrival. Invariant: a transaction keeps its place
 * only while its client keeps asking.
 */
import type { ExecuteRequest, Version } from '@kvorum/common';
import type { EndPartsCommand, PartCommand, Reserved } from '@kvorum/common/internal';
import type { GroupReplica, Waiter } from '../../replication/group-replica.ts';
import { soleCommand } from '../../messages/sole-command.ts';
import { refusal } from '../../messages/replies.ts';
import type { CoordinationDependencies } from './coordination.ts';
import { LargeCoordination } from './large-coordination.ts';

const PLACE_ROUNDS = 10;
const WAITING_MAX = 1024;

export class LargeQueue {
  readonly #dependencies: CoordinationDependencies;
  /** The heartbeat rounds for which each waiting transaction keeps its place. */
  readonly #waiting = new Map<string, number>();
  #running: { readonly name: string; readonly coordination: LargeCoordination } | undefined;

  constructor(dependencies: CoordinationDependencies) {
    this.#dependencies = dependencies;
  }

  /** The running transaction's base revision. Its intents must not be aborted as stale. */
  get base(): Version | undefined {
    return this.#running?.coordination.base;
  }

  get isActive(): boolean {
    return this.#running !== undefined;
  }

  onHeartbeatRound(): void {
    this.#running?.coordination.onHeartbeatRound();
    for (const [name, rounds] of this.#waiting) {
      if (rounds === 0) this.#waiting.delete(name);
      else this.#waiting.set(name, rounds - 1);
    }
  }

  take(home: GroupReplica, request: ExecuteRequest, waiter: Waiter): void {
    const command = soleCommand(request)?.decode() as PartCommand | EndPartsCommand;
    const { principal = 0, reservation = 0, splits = 0 } = request;
    const name = `${principal} ${reservation} ${splits}`;
    if (command.type === 'part' && command.number === 0 && this.#running?.name !== name) {
      if (this.#waiting.size >= WAITING_MAX && !this.#waiting.has(name))
        return waiter.reply(refusal('busy', 'too many large transactions are waiting; retry later'));
      this.#waiting.set(name, PLACE_ROUNDS);
      const [first] = this.#waiting.keys();
      if (this.#running !== undefined || first !== name) return replyState(home, 'waiting', waiter);
      this.#waiting.delete(name);
      this.#running = {
        name,
        coordination: new LargeCoordination(this.#dependencies, home, splits, () => {
          this.#running = undefined;
        }),
      };
    }
    if (this.#running?.name === name && this.#running.coordination.take(request, command, waiter)) return;
    this.#waiting.delete(name);
    if (command.type === 'part') replyState(home, 'ended', waiter);
    // Rule 4: the log answers with `ended`, or with the stored verdict.
    else this.#dependencies.host.admit(home, request, waiter);
  }
}

/**
 * Replies with the transaction's state. A quorum confirms the leader first, so that no client waits at one that is
 * deposed.
 */
function replyState(home: GroupReplica, state: Reserved['state'], waiter: Waiter): void {
  const results = [{ type: 'reserved', state }] as const;
  home.submit(
    { type: 'revision', group: home.group, atLeast: 0 },
    {
      reply: (reply) =>
        waiter.reply(reply.type === 'revision' ? { type: 'results', results, served: reply.served } : reply),
    },
  );
}
