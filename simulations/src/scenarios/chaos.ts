/**
 * All faults at once. Each seed picks its own mix of faults, limits and workload. A run has three phases:
 *
 * 1. Faults occur under load.
 * 2. All faults heal, and the cluster must serve again.
 * 3. A partial partition persists, and clients must hardly notice it.
 */
import type { Limits } from '@kvorum/common';
import { METADATA_PROTOCOL } from '@kvorum/common';
import type { FaultKind } from '../faults/nemesis.ts';
import { changeKinds, faultKinds } from '../faults/nemesis.ts';
import type { Run, Scenario } from '../run/run.ts';
import { hasLearnt, LEARNT_MS_MAX } from './crashes.ts';
import type { Splits } from './splits.ts';
import type { Workload, WorkloadOptions } from '../workload/workload.ts';
import { defaultWorkload } from '../workload/workload.ts';
import { calmNetwork } from '../world/network.ts';
import type { RandomStream } from '../world/random-stream.ts';

/** The longest that an operation may take during the partial partition, once the time for elections has passed. */
const LATENCY_MS_MAX = 500;
const ELECTIONS_MS = 1000;
/**
 * The most heartbeat rounds that an election takes. This bound matters while rounds are still long after slow links.
 */
const ELECTION_ROUNDS = 4;
const PARTIAL_MS = 4000;
const ASKED_MIN = 4;
/** The size of a burst, which gives even the lightest workload some overlapping operations. */
export const BURST_OPERATIONS = 48;

function chaosOf(shape: Pick<Scenario, 'name' | 'nodes' | 'replication' | 'partitions'>): Scenario {
  return {
    ...shape,
    summary: `a random mix of all faults, then recovery, then a lasting partial partition (replication factor ${shape.replication ?? 3})`,
    seconds: 60,
    mixed: true,
    unsuited: ({ name }) =>
      name.startsWith('broadcast')
        ? `it waits for every member, and some do not come back; registers-${name} has faults that pass`
        : undefined,
    limits: shrunkLimits,
    run(run) {
      strikeAtRandom(run, strikes, randomLoad);
      const phase = stayPartial(run);
      run.heal();
      run.finish({ okShareMin: 0.2, faultyShareMin: 0.08, okRateMin: 0.35 });
      // Other protocols stall or keep electing in some partial partitions; see docs/lab/comparison.md.
      if (run.protocol === METADATA_PROTOCOL) requireLatency(run, phase);
    },
  };
}

/** Injects the seed's mix of faults under load, and then heals the cluster. */
export function strikeAtRandom(
  run: Run,
  kinds: readonly Strike[],
  load: (random: RandomStream) => Partial<WorkloadOptions>,
): void {
  driftClocks(run);
  run.form();
  // Swarm testing: a run that omits some faults reaches states that a run with all of them does not.
  const mix = kinds.filter(() => run.random.chance(0.4));
  // Only this node may be lost permanently, so that each group keeps a majority.
  const victim = run.random.pick(run.world.processes);
  // Only this node changes its address, because a client could not find the cluster if all addresses changed.
  const mover = run.random.pick(run.world.processes);
  run.startLoad(load(run.random));
  run.load.burst(BURST_OPERATIONS);
  const endMs = run.world.nowMs + run.durationMs;
  while (run.world.nowMs < endMs) {
    run.world.runFor(run.random.int(200, 2500));
    if (mix.length > 0) inflict(run, run.random.pick(mix), victim, mover);
    run.world.runFor(run.random.int(200, 2500));
    if (run.random.chance(0.6)) endSomeFaults(run);
  }
  run.heal();
}

export const chaos: readonly Scenario[] = [
  chaosOf({ name: 'chaos-3', nodes: 3 }),
  chaosOf({ name: 'chaos-5', nodes: 5 }),
  chaosOf({ name: 'chaos-5-wide', nodes: 5, replication: 5, partitions: 2 }),
];

/** Within this time, peers notice that a node is down, and persist what they know about it. */
export const SILENCE_MS = 1000;

