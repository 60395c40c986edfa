/**
 * Scenarios in which an address or a data directory does not identify a node: a second cluster, reused addresses and
 * clones.
 */
import { isSameAddress } from '@kvorum/common';
import type { Run, Scenario } from '../run/run.ts';
import type { ProcessId } from '../world/network.ts';
import { processName } from '../world/process-name.ts';

/** Clients learn a new layout within this time. */
const SETTLE_MS = 1500;
const PROGRESS_MS_MAX = 3000;
/** A clone waits up to 2 s for the original to answer. */
const VERDICT_MS_MAX = 5000;
const BURST = 24;

const reusedAddresses: Scenario = {
  name: 'reused-addresses',
  summary:
    'a second cluster takes over the address of a node, or two nodes swap theirs: no operation reaches the second cluster, and the first one keeps serving',
  nodes: 3,
  partitions: 2,
  seconds: 10,
  run(run) {
    const { nemesis, world, random } = run;
    run.form();
    run.startLoad({ pauseMs: [0, 100] });
    const endMs = world.nowMs + run.durationMs;
    for (let round = 0; world.nowMs < endMs; round += 1) {
      const [a = 0, b = 0] = random.shuffle(world.processes);
      if (round % 2 === 0) nemesis.yieldAddress(a);
      else nemesis.swapAddresses(a, b);
      run.load.burst(BURST);
      world.runFor(SETTLE_MS);
      run.requireProgress(PROGRESS_MS_MAX, 'after an address was reused');
    }
    for (const outsider of world.outsiders) {
      const sessions = (world.node(outsider)?.status()['groups'] as { sessions: number }[]).map(
        (group) => group.sessions,
      );
      run.expect(Math.max(...sessions) === 0, `a client has written to the cluster of ${processName(outsider)}`);
    }
    run.heal();
    run.finish({ okShareMin: 0.6 });
  },
};

const clonedNodes: Scenario = {
  name: 'cloned-nodes',
  summary:
    'copies of data directories start while the originals run or are paused: a copy is refused while its original answers, and otherwise the original is fenced',
  nodes: 3,
  partitions: 2,
  seconds: 15,
  run(run) {
    const { world, random } = run;
    run.form();
    run.startLoad({ pauseMs: [0, 100] });
    const endMs = world.nowMs + run.durationMs;
    const steps = random.shuffle([cloneAll, cloneOutOfSight, cloneWhilePaused]);
    for (let round = 0; world.nowMs < endMs; round += 1) {
      run.load.burst(BURST);
      steps[round % steps.length]?.(run, random.pick(world.processes));
      world.runFor(SETTLE_MS);
      run.requireProgress(PROGRESS_MS_MAX, 'after a node was cloned');
    }
    run.heal();
    run.finish({ okShareMin: 0.6 });
  },
};

export const identity: readonly Scenario[] = [reusedAddresses, clonedNodes];

/** Clones every node. Each clone reaches its original, and must stop. */
function cloneAll(run: Run): void {
  const clones = run.world.processes.flatMap((process) => run.nemesis.clone(process) ?? []);
  requireRefused(run, clones);
}

/** Clones a node. The clone cannot reach its original, so the peers must refuse it. */
function cloneOutOfSight(run: Run, original: ProcessId): void {
  const clone = run.nemesis.clone(original);
  if (clone === undefined) return;
  run.world.network.cut(clone, original);
  requireRefused(run, [clone]);
}

function requireRefused(run: Run, clones: readonly ProcessId[]): void {
  const { world } = run;
  const areDown = (): boolean => clones.every((clone) => world.node(clone) === undefined);
  run.require(world.runUntil(areDown, VERDICT_MS_MAX), 'a clone runs beside its original');
  run.require(world.up.length === world.processes.length, 'a clone has stopped an original');
  world.runFor(SETTLE_MS);
  run.expect(!clones.some((clone) => isInLayout(run, clone)), 'the layout has the address of a refused clone');
}

/**
 * Clones a paused node, which looks like a change of address to its peers. Afterwards the node moves back, with the
 * clone's data.
 */
function cloneWhilePaused(run: Run, original: ProcessId): void {
  const { world, nemesis } = run;
  world.pause(original);
  const clone = nemesis.clone(original);
  if (clone === undefined) return world.resume(original);
  const hasMoved = (): boolean => isInLayout(run, clone) && world.node(clone)?.healthy === true;
  run.require(world.runUntil(hasMoved, VERDICT_MS_MAX), 'a node did not move while its former process was paused');
  run.load.burst(BURST);
  world.resume(original);
  const isFenced = (): boolean => world.node(original) === undefined;
  run.require(world.runUntil(isFenced, VERDICT_MS_MAX), 'the former process was not fenced after a move');
  run.require(world.node(clone) !== undefined, 'the former process has stopped its successor');
  world.kill(clone);
  world.exchangeDisk(original, world.disk(clone));
  world.start(original);
  run.requireWithin(
    VERDICT_MS_MAX,
    () => isInLayout(run, original) && !isInLayout(run, clone),
    'the node did not move back',
  );
}

function isInLayout({ world }: Run, process: ProcessId): boolean {
  const address = world.address(process);
  return world.up.some((up) => world.node(up)?.layout?.nodes.some((node) => isSameAddress(node.address, address)));
}
