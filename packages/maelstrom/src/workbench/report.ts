/** Converts a run to a page of @kvorum/report. */
import type { RecordedFault, Recording } from '@kvorum/report';
import { writeReport } from '@kvorum/report';
import type { Operation } from './history.ts';
import type { Cut } from './network.ts';
import type { Span } from './report-window.ts';
import { focusOf, spanAround } from './report-window.ts';
import type { RunOptions } from './run.ts';
import type { RecordedPartition, RunRecorder } from './run-recorder.ts';
import type { Summary } from './summary.ts';
import { firstOf } from './summary.ts';
import type { Workload } from './workload.ts';

export interface DrawnRun {
  readonly name: string;
  readonly workload: Workload;
  readonly options: RunOptions;
  readonly isSimulated: boolean;
  /** The command that repeats the run. */
  readonly replay: string;
  readonly operations: readonly Operation[];
  readonly summary: Summary;
  readonly recorder: RunRecorder;
}

/** The report as HTML. Without a span, it shows the time around the most relevant event. */
export function reportOf(run: DrawnRun, span?: Span): string {
  return writeReport(recordingOf(run, span));
}

function recordingOf(run: DrawnRun, asked: Span | undefined): Recording {
  const { name, workload, options, isSimulated, replay, operations, summary, recorder } = run;
  const focus = focusOf(workload, operations, summary.problems, recorder, asked);
  const { fromMs, toMs } = asked ?? spanAround(focus, recorder);
  const endMs = operations.reduce(
    (last, { endedMs }) => Math.max(last, endedMs),
    recorder.passages.at(-1)?.arrivedMs ?? 0,
  );
  const window = {
    fromUs: us(fromMs),
    toUs: us(Math.max(fromMs, Math.min(toMs, endMs))),
    atUs: us(focus.atMs),
    why: focus.why,
  };
  const isInside = (atMs: number): boolean => atMs >= fromMs && atMs <= toMs;
  const faults = recorder.partitions
    .filter((partition) => partition.fromMs <= toMs && (partition.toMs ?? endMs) >= fromMs)
    .map((partition) => faultOf(partition, recorder));
  return {
    scenario: name,
    summary: summaryOf(options),
    seed: options.seed,
    commit: '',
    options: { nodes: options.nodes.length, clients: options.workers, 'latency in ms': options.latency.ms },
    replay,
    simulatedUs: us(endMs),
    isSimulated,
    window,
    calls: workload.calls?.(operations) ?? [],
    verdicts: [
      {
        name: `what ${name} promises`,
        passed: summary.valid === 'unknown' ? undefined : summary.valid,
        detail: firstOf(summary.problems).join('\n'),
      },
    ],
    nodeNames: recorder.names,
    clientPrefix: 'c',
    nodeIds: new Map(),
    messages: recorder.passages
      .filter(({ sentMs }) => isInside(sentMs))
      .map(({ sentMs, arrivedMs, part, ...message }) => {
        const sentUs = us(sentMs);
        return { ...message, sentUs, arrivedUs: Math.max(us(arrivedMs), sentUs + 1), parts: [part] };
      })
      .sort((a, b) => a.sentUs - b.sentUs),
    droppedEvents: 0,
    faults,
    inflicted: faults.map(({ fromUs, text }) => ({ atUs: fromUs, text })),
    leaderships: [],
    decisions: [],
    notes: operations
      .filter(({ outcome, endedMs }) => outcome !== 'ok' && isInside(endedMs))
      .map(({ node, f, process, error = '', endedMs }) => ({
        atUs: us(endedMs),
        line: `${node}: ${f} by process ${process}: ${error}`,
      })),
  };
}

function us(ms: number): number {
  return Math.round(ms * 1000);
}

function summaryOf({ rate, partitions, timeLimitMs }: RunOptions): string {
  const network = partitions.length === 0 ? 'the network is whole' : 'the network is cut and healed in turn';
  return `${rate} operations a second for ${timeLimitMs / 1000} s; ${network}`;
}

function faultOf({ fromMs, toMs, cuts }: RecordedPartition, recorder: RunRecorder): RecordedFault {
  const links = cuts.map(([src, dest]) => [recorder.processOf(src), recorder.processOf(dest)] as const);
  const processes = [...new Set(links.flat())];
  const toUs = toMs === undefined ? undefined : us(toMs);
  return { kind: 'cut', fromUs: us(fromMs), toUs, processes, links, text: partitionText(cuts) };
}

/** Describes a partition by its sides, or by the number of cut links if it has no separate sides. */
function partitionText(cuts: readonly Cut[]): string {
  const nodes = [...new Set(cuts.flat())].sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  const isCut = new Set(cuts.map(([src, dest]) => `${src} ${dest}`));
  const sides: string[][] = [];
  for (const node of nodes) {
    const hears = (other: string): boolean => !isCut.has(`${node} ${other}`) || !isCut.has(`${other} ${node}`);
    const own = sides.filter((side) => side.some(hears));
    for (const side of own) sides.splice(sides.indexOf(side), 1);
    sides.push([...own.flat(), node]);
  }
  if (sides.length < 2) return `partition: ${cuts.length} links are cut, one direction each`;
  return `partition: ${sides.map((side) => side.join(', ')).join(' | ')}`;
}
