/**
 * One load, one fault, and the time after it. A round has its own keys and clients, and so its own history. That bounds
 * the unknown outcomes that the checker must try, and ends the script locks and hot keys, which bypass the optimistic
 * path.
 */
import { groupOfKey, mapKeyToBytes } from '@kvorum/common';
import type { Run } from '../../../../../simulations/src/run/run.ts';
import type { Strike } from '../../../../../simulations/src/scenarios/chaos.ts';
import { inflict } from '../../../../../simulations/src/scenarios/chaos.ts';
import type { RandomStream } from '../../../../../simulations/src/world/random-stream.ts';
import type { SimulatedGateways } from '../simulated-gateways.ts';
import type { Keys, Load } from './loads.ts';
import { expiries } from './loads.ts';
import type { History } from './recorded-client.ts';
import { RecordedClient } from './recorded-client.ts';

/** The faults that strike the leader of a key. Its gateway keeps its clients, while the others elect a new leader. */
const DEPOSING = ['isolate', 'pause', 'crash'] as const;
const STRIKES: readonly Strike[] = [
  'crash',
  'crash-all',
  'pause',
  'cut',
  'one-way-cut',
  'slow-link',
  'slow-link',
  'noise',
  'noise',
  'slow-disk',
  'clock-jump',
];
const RECONNECT_MS = 100;

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

export class Round {
  readonly #run: Run;
  readonly #gateways: SimulatedGateways;
  readonly #load: Load;
  readonly #random: RandomStream;
  /** The partition of each key. No two keys share one. */
  readonly #groupOf: Map<string, number>;
  readonly #history: History = { calls: [], expiries: [], complaints: [] };
  #isEnding = false;

  constructor(run: Run, gateways: SimulatedGateways, load: Load) {
    this.#run = run;
    this.#gateways = gateways;
    this.#load = load;
    this.#random = run.world.random.stream(`workload ${load.name}`);
    const { layout } = run.roster;
    const names = this.#random.shuffle(Array.from({ length: 50 }, (_, place) => `${load.name[0]}${place}`));
    const keyOf = new Map(names.map((name) => [groupOfKey(layout, mapKeyToBytes(name)), name]));
    const chosen = [...keyOf].slice(0, this.#random.int(2, 3));
    this.#groupOf = new Map(chosen.map(([group, name]) => [name, group]));
  }

  async play(): Promise<Pick<History, 'calls' | 'complaints'>> {
    const { world, random } = this.#run;
    const { time } = this.#gateways;
    const isTimed = this.#load === expiries;
    const haveLeadersStayed = isTimed ? this.#watchLeaders() : () => false;
    const clients = world.processes.flatMap((process) => [
      this.#drive(process, `w${process + 1}`, this.#load.write, 15),
      this.#drive(process, `r${process + 1}`, this.#load.read, 15),
      // A fault holds the others up at once. This client asks later, when its node's state may be stale.
      this.#drive(process, `late${process + 1}`, this.#load.read, 800),
    ]);
    await time.pass(random.int(100, 300));
    await (isTimed ? this.#delayTicks() : this.#strike());
    await time.pass(random.int(200, 400));
    this.#isEnding = true;
    await time.until(Promise.all(clients));
    // An election loses log time, so only a lasting leader must expire keys on time.
    const { calls, complaints } = this.#history;
    const isPunctual = haveLeadersStayed();
    const expired = this.#history.expiries.map((call) => (isPunctual ? call : { ...call, returnedMs: Infinity }));
    return { calls: [...calls, ...expired], complaints };
  }

  async #strike(): Promise<void> {
    const { random, nemesis } = this.#run;
    const durationMs = random.int(600, 1500);
    const [leader] = this.#leaders();
    const fault = random.chance(0.5) ? random.pick(DEPOSING) : undefined;
    if (fault === undefined || leader === undefined)
      inflict(this.#run, random.pick(STRIKES), 0, 0, { processes: [], crash: () => undefined });
    else if (fault === 'pause') nemesis.pause(leader.process, durationMs);
    else nemesis[fault](leader.process);
    await this.#gateways.time.pass(durationMs);
    nemesis.heal();
  }

  /** Stalls all disks a few times, so that keys outlive their deadlines in the applied state. */
  async #delayTicks(): Promise<void> {
    const { world, random, nemesis } = this.#run;
    const { time } = this.#gateways;
    for (let stalls = 0; stalls < 2; stalls += 1) {
      for (const process of world.processes) nemesis.slowDisk(process, 200);
      await time.pass(random.int(50, 100));
      nemesis.heal();
      await time.pass(random.int(300, 400));
    }
  }

  /** The leaders of the keys' partitions, as far as those have one. */
  #leaders(): { process: number; group: number }[] {
    const { world } = this.#run;
    return [...this.#groupOf.values()].flatMap((group) =>
      world.up.filter((process) => world.node(process)?.group(group)?.serves).map((process) => ({ process, group })),
    );
  }

  /** Returns a function that ends the watch, and says whether the leaders have served all the time. */
  #watchLeaders(): () => boolean {
    const { world } = this.#run;
    const leaders = this.#leaders();
    let haveStayed = true;
    const stop = world.watch({
      onTurn: () => (haveStayed &&= leaders.every(({ process, group }) => world.node(process)?.group(group)?.serves)),
    });
    return () => {
      stop();
      return haveStayed;
    };
  }

  /** Runs one client. Its last request begins after the faults, so that a lost write shows. */
  async #drive(process: number, name: string, request: Load['read'], pauseMsMax: number): Promise<void> {
    const random = this.#random;
    const client = new RecordedClient(this.#gateways, process, name, this.#history);
    for (let isLast = false; !isLast;) {
      while (!(await client.connect())) await sleep(RECONNECT_MS);
      isLast = this.#isEnding;
      await request(client, random.shuffle([...this.#groupOf.keys()]) as unknown as Keys, random);
      if (!this.#isEnding) await sleep(random.int(1, pauseMsMax));
    }
    client.close();
  }
}
