/**
 * Crash points: a short run is repeated once for each point at which the power could fail, and the power is cut at that
 * point. If a commit is in flight there, the run is repeated twice: with the commit persisted, and with the commit
 * lost.
 *
 * There is a point before and after every write of the log, of the state and of a snapshot being installed, before and
 * after every frame, and at the end of every turn, which applies the decided entries. Nothing observable happens
 * between two points, so they cover every possible crash until the final healing.
 */
import { decodeAll } from '@kvorum/common';
import { chainCodec } from '@kvorum/consensus';
import { decodePeerFrame } from '@kvorum/server/core';
import type { Run, RunResult, Scenario } from './run.ts';
import { runScenario } from './run.ts';
import { processName } from '../world/process-name.ts';
import { PowerOff } from '../world/world.ts';

export interface CrashPoint {
  /** The point's index among all points of the run. */
  readonly number: number;
  readonly process: number;
  readonly atUs: number;
  /** The event at this point, such as `log commit: written`. */
  readonly kind: string;
  /** Whether the process has a commit in flight, which a crash may either persist or lose. */
  readonly writing: boolean;
}

/** A small run. Its crash points are those between `arm` and the healing. */
export interface Story extends Pick<Scenario, 'summary' | 'nodes' | 'spares' | 'partitions' | 'timings'> {
  /**
   * Runs the story. If `arm` gets a function, that function is called at the crash point instead of crashing the node.
   */
  run(run: Run, arm: (instead?: () => void) => void): void;
}

/** How long a node stays down. */
const DOWN_MS = 150;

/** Runs the story with this seed and without a crash, and returns its crash points. */
export function crashPointsOf(seed: number, story = failover): CrashPoint[] {
  const points: CrashPoint[] = [];
  const result = runScenario(
    scenarioOf(story, (point) => (points.push(point()), false)),
    { seed, seconds: 1 },
  );
  if (result.complaints.length > 0) throw new Error(`the run fails without a crash: ${result.complaints.join('; ')}`);
  return points;
}

/**
 * The kinds of points that directly follow an observable effect: a sent message, a write to disk or the end of a turn.
 */
const DONE = /: (sent|written|ended)/;
/** The kinds of points that add no observable effect: they precede one, or end a turn. */
const NOTHING_SINCE = /: (before|asked|ended)/;

/**
 * Omits each point that directly follows another one with no lasting effect in between, because a crash at either point
 * has the same result.
 */
export function distinctPoints(points: readonly CrashPoint[]): readonly CrashPoint[] {
  return points.filter(({ process, atUs, kind }, place) => {
    const before = points[place - 1];
    const isRightBehind = before?.process === process && before.atUs === atUs;
    return !(isRightBehind && DONE.test(before.kind) && NOTHING_SINCE.test(kind));
  });
}

/** Runs the story with a crash at the point `number`. `keeps` says whether a commit in flight is persisted. */
export function crashAt(seed: number, number: number, keeps: boolean, story = failover): RunResult {
  return runScenario(crashScenario(story, number, keeps), { seed, seconds: 1 });
}

/** The story with a crash at the point. */
export function crashScenario(story: Story, number: number, keeps: boolean): Scenario {
  return scenarioOf(story, (_, reached) => reached === number, keeps);
}

/**
 * Decides whether the power fails at a point. The point is described lazily, because a run has thousands and describing
 * one is slow.
 */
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

/** Names the types of the messages in a frame. */
function typesOf(frame: Uint8Array): string {
  // Every frame ends with a `commits` message, so that type distinguishes nothing.
  const messages = decodePeerFrame(frame).filter(({ type }) => type !== 'commits');
  const types = messages.map((message) => {
    if (message.type !== 'replica') return message.type;
    const body = decodeAll(message.body, (reader) => chainCodec.readMessage(reader));
    return body.type === 'configured' ? `${body.message.type} after a move` : body.type;
  });
  return [...new Set(types)].sort().join('+');
}
