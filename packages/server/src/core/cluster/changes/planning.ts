/**
 * Runs the rules that lead to the next layout without blocking the event loop. The planner takes seconds for the
 * largest clusters, so it gets a bounded amount of work in each turn. The rules stay plain functions: one that needs an
 * unfinished plan is abandoned, and runs again with that plan. The plans of a small cluster finish at once.
 *
 * State: the jobs with an unfinished plan, of which the first one runs. Invariant: a rule is a pure function, so it
 * asks for the same plans in every run.
 */
import type { Clock } from '@kvorum/common';
import type { Computation } from '@kvorum/common/internal';
import { computePlacement } from '@kvorum/common/internal';
import type { Placement, Planner } from '../../layout/moves.ts';

/** The most planning work in one turn. It takes a few milliseconds. */
const WORK_PER_TURN_MAX = 50_000;

const UNFINISHED = new Error('the plan is not finished');

interface Job {
  /** Runs the rule, and delivers its result. Throws UNFINISHED. */
  readonly attempt: (plan: Planner) => void;
  readonly isWanted: () => boolean;
  /** The finished plans, in the order in which the rule asks for them. */
  readonly plans: Placement[];
  unfinished: Computation<Placement> | undefined;
}

export class Planning {
  readonly #clock: Pick<Clock, 'defer'>;
  #jobs: Job[] = [];
  #workLeft = WORK_PER_TURN_MAX;
  #isScheduled = false;

  constructor(clock: Pick<Clock, 'defer'>) {
    this.#clock = clock;
  }

  get isBusy(): boolean {
    return this.#jobs.length > 0;
  }

  /** Calls `done` with the result of the rule, now or in a later turn. A job is dropped once it is no longer wanted. */
  run<Result>(rule: (plan: Planner) => Result, isWanted: () => boolean, done: (result: Result) => void): void {
    const job = { attempt: (plan: Planner) => done(rule(plan)), isWanted, plans: [], unfinished: undefined };
    // A job that is not the first gets no work, so only one at a time holds a large flow network.
    this.#workLeft = this.isBusy ? 0 : WORK_PER_TURN_MAX;
    this.#attempt(job);
  }

  stop(): void {
    this.#jobs = [];
  }

  #attempt(job: Job): void {
    let asked = 0;
    const plan: Planner = (...input) => {
      if (asked === job.plans.length) job.unfinished = computePlacement(...input);
      if (!this.#advance(job)) throw UNFINISHED;
      return job.plans[asked++] as Placement;
    };
    try {
      job.attempt(plan);
    } catch (error) {
      if (error !== UNFINISHED) throw error;
      this.#jobs.push(job);
      this.#schedule();
    }
  }

  /** Returns whether the job has no unfinished plan. */
  #advance(job: Job): boolean {
    while (job.unfinished !== undefined && this.#workLeft > 0) {
      const step = job.unfinished.next();
      if (step.done === true) {
        job.plans.push(step.value);
        job.unfinished = undefined;
      } else this.#workLeft -= step.value;
    }
    return job.unfinished === undefined;
  }

  #schedule(): void {
    if (this.#isScheduled || !this.isBusy) return;
    this.#isScheduled = true;
    this.#clock.defer(() => this.#onTurn());
  }

  #onTurn(): void {
    this.#isScheduled = false;
    this.#jobs = this.#jobs.filter(({ isWanted }) => isWanted());
    this.#workLeft = WORK_PER_TURN_MAX;
    const [first] = this.#jobs;
    if (first !== undefined && this.#advance(first)) {
      this.#jobs.shift();
      this.#attempt(first);
    }
    this.#schedule();
  }
}
