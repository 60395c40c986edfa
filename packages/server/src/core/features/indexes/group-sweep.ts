/**
 * Drives the passes of the sweep over one group, for as long as this node leads it in one term.
 *
 * 1. A pass begins shortly after a change, so that it finds a batch. An idle sweep has no timer.
 * 2. A pass is abandoned at its first failed wait, and the next one begins after a pause that doubles.
 * 3. No pass runs during an unfinished restore: an entry's record or a registration's marker may still come.
 *
 * State: the pass in progress, and the changes that finished passes have seen. It is volatile, so a new leader begins
 * with a pass. Invariant: at most one pass runs, with one wait at a time.
 */
import type { CancelTimer, GroupReply, GroupRequest } from '@kvorum/common';
import { encodeCommands } from '@kvorum/common';
import type { Steps } from '@kvorum/common/internal';
import { splitsOf } from '@kvorum/common/internal';
import { nodeRequest, soleOutcome } from '../../messages/sole-command.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { CoordinationView } from '../../state/key-value-machine.ts';
import { Prefetcher } from '../../storage/prefetcher.ts';
import type { FeatureHost } from '../feature-host.ts';
import { SweepPass } from './sweep-pass.ts';
import type { Sweeping } from './sweep-steps.ts';

const DELAY_MS_MIN = 100;
const DELAY_MS_MAX = 5000;

export class GroupSweep {
  readonly #host: FeatureHost;
  readonly #replica: GroupReplica;
  readonly #term: number;
  /** A pass relies on one division of the keys, so a split ends the sweep. */
  readonly #splits: number;
  readonly #tables: CoordinationView;
  readonly #indexes: CoordinationView['indexes'];
  readonly #nextSequence: () => number;
  readonly #pass: SweepPass;
  #running: Sweeping<boolean> | undefined;
  /** The value of `changes` at the start of the last pass that has left no work. */
  #sweptChanges: number | undefined;
  #startChanges = 0;
  #delayMs = DELAY_MS_MIN;
  #cancelTimer: CancelTimer | undefined;
  #isStopped = false;

  /** `nextSequence` tells this node's transactions apart, because its coordinator joins those that it cannot. */
  constructor(host: FeatureHost, replica: GroupReplica, tables: CoordinationView, nextSequence: () => number) {
    this.#host = host;
    this.#replica = replica;
    this.#term = replica.term.number;
    this.#splits = splitsOf(host.layout());
    this.#tables = tables;
    this.#indexes = tables.indexes;
    this.#nextSequence = nextSequence;
    this.#pass = new SweepPass(replica.group, tables, () => host.layout());
  }

  /** Whether the replica is still in the term for which the sweep was made. */
  get isCurrent(): boolean {
    const replica = this.#replica;
    const isOpen = !this.#isStopped && this.#host.replicas.get(replica.group) === replica;
    const hasSameKeys = this.#tables.indexes === this.#indexes && splitsOf(this.#host.layout()) === this.#splits;
    return isOpen && replica.term.number === this.#term && hasSameKeys;
  }

  /** Rule 1. */
  wake(): void {
    if (this.#running !== undefined || this.#indexes.changes === this.#sweptChanges || !this.#isWanted()) return;
    this.#running = this.#pass.run();
    this.#later(this.#delayMs, () => {
      this.#startChanges = this.#indexes.changes;
      this.#resume();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
  }

  /** Rule 3. */
  #isWanted(): boolean {
    return this.isCurrent && this.#tables.restoreVersion === undefined;
  }

  /** A leader that hands over does not serve. No event tells when it serves again, so the sweep backs off meanwhile. */
  #mayRun(): boolean {
    return this.#isWanted() && this.#replica.serves;
  }

  #later(delayMs: number, work: () => void): void {
    if (!this.#isStopped) this.#cancelTimer = this.#host.clock.setTimer(delayMs, work);
  }

  #resume(result?: unknown): void {
    if (!this.#mayRun()) return this.#abandon();
    const { done, value } = (this.#running as Sweeping<boolean>).next(result);
    if (done === true) this.#finish(value);
    else if (value.type === 'read') this.#read(value.read);
    else if (value.type === 'ask') this.#ask(value.requests, (replies) => this.#resume(replies));
    else this.#transact(value.steps);
  }

  #finish(hasLeftWork: boolean): void {
    this.#sweptChanges = hasLeftWork ? undefined : this.#startChanges;
    this.#delayMs = DELAY_MS_MIN;
    this.#running = undefined;
    this.wake();
  }

  /** Rule 2. */
  #abandon(): void {
    this.#delayMs = Math.min(2 * this.#delayMs, DELAY_MS_MAX);
    this.#running = undefined;
    this.wake();
  }

  #read(read: () => object): void {
    const attempt = (): void => {
      if (!this.#mayRun()) return this.#abandon();
      const result = prefetcher.read(read);
      if (result !== undefined) this.#resume(result);
    };
    const prefetcher = new Prefetcher(this.#host.stateStorage, () => this.#later(0, attempt));
    this.#later(0, attempt);
  }

  /** A reply may come in the middle of a replica's step, so the pass continues in a later turn. */
  #ask(requests: readonly GroupRequest[], done: (replies: readonly GroupReply[]) => void): void {
    const replies: GroupReply[] = [];
    let left = requests.length;
    for (const [at, request] of requests.entries()) {
      const reply = (answer: GroupReply): void => {
        replies[at] = answer;
        left -= 1;
        if (left === 0) this.#later(0, () => (replies.some(isRefusal) ? this.#abandon() : done(replies)));
      };
      this.#host.sendToLeader({ ...request, splits: this.#splits }, { reply });
    }
  }

  #transact(steps: Steps): void {
    const command = { type: 'distributed', ...steps } as const;
    const commands = encodeCommands([{ sequence: this.#nextSequence(), command }]);
    this.#ask([{ ...nodeRequest(this.#replica.group, command), commands }], ([reply]) => {
      const result = soleOutcome(reply as GroupReply);
      if (result.type === 'verdict' && result.outcome.type !== 'failed') this.#resume(result.outcome);
      else this.#abandon();
    });
  }
}

function isRefusal(reply: GroupReply): boolean {
  return (reply.type === 'results' ? soleOutcome(reply) : reply).type === 'refused';
}
