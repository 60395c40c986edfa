/**
 * Drives the passes of the sweep over one group, for as long as this node leads it in one term.
 *
 * 1. A pass begins shortly after a change, so that it finds a batch. An idle sweep has no timer.
 * 2. A pass is abandoned at its first failed wait, and the next one begins after a pause that doubles.
 * 3. No pass runs during an unfinished restore: an entry's record or a registration's marker may still come.
 *
 * State: the job that runs the passes, and the changes that finished passes have seen. It is volatile, so a new leader
 * begins with a pass.
 */
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { Work } from '../../scheduling/job.ts';
import { Job, sleep } from '../../scheduling/job.ts';
import type { CoordinationView } from '../../state/key-value-machine.ts';
import type { FeatureHost } from '../feature-host.ts';
import { SweepPass } from './sweep-pass.ts';
import type { SweepRequests } from './sweep-requests.ts';

const DELAY_MS_MIN = 100;
const DELAY_MS_MAX = 5000;

export class GroupSweep {
  readonly #host: FeatureHost;
  readonly #replica: GroupReplica;
  readonly #term: number;
  readonly #tables: CoordinationView;
  readonly #indexes: CoordinationView['indexes'];
  readonly #requests: SweepRequests;
  readonly #pass: SweepPass;
  readonly #job: Job;
  /** The value of `changes` at the start of the last pass that has left no work. */
  #sweptChanges: number | undefined;
  #delayMs = DELAY_MS_MIN;

  constructor(host: FeatureHost, replica: GroupReplica, tables: CoordinationView, requests: SweepRequests) {
    this.#host = host;
    this.#replica = replica;
    this.#term = replica.term.number;
    this.#tables = tables;
    this.#indexes = tables.indexes;
    this.#requests = requests;
    this.#pass = new SweepPass(host, replica.group, tables, requests);
    this.#job = new Job(host.clock, {
      run: () => this.#runPass(),
      // A leader that hands over does not serve. No event tells when it serves again, so the sweep backs off meanwhile.
      mayGoOn: () => this.#isWanted() && replica.serves,
      onEnd: () => this.wake(),
    });
  }

  /** Whether the replica is still in the term for which the sweep was made. */
  get isCurrent(): boolean {
    const replica = this.#replica;
    const isOpen = this.#host.replicas.get(replica.group) === replica;
    const hasSameKeys = this.#tables.indexes === this.#indexes && !this.#requests.isOutdated;
    return isOpen && replica.term.number === this.#term && hasSameKeys;
  }

  /** Rule 1. */
  wake(): void {
    if (this.#indexes.changes !== this.#sweptChanges && this.#isWanted()) this.#job.start();
  }

  stop(): void {
    this.#job.stop();
  }

  /** Rule 3. */
  #isWanted(): boolean {
    return this.isCurrent && this.#tables.restoreVersion === undefined;
  }

  /** Rule 2: only a pass that reaches its end resets the pause. */
  *#runPass(): Work {
    const delayMs = this.#delayMs;
    this.#delayMs = Math.min(2 * delayMs, DELAY_MS_MAX);
    yield* sleep(delayMs);
    const { changes } = this.#indexes;
    const hasLeftWork = yield* this.#pass.run();
    this.#sweptChanges = hasLeftWork ? undefined : changes;
    this.#delayMs = DELAY_MS_MIN;
  }
}
