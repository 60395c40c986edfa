/**
 * Replays a plan with all checkers: those of its own history, and then, after every fault is healed, those of any
 * simulated run.
 *
 * A run fails only if the protocol breaks a promise. A stale read at a weak level breaks none.
 */
import { parseLevel } from '@kvorum/client/core';
import { encodeUtf8, groupOfKey } from '@kvorum/common';
import type { Recording } from '@kvorum/report';
import type { Call, LevelRead, LevelWrite } from '../checkers/index.ts';
import { checkHistory, checkLevels } from '../checkers/index.ts';
import { several } from '../cli/figures.ts';
import { divergence } from '../run/own-level.ts';
import type { Run, RunVerdict } from '../run/run.ts';
import { ELECTION_TIMEOUT_MS, runScenario } from '../run/run.ts';
import type { Frame } from './frame.ts';
import type { RecordedOperation } from './operations.ts';
import { callAt, TIMEOUT_MS } from './operations.ts';
import type { Plan } from './plan.ts';
import { START_MS } from './plan.ts';
import { shapeOf } from './player.ts';
import { Timeline } from './timeline.ts';

const LOAD_MS = 3000;
const CONVERGENCE_MS_MAX = 5000;

export interface Replay {
  /** What the page shows at the link's time. */
  readonly frame: Frame;
  /** The recording and the trace cover only the plan, not the load that follows it. */
  readonly recording: Recording;
  readonly trace: readonly string[];
  readonly verdicts: readonly RunVerdict[];
}

export function replay(plan: Plan, atMs: number): Replay {
  const frame = new Timeline(plan).frameAt(atMs, 'x');
  const endMs = Math.max(atMs, (plan.actions.at(-1)?.atMs ?? START_MS) + TIMEOUT_MS + 100);
  const own: RunVerdict[] = [];
  let ofPlan: Pick<Replay, 'recording' | 'trace'> | undefined;
  const play = (run: Run): void => {
    const timeline = new Timeline(plan, run);
    timeline.player.runTo(endMs);
    ofPlan = { recording: timeline.recording, trace: [...run.world.trace.lines] };
    const operations = timeline.player.operations.all;
    own.push(...linearizability(run, operations));
    run.heal();
    own.push(...weakerLevels(run, operations));
    run.startLoad();
    run.world.runFor(LOAD_MS);
    run.finish({ okShareMin: 0.1 });
  };
  const options = { seed: plan.seed, seconds: 0, isStrict: false };
  const { verdicts, complaints } = runScenario({ ...shapeOf(plan), run: play }, options);
  if (ofPlan === undefined) throw new Error(complaints.join('\n'));
  const judged = new Set(verdicts.flatMap((verdict) => verdict.complaints));
  const progress = {
    name: 'writes resume',
    detail: 'after every fault was healed',
    complaints: complaints.filter((each) => !judged.has(each)),
  };
  const afterwards = [progress, ...verdicts].map((verdict) => ({ ...verdict, name: `afterwards: ${verdict.name}` }));
  return { frame, ...ofPlan, verdicts: [...own, ...afterwards] };
}

function linearizability({ traits }: Run, operations: readonly RecordedOperation[]): RunVerdict[] {
  if (!traits.levels.includes('linearizable')) return [];
  const strong = operations.filter(({ request }) => request.type !== 'get' || request.level.startsWith('linearizable'));
  const complaints = checkHistory(strong.map((each) => callAt(each, Infinity))).findings.map(
    ({ explanation = '' }) => explanation,
  );
  return [
    {
      name: 'linearizable without the weak reads',
      detail: `${several(strong.length, 'operation')}, with versions`,
      complaints,
    },
  ];
}

/** These checkers tell writes apart by their values. */
function weakerLevels(run: Run, operations: readonly RecordedOperation[]): RunVerdict[] {
  const writes = operations.flatMap(({ request }) => (request.type === 'get' ? [] : `${request.key} ${request.value}`));
  const { levels, order } = run.traits;
  if (order !== 'log' && levels.includes('linearizable')) return [];
  const name = order === 'log' ? 'each read keeps its level' : 'replicas converge';
  if (new Set(writes).size < writes.length)
    return [{ name, detail: 'not checked, because a value is written twice', complaints: [] }];
  const calls = operations.map((each) => callAt(each, Infinity));
  const complaints =
    order === 'log'
      ? checkLevels(operations.flatMap((each) => levelCalls(run, each, callAt(each, Infinity)))).complaints
      : divergence(run.world, calls, CONVERGENCE_MS_MAX, ELECTION_TIMEOUT_MS);
  return [{ name, detail: several(calls.length, 'operation'), complaints }];
}

function levelCalls({ roster }: Run, { request, end }: RecordedOperation, call: Call): (LevelRead | LevelWrite)[] {
  const { client, key, result } = call;
  const group = groupOfKey(roster.layout, encodeUtf8(key));
  const fields = { client, key, group, invokedMs: call.invokedAt / 1000, returnedMs: call.returnedAt / 1000 };
  if (result === 'failed' || (result === 'unknown' && request.type === 'get')) return [];
  if (result === 'unknown' || !('value' in result))
    return [
      {
        ...fields,
        kind: 'write',
        value: 'value' in request ? request.value : undefined,
        version: result === 'unknown' ? undefined : result.version,
      },
    ];
  // A cas that did not match has changed nothing, and is checked for linearizability.
  if (request.type !== 'get') return [];
  const parsed = parseLevel(request.level);
  const { level = 'linearizable', ageMsMax = 0 } = typeof parsed === 'object' ? parsed : {};
  const revision = end !== undefined && 'served' in end.outcome ? end.outcome.served.revision : 0;
  return [{ ...fields, kind: 'read', level, ageMsMax, revision, value: result.value, version: result.version ?? 0 }];
}
