/** A cluster bootstraps with `--seeds`, amid crashes, lost disks and partitions. */
import { defaultTimings } from '@kvorum/common';
import type { Run, Scenario } from '../run/run.ts';
import type { ProcessId } from '../world/network.ts';
import { processName } from '../world/process-name.ts';

/**
 * How long a dead seed may still count as present: the timeouts of a join request's two stages, the handshake and the
 * reply, and the time to write the layout.
 */
const SILENCE_MS_MAX = 2 * defaultTimings.checkInAnswerMsMax + 200;

/** Tracks which cluster each node's disk belongs to, and requires that there is only one cluster. */
class Homes {
  readonly #run: Run;
  readonly #clusters = new Map<ProcessId, string>();
  /** The processes that have lost their disks and joined no cluster since. */
  readonly wiped = new Set<ProcessId>();
  /** When each node that is down went down. */
  readonly #downMs = new Map<ProcessId, number>();

  constructor(run: Run) {
    this.#run = run;
    run.world.watch({
      onTurn: (process) => this.#look(process),
      onUp: (process) => this.#downMs.delete(process),
      onDown: (process) => this.#downMs.set(process, run.world.nowMs),
    });
  }

  #look(process: ProcessId): void {
    const clusterId = this.#run.world.node(process)?.layout?.clusterId;
    if (clusterId === undefined || this.#clusters.has(process)) return;
    if (this.#clusters.size === 0) this.#checkPresence();
    this.#clusters.set(process, clusterId);
    this.wiped.delete(process);
    const clusters = new Set(this.#clusters.values());
    this.#run.require(clusters.size === 1, `there are ${clusters.size} clusters: ${[...clusters].join(', ')}`);
  }

  /** Checks that a cluster that has just formed includes no node that has long been down. */
  #checkPresence(): void {
    for (const [process, sinceMs] of this.#downMs) {
      const goneMs = this.#run.world.nowMs - sinceMs;
      this.#run.expect(
        goneMs <= SILENCE_MS_MAX,
        `a cluster was formed with ${processName(process)}, gone for ${goneMs} ms`,
      );
    }
  }

  /** Wipes the disk, unless a cluster of all nodes could lose its majority by that. */
  wipe(process: ProcessId): void {
    const { world, nemesis } = this.#run;
    if (!this.wiped.has(process) && this.wiped.size + 1 > (world.processes.length - 1) / 2) return;
    this.wiped.add(process);
    this.#clusters.delete(process);
    nemesis.wipe(process);
  }
}

export const seeds: Scenario = {
  name: 'seeds',
  summary:
    'nodes with the same --seeds start in any order amid crashes, lost disks and partitions; exactly one cluster forms',
  nodes: 5,
  shape: (random) => {
    const nodes = random.pick([3, 5]);
    return { nodes, replication: nodes, partitions: 2 };
  },
  seeds: true,
  mixed: true,
  seconds: 2,
  run(run) {
    const { world, random, nemesis } = run;
    const homes = new Homes(run);
    const early = random.pick(world.processes);
    world.start(early);
    world.runFor(random.int(0, 200));
    nemesis.crash(early);
    if (world.random.stream('absent seed').chance(0.1)) loseSeedAfterCheckIn(run);
    for (let step = random.int(8, 30); step > 0; step -= 1) {
      const [process = 0, other = 0] = random.shuffle(world.processes);
      // Faults of the first seed matter most.
      const victim = random.chance(0.3) ? 0 : process;
      if (random.chance(0.1)) {
        // All nodes lose power, and the first seed also loses its disk.
        nemesis.crashAll(random.int(0, 20));
        homes.wipe(0);
      } else if (random.chance(0.5)) world.start(process);
      else if (random.chance(0.3)) nemesis.crash(victim);
      else if (random.chance(0.5)) homes.wipe(victim);
      else if (random.chance(0.7)) nemesis.cut(process, other);
      else world.network.healAll();
      world.runFor(random.int(0, random.chance(0.1) ? 5000 : 200));
    }
    nemesis.heal();
    // A node may have been counted as a founder just before it lost its disk. It then ends up as a spare.
    const isBack = (process: ProcessId): boolean =>
      world.node(process)?.healthy === true || (homes.wiped.has(process) && world.node(process)?.state === 'spare');
    run.requireWithin(
      10_000,
      () => world.processes.every(isBack),
      'not every node has found the cluster within 10 s of the last fault',
    );
    run.startLoad();
    world.runFor(run.durationMs);
    run.finish({ okShareMin: 0.3, okRateMin: 0.9 });
  },
};

/** A seed checks in and crashes. The remaining seeds start once its silence is too long for it to count as present. */
function loseSeedAfterCheckIn({ world, nemesis }: Run): void {
  const [first = 0, lost = 0, ...others] = world.processes;
  world.start(first);
  world.start(lost);
  world.runFor(500);
  nemesis.crash(lost);
  world.runFor(SILENCE_MS_MAX);
  for (const process of others) world.start(process);
  world.runFor(500);
}
