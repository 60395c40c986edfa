/** `kvorum simulate --link`: prints what the playground shows for a link, and the verdicts of all checkers. */
import path from 'node:path';
import { invocation } from '../cli/bundled.ts';
import type { Output } from '../cli/console.ts';
import type { Flags } from '../cli/flags.ts';
import { writeRecording } from '../cli/pictures.ts';
import type { Frame } from './frame.ts';
import { BadLink, readLink, releaseWarning, writeLink } from './link.ts';
import { plansOf } from './plan.ts';
import { RELEASE } from './release.ts';
import { replay } from './replay.ts';

const VERDICTS = { linearizable: 'linearizable', violation: 'not linearizable', unknown: 'too complex for a verdict' };

/** Returns the exit status. */
export function replayLink(link: string, { trace: withTrace, report, shiviz }: Flags, output: Output): number {
  let run;
  try {
    run = readLink(link);
  } catch (error) {
    if (!(error instanceof BadLink)) throw error;
    process.stderr.write(`error: --link: ${error.message}\n`);
    return 1;
  }
  const warning = releaseWarning(run.release, RELEASE);
  if (warning !== undefined) output.print([warning]);
  let hasFailed = false;
  for (const [index, plan] of plansOf(run).entries()) {
    const { frame, recording, trace, verdicts } = replay(plan, run.atMs);
    const judged = verdicts.map(({ name, detail, complaints }) => ({
      name,
      passed: complaints.length === 0,
      detail: complaints.join('; ') || detail,
    }));
    const own = (file: string | undefined) => file && (index === 0 ? file : withSuffix(file, plan.protocol));
    const command = `${invocation('simulate')} --link '${writeLink(run, run.release)}'`;
    const files = { report: own(report), shiviz: own(shiviz) };
    const { written, problems } = writeRecording({ ...recording, replay: command, verdicts: judged }, files);
    output.print([
      `${plan.protocol}, ${plan.nodes} nodes, seed ${plan.seed}`,
      ...(withTrace ? trace : []),
      ...frameLines(frame),
      ...judged.map(({ name, passed, detail }) => `${passed ? 'ok    ' : 'FAILED'} ${name}: ${detail}`),
      ...written.map((file) => `wrote ${file}`),
      ...problems.map((problem) => `FAILED: ${problem}`),
    ]);
    hasFailed ||= problems.length > 0 || judged.some(({ passed }) => !passed);
  }
  return hasFailed ? 1 : 0;
}

function frameLines({ atMs, traceHash, verdict }: Frame): string[] {
  return [
    `at ${(atMs / 1000).toFixed(3)} s: trace hash ${traceHash}, and the history is ${VERDICTS[verdict.type]}`,
    ...verdict.proof.map(({ client, request, result = 'in flight', invokedMs, returnedMs }) => {
      return `  ${invokedMs} to ${returnedMs?.toFixed(0) ?? '?'} ms: ${client} ${request} -> ${result}`;
    }),
  ];
}

function withSuffix(file: string, suffix: string): string {
  const { dir, name, ext } = path.parse(file);
  return path.join(dir, `${name}-${suffix}${ext}`);
}