/** One member after another loses its promises and must catch up as a learner, amid all transient faults. */
export const chaosLearners: Scenario = {
  name: 'chaos-learners',
  summary:
    'nodes repeatedly restart with outdated or missing data, amid transient faults; they catch up, and nothing is lost',
  nodes: 3,
  partitions: 3,
  seconds: 30,
  mixed: true,
  unsuited: ({ hasLearners }) =>
    hasLearners === true ? undefined : 'its members cannot catch up with what they have forgotten',
  run: (run) => loseAndLearn(run),
};

export function loseAndLearn(run: Run, splits?: Splits): void {
  const { world, nemesis, random } = run;
  run.form();
  run.startLoad({ pauseMs: [0, random.pick([100, 1000])] });
  const endMs = world.nowMs + run.durationMs;
  while (world.nowMs < endMs || splits?.isPending === true) {
    const leader = run.leaderOf(random.int(1, world.partitions));
    const others = world.processes.filter((process) => process !== leader);
    const [victim, witness] = random.shuffle(others) as [number, number];
    const disk = world.disk(victim);
    const copy = disk.copy(false);
    const copied = disk.commitCount;
    splits?.strike(() => undefined);
    if (splits !== undefined) run.heal();
    // In most rounds, only the leader and the victim get the next writes.
    const isAlone = random.chance(0.7);
    if (isAlone) nemesis.cut(leader, witness);
    run.load.burst(BURST_OPERATIONS);
    // The witness must learn that the victim has made further commits. Otherwise no node could detect their loss.
    const heardMs = 2 * run.longestRoundMs;
    const hasWritten = world.runUntil(() => disk.commitCount > copied, heardMs);
    world.runFor(heardMs + random.int(0, 800));
    const isPutBack = hasWritten && random.chance(0.5);
    if (isPutBack) nemesis.putBack(victim, copy);
    // A repaired copy makes its node a learner at once, under a layout that may lack the last split.
    if (!isPutBack || (splits !== undefined && random.chance(0.5))) nemesis.repair(victim);
    if (isAlone) nemesis.crash(leader);
    world.runFor(SILENCE_MS);
    world.start(victim);
    for (let faults = random.int(0, 3); faults > 0; faults -= 1) {
      world.runFor(random.int(0, 600));
      inflict(run, random.pick(passingStrikes), victim, victim);
    }
    world.runFor(random.int(0, 1000));
    // Every node must have caught up before the next one loses data.
    run.heal();
    run.expect(
      world.runUntil(() => world.processes.every((process) => hasLearnt(run, process)), LEARNT_MS_MAX),
      'a node never catches up with what it has forgotten',
    );
  }
  splits?.complete();
  run.finish({ okShareMin: 0.2, faultyShareMin: 0.02 });
}

export function shrunkLimits(random: RandomStream): Partial<Limits> {
  const small = <T>(value: T): T | undefined => (random.chance(0.5) ? value : undefined);
  const chosen: { [Name in keyof Limits]?: number | undefined } = {
    entryCommandsMax: small(random.int(1, 4)),
    messageEntryBytesMax: small(random.int(50, 400)),
    acceptsInFlightMax: small(random.int(1, 4)),
    retainedEntriesMax: random.chance(0.8) ? random.int(5, 40) : undefined,
    snapshotChunkBytes: small(random.int(50, 1000)),
    pendingCommandsPerGroupMax: random.chance(0.2) ? random.int(2, 6) : undefined,
    pendingReadsPerGroupMax: random.chance(0.2) ? random.int(2, 6) : undefined,
    requestsPerConnectionMax: random.chance(0.2) ? random.int(2, 8) : undefined,
    unflushedBytesMax: random.chance(0.2) ? random.int(200, 2000) : undefined,
    clientBacklogBytesMax: small(random.int(50, 500)),
    sessionsPerGroupMax: random.chance(0.1) ? random.int(3, 8) : undefined,
    sessionWindowMax: small(random.int(2, 8)),
    replyBytesPerSessionMax: random.chance(0.2) ? random.int(32, 200) : undefined,
  };
  return Object.fromEntries(Object.entries(chosen).filter(([, value]) => value !== undefined));
}

export function randomLoad(random: RandomStream): Partial<WorkloadOptions> {
  // Most seeds have a light load, because a fault's effect depends on its timing, and idle time is cheap to simulate.
  const pauseMsMax = random.pick([400, 1000, 2000, 4000, 4000, 6000]);
  return {
    pauseMs: [0, pauseMsMax],
    timeoutMs: random.pick([200, 1000, 5000]),
    clientsPerConnection: random.pick([1, 1, 3, defaultWorkload.clients]),
  };
}

