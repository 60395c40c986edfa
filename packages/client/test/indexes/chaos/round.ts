/**
 * One load on a bucket of its own: writers and readers run through the build of its indexes and through a fault, and
 * the cluster comes to rest.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { forgetRegistrations } from '@kvorum/test-support/indexes';
import type { VirtualTime } from '@kvorum/test-support/core/virtual-time';
import { hasOpenTransactions } from '../../../../../simulations/src/run/judge-coordination.ts';
import type { Run } from '../../../../../simulations/src/run/run.ts';
import type { Strike } from '../../../../../simulations/src/scenarios/chaos.ts';
import { inflict } from '../../../../../simulations/src/scenarios/chaos.ts';
import type { RandomStream } from '../../../../../simulations/src/world/random-stream.ts';
import type { KvorumError } from '../../../src/index.ts';
import { collect } from '../../shared-cluster.ts';
import { refuseRegistrations } from '../support.ts';
import type { Call } from './guarantees.ts';
import { Guarantees } from './guarantees.ts';
import type { Load } from './loads.ts';
import type { LookUp } from './look-ups.ts';
import { answerOf, drawLookUp, everyLookUp } from './look-ups.ts';
import type { Kind } from './programs.ts';
import { AGREED_EMAILS, Program } from './programs.ts';
import type { Shadow } from './shadow.ts';
import { StoredBucket } from './stored-bucket.ts';
import type { User } from './users.ts';
import { INDEX_NAMES, KEYS, VALUES } from './users.ts';
import type { Write } from './writes.ts';
import { put, rebuild, reindex } from './writes.ts';

const STRIKES: readonly Strike[] = [
  'crash',
  'crash',
  'crash-all',
  'pause',
  'isolate',
  'cut',
  'one-way-cut',
  'slow-link',
  'noise',
  'noise',
  'slow-disk',
  'client-pause',
  'client-cut',
];
const EXPIRIES = [{}, {}, {}, { ttlMs: 100 }, { ttlMs: 300 }, { keepTtl: true }];
/** The longest time that the cluster and the clients may take for their background work. */
const REST_MS_MAX = 10_000;
/** How long a function waits for a build that another one has abandoned. */
const BUILD_SILENCE_MS = 10_000;
const STEP_MS = 100;
/** How long a load runs in place of the build, if the round cannot wait for that. */
const UNREADY_MS = 4000;
const MIXED_MS = 1000;
const ANSWERS_MIN = 30;

export class Round {
  readonly #run: Run;
  readonly #time: VirtualTime;
  readonly #shadow: Shadow;
  readonly #load: Load;
  readonly #random: RandomStream;
  readonly #stored: StoredBucket;
  readonly #guarantees: Guarantees;
  readonly #programs: Program[] = [];
  readonly #complaints: string[] = [];
  #stamps = 0;
  #isEnding = false;

  constructor(run: Run, time: VirtualTime, shadow: Shadow, load: Load) {
    this.#run = run;
    this.#time = time;
    this.#shadow = shadow;
    this.#load = load;
    this.#random = run.world.random.stream(`workload ${load.name}`);
    this.#stored = new StoredBucket(shadow, load.name);
    this.#guarantees = new Guarantees(shadow.timeline, load.name, load.destroysEntries !== true);
    shadow.onChange = () => this.#checkState();
  }

