/**
 * Scenarios for the routing of requests: they are forwarded, duplicated and delayed, and nodes restart or change their
 * addresses.
 */
import { encodeUtf8 } from '@kvorum/common';
import type { ClientCore } from '@kvorum/client/core';
import type { Run, Scenario } from '../run/run.ts';
import type { ProcessId } from '../world/network.ts';
import { calmNetwork } from '../world/network.ts';
import { processName } from '../world/process-name.ts';

/** Clients detect a dead connection after a timeout of 1 s, and then use the one node that they reach. */
const CUT_OFF_MS = [1100, 1500] as const;
/** How long the group is left without a majority. */
const LEADERLESS_MS = [300, 900] as const;
/** The bound on all traffic while there is no leader: heartbeats and the clients' retries. */
const LEADERLESS_FRAMES_PER_MS_MAX = 1;
/** A client that reaches only one node may try each other node for 1 s before it sends its request through that one. */
const SERVED_MS_MAX = 6000;
/**
 * An active client fetches the layout every 5 s, so by the next move it knows the address of the last node that moved.
 */
const BETWEEN_MOVES_MS = 7000;
/** As in `new-addresses`: a new leader serves within this time. */
const OUTAGE_MS_MAX = 1000;
/** The number of operations in a burst. */
const BURST = 24;
/**
 * The number of concurrent reads by a client that is already being served. The client may try the leader directly once
 * more, which takes a second.
 */
const AT_ONCE = 8;
const AT_ONCE_MS_MAX = 3000;

/** A client that may reach only the node `home`. Each node has one. */
interface Neighbour {
  readonly home: ProcessId;
  readonly process: ProcessId;
  readonly core: ClientCore;
}

export const forwarding: Scenario = {
  name: 'forwarding-5',
  summary:
    'each client reaches one node, amid partitions and duplicated messages; forwarding never loops, and rejected requests have no effect',
  nodes: 5,
  replication: 5,
  partitions: 1,
  seconds: 20,
  run(run) {
    const { world, random } = run;
    run.form();
    const neighbours = openNeighbours(run);
    const timeoutMs = random.pick([150, 250, 400]);
    const pauseMsMax = random.pick([1000, 2000, 3000]);
    run.startLoad({ clients: 16, readers: 4, keys: 2, counters: 1, pauseMs: [0, pauseMsMax], timeoutMs });
    const startMs = world.nowMs;
    let calmMs = 0;
    while (world.nowMs < startMs + run.durationMs) {
      cutClients(run);
      noisy(run);
      world.runFor(random.int(...CUT_OFF_MS));
      loseMajority(run);
      world.network.healAll();
      const healedMs = world.nowMs;
      world.runFor(random.int(500, 3000));
      // This burst observes the effects of the one in `loseMajority`.
      burst(run);
      world.runFor(timeoutMs);
      calmMs += world.nowMs - healedMs;
    }
    const calmShare = calmMs / (world.nowMs - startMs);
    run.heal();
    requireServed(run, neighbours);
    run.heal();
    // Deadlines are short, so even while no link is cut, half of the operations may fail on connections that an earlier
    // cut has killed.
    run.finish({ okShareMin: 0.4 * calmShare, faultyShareMin: 0.38 * calmShare, okRateMin: 0.45 * calmShare });
  },
};

export const allNodesMove: Scenario = {
  name: 'all-nodes-move',
  summary:
    'every node moves to a new port, until no address that a client started with is left; active clients stay served',
  nodes: 3,
  partitions: 2,
  seconds: 20,
  run(run) {
    const { nemesis, world, random } = run;
    run.form();
    run.startLoad({ pauseMs: [0, 200] });
    const endMs = world.nowMs + run.durationMs;
    const order = random.shuffle(world.processes);
    for (let moves = 0; world.nowMs < endMs; moves += 1) {
      const process = order[moves % order.length] ?? 0;
      nemesis.move(process);
      // The steady load is so light that its operations overlap only by chance.
      run.load.burst(BURST);
      const nextMs = world.nowMs + BETWEEN_MOVES_MS;
      while (world.nowMs < nextMs) {
        run.longest('longest gap ms', run.requireProgress(OUTAGE_MS_MAX, `after ${processName(process)} had moved`));
        world.runFor(random.int(200, 1000));
      }
    }
    run.heal();
    run.finish({ okShareMin: 0.63, okRateMin: 0.97 });
  },
};

export const fullSessions: Scenario = {
  name: 'full-sessions',
  summary:
    'many clients share a session with a small reply cache; rejected commands are retried out of order, and all complete',
  nodes: 3,
  partitions: 1,
  seconds: 10,
  limits: (random) => ({
    replyBytesPerSessionMax: random.int(32, 200),
    pendingCommandsPerGroupMax: random.int(2, 6),
  }),
  run(run) {
    const { world, random } = run;
    run.form();
    run.startLoad({ clients: 12, clientsPerConnection: 12, pauseMs: [0, random.pick([20, 100])] });
    const endMs = world.nowMs + run.durationMs;
    while (world.nowMs < endMs) {
      burst(run);
      world.runFor(1000);
    }
    run.finish({ okShareMin: 0.05, okRateMin: 1 });
  },
};