export type Strike = (typeof strikes)[number];

/**
 * The faults that `inflict` does not take. Clock drift is set at the start of a run, and slow reads accompany other
 * faults. The rest have their own scenarios.
 */
const elsewhere = [
  'clock-drift',
  'slow-reads',
  'silent-link',
  'crash-at-a-moment',
  'older-copy',
  'repaired-disk',
  'second-cluster',
  'swapped-addresses',
  'clone',
  'permanent-loss',
  ...changeKinds,
] as const;
type Elsewhere = (typeof elsewhere)[number];
export const strikes = faultKinds.filter((kind) => !elsewhere.includes(kind as Elsewhere)) as Exclude<
  FaultKind,
  Elsewhere
>[];

/** The transient faults: all but those from which a node may never recover. */
export const passingStrikes = strikes.filter((kind) => !['wiped-disk', 'torn-write', 'bit-flip'].includes(kind));

/** In half of the runs, gives each clock its own rate. */
export function driftClocks(run: Run): void {
  if (run.random.chance(0.5)) run.nemesis.driftClocks(() => 1 + run.random.int(-50, 50) / 1000);
}

/** Slow reads matter most while leaders change and replicas catch up, so they come together with other faults. */
function maybeSlowReads({ world, nemesis, readFaults: random }: Run): void {
  if (random?.chance(0.5) !== true) return;
  const isEverywhere = random.chance(0.5);
  // Reads hang for seconds only if a single disk is affected.
  const loadUsMax = 1000 * random.pick(isEverywhere ? [1, 10, 50] : [10, 200, 1000, 5000]);
  nemesis.slowReads(isEverywhere ? world.processes : [random.pick(world.processes)], {
    loadUs: [100, loadUsMax],
    cachedRecordsMax: random.pick([0, 2, 8]),
    heldRecordsMax: random.pick([2, Infinity, Infinity]),
  });
}

/**
 * Injects one fault. Loss of data affects `victim`, a change of address affects `mover`, and client faults affect
 * `clients`.
 */
export function inflict(
  run: Run,
  fault: Strike,
  victim: number,
  mover: number,
  clients: Pick<Workload, 'processes' | 'crash'> = run.load,
): void {
  const { world, random, nemesis } = run;
  const [a, b] = random.shuffle(world.processes) as [number, number];
  maybeSlowReads(run);
  switch (fault) {
    case 'crash':
      return nemesis.crash(a);
    case 'crash-all':
      return nemesis.crashAll(random.int(0, 500));
    case 'restart-storm':
      return nemesis.storm(
        a,
        Array.from({ length: random.int(2, 6) }, () => random.int(0, 300)),
      );
    case 'pause':
      return nemesis.pause(a, random.int(50, 3000));
    case 'wiped-disk':
      return nemesis.wipe(victim, victim === a ? b : a);
    case 'new-address':
      return nemesis.move(mover);
    case 'isolate':
      return nemesis.isolate(a);
    case 'cut':
      return nemesis.cut(a, b);
    case 'one-way-cut':
      return nemesis.cutOneWay(a, b);
    case 'slow-link':
      // Frames are small here, so only a few kB/s make them queue.
      if (random.chance(0.5)) return nemesis.limitBandwidth(a, b, random.int(2000, 20_000));
      return nemesis.slowLink(a, b, random.int(5, 400));
    case 'half-open':
      return nemesis.halfOpen(a);
    case 'noise':
      return nemesis.noise({
        delayUs: [100, random.int(600, 30_000)],
        loss: random.int(0, 10) / 100,
        duplication: random.int(0, 10) / 100,
        clientReset: random.int(0, 2) / 100,
        clientDuplication: random.int(0, 5) / 100,
      });
    case 'slow-disk':
      // The factors range from a busy disk to one that hangs for seconds.
      return nemesis.slowDisk(a, random.pick([5, 50, 500, 3000]));
    case 'failed-commit':
      return nemesis.failCommit(a);
    case 'full-disk':
      return nemesis.fillDisk(a);
    case 'torn-write':
      return nemesis.tearWrite(victim);
    case 'bit-flip':
      return nemesis.flipBit(victim);
    case 'clock-jump':
      return nemesis.jumpClock(a, random.int(-3_600_000, 3_600_000));
    case 'client-crash': {
      const client = random.pick(clients.processes);
      const downMs = random.int(0, 2000);
      return nemesis.crashClient(client, downMs, () => clients.crash(client, downMs));
    }
    case 'client-pause':
      return nemesis.pauseClient(random.pick(clients.processes), random.int(50, 3000));
    case 'client-cut':
      return nemesis.cutClients(clients.processes, (client, process) => process !== a || client % 3 === 0);
    case 'slow-reader':
      return nemesis.slowReader(random.pick(clients.processes), random.int(50, 2000));
    case 'overload': {
      const operations = random.int(20, 60);
      return nemesis.overload(operations, () => run.load.burst(operations));
    }
  }
}

