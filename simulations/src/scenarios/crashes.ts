/** Scenarios in which nodes lose power. Unpersisted data is lost, but no acknowledged write is. */
import { defaultTimings, encodeUtf8 } from '@kvorum/common';
import type { ReplicationProtocol } from '@kvorum/server/core';
import { ELECTION_TIMEOUT_MS } from '../run/run.ts';
import type { Run, Scenario } from '../run/run.ts';
import type { Disk } from '../world/disk.ts';
import type { ProcessId } from '../world/network.ts';
import { processName } from '../world/process-name.ts';

/** A new leader must be elected within four election timeouts. */
const NEW_LEADER_MS_MAX = 4 * ELECTION_TIMEOUT_MS;
/** The bound is lower when only the leader's process dies, because its peers notice that without a timeout. */
const SEEN_LEADER_CRASH_MS_MAX = 2 * ELECTION_TIMEOUT_MS;
/** The longest time without an acknowledged write that the death of a leader may cause, milliseconds. */
export const LEADER_CRASH_OUTAGE_MS_MAX = 1000;
/** A commit counts as hung after ten heartbeat rounds, and an election follows. */
const STALLED_DISK_OUTAGE_MS_MAX = 3000;

export const leaderCrash: Scenario = {
  name: 'leader-crash',
  summary:
    'the leader crashes repeatedly under load; a new one is elected within 400 ms, or 200 ms if only its process died',
  nodes: 3,
  partitions: 1,
  seconds: 20,
  unsuited: ({ name }) => (name.startsWith('broadcast') ? 'it waits for every member' : undefined),
  run(run) {
    run.form();
    run.startLoad();
    const endMs = run.world.nowMs + run.durationMs;
    while (run.world.nowMs < endMs) {
      run.world.runFor(run.random.int(1000, 3000));
      const leader = run.leaderOf(1);
      const isKilled = run.random.chance(0.5);
      if (isKilled) run.nemesis.kill(leader);
      else run.nemesis.crash(leader);
      run.count('leader crashes');
      const crashedMs = run.world.nowMs;
      const led = (): boolean => run.world.up.some((process) => run.world.node(process)?.group(1)?.serves === true);
      const limitMs = isKilled ? SEEN_LEADER_CRASH_MS_MAX : NEW_LEADER_MS_MAX;
      run.expect(run.world.runUntil(led, limitMs), `no new leader within ${limitMs} ms`);
      run.longest(isKilled ? 'new leader after a kill ms' : 'new leader after ms', run.world.nowMs - crashedMs);
      run.requireProgress(LEADER_CRASH_OUTAGE_MS_MAX, 'after the leader crashed');
      run.longest('longest gap ms', run.world.nowMs - crashedMs);
      run.world.runFor(run.random.int(0, 1500));
      run.world.start(leader);
      run.requireWithin(3000, () => run.allHealthy(), 'the node that crashed did not come back');
    }
    run.heal();
    run.finish({ okShareMin: 0.42 });
  },
};

export const stalledDisk: Scenario = {
  name: 'stalled-disk',
  summary:
    "the leader's disk hangs while its process runs; a new leader is elected within 3 s, and the old one catches up",
  nodes: 3,
  partitions: 1,
  seconds: 10,
  run(run) {
    run.form();
    run.startLoad();
    run.world.runFor(1000);
    const leader = run.leaderOf(1);
    run.nemesis.slowDisk(leader, 20_000);
    run.counts['longest gap ms'] = run.requireProgress(STALLED_DISK_OUTAGE_MS_MAX, 'after the disk of the leader hung');
    run.world.runFor(run.durationMs / 2);
    run.expect(run.leaderOf(1) !== leader, 'the node with the hung disk still leads');
    run.world.disk(leader).slowness = 1;
    run.nemesis.crash(leader);
    run.heal();
    run.finish({ okShareMin: 0.42 });
  },
};

