/**
 * Leader balancing: after a node's failure, every node again leads its share of the groups, and clients do not notice
 * the transfers.
 */
import { defaultTimings } from '@kvorum/common';
import { longestOutage } from '../run/longest-outage.ts';
import type { Run, Scenario } from '../run/run.ts';
import type { ProcessId } from '../world/network.ts';
import { processName } from '../world/process-name.ts';

/** A node leads its share of the groups within this time of becoming healthy. */
const HOME_MS_MAX = 10_000;
/**
 * The longest that an operation may take during a leadership transfer: one more round trip than usual, with its disk
 * writes.
 */
const LATENCY_MS_MAX = 15;

/** The log line of a node that transfers leadership. */
const MOVES = ': transfers leadership of group';
const BURST_OPERATIONS = 12;
/** Long enough for a node to be given its groups, if it could lead them. */
const CUT_OFF_MS = defaultTimings.leaderWarmUpMs + 1000;
/**
 * Leader changes before this time are ignored. New nodes elect leaders before all their links are up, and again
 * afterwards.
 */
const FIRST_ELECTIONS_MS = 1000;

export const leadersComeHome: Scenario = {
  name: 'leaders-come-home',
  summary: 'nodes crash and restart; leaders are rebalanced within 10 s, no group twice, and clients are unaffected',
  nodes: 3,
  partitions: 5,
  seconds: 20,
  turnUsMax: 100,
  // A short memory makes each crash count as the node's first. `flapping-leader` covers the growing wait after repeated
  // ones.
  timings: { leaderFailureMemoryMs: defaultTimings.leaderWarmUpMs },
  run(run) {
    const { nemesis, random, world } = run;
    const moves = new Moves(run);
    run.form();
    run.startLoad({ keys: 24 });
    // Send a burst at each leadership transfer. The first burst opens the connections for the others.
    run.load.burst(BURST_OPERATIONS);
    world.watch({ onNote: (line) => (line.includes(MOVES) ? run.load.burst(BURST_OPERATIONS) : undefined) });
    const calm: [fromMs: number, toMs: number][] = [];
    const endMs = world.nowMs + run.durationMs;
    while (world.nowMs < endMs) {
      const [process, other] = random.shuffle(world.processes) as [ProcessId, ProcessId];
      nemesis.crash(process);
      const downMs = random.pick([50, 500, 1500]);
      world.runFor(downMs);
      // After a shorter outage the other nodes have not taken over the node's groups, and may elect it again.
      if (downMs >= 500 && random.chance(0.4)) returnCutOff(run, process, other);
      world.start(process);
      run.requireWithin(3000, () => run.allHealthy(), `${processName(process)} did not come back`);
      const healthyMs = world.nowMs;
      const isHome = world.runUntil(() => isEven(run), HOME_MS_MAX);
      run.expect(isHome, `${HOME_MS_MAX} ms after ${processName(process)} returned: ${sharesOf(run)}`);
      run.longest('each leads its share after ms', world.nowMs - healthyMs);
      world.runFor(random.pick([100, 500, 2000, 10_000]));
      calm.push([healthyMs, world.nowMs]);
    }
    run.heal();
    run.finish({ okShareMin: 0.5 });
    run.count('leaders that moved', moves.count);
    run.expect(moves.count > 0, 'no leader ever moved');
    for (const complaint of moves.complaints) run.expect(false, complaint);
    for (const { invokedAt, kind, returnedAt } of run.load.calls) {
      if (!calm.some(([fromMs, toMs]) => invokedAt >= fromMs * 1000 && returnedAt <= toMs * 1000)) continue;
      const tookMs = (returnedAt - invokedAt) / 1000;
      run.longest('latency while leaders move ms', tookMs);
      const name = `a ${kind} begun at ${invokedAt / 1e6} s`;
      run.expect(tookMs <= LATENCY_MS_MAX, `${name} took ${tookMs} ms, and no node was down`);
    }
  },
};

/**
 * The longest that an operation may take while a node shuts down, which is far less than an election. A read may wait
 * for a confirmation from the stopped node, and asks another node after one heartbeat round.
 */
const SHUTDOWN_LATENCY_MS_MAX = defaultTimings.heartbeatRoundMs + 10;
/** Within this time a node has stopped, and all operations that it delayed are answered. */
const SHUTDOWN_MS_MAX = 500;