  /** Returns the violations. */
  async play(): Promise<string[]> {
    const readers = (this.#load.readers ?? ['covering', 'covering']).map((kind) => this.#start(kind));
    await this.#time.until(this.#fill());
    const loops = [
      ...this.#load.writers.map(([kind, writes]) => {
        const writer = this.#start(kind);
        return this.#repeat(writer, 60, () => this.#write(writer, this.#random.pick(writes)));
      }),
      ...readers.map((reader) => this.#repeat(reader, 30, () => this.#lookUp(reader, drawLookUp(this.#random)))),
    ];
    const { lacksRoom, mixesCopies } = this.#load;
    if (lacksRoom || mixesCopies) await this.#passUnsteadily(lacksRoom ? UNREADY_MS : MIXED_MS);
    else await this.#build();
    await this.#passUnsteadily(400);
    const rebuilt = this.#load.rebuilds && this.#write(this.#start('covering'), rebuild);
    await this.#strike();
    const backup = this.#load.restores && collect(this.#start('plain').client.backup());
    await this.#passUnsteadily(400);
    this.#isEnding = true;
    await this.#time.until(Promise.all([...loops, rebuilt]));
    if (backup) await this.#time.until(this.#restore(backup));
    if (!lacksRoom) await this.#rest([...readers.slice(1), this.#start('covering')]);
    await this.#time.until(Promise.all(this.#programs.map(({ client }) => client.close())));

    const judged = this.#guarantees.lookUps.filter(({ error }) => !error).length;
    if (judged < ANSWERS_MIN) this.#complaints.push(`only ${judged} look-ups were checked in full`);
    return [...this.#complaints, ...this.#guarantees.complaints()];
  }

  /** Writes the first records. A first record builds its writer's indexes. */
  async #fill(): Promise<void> {
    const { isCovered, claimsEmails } = this.#load;
    const kind = this.#random.pick(['covering', 'plain', 'knows-email-and-team'] as const);
    const founder = this.#start(isCovered || claimsEmails ? 'covering' : kind);
    for (const key of KEYS) await this.#write(founder, put, key);
    if (founder.kind === 'knows-email-and-team')
      await founder.run(() => forgetRegistrations(founder.client, founder.users));
  }

  /** Runs the invariants that hold in every state. */
  #checkState(): void {
    const { nowMs } = this.#run.world;
    if (this.#complaints.length > 0) return;
    const { isCovered, claimsEmails, mixesCopies } = this.#load;
    const found = [
      ...(mixesCopies ? [] : this.#stored.uncoveredRecords()),
      ...(isCovered ? this.#stored.unawareTraces() : []),
      ...(claimsEmails ? this.#stored.duplicatesOf(AGREED_EMAILS) : []),
    ];
    this.#complaints.push(...found.map((complaint) => `at ${nowMs} ms, ${complaint}`));
  }

  async #strike(): Promise<void> {
    const { nemesis } = this.#run;
    const random = this.#random;
    const processes = this.#programs.map(({ process }) => process);
    inflict(this.#run, random.pick(STRIKES), 0, 0, { processes, crash: () => undefined });
    await this.#time.pass(random.int(300, 900));
    nemesis.heal();
  }

  /** Pauses one program after another, so that the others' whole calls fall between two steps of its call. */
  async #passUnsteadily(durationMs: number): Promise<void> {
    const { world } = this.#run;
    const random = this.#random;
    for (const endMs = world.nowMs + durationMs; world.nowMs < endMs;) {
      const { process } = random.pick(this.#programs);
      world.clients.pause(process);
      await this.#time.pass(random.int(5, 50));
      world.clients.resume(process);
    }
  }

  async #restore(backup: Promise<Uint8Array[]>): Promise<void> {
    const chunks = await backup;
    const operator = this.#start('plain');
    const call = await this.#call(operator, async () => {
      // A repair in the background may put an entry into a partition that is already empty.
      while ((await operator.client.deletePrefix('', { all: true })).deleted > 0);
      await operator.client.restore(async function* () {
        yield* chunks;
      });
    });
    this.#guarantees.writes.push({ ...call, write: { name: 'restore' }, keys: KEYS });
  }

