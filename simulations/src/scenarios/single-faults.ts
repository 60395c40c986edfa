/**
 * Scenarios that each repeat one kind of fault under load. The checks of every run apply: linearizability, exactly-once
 * execution, equal logs and states, and progress after healing.
 */
import type { Limits } from '@kvorum/common';
import { defaultTimings, marked, nodeName } from '@kvorum/common';
import { ELECTION_TIMEOUT_MS } from '../run/run.ts';
import type { Run, Scenario } from '../run/run.ts';

/** A new leader serves within this time, including the clients' retries. */
const OUTAGE_MS_MAX = 1000;
/**
 * The outage when a client's connections are half-open but the leader is healthy. The client notices after a second of
 * silence.
 */
const SILENT_OUTAGE_MS_MAX = 1500;
/** A paused leader is replaced like a dead one, and its clients learn of the new leader from the other nodes. */
const STANDSTILL_OUTAGE_MS_MAX = 600;

/** A node replaces a link that has been silent for this long. */
const PEER_SILENCE_MS_MAX = defaultTimings.peerSilenceRoundsMax * defaultTimings.heartbeatRoundMs;

/** The number of operations in a burst. More would make the linearizability check slow. */
const BURST = 80;

interface Trouble {
  readonly name: string;
  readonly summary: string;
  readonly nodes?: number;
  /** Inflicts the fault once more. */
  readonly strike: (run: Run, leader: number) => void;
  /** Ends the fault. */
  readonly relieve?: (run: Run) => void;
  /** Every partition must acknowledge a write within this time of each fault. */
  readonly outageMsMax: number;
  /** The minimum of answered operations, as a fraction of those that the workload could complete. Default: 0.58. */
  readonly okShareMin?: number;
  readonly limits?: Partial<Limits>;
}

const restart = (run: Run): void => run.world.startAll();