/** Ends a random subset of the current faults. */
export function endSomeFaults(run: Run): void {
  const { world, random } = run;
  const [nodes, disks, links, noise] = [0.7, 0.7, 0.7, 0.3].map((probability) => random.chance(probability));
  for (const process of world.processes) {
    const disk = world.disk(process);
    if (disks === true) disk.slowness = 1;
    if (disks === true) disk.readFault = undefined;
    if (disks === true) disk.full = false;
    if (nodes === true) world.start(process);
  }
  if (links === true) world.network.healAll();
  if (noise === true) world.network.faults = { ...calmNetwork };
}

/**
 * Cuts as many links as possible while every group keeps a member that reaches a majority. Returns the period of
 * virtual time in which clients must then be served promptly.
 */
function stayPartial(run: Run): Phase {
  const { world } = run;
  const cut = partialCut(run);
  const electionsMs = Math.max(ELECTIONS_MS, ELECTION_ROUNDS * run.longestRoundMs);
  run.nemesis.keepOnly((a, b) => !cut.has(`${a}-${b}`));
  world.runFor(electionsMs);
  const fromUs = world.schedule.nowUs;
  world.runFor(PARTIAL_MS);
  // A workload with long pauses may have started no operation, which would prove nothing.
  if (!run.load.calls.some(({ invokedAt }) => invokedAt >= fromUs)) {
    run.load.burst(ASKED_MIN);
    world.runFor(PARTIAL_MS);
  }
  return { fromUs, toUs: world.schedule.nowUs };
}

interface Phase {
  readonly fromUs: number;
  readonly toUs: number;
}

function partialCut(run: Run): ReadonlySet<string> {
  const { world, random } = run;
  const groups = Array.from({ length: world.options.partitions + 1 }, (_, group) =>
    world.sound.filter((process) => world.node(process)?.group(group) !== undefined),
  );
  const majority = Math.floor(world.options.replication / 2) + 1;
  const cut = new Set<string>();
  const reaches = (a: number, b: number): boolean => !cut.has(`${Math.min(a, b)}-${Math.max(a, b)}`);
  const pairs = world.processes.flatMap((a) => world.processes.filter((b) => a < b).map((b) => `${a}-${b}`));
  for (const pair of random.shuffle(pairs)) {
    cut.add(pair);
    const served = groups.every((members) =>
      members.some((hub) => members.filter((member) => reaches(hub, member)).length >= majority),
    );
    if (!served) cut.delete(pair);
  }
  return cut;
}

/** Expects that every operation which began in the phase was answered within `LATENCY_MS_MAX`. */
function requireLatency(run: Run, { fromUs, toUs }: Phase): void {
  const calls = run.load.calls.filter((call) => call.invokedAt >= fromUs && call.invokedAt <= toUs);
  run.expect(calls.length > 0, 'nothing was asked while a partial partition stayed');
  for (const call of calls) {
    const tookMs = (call.returnedAt - call.invokedAt) / 1000;
    run.longest('latency in a partial partition ms', tookMs);
    const name = `a ${call.kind} of ${call.key} begun at ${call.invokedAt / 1e6} s`;
    const isAnswered = typeof call.result === 'object';
    run.expect(isAnswered, `${name} was not answered while a partial partition stayed`);
    run.expect(!isAnswered || tookMs <= LATENCY_MS_MAX, `${name} took ${tookMs} ms while a partial partition stayed`);
  }
}