export const followerCrash: Scenario = {
  name: 'follower-crash',
  summary: 'a follower crashes, misses writes and restarts; clients are unaffected, and it catches up',
  nodes: 3,
  partitions: 1,
  seconds: 20,
  unsuited: ({ name }) => (name.startsWith('broadcast') ? 'it waits for every member' : undefined),
  run(run) {
    run.form();
    run.startLoad();
    run.world.runFor(1000);
    run.awaitLeadersAtHome();
    const leader = run.leaderOf(1);
    const follower = run.random.pick(run.world.processes.filter((process) => process !== leader));
    const ballot = run.world.node(leader)?.group(1)?.term.number;
    run.nemesis.crash(follower);
    run.world.runFor(run.durationMs / 2);
    run.world.start(follower);
    run.world.runFor(run.durationMs / 2);
    run.expect(run.world.node(leader)?.group(1)?.term.number === ballot, 'the leader changed');
    run.heal();
    run.finish({ okShareMin: 0.54, okRateMin: 0.99 });
  },
};

export const snapshotCatchUp: Scenario = {
  name: 'snapshot-catch-up',
  summary: 'a follower is down until the entries that it needs are compacted; it catches up from a snapshot',
  nodes: 3,
  partitions: 1,
  seconds: 10,
  // A single partition retains twelve times this many entries. The default would take minutes to outgrow.
  limits: () => ({ retainedEntriesMax: 340 }),
  run(run) {
    run.form();
    run.startLoad({ pauseMs: [0, 5] });
    run.world.runFor(500);
    const leader = run.leaderOf(1);
    const follower = run.random.pick(run.world.processes.filter((process) => process !== leader));
    run.nemesis.crash(follower);
    const away = run.world.node(leader)?.group(1)?.log?.decidedIndex ?? 0;
    // Both remaining nodes must have compacted their logs, because leadership may move from one to the other.
    const staying = run.world.processes.filter((process) => process !== follower);
    const compacted = (): boolean =>
      staying.every((process) => (run.world.node(process)?.group(1)?.log?.compactedIndex ?? 0) > away);
    run.require(run.world.runUntil(compacted, 60_000), 'the log was never trimmed');
    run.world.start(follower);
    run.world.runFor(run.durationMs);
    run.heal();
    run.expect(
      run.world.trace.lines.some((line) => line.includes('requests a snapshot of group 1')),
      'no snapshot was needed',
    );
    run.finish({ okShareMin: 0.29, okRateMin: 0.99 });
  },
};

export const restartOfAll: Scenario = {
  name: 'restart-of-all',
  summary: 'all nodes lose power at once, several times; no acknowledged write is lost',
  nodes: 3,
  seconds: 20,
  run(run) {
    run.form();
    run.startLoad();
    const endMs = run.world.nowMs + run.durationMs;
    while (run.world.nowMs < endMs) {
      run.world.runFor(run.random.int(1000, 4000));
      for (const process of run.world.processes) run.nemesis.crash(process);
      run.count('restarts of all nodes');
      run.world.runFor(run.random.int(0, 1000));
      for (const process of run.random.shuffle(run.world.processes)) {
        run.world.start(process);
        run.world.runFor(run.random.int(0, 200));
      }
      run.requireProgress(5000, 'after all nodes restarted');
    }
    run.heal();
    run.finish({ okShareMin: 0.42 });
  },
};

/** Runs one read, and returns the code of its error, or `ok`. */
function readOutcome(run: Run): string | undefined {
  let told: string | undefined;
  run.world.client().core.submit({ type: 'get', key: encodeUtf8('key') }, 1000, (outcome) => {
    told = outcome instanceof Error ? outcome.code : 'ok';
  });
  run.world.runUntil(() => told !== undefined, 2000);
  return told;
}

export const majorityLoss: Scenario = {
  name: 'majority-loss',
  summary: 'a majority crashes; no write is acknowledged until it restarts, and none is lost',
  nodes: 5,
  replication: 5,
  partitions: 2,
  seconds: 20,
  run: (run) => loseMajority(run, ({ random, world }) => random.shuffle(world.processes).slice(0, 3)),
};

export const followersDie: Scenario = {
  name: 'followers-die',
  summary: 'all followers crash; the leader acknowledges no write and reports unavailability until they restart',
  nodes: 3,
  partitions: 1,
  seconds: 20,
  unsuited: ({ name }) => (name === 'last-writer-wins' ? 'it serves without a majority' : undefined),
  run: (run) => loseMajority(run, ({ world }) => world.processes.filter((process) => process !== run.leaderOf(1))),
};

