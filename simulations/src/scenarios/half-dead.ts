/** Partial failures: nodes that still run, but lose packets, are slow, or keep failing and returning. */
import { defaultTimings, METADATA_PROTOCOL } from '@kvorum/common';
import type { Run, Scenario } from '../run/run.ts';
import type { ProcessId } from '../world/network.ts';
import { ledBy } from './leaders.ts';

const LOSS = 0.35;
/** Commits then take over 100 ms, but not long enough to count as stalled. */
const SLOW_DISK_FACTORS = [150, 300] as const;
/** The time within which leaders and clients must leave a faulty node. They stay away while its fault lasts. */
const LEFT_MS_MAX = 15_000;
/** The longest that a put may take, which leaves no time for a retransmission. */
const LATENCY_MS_MAX = 200;
const FLAPS = 5;
/** How often leadership returns to a flapping node. The third wait is longer than the time between two flaps. */
const RETURNS = 2;

const cluster = {
  nodes: 3,
  partitions: 2,
  seconds: 15,
  turnUsMax: 100,
  unsuited: ({ name }) => (name === METADATA_PROTOCOL ? undefined : 'it checks the elections of Sequence Paxos'),
} satisfies Partial<Scenario>;

export const halfDeadNode: Scenario = {
  ...cluster,
  name: 'half-dead-node',
  summary: 'one node loses 35 % of its packets, or gets ever slower; leaders and clients leave it until it is well',
  run(run) {
    const { nemesis, random, world } = run;
    const victim = begin(run);
    const peers = world.processes.filter((process) => process !== victim);
    const others = random.chance(0.5) ? peers : [...peers, ...world.clients.processes];
    const fault = random.pick(['inbound', 'outbound', 'both', 'creeping']);
    if (fault === 'inbound' || fault === 'both') nemesis.losePackets(others, [victim], LOSS);
    if (fault === 'outbound' || fault === 'both') nemesis.losePackets([victim], others, LOSS);
    // The heartbeat rounds adapt to this growing delay, so the node is never suspected.
    for (let delayMs = 20; fault === 'creeping' && delayMs <= 300; delayMs += 20) {
      for (const peer of peers) nemesis.slowLink(victim, peer, delayMs);
      world.runFor(500);
    }
    world.runFor(LEFT_MS_MAX);
    const leftUs = world.nowMs * 1000;
    run.expect(!world.runUntil(() => leads(run, victim), run.durationMs, 10), `a node with a fault (${fault}) leads`);
    expectPromptPuts(run, leftUs);
    end(run, victim);
  },
};

export const slowDiskLeader: Scenario = {
  ...cluster,
  name: 'slow-disk-leader',
  summary: 'the disk of one leader becomes hundreds of times slower; the others lead until it is fast again',
  run(run) {
    const { nemesis, random, world } = run;
    const victim = begin(run);
    nemesis.slowDisk(victim, random.int(...SLOW_DISK_FACTORS));
    world.runFor(LEFT_MS_MAX);
    const leftUs = world.nowMs * 1000;
    run.expect(!world.runUntil(() => leads(run, victim), run.durationMs, 10), 'a node with a slow disk leads');
    expectPromptPuts(run, leftUs);
    end(run, victim);
  },
};

export const lossyClientLinks: Scenario = {
  ...cluster,
  name: 'lossy-client-links',
  summary:
    'the links between the clients and one leader lose 35 % of their packets; the clients go through other nodes',
  run(run) {
    const { nemesis, world } = run;
    const victim = begin(run);
    nemesis.losePackets(world.clients.processes, [victim], LOSS);
    nemesis.losePackets([victim], world.clients.processes, LOSS);
    world.runFor(LEFT_MS_MAX);
    const leftUs = world.nowMs * 1000;
    world.runFor(run.durationMs);
    expectPromptPuts(run, leftUs);
    end(run, victim);
  },
};

export const flappingNode: Scenario = {
  ...cluster,
  name: 'flapping-leader',
  summary:
    'one node keeps being killed, paused or cut off; it gets its groups back twice, and then only once it is stable',
  run(run) {
    const { nemesis, random, world } = run;
    const victim = begin(run);
    let returns = 0;
    for (let flap = 0; flap < FLAPS; flap += 1) {
      random.pick([() => nemesis.kill(victim), () => nemesis.pause(victim, 1000), () => nemesis.isolate(victim)])();
      world.runFor(1000);
      nemesis.heal();
      world.runFor(defaultTimings.leaderTransferPauseMs + 1000);
      if (leads(run, victim)) returns += 1;
    }
    run.expect(returns === RETURNS, `leadership returned ${returns} times in ${FLAPS} flaps`);
    end(run, victim);
  },
};

function expectPromptPuts(run: Run, fromUs: number): void {
  for (const { kind, invokedAt, returnedAt } of run.load.calls) {
    if (invokedAt < fromUs || kind !== 'put') continue;
    const tookMs = (returnedAt - invokedAt) / 1000;
    run.longest('put beside a half-dead node ms', tookMs);
    run.expect(tookMs <= LATENCY_MS_MAX, `a put begun at ${invokedAt / 1e6} s took ${tookMs} ms`);
  }
}

/** Forms the cluster, starts a load, and returns the leader of partition 1. */
function begin(run: Run): ProcessId {
  run.form();
  run.awaitLeadersAtHome();
  run.startLoad({ keys: 8, pauseMs: [0, 150] });
  run.world.runFor(2000);
  return run.leaderOf(1);
}

function end(run: Run, victim: ProcessId): void {
  run.nemesis.heal();
  run.expect(
    run.world.runUntil(() => leads(run, victim), 60_000, 100),
    'a node that is well again leads nothing',
  );
  run.heal();
  run.finish({ okShareMin: 0.5 });
}

function leads(run: Run, process: ProcessId): boolean {
  return ledBy(run).get(process) !== 0;
}
