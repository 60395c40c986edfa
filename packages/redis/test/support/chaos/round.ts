/**
 * One load, one fault, and the time after it. A round has its own keys and clients, and so its own history. That bounds
 * the unknown outcomes that the checker must try, and ends the script locks and hot keys, which bypass the optimistic
 * path.
 */
import { countsOf } from '@kvorum/common/internal';
import { ownerOf } from '../../../../../simulations/src/checkers/division.ts';
import type { Run } from '../../../../../simulations/src/run/run.ts';
import type { Strike } from '../../../../../simulations/src/scenarios/chaos.ts';
import { inflict } from '../../../../../simulations/src/scenarios/chaos.ts';
import type { RandomStream } from '../../../../../simulations/src/world/random-stream.ts';
import type { SimulatedGateways } from '../simulated-gateways.ts';
import type { Keys, Load } from './loads.ts';
import { expiries } from './loads.ts';
import type { History } from './recorded-client.ts';
import { RecordedClient } from './recorded-client.ts';

const STRIKES: readonly Strike[] = [
  'crash',
  'crash-all',
  'pause',
  'isolate',
  'cut',
  'one-way-cut',
  'slow-link',
  'slow-link',
  'noise',
  'noise',
  'slow-disk',
  'clock-jump',
];
const PAUSE_MS_MAX = 15;
const RECONNECT_MS = 100;
const LATE_READERS = 4;
/** Enough for a client to connect, or for a gateway to start on a request. */
const MOMENT_MS = 20;

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

export class Round {
  readonly #run: Run;
  readonly #gateways: SimulatedGateways;
  readonly #load: Load;
  readonly #random: RandomStream;
  /** The count of partitions that a split gives during the round, if there is one. */
  readonly #splitCount: number | undefined;
  /** The partition of each key at the end of the round. The first two keys never share one. */
  readonly #groupOf: Map<string, number>;
  readonly #history: History = { calls: [], expiries: [], complaints: [] };
  /** For each client, the end of its work. */
  readonly #clients: Promise<void>[] = [];
  #isEnding = false;

  constructor(run: Run, gateways: SimulatedGateways, load: Load, splits = false) {
    this.#run = run;
    this.#gateways = gateways;
    this.#load = load;
    this.#random = run.world.random.stream(`workload ${load.name}`);
    const { layout } = run.roster;
    this.#splitCount = splits ? 2 * run.world.partitions : undefined;
    const partitioning = { routing: layout.routing, counts: countsOf(layout).concat(this.#splitCount ?? []) };
    const names = this.#random.shuffle(Array.from({ length: 50 }, (_, place) => `${load.name[0]}${place}`));
    const keys = names.map((name) => [name, ownerOf(partitioning, name)] as const);
    const [first, third, ...rest] = keys;
    const second = rest.find(([, group]) => group !== first[1])!;
    this.#groupOf = new Map(this.#random.chance(0.5) ? [first, second] : [first, second, third]);
  }

  async play(): Promise<Pick<History, 'calls' | 'complaints'>> {
    const { world, random } = this.#run;
    const { time } = this.#gateways;
    const isTimed = this.#load === expiries;
    const haveLeadersStayed = isTimed ? this.#watchLeaders() : () => false;
    for (const process of world.processes) {
      this.#clients.push(this.#drive(process, `w${process + 1}`, this.#load.write));
      this.#clients.push(this.#drive(process, `r${process + 1}`, this.#load.read));
    }
    await time.pass(random.int(100, 300));
    if (this.#splitCount !== undefined) {
      this.#run.operator.request({ type: 'partitions', count: this.#splitCount });
      await time.pass(random.int(0, 500));
    }
    await (isTimed ? this.#delayTicks() : this.#strike());
    await time.pass(random.int(200, 400));
    this.#isEnding = true;
    await time.until(Promise.all(this.#clients));
    // An election loses log time, so only a lasting leader must expire keys on time.
    const { calls, complaints } = this.#history;
    const isPunctual = haveLeadersStayed();
    const expired = this.#history.expiries.map((call) => (isPunctual ? call : { ...call, returnedMs: Infinity }));
    return { calls: [...calls, ...expired], complaints };
  }

  /** Half of the faults strike a key's leader, whose gateway keeps its clients while the others elect a successor. */
  async #strike(): Promise<void> {
    const { world, random, nemesis } = this.#run;
    const durationMs = random.int(600, 1500);
    const victim = this.#leaders()[0]?.process ?? random.pick(world.processes);
    await this.#startLateReaders(victim, durationMs);
    const fault = random.pick(['crash', 'isolate', 'freeze', 'freeze', 'any', 'any', 'any', 'any'] as const);
    if (fault === 'any') inflict(this.#run, random.pick(STRIKES), 0, 0, { processes: [], crash: () => undefined });
    else if (fault === 'crash') nemesis.crash(victim);
    else nemesis.isolate(victim);
    // A leader that wakes up in isolation has not noticed its loss, and finds the late readers' requests waiting.
    if (fault === 'freeze') nemesis.pause(victim, durationMs);
    await this.#gateways.time.pass(durationMs + MOMENT_MS);
    nemesis.heal();
  }

  /** Stalls all disks twice, so that keys outlive their deadlines in the applied state. */
  async #delayTicks(): Promise<void> {
    const { world, random, nemesis } = this.#run;
    const { time } = this.#gateways;
    for (let stalls = 0; stalls < 2; stalls += 1) {
      const durationMs = random.int(150, 250);
      await this.#startLateReaders(this.#leaders()[stalls]?.process ?? 0, durationMs);
      for (const process of world.processes) nemesis.slowDisk(process, 500);
      await time.pass(durationMs + MOMENT_MS);
      nemesis.heal();
      await time.pass(random.int(100, 200));
    }
  }

  /**
   * Connects clients that read once, just before the end of a fault that begins next. The other clients cannot see the
   * stale state of that time, because the fault holds up their earlier requests.
   */
  async #startLateReaders(process: number, faultMs: number): Promise<void> {
    const readOnce = async (): Promise<void> => {
      const client = new RecordedClient(this.#gateways, process, `late${process + 1}`, this.#history);
      await Promise.all([client.connect(), sleep(faultMs)]);
      await this.#load.read(client, this.#shuffledKeys(), this.#random);
      client.close();
    };
    this.#clients.push(...Array.from({ length: LATE_READERS }, readOnce));
    await this.#gateways.time.pass(MOMENT_MS);
  }

  #shuffledKeys(): Keys {
    return this.#random.shuffle([...this.#groupOf.keys()]) as unknown as Keys;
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
  async #drive(process: number, name: string, request: Load['read']): Promise<void> {
    const random = this.#random;
    const client = new RecordedClient(this.#gateways, process, name, this.#history);
    for (let isLast = false; !isLast;) {
      while (!(await client.connect())) await sleep(RECONNECT_MS);
      isLast = this.#isEnding;
      await request(client, this.#shuffledKeys(), random);
      if (!this.#isEnding) await sleep(random.int(1, PAUSE_MS_MAX));
    }
    client.close();
  }
}