const troubles: readonly Trouble[] = [
  {
    name: 'asymmetric-partition',
    summary: "the leader's links work in one direction only; a new leader is elected within 1 s",
    strike: (run, leader) => {
      const toLeader = run.random.chance(0.5);
      for (const other of run.world.processes) {
        if (other === leader) continue;
        if (toLeader) run.nemesis.cutOneWay(other, leader);
        else run.nemesis.cutOneWay(leader, other);
      }
    },
    relieve: (run) => run.world.network.healAll(),
    outageMsMax: OUTAGE_MS_MAX,
  },
  {
    name: 'paused-leader',
    summary: "the leader's process is paused; a new leader is elected, and the old one's late timers do no harm",
    strike: (run, leader) => run.nemesis.pause(leader, run.random.int(3, 40) * ELECTION_TIMEOUT_MS),
    // Resume before the next pause, because two paused nodes of three would leave no majority.
    relieve: (run) => {
      for (const process of run.world.processes) run.world.resume(process);
    },
    outageMsMax: STANDSTILL_OUTAGE_MS_MAX,
    okShareMin: 0.37,
  },
  {
    name: 'clock-drift',
    summary: 'clocks drift by up to 10 %, and wall clocks jump by hours; only client sessions depend on them',
    strike: (run) => {
      const process = run.random.pick(run.world.processes);
      run.nemesis.jumpClock(process, run.random.int(-7_200_000, 7_200_000));
    },
    outageMsMax: OUTAGE_MS_MAX,
  },
  {
    name: 'slow-links',
    summary: 'some links add up to 80 ms in one direction; the cluster stays available',
    nodes: 5,
    strike: (run) => {
      const [a, b] = run.random.shuffle(run.world.processes) as [number, number];
      run.nemesis.slowLink(a, b, run.random.int(5, 80));
    },
    outageMsMax: OUTAGE_MS_MAX,
  },
  {
    name: 'silent-links',
    summary:
      "the leader's connections silently drop all messages in one direction; a new leader is elected, and nodes reconnect",
    strike: (run, leader) => {
      const outwards = run.random.chance(0.5);
      for (const other of run.world.processes) {
        if (other === leader) continue;
        if (outwards) run.nemesis.silenceLink(leader, other);
        else run.nemesis.silenceLink(other, leader);
      }
    },
    // The nodes must end this fault themselves, by reconnecting.
    relieve: (run) => {
      const { network, processes } = run.world;
      const silent = (): boolean => processes.some((a) => processes.some((b) => network.isSilent(a, b)));
      const renewed = run.world.runUntil(() => !silent(), 2 * PEER_SILENCE_MS_MAX);
      run.expect(renewed, 'a silent link was not made again');
    },
    outageMsMax: OUTAGE_MS_MAX,
  },
  {
    name: 'half-open-connections',
    summary:
      "a node's client connections die silently; clients detect it, and use other nodes if it has no free connection",
    strike: (run, leader) => run.nemesis.halfOpen(leader),
    outageMsMax: SILENT_OUTAGE_MS_MAX,
    okShareMin: 0.29,
    // The limit is one more than the number of clients.
    limits: { clientConnectionsMax: 9 },
  },
  {
    name: 'all-half-open',
    summary: 'every client connection dies silently, as when a NAT restarts; clients reconnect within 1.5 s',
    strike: (run) => {
      for (const process of run.world.processes) run.nemesis.halfOpen(process);
    },
    outageMsMax: SILENT_OUTAGE_MS_MAX,
    okShareMin: 0.29,
  },
  {
    name: 'failing-disk',
    summary: 'a disk write fails; the node stops without acknowledging unpersisted data, and restarts',
    strike: (run, leader) => run.nemesis.failCommit(leader),
    relieve: restart,
    outageMsMax: OUTAGE_MS_MAX,
  },
  {
    name: 'full-disk',
    summary: "the leader's disk fills up; a new leader is elected, and the node resumes writing once space is free",
    strike: (run, leader) => run.nemesis.fillDisk(leader),
    relieve: (run) => {
      run.expect(run.world.up.length === run.world.processes.length, 'a node ended because its disk was full');
      for (const process of run.world.processes) run.world.disk(process).full = false;
    },
    outageMsMax: OUTAGE_MS_MAX,
  },
  {
    name: 'damaged-disk',
    summary: 'a disk has torn writes and bit flips; its node neither serves nor replicates corrupt data',
    nodes: 5,
    strike: (run) => {
      // Always damage the same node, so that each group keeps a majority.
      if (run.random.chance(0.3)) run.nemesis.tearWrite(0);
      else run.nemesis.flipBit(0);
    },
    relieve: (run) => {
      if (run.world.brokenBecause(0) === undefined) return restart(run);
      run.count('damage found');
      run.nemesis.wipe(0, 1);
    },
    outageMsMax: OUTAGE_MS_MAX,
  },
  {
    name: 'wiped-disk',
    summary: 'a node restarts with an empty disk; it joins as a new node and never uses its old identity',
    strike: (run) => run.nemesis.wipe(2, run.random.int(0, 1)),
    outageMsMax: OUTAGE_MS_MAX,
  },
  {
    name: 'restart-storm',
    summary: 'a node crashes repeatedly, soon after each start; the cluster stays available',
    strike: (run, leader) => {
      const livesMs = Array.from({ length: run.random.int(3, 8) }, () => run.random.int(0, 250));
      run.nemesis.storm(leader, livesMs);
    },
    outageMsMax: OUTAGE_MS_MAX,
  },
  {
    name: 'new-addresses',
    summary: 'the nodes restart on new ports, one at a time; nodes and clients find them again',
    strike: (run, leader) => run.nemesis.move(leader),
    relieve: restart,
    outageMsMax: OUTAGE_MS_MAX,
  },
  {
    name: 'client-crashes',
    summary: 'clients crash and restart with new sessions; their requests in flight are applied at most once',
    strike: (run) => {
      const client = run.random.pick(run.load.processes);
      const downMs = run.random.int(0, 500);
      run.nemesis.crashClient(client, downMs, () => run.load.crash(client, downMs));
    },
    outageMsMax: OUTAGE_MS_MAX,
  },
  {
    name: 'client-pauses',
    summary: 'clients are paused and resume with late timers; they accept the replies that arrived meanwhile',
    strike: (run) => run.nemesis.pauseClient(run.random.pick(run.load.processes), run.random.int(50, 1000)),
    outageMsMax: OUTAGE_MS_MAX,
  },
];