function loseMajority(run: Run, choose: (run: Run) => readonly ProcessId[]): void {
  run.form();
  run.startLoad({ timeoutMs: 2000 });
  run.world.runFor(run.durationMs / 4);
  const lost = choose(run);
  for (const process of lost) run.nemesis.crash(process);
  // The reply to a write that was decided just before the crash may still be in flight.
  run.world.runFor(500);
  const acknowledged = run.load.acknowledgedMs.length;
  const told = readOutcome(run);
  run.expect(told === 'unavailable', `a read without a majority ended with ${told}`);
  run.world.runFor(run.durationMs / 4);
  run.expect(run.load.acknowledgedMs.length === acknowledged, 'a write was acknowledged without a majority');
  for (const process of lost) run.world.start(process);
  run.requireProgress(5000, 'after the majority returned');
  run.world.runFor(run.durationMs / 4);
  run.heal();
  run.finish({ okShareMin: 0.33, faultyShareMin: 0.21 });
}

export const rollingRestart: Scenario = {
  name: 'rolling-restart',
  summary: 'the nodes restart one at a time; the cluster stays available',
  nodes: 3,
  seconds: 20,
  run(run) {
    run.form();
    run.startLoad();
    for (const process of run.world.processes) {
      run.world.runFor(run.durationMs / 8);
      run.nemesis.crash(process);
      run.requireProgress(LEADER_CRASH_OUTAGE_MS_MAX, `while ${processName(process)} is down`);
      run.world.start(process);
      run.requireWithin(3000, () => run.allHealthy(), `${processName(process)} did not come back`);
    }
    run.heal();
    run.finish({ okShareMin: 0.5 });
  },
};

/**
 * A node with an older copy of its data detects that within this time of meeting a peer that has seen its later
 * commits.
 */
const NOTICED_MS_MAX = 500;
/** A member that has lost data catches up within this time of reaching all other members. */
export const LEARNT_MS_MAX = 3000;

export const olderCopy: Scenario = {
  name: 'older-copy',
  summary:
    'a node restarts from an older copy of its data; it does not vote until it has caught up, and nothing is lost',
  nodes: 3,
  partitions: 1,
  seconds: 5,
  run(run) {
    const { world, nemesis, random } = run;
    run.form();
    run.startLoad({ pauseMs: [0, 50] });
    world.runFor(random.int(300, run.durationMs / 4));
    const leader = run.leaderOf(1);
    const others = world.processes.filter((process) => process !== leader);
    const [victim, witness] = random.shuffle(others) as [number, number];
    // Only the leader and the victim get the next writes. The witness still receives the victim's heartbeats.
    nemesis.cut(leader, witness);
    world.runFor(random.int(0, 600));
    const copy = world.disk(victim).copy(!run.hasLearners);
    // Gives the witness time to persist that the victim has made commits after the copy.
    world.runFor(random.int(300, run.durationMs / 4));
    nemesis.crash(leader);
    nemesis.putBack(victim, copy);
    if (random.chance(0.5)) nemesis.crash(witness);
    world.start(witness);
    world.start(victim);
    const isNoticed = (): boolean =>
      run.hasLearners ? isLearner(run, victim) : world.brokenBecause(victim) !== undefined;
    run.expect(world.runUntil(isNoticed, NOTICED_MS_MAX), 'a node takes part with an older copy of its data');
    world.runFor(random.int(0, run.durationMs / 4));
    run.heal();
    if (run.hasLearners) expectToLearn(run, victim);
    world.runFor(run.durationMs / 4);
    run.finish({ okShareMin: 0.3, faultyShareMin: 0.05 });
  },
};

function lacksLearners({ hasLearners }: ReplicationProtocol): string | undefined {
  return hasLearners === true ? undefined : 'its members cannot catch up with what they forgot';
}

export const repairedDisk: Scenario = {
  name: 'repaired-disk',
  summary: 'one node after another restarts without its log and state, and recovers both while other nodes crash',
  unsuited: lacksLearners,
  nodes: 3,
  partitions: 2,
  seconds: 6,
  run(run) {
    const { world, nemesis, random } = run;
    run.form();
    run.startLoad({ pauseMs: [0, 50] });
    for (const victim of random.shuffle(world.processes)) {
      world.runFor(random.int(100, run.durationMs / 8));
      nemesis.repair(victim);
      world.runFor(random.int(0, 300));
      world.start(victim);
      crashMeanwhile(run, 400);
      expectToLearn(run, victim);
    }
    run.finish({ okShareMin: 0.3, faultyShareMin: 0.05 });
  },
};