export const routing: readonly Scenario[] = [forwarding, allNodesMove, fullSessions];

function openNeighbours(run: Run): readonly Neighbour[] {
  const { world } = run;
  const neighbours = world.processes.map((home) => ({ home, ...world.client() }));
  let waiting = neighbours.length;
  for (const { core } of neighbours) core.whenReady(SERVED_MS_MAX, () => (waiting -= 1));
  run.requireWithin(SERVED_MS_MAX, () => waiting === 0, 'a new client did not learn the layout');
  return neighbours;
}

/** Lets each client of the workload reach only one random node. */
function cutClients({ nemesis, load, world, random }: Run): void {
  const homes = new Map(load.processes.map((client) => [client, random.pick(world.processes)]));
  nemesis.cutClients(load.processes, (client, process) => homes.get(client) === process);
}

function noisy({ nemesis, random }: Run): void {
  const [duplication, clientDuplication] = random.pick([
    [0.5, 0],
    [0, 0.5],
    [0.3, 0.3],
  ] as const);
  nemesis.noise({
    ...calmNetwork,
    delayUs: [100, random.pick([600, 20_000, 50_000])],
    duplication,
    clientDuplication,
  });
}

function burst({ nemesis, load }: Run): void {
  nemesis.overload(BURST, () => load.burst(BURST));
}

/** Leaves only the link between two of the five nodes, so that every request must be refused. */
function loseMajority(run: Run): void {
  const { nemesis, world, random } = run;
  const [a = 0, b = 0, ...lost] = random.shuffle(world.processes);
  // A node that is down refuses connections at once, so that its clients ask other nodes to forward their requests.
  for (const process of lost) if (random.chance(0.5)) nemesis.crash(process);
  nemesis.keepOnly((x, y) => (x === a || x === b) && (y === a || y === b));
  burst(run);
  const framesBefore = world.network.figures.delivered;
  const startMs = world.nowMs;
  world.runFor(random.int(...LEADERLESS_MS));
  const framesPerMs = (world.network.figures.delivered - framesBefore) / (world.nowMs - startMs);
  run.expect(
    framesPerMs <= LEADERLESS_FRAMES_PER_MS_MAX,
    `${framesPerMs.toFixed(2)} frames per ms while nobody could lead`,
  );
  world.startAll();
  const restarts = random.pick([0, 0.4, 0.8]);
  for (const process of world.processes) {
    if (random.chance(restarts)) nemesis.storm(process, [random.int(20, 200), random.int(20, 200)]);
  }
}

/** Requires that every client is served through the one node that it reaches. */
function requireServed(run: Run, neighbours: readonly Neighbour[]): void {
  const { nemesis, world } = run;
  const homes = new Map(neighbours.map(({ process, home }) => [process, home]));
  nemesis.cutClients([...homes.keys()], (client, process) => homes.get(client) === process);
  const startMs = world.nowMs;
  const unserved = new Set(neighbours);
  for (const neighbour of neighbours) {
    const key = encodeUtf8(`neighbour-${neighbour.home}`);
    neighbour.core.submit({ type: 'put', key, value: key }, SERVED_MS_MAX, (outcome) => {
      if (!(outcome instanceof Error)) unserved.delete(neighbour);
    });
  }
  world.runUntil(() => unserved.size === 0, SERVED_MS_MAX);
  run.longest('served by way of one node after ms', world.nowMs - startMs);
  for (const { home } of unserved) run.expect(false, `a client that reaches only ${processName(home)} is not served`);
  if (unserved.size === 0) requireAllAtOnce(run, neighbours);
}

/**
 * Requires that all requests succeed when a node forwards several in one frame. They are scans if possible, because a
 * client combines gets into one request.
 */
function requireAllAtOnce(run: Run, neighbours: readonly Neighbour[]): void {
  const { world } = run;
  const startMs = world.nowMs;
  const hasScans = run.traits.order === 'log';
  let waiting = 0;
  const onReply = (outcome: unknown): void => {
    if (!(outcome instanceof Error)) waiting -= 1;
  };
  for (const { core, home } of neighbours) {
    const key = encodeUtf8(`neighbour-${home}`);
    waiting += AT_ONCE;
    const scan = { type: 'scan', key, end: undefined, reverse: false, detail: 'keys', keysMax: 1 } as const;
    for (let i = 0; i < AT_ONCE; i += 1)
      core.submit(hasScans ? scan : { type: 'get', key }, SERVED_MS_MAX, onReply, undefined, { group: 1, splits: 0 });
  }
  world.runUntil(() => waiting === 0, AT_ONCE_MS_MAX);
  run.longest('many at once answered after ms', world.nowMs - startMs);
  run.expect(waiting === 0, `${waiting} reads by way of one node did not succeed within ${AT_ONCE_MS_MAX} ms`);
}
