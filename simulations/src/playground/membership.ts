/**
 * Adds and replaces nodes with the operator's requests of production.
 *
 * State: the spares that were started, and the requests that are due. Invariant: one request is in flight, and is
 * repeated until the cluster accepts it or its attempts are used up.
 */
import type { ClusterChange } from '@kvorum/common';
import type { Run } from '../run/run.ts';
import { SPARES } from './plan.ts';

const RETRY_US = 200_000;
const ATTEMPTS_MAX = 50;

export class Membership {
  started = 0;
  readonly #run: Run;
  readonly #onRefused: (reason: string) => void;
  /** The waiting changes, each built just before it is sent. Undefined means that nothing is to be done. */
  readonly #due: (() => ClusterChange | undefined)[] = [];

  constructor(run: Run, onRefused: (reason: string) => void) {
    this.#run = run;
    this.#onRefused = onRefused;
  }

  /** The reason why no node can join, or undefined. */
  get obstacle(): string | undefined {
    if (this.#run.protocol !== 'sequence-paxos') return 'only Sequence Paxos can change its members';
    return this.started < SPARES ? undefined : `only ${SPARES} nodes can join`;
  }

  /** Starts a node that takes the place of `replaced`, or that enlarges the cluster. Returns its number. */
  add(replaced: number | undefined): number {
    const { world } = this.#run;
    const process = world.options.nodes + this.started;
    this.started += 1;
    world.start(process);
    const isIdle = this.#due.length === 0;
    this.#due.push(
      () => ({ type: 'add', addresses: [world.address(process)] }),
      () => (replaced === undefined ? this.#growth() : { type: 'drain', nodes: [replaced] }),
    );
    if (isIdle) this.#sendNext(1);
    return process + 1;
  }

  /** A single partition grows with the cluster, but only to odd sizes. */
  #growth(): ClusterChange | undefined {
    const { roster, world } = this.#run;
    const nodes = roster.layout.nodes.filter(({ leaving }) => leaving === undefined).length;
    return world.options.partitions === 1 && nodes % 2 === 1 ? { type: 'replication', factor: nodes } : undefined;
  }

  #sendNext(attempt: number): void {
    const { world, operator } = this.#run;
    const next = (): void => {
      this.#due.shift();
      if (this.#due.length > 0) this.#sendNext(1);
    };
    world.schedule.after(RETRY_US, () => {
      const change = this.#due[0]?.();
      if (change === undefined) return next();
      operator.send(change, (outcome) => {
        if (typeof outcome === 'string' && attempt < ATTEMPTS_MAX) return this.#sendNext(attempt + 1);
        if (typeof outcome === 'string') this.#onRefused(outcome);
        next();
      });
    });
  }
}