export const replacedNode: Scenario = {
  name: 'replaced-node',
  summary:
    'a new node replaces one that lost its disk, amid crashes; when the old disk reappears, its data is not trusted',
  unsuited: lacksLearners,
  nodes: 3,
  partitions: 2,
  seconds: 6,
  run(run) {
    const { world, nemesis, random } = run;
    run.form();
    run.startLoad({ pauseMs: [0, 50] });
    for (const victim of random.shuffle(world.processes)) {
      world.runFor(random.int(100, run.durationMs / 8));
      const [witness, other] = random.shuffle(world.processes.filter((process) => process !== victim)) as [
        number,
        number,
      ];
      const lost = world.node(victim)?.id;
      const disk = world.disk(victim);
      nemesis.wipe(victim, witness, lost);
      let learns = false;
      const stopWatching = world.watch({
        onTurn: (process) => {
          learns ||= process === victim && isLearner(run, victim);
        },
      });
      crashMeanwhile(run, defaultTimings.lostAfterMs + 1000);
      expectToLearn(run, victim, defaultTimings.lostAfterMs);
      stopWatching();
      run.expect(learns, 'a node takes the place of a lost one as if it had all that this one had');
      if (random.chance(0.5)) returnOfTheLost(run, victim, other, disk);
    }
    run.finish({ okShareMin: 0.2, faultyShareMin: 0.05 });
  },
};

export const twoReplacedNodes: Scenario = {
  name: 'two-replaced-nodes',
  summary: 'two of five nodes lose their disks at once and are replaced; each new node catches up from all other nodes',
  unsuited: lacksLearners,
  nodes: 5,
  replication: 5,
  partitions: 2,
  seconds: 4,
  run(run) {
    const { world, nemesis, random } = run;
    run.form();
    run.startLoad({ pauseMs: [0, 50] });
    world.runFor(random.int(100, run.durationMs / 4));
    const [one, other, witness] = random.shuffle(world.processes) as [number, number, number];
    const victims = [one, other];
    const ids = victims.map((victim) => world.node(victim)?.id);
    for (const [place, victim] of victims.entries()) nemesis.wipe(victim, witness, ids[place]);
    crashMeanwhile(run, defaultTimings.lostAfterMs + 1000);
    for (const victim of victims) expectToLearn(run, victim, defaultTimings.lostAfterMs);
    run.finish({ okShareMin: 0.2, faultyShareMin: 0.05 });
  },
};

/**
 * In half of the cases, crashes a random node: the learner itself, or one that it catches up from. Then heals the
 * cluster.
 */
function crashMeanwhile(run: Run, withinMs: number): void {
  const { world, nemesis, random } = run;
  if (random.chance(0.5)) {
    world.runFor(random.int(0, withinMs));
    nemesis.crash(random.pick(world.processes));
    world.runFor(random.int(0, 300));
  }
  run.heal();
}

/**
 * Restarts the process with the replaced node's disk while `other` is down. That disk no longer belongs to a member, so
 * the group must have no majority.
 */
function returnOfTheLost(run: Run, process: ProcessId, other: ProcessId, lost: Disk): void {
  const { world, nemesis } = run;
  nemesis.crash(other);
  const disk = world.exchangeDisk(process, lost);
  // The reply to a write that was decided just before the crash may still be in flight.
  world.runFor(500);
  const acknowledged = run.load.acknowledgedMs.length;
  world.start(process);
  world.runFor(5 * ELECTION_TIMEOUT_MS);
  run.expect(run.load.acknowledgedMs.length === acknowledged, 'a write was acknowledged without a majority');
  world.exchangeDisk(process, disk);
  run.heal();
  // The power may have failed before the replacement node had persisted the end of its recovery.
  expectToLearn(run, process);
}

export function isLearner(run: Run, process: ProcessId): boolean {
  const groups = run.world.node(process)?.report().groups ?? [];
  return groups.some(({ learner }) => learner === true);
}

/** Whether the node is healthy and is no longer a learner in any group. */
export function hasLearnt(run: Run, process: ProcessId): boolean {
  return run.world.node(process)?.healthy === true && !isLearner(run, process);
}

function expectToLearn(run: Run, process: ProcessId, afterMs = 0): void {
  const isDone = run.world.runUntil(() => hasLearnt(run, process), afterMs + LEARNT_MS_MAX);
  run.expect(isDone, 'a node never catches up with what it has forgotten');
}