export const singleFaults: readonly Scenario[] = troubles.map((trouble) => ({
  name: trouble.name,
  summary: trouble.summary,
  nodes: trouble.nodes ?? 3,
  partitions: 2,
  seconds: 20,
  // Some of these faults have no effect, because a node whose disk is already damaged may write nothing more.
  mixed: trouble.name === 'damaged-disk',
  limits: () => ({ retainedEntriesMax: 20, snapshotChunkBytes: 400, ...trouble.limits }),
  run(run) {
    if (trouble.name === 'clock-drift') run.nemesis.driftClocks(() => run.random.int(90, 110) / 100);
    run.form();
    run.startLoad({ pauseMs: [0, 100] });
    const endMs = run.world.nowMs + run.durationMs;
    while (run.world.nowMs < endMs) {
      run.world.runFor(run.random.int(200, 1500));
      trouble.strike(run, run.leaderOf(run.random.int(1, 2)));
      run.longest('longest gap ms', run.requireProgress(trouble.outageMsMax, `after ${trouble.name}`));
      run.world.runFor(run.random.int(200, 3000));
      trouble.relieve?.(run);
    }
    run.heal();
    run.finish({ okShareMin: trouble.okShareMin ?? 0.58 });
    if (trouble.name === 'damaged-disk') run.expect((run.counts['damage found'] ?? 0) > 0, 'no damage was ever found');
  },
}));

export const overload: Scenario = {
  name: 'overload',
  summary:
    "a burst exceeds a group's limit on pending requests; the excess is rejected without effect, and the rest succeeds",
  nodes: 3,
  partitions: 2,
  seconds: 10,
  limits: () => ({ pendingCommandsPerGroupMax: 8, pendingReadsPerGroupMax: 8, requestsPerConnectionMax: 64 }),
  run(run) {
    run.form();
    run.startLoad();
    const endMs = run.world.nowMs + run.durationMs;
    while (run.world.nowMs < endMs) {
      run.nemesis.overload(BURST, () => run.load.burst(BURST));
      run.world.runFor(1000);
    }
    run.finish({ okShareMin: 0.71 });
    const unknown = run.figures?.indeterminate ?? 0;
    run.expect(unknown === 0, `of ${unknown} operations nobody knows whether they were applied`);
    run.expect(marked('busy') > 0, 'nothing was ever refused');
  },
};

export const fullBacklog: Scenario = {
  name: 'full-backlog',
  summary: 'a follower is paused until the send queue to it overflows; clients are unaffected, and it catches up',
  nodes: 3,
  partitions: 1,
  seconds: 10,
  limits: () => ({ peerBacklogBytesMax: 5000 }),
  run(run) {
    run.form();
    run.startLoad({ pauseMs: [0, 10] });
    run.world.runFor(500);
    const leader = run.leaderOf(1);
    const follower = run.random.pick(run.world.processes.filter((process) => process !== leader));
    run.nemesis.pause(follower, run.durationMs / 2);
    run.longest('longest gap ms', run.requireProgress(OUTAGE_MS_MAX, 'while a follower was paused'));
    run.world.runFor(run.durationMs);
    run.heal();
    const peer = nodeName(run.world.node(follower)?.id ?? 0);
    const dropped = run.world.metrics(leader).value('peer_frames_dropped_total', { peer }) ?? 0;
    run.count('dropped frames', dropped);
    run.finish({ okShareMin: 0.35 });
    run.expect(dropped > 0, 'no frame was ever dropped');
  },
};

export const slowReader: Scenario = {
  name: 'slow-reader',
  summary:
    'a client stops reading replies; it is disconnected before they exhaust memory, and other clients are unaffected',
  nodes: 3,
  partitions: 1,
  seconds: 10,
  limits: () => ({ clientBacklogBytesMax: 60 }),
  run(run) {
    run.form();
    run.startLoad({ clients: 8, clientsPerConnection: 4, pauseMs: [0, 10] });
    run.world.runFor(500);
    const [slow] = run.load.processes;
    if (slow !== undefined) run.nemesis.slowReader(slow, 3000);
    run.longest('longest gap ms', run.requireProgress(OUTAGE_MS_MAX, 'while a client did not read'));
    run.world.runFor(run.durationMs);
    run.heal();
    run.finish({ okShareMin: 0.18 });
    run.expect(marked('slow-reader-closed') > 0, 'the client was never cut off');
  },
};
