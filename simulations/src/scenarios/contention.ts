/**
 * Reservations under faults. Greedy clients keep writing a few keys, and keep reserving them without a commit. Once the
 * faults have ended, and with that load still running, every transaction must finish and no put may wait long.
 */
import { Reservation } from '@kvorum/client/core/internal';
import { encodeUtf8 } from '@kvorum/common';
import { settle } from '../run/judge-coordination.ts';
import type { Run, Scenario } from '../run/run.ts';
import type { Application } from '../workload/coordination/application.ts';
import type { TransactionLoad } from '../workload/coordination/transaction-load.ts';
import { awaitThat, transactionCluster, TransactionSetup } from './transaction-setup.ts';

const KEYS = ['txn/1', 'txn/2', 'txn/3'];
/** The longest time that a transaction's function may take. */
const FUNCTION_MS = 480;
const PUT_MS_MAX = 1000;
const COMMIT_MS_MAX = 2000;
/** The time allowed for leadership to return to the preferred leaders. */
const SETTLE_MS = 5000;
const CALM_MS = 3000;

export const contention: Scenario = {
  name: 'contention',
  summary: 'greedy writers and reservations amid faults; afterwards every transaction finishes',
  ...transactionCluster,
  run(run) {
    const { world } = run;
    const setup = new TransactionSetup(run, { pauseMsMax: 30 });
    const { applications, load } = setup;
    const contenders = new Contenders(run, load);
    for (const program of contenders.programs) applications.start({ run: program });

    setup.inflictFaults({ faultMsMax: 1000, moreStrikes: ['client-crash'] });
    world.runFor(SETTLE_MS);
    contenders.isCalm = true;
    world.runFor(CALM_MS);
    contenders.isCalm = false;
    awaitThat(run, () => contenders.judged === 0, 'a transaction');
    setup.stopLoads();
    awaitThat(run, () => applications.areIdle, 'an application');
    settle(run, SETTLE_MS);
    setup.finish();
  },
};

type Step = (app: Application, done: () => void) => void;

class Contenders {
  /** Whether the operations that begin now must meet the time limits. */
  isCalm = false;
  /** The number of transactions in flight that must finish. */
  judged = 0;
  readonly #run: Run;
  readonly #load: TransactionLoad;

  constructor(run: Run, load: TransactionLoad) {
    this.#run = run;
    this.#load = load;
  }

  get programs(): ((app: Application) => void)[] {
    const some = (): string[] => this.#run.random.shuffle(KEYS).slice(0, this.#run.random.int(1, KEYS.length));
    const steps: Step[] = [
      (app, done) =>
        this.#timed((end) => this.#load.put(app, this.#run.random.pick(KEYS), end), 'a put', PUT_MS_MAX, done),
      (app, done) =>
        this.#timed((end) => this.#load.commit(app, [], [], some(), end), 'a blind commit', COMMIT_MS_MAX, done),
      (app, done) => this.#transact(app, some(), true, 0, done),
      (app, done) => this.#transact(app, some(), true, FUNCTION_MS, done),
      ...KEYS.flatMap((key): Step[] =>
        Array<Step>(this.#run.random.pick([0, 2])).fill((app, done) =>
          this.#transact(app, [key], true, FUNCTION_MS / 4, done),
        ),
      ),
      (app, done) => this.#transact(app, KEYS, false, FUNCTION_MS, done),
      (app, done) => this.#squat(app, done),
    ];
    return steps.map((step) => (app) => app.repeat((done) => step(app, done)));
  }

  #timed(write: (end: () => void) => void, what: string, msMax: number, done: () => void): void {
    const { world } = this.#run;
    const [startMs, isJudged] = [world.nowMs, this.isCalm];
    write(() => {
      const tookMs = world.nowMs - startMs;
      this.#run.expect(!isJudged || tookMs <= msMax, `${what} has waited for ${Math.round(tookMs)} ms`);
      done();
    });
  }

  #transact(app: Application, keys: readonly string[], writes: boolean, functionMs: number, done: () => void): void {
    const isJudged = this.isCalm;
    if (isJudged) this.judged += 1;
    const onEnd = (hasFinished: boolean): void => {
      if (isJudged) {
        this.judged -= 1;
        this.#run.count('contended transactions');
        this.#run.expect(hasFinished, `a transaction of ${app.name} on ${keys.join(', ')} has starved`);
      }
      done();
    };
    this.#load.transact(app, keys, writes ? keys : [], onEnd, Math.floor(functionMs / keys.length));
  }

  /** Reserves a key and then does nothing, like a holder that has crashed. */
  #squat({ requests, core, host }: Application, done: () => void): void {
    const reservation = new Reservation(requests, core);
    reservation.want([], [encodeUtf8(host.random.pick(KEYS))]);
    requests.run(reservation.acquire(), Infinity, () => requests.clock.setTimer(host.random.int(500, 1500), done));
  }
}
