/** The applications of a coordination scenario: which programs run, in how many processes, and with which buffers. */
import { defaultClientTimings } from '@kvorum/client/core';
import type { ProcessId } from '../../world/network.ts';
import type { World } from '../../world/world.ts';
import { Applications } from './applications.ts';
import { HistoryLoad } from './history-load.ts';
import { bankLoad, onCallLoad } from './invariant-loads.ts';
import { LeaseLoad } from './lease-load.ts';
import { LockLoad } from './lock-load.ts';
import { onResumption } from './resumptions.ts';
import { tokenLoad } from './token-load.ts';
import { TransactionLoad } from './transaction-load.ts';
import { ttlLoad } from './ttl-load.ts';
import type { Selection } from './watch-load.ts';
import { WatchLoad } from './watch-load.ts';

const everything: Selection = { type: 'prefix', text: '' };
const selections: readonly Selection[] = [
  { type: 'prefix', text: 'ttl/' },
  { type: 'prefix', text: 'ttl/{a}' },
  { type: 'prefix', text: 'lease/' },
  { type: 'prefix', text: 'txn/' },
  { type: 'key', text: 'ttl/{b}0' },
];
/** A few events fill these buffers, so that a stalled consumer makes the servers stop sending. */
const smallBuffers = { watchBufferBytes: 2000, watchCreditBytes: 300 };

export class CoordinationLoad {
  readonly applications: Applications;
  readonly transactions = new TransactionLoad();
  readonly leases = new LeaseLoad();
  readonly lock: LockLoad;
  readonly history: HistoryLoad;
  readonly watchers: WatchLoad[];
  readonly #stoppedWatchers: WatchLoad[] = [];
  readonly #writers: ProcessId[] = [];

  constructor(world: World, spansGroups: boolean, count: (name: string, by?: number) => void) {
    const random = world.random.stream('workload shape');
    const timings = { ...defaultClientTimings, ...(random.chance(0.5) && smallBuffers) };
    this.applications = new Applications(world, { timings, spansGroups }, count);
    const [one, other] = random.shuffle(selections) as [Selection, Selection];
    // Watchers of the same keys in one client share a subscription.
    const watchersByClient = [[everything], [one, one], [other]].map((ofClient) =>
      ofClient.map((selection) => new WatchLoad(selection, random.pick(['now', 'state']))),
    );
    this.watchers = watchersByClient.flat();
    this.lock = new LockLoad('job', random.pick([1, 1, 2]));
    const writers = [
      this.transactions,
      ttlLoad,
      this.leases,
      ...(spansGroups ? [this.transactions, bankLoad, onCallLoad] : []),
    ];
    for (let twice = 0; twice < 2; twice += 1)
      this.#writers.push(this.applications.start({ run: (app) => writers.forEach((program) => program.run(app)) }));
    this.#writers.push(this.applications.start(tokenLoad));
    for (let contenders = this.lock.permits + 2; contenders > 0; contenders -= 1) this.applications.start(this.lock);
    for (const watchers of watchersByClient) {
      const client = this.applications.start({ run: (app) => watchers.forEach((watcher) => watcher.run(app)) });
      onResumption(world.network, client, () => count('watches resumed at another member'));
    }
    this.history = new HistoryLoad(random);
    this.applications.start(this.history);
  }

  /** Stores the cursor of a random watcher. */
  storeCursor(): void {
    this.#stoppedWatchers.push(this.applications.random.pick(this.watchers).copy());
  }

  /** Starts a client that resumes from the oldest stored cursor. */
  resumeStoredCursor(): void {
    const watcher = this.#stoppedWatchers.shift();
    if (watcher === undefined) return;
    this.watchers.push(watcher);
    this.applications.start(watcher);
  }

  /** Each writer starts this many steps at once, so that transactions conflict, and faults meet them in flight. */
  burst(steps: number): void {
    for (const process of this.#writers) this.applications.running(process)?.burst(steps);
  }
}
