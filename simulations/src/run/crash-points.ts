/**
 * Crash points: one small run is repeated as often as it has points at which the power could go, and each time it does
 * go at another one; twice where a commit is under way: with it on disk, and without it. Points are before and after
 * every write of the log, of the state and of a snapshot that is being installed, before and after every frame, and the
 * end of every turn, in which decided entries are applied. Between two points nothing happens that anyone else could
 * see, so that these are all there are, up to the healing at the end.
 */
import { decodeAll } from '@kvorum/common';
import { chainCodec } from '@kvorum/consensus';
import { decodePeerFrame } from '@kvorum/server/core';
import type { Run, RunResult, Scenario } from './run.ts';
import { runScenario } from './run.ts';
import { processName } from '../world/process-name.ts';
import { PowerOff } from '../world/world.ts';

export interface CrashPoint {
  /** Its place among all points of the run. */
  readonly number: number;
  readonly process: number;
  readonly atUs: number;
  /** What happens there, such as `log commit: written`. */
  readonly kind: string;
  /** Whether a commit is under way at that process: what is on its disk after the crash is one of two things then. */
  readonly writing: boolean;
}

/** A small run. Its crash points are those between `arm` and the healing. */
export interface Story extends Pick<Scenario, 'summary' | 'nodes' | 'spares' | 'partitions' | 'timings'> {
  /** Plays the story. `instead` takes the place of the node's crash. */
  run(run: Run, arm: (instead?: () => void) => void): void;
}

/** How long a node stays down. */
const DOWN_MS = 150;

/** The points of the run that this seed makes without a crash. */
export function crashPointsOf(seed: number, story = failover): CrashPoint[] {
  const points: CrashPoint[] = [];
  const result = runScenario(
    scenarioOf(story, (point) => (points.push(point()), false)),
    { seed, seconds: 1 },
  );
  if (result.complaints.length > 0) throw new Error(`the run fails without a crash: ${result.complaints.join('; ')}`);
  return points;
}

/** What has happened when a point of these kinds is reached: something that others see, or that is on disk. */
const DONE = /: (sent|written|ended)/;
/** What is about to happen; or the turn is over, in which nothing more came of it. */
const NOTHING_SINCE = /: (before|asked|ended)/;

/**
 * Without the points right behind another one, between which there is nothing that outlives a crash: they are the same
 * crash.
 */
export function distinctPoints(points: readonly CrashPoint[]): readonly CrashPoint[] {
  return points.filter(({ process, atUs, kind }, place) => {
    const before = points[place - 1];
    const isRightBehind = before?.process === process && before.atUs === atUs;
    return !(isRightBehind && DONE.test(before.kind) && NOTHING_SINCE.test(kind));
  });
}

/** The run with a crash at the point; `keeps` tells whether the commit under way then is on disk. */
export function crashAt(seed: number, number: number, keeps: boolean, story = failover): RunResult {
  return runScenario(crashScenario(story, number, keeps), { seed, seconds: 1 });
}

/** The story with a crash at the point. */
export function crashScenario(story: Story, number: number, keeps: boolean): Scenario {
  return scenarioOf(story, (_, reached) => reached === number, keeps);
}

/** Whether the power goes at this point; there are thousands of them in a run, and what each is takes time to say. */
type Strike = (point: () => CrashPoint, number: number) => boolean;

function scenarioOf(story: Story, strikes: Strike, keeps = true): Scenario {
  return {
    partitions: 1,
    ...story,
    name: 'crash-points',
    seconds: 1,
    limits: () => ({
      flushBytes: 1,
      retainedEntriesMax: 4,
      snapshotChunkBytes: 60,
      messageEntryBytesMax: 100,
      entryCommandsMax: 2,
    }),
    run(run) {
      for (const process of run.world.processes) run.world.disk(process).keepsUnderWay = keeps;
      story.run(run, (instead) => watch(run, strikes, instead));
    },
  };
}

export const failover: Story = {
  summary: 'formation, some writes, a follower that falls behind and receives a snapshot, and a change of leader',
  nodes: 3,
  run(run, arm) {
    arm();
    run.world.startInOrder();
    run.requireWithin(3000, () => run.allHealthy(), 'the cluster did not form');
    run.startLoad({ clients: 3, keys: 1, counters: 1, pauseMs: [10, 50] });
    run.world.runFor(60);
    const leader = run.leaderOf(1);
    const away = (leader + 1) % 3;
    run.nemesis.crash(away);
    // Long enough for the state to be flushed and the log to be trimmed.
    run.world.runFor(250);
    run.world.start(away);
    run.world.runFor(150);
    run.nemesis.crash(run.leaderOf(1));
    run.world.runFor(250);
    run.heal();
    run.finish({ okShareMin: 0.1, okRateMin: 0 });
  },
};

function watch(run: Run, strikes: Strike, instead?: () => void): void {
  const { world } = run;
  let number = -1;
  world.onPoint = (process, what, frame) => {
    number += 1;
    const point = (): CrashPoint => {
      const kind = frame === undefined ? what : `${what} ${typesOf(frame)}`;
      return { number, process, atUs: world.schedule.nowUs, kind, writing: world.disk(process).isWriting };
    };
    if (!strikes(point, number)) return;
    world.note(`crash point ${number}: ${processName(process)}, ${point().kind}`);
    run.count('crash points reached');
    if (instead !== undefined) return instead();
    world.schedule.after(DOWN_MS * 1000, () => world.start(process));
    throw new PowerOff();
  };
}

/** Which messages a frame holds. */
function typesOf(frame: Uint8Array): string {
  // Every frame ends with that.
  const messages = decodePeerFrame(frame).filter(({ type }) => type !== 'commits');
  const types = messages.map((message) => {
    if (message.type !== 'replica') return message.type;
    const body = decodeAll(message.body, (reader) => chainCodec.readMessage(reader));
    return body.type === 'configured' ? `${body.message.type} after a move` : body.type;
  });
  return [...new Set(types)].sort().join('+');
}