  /** The sweep alone must clean up after covering writers. After others, look-ups must settle what they can. */
  async #rest(readers: readonly Program[]): Promise<void> {
    const stored = this.#stored;
    const { copies, mixesCopies } = this.#load;
    const lookUpAll = () =>
      Promise.all(readers.flatMap((reader) => everyLookUp.map((lookUp) => this.#lookUp(reader, lookUp))));
    const leftovers = (): string[] => [
      ...((mixesCopies ? stored.readyCopies >= 2 * INDEX_NAMES.length : stored.isVerified())
        ? []
        : ['an index is not verified']),
      ...(this.#load.replacesMarkers || stored.isMarkedAsBuilt() ? [] : ['a marker does not say built']),
      ...(hasOpenTransactions(this.#run.world) ? ['a transaction is open'] : []),
      ...(copies === undefined || stored.readyCopies === copies ? [] : [`${stored.readyCopies} copies are ready`]),
      ...(mixesCopies ? [] : [...stored.backlog(), ...stored.staleEntries()]),
    ];
    const restMsMax = mixesCopies ? REST_MS_MAX + BUILD_SILENCE_MS : REST_MS_MAX;
    for (let pauseMs = STEP_MS; pauseMs < restMsMax && leftovers().length > 0; pauseMs *= 2) {
      if (!this.#load.isCovered) await this.#time.until(lookUpAll());
      await this.#time.pass(pauseMs);
    }
    this.#complaints.push(...leftovers().map((leftover) => `at rest, ${leftover}`));
    await this.#time.until(lookUpAll());
    await this.#time.pass(STEP_MS);
  }

  /** The indexes build themselves. In half of the rounds, a call of `reindex` competes with that. */
  async #build(): Promise<void> {
    const call = this.#load.replacesMarkers ? { ...reindex, mayFailWith: ['conflict'] } : reindex;
    if (!this.#load.isCovered && this.#random.chance(0.5))
      await this.#time.until(this.#write(this.#start('covering'), call));
    for (let waitedMs = 0; waitedMs < REST_MS_MAX && !this.#stored.isVerified(); waitedMs += STEP_MS)
      await this.#passUnsteadily(STEP_MS);
    if (!this.#stored.isVerified()) this.#complaints.push('the indexes never got verified');
  }

  #start(kind: Kind): Program {
    const program = new Program(this.#run.world, this.#time, kind, this.#load.name);
    if (this.#load.lacksRoom) refuseRegistrations(program.client);
    this.#programs.push(program);
    return program;
  }

  async #repeat(program: Program, pauseMsMax: number, step: () => Promise<void>): Promise<void> {
    while (!this.#isEnding && this.#complaints.length === 0) {
      await step();
      await program.run(() => sleep(this.#random.int(1, pauseMsMax)));
    }
  }

  async #write(program: Program, write: Write, key = this.#random.pick(KEYS)): Promise<void> {
    const random = this.#random;
    const other = random.pick(KEYS.filter((each) => each !== key));
    const user = this.#drawUser();
    const given = { ...program, random, key, other, user, expiry: random.pick(EXPIRIES) };
    const call = await this.#call(program, () => write.run(given));
    this.#guarantees.writes.push({ ...call, write, keys: write.changes(given), user });
  }

  #drawUser(): User {
    const random = this.#random;
    this.#stamps += 1;
    return {
      email: VALUES.email[random.int(0, VALUES.email.length)] ?? null,
      team: random.pick(VALUES.team),
      tags: VALUES.tags.filter(() => random.chance(0.5)),
      stamp: this.#stamps,
    };
  }

  async #lookUp(program: Program, lookUp: LookUp): Promise<void> {
    this.#guarantees.lookUps.push({ ...(await this.#call(program, () => answerOf(program, lookUp))), lookUp });
  }

  #call<Result>(program: Program, act: () => Promise<Result>): Promise<Call<Result>> {
    const { world } = this.#run;
    return program.run(async () => {
      this.#shadow.catchUp();
      const beganMs = world.nowMs;
      const outcome = await act().then(
        (result) => ({ result }),
        (error: KvorumError) => ({ error }),
      );
      this.#shadow.catchUp();
      return { program, beganMs, endedMs: world.nowMs, ...outcome };
    });
  }
}
