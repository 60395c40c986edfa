/**
 * Where groups are led: after whatever happened to a node each one leads its share again, and nobody notices how it
 * came about.
 */
import { defaultTimings } from '@kvorum/common';
import { longestOutage } from '../run/longest-outage.ts';
import type { Run, Scenario } from '../run/run.ts';
import type { ProcessId } from '../world/network.ts';
import { processName } from '../world/process-name.ts';

/** So soon after a node is well it leads its share. */
const HOME_MS_MAX = 10_000;
/**
 * What an operation may take while leaders move and nothing is wrong: a round trip more than usual, with its writes.
 */
const LATENCY_MS_MAX = 15;

/** What a node says that makes room. */
const MOVES = ': transfers leadership of group';
const BURST_OPERATIONS = 12;
/** Long enough for a node to be given its groups, if it could lead them. */
const CUT_OFF_MS = defaultTimings.leaderWarmUpMs + 1000;
/** Nodes that have just met elect leaders before all of them have links to each other, and again when they do. */
const FIRST_ELECTIONS_MS = 1000;

export const leadersComeHome: Scenario = {
  name: 'leaders-come-home',
  summary: 'nodes crash and restart; leaders are rebalanced within 10 s, no group twice, and clients are unaffected',
  nodes: 3,
  partitions: 5,
  seconds: 20,
  turnUsMax: 100,
  // Each crash stands for a single one. `flapping-leader` covers the growing wait.
  timings: { leaderFailureMemoryMs: defaultTimings.leaderWarmUpMs },
  run(run) {
    const { nemesis, random, world } = run;
    const moves = new Moves(run);
    run.form();
    run.startLoad({ keys: 24 });
    // Asked right when a leader makes room, over connections that are there.
    run.load.burst(BURST_OPERATIONS);
    world.watch({ onNote: (line) => (line.includes(MOVES) ? run.load.burst(BURST_OPERATIONS) : undefined) });
    const calm: [fromMs: number, toMs: number][] = [];
    const endMs = world.nowMs + run.durationMs;
    while (world.nowMs < endMs) {
      const [process, other] = random.shuffle(world.processes) as [ProcessId, ProcessId];
      nemesis.crash(process);
      const downMs = random.pick([50, 500, 1500]);
      world.runFor(downMs);
      // After a shorter time the others have not taken its groups over, and may elect it again.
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
 * What an operation may take while a node shuts down, far less than an election: a read may wait for the word of the
 * node that is gone, and asks another one when the heartbeat round is over.
 */
const SHUTDOWN_LATENCY_MS_MAX = defaultTimings.heartbeatRoundMs + 10;
/** So soon a node is gone, and all that it held up is answered. */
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
      // All nodes have told each other whom they reach.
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

/** Without an acknowledged write, whoever stood still before: an election and its news. */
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

/** A node that does not reach all the others gets nothing: it would leave somebody behind. */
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

/** Watches for leaders that lose a group though their node is up. */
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
    // A move is seen when the successor serves. Where the later one took less time than the earlier, so much is
    // missing.
    if (sinceMs < defaultTimings.leaderTransferPauseMs - defaultTimings.heartbeatRoundMs)
      this.complaints.push(`group ${group} was moved ${Math.round(sinceMs)} ms after it was moved before`);
  }
}