export const shutdown: Scenario = {
  name: 'shutdown',
  summary:
    'the nodes shut down gracefully one at a time; each transfers leadership first, so no client waits for an election',
  nodes: 3,
  partitions: 5,
  seconds: 20,
  turnUsMax: 100,
  run(run) {
    const { random, world } = run;
    run.form();
    run.startLoad({ keys: 24 });
    for (const process of world.processes) {
      const name = processName(process);
      run.require(
        world.runUntil(() => isEven(run), HOME_MS_MAX + defaultTimings.leaderTransferPauseMs),
        `before ${name} shuts down: ${sharesOf(run)}`,
      );
      // Wait until all nodes have told each other which peers they reach.
      world.runFor(random.int(300, 500));
      const startMs = world.nowMs;
      const groups = ledBy(run).get(process);
      world.shutDown(process);
      run.requireWithin(
        SHUTDOWN_MS_MAX,
        () => world.node(process) === undefined,
        `${name} is still up ${SHUTDOWN_MS_MAX} ms after it was told to shut down, and led ${groups} groups`,
      );
      run.longest('gone after ms', world.nowMs - startMs);
      world.runFor(SHUTDOWN_MS_MAX);
      for (const { invokedAt, kind, returnedAt } of run.load.calls) {
        if (returnedAt < startMs * 1000) continue;
        const tookMs = (returnedAt - invokedAt) / 1000;
        run.longest('latency while a node shuts down ms', tookMs);
        const begun = `a ${kind} begun ${invokedAt / 1000 - startMs} ms after ${name} was told to shut down`;
        run.expect(tookMs <= SHUTDOWN_LATENCY_MS_MAX, `${begun} took ${tookMs} ms`);
      }
      world.start(process);
      run.requireWithin(3000, () => run.allHealthy(), `${name} did not come back`);
    }
    run.heal();
    run.finish({ okShareMin: 0.9 });
  },
};

/**
 * The longest time without an acknowledged write after a leader is paused, even after earlier pauses. It covers an
 * election, and the time for clients to learn the result.
 */
const STANDSTILL_OUTAGE_MS_MAX = 400;

export const standstills: Scenario = {
  name: 'standstills',
  summary: 'the node that leads most groups is repeatedly paused for under a second; failover does not get slower',
  nodes: 3,
  partitions: 5,
  seconds: 20,
  turnUsMax: 100,
  run(run) {
    const { nemesis, random, world } = run;
    run.form();
    run.startLoad({ pauseMs: [0, 50] });
    world.runFor(500);
    const endMs = world.nowMs + run.durationMs;
    while (world.nowMs < endMs) {
      const led = [...ledBy(run)].sort(([, a], [, b]) => b - a);
      const [[process]] = led as [[ProcessId, number]];
      const startMs = world.nowMs;
      const standstillMs = random.int(500, 900);
      nemesis.pause(process, standstillMs);
      world.runFor(standstillMs);
      const { longestMs } = longestOutage(run, startMs, world.nowMs);
      run.longest('without a write after a standstill ms', longestMs);
      run.expect(
        longestMs <= STANDSTILL_OUTAGE_MS_MAX,
        `no write for ${longestMs} ms after ${processName(process)} was paused at ${startMs / 1000} s`,
      );
      world.runFor(random.int(300, 700));
    }
    run.heal();
    run.finish({ okShareMin: 0.3 });
  },
};

/** Restarts the node with its link to `other` cut. It must get no leadership, because `other` could not follow it. */
function returnCutOff(run: Run, process: ProcessId, other: ProcessId): void {
  run.nemesis.cut(process, other);
  run.world.start(process);
  run.world.runFor(CUT_OFF_MS);
  const led = ledBy(run).get(process);
  run.expect(led === 0, `${processName(process)} leads ${led} groups and does not reach ${processName(other)}`);
  run.world.network.healAll();
}

/** How many groups each process leads. */
export function ledBy(run: Run): ReadonlyMap<ProcessId, number> {
  const { options, processes } = run.world;
  const groups = Array.from({ length: options.partitions + 1 }, (_, group) => group);
  return new Map(
    processes.map((process) => {
      const leads = (group: number): boolean => run.world.node(process)?.group(group)?.serves === true;
      return [process, groups.filter(leads).length];
    }),
  );
}

function isEven(run: Run): boolean {
  const { options, processes } = run.world;
  const share = (options.partitions + 1) / processes.length;
  return [...ledBy(run).values()].every((led) => Math.abs(led - share) <= 1);
}

function sharesOf(run: Run): string {
  return [...ledBy(run)].map(([process, led]) => `${processName(process)} leads ${led} groups`).join(', ');
}

/**
 * Counts the leader changes in which the old leader has not crashed, and checks that a group's changes are not too
 * frequent.
 */
class Moves {
  count = 0;
  readonly complaints: string[] = [];
  readonly #leaders = new Map<number, { readonly process: ProcessId; readonly crashes: number }>();
  readonly #movedMs = new Map<number, number>();

  constructor({ world }: Run) {
    world.watch({
      onTurn: (process) => {
        for (let group = 0; group <= world.options.partitions; group += 1) {
          if (world.node(process)?.group(group)?.serves !== true) continue;
          const former = this.#leaders.get(group);
          if (former?.process === process) continue;
          this.#leaders.set(group, { process, crashes: world.crashes(process) });
          if (former !== undefined && world.crashes(former.process) === former.crashes)
            this.#recordMove(group, world.nowMs);
        }
      },
    });
  }

  #recordMove(group: number, nowMs: number): void {
    if (nowMs < FIRST_ELECTIONS_MS) return;
    const sinceMs = nowMs - (this.#movedMs.get(group) ?? -Infinity);
    this.#movedMs.set(group, nowMs);
    this.count += 1;
    // A transfer is observed when the successor serves. Allow one round, because the second transfer may complete
    // faster than the first.
    if (sinceMs < defaultTimings.leaderTransferPauseMs - defaultTimings.heartbeatRoundMs)
      this.complaints.push(`group ${group} was moved ${Math.round(sinceMs)} ms after it was moved before`);
  }
}
