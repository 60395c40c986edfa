/** Chooses the part of a run that the report shows. A page of the whole run would be too large to open or to send. */
import { firstViolationUs } from '@kvorum/report';
import type { Operation } from './history.ts';
import { firstTimeIn } from './history.ts';
import type { RunRecorder } from './run-recorder.ts';
import type { Workload } from './workload.ts';

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Focus {
  readonly atMs: number;
  /** The reason for the focus, such as "the first problem". */
  readonly why: string;
}

const BEFORE_MS = 1000;
const AFTER_MS = 3000;
/** This many messages, with their operations, make a page of less than a megabyte. */
const MESSAGES_MAX = 6000;

/**
 * The point of interest within the span: its first problem, or else its first partition, or else its first operation.
 */
export function focusOf(
  workload: Workload,
  operations: readonly Operation[],
  problems: readonly string[],
  { partitions }: RunRecorder,
  { fromMs, toMs }: Span = { fromMs: 0, toMs: Infinity },
): Focus {
  const first = (times: readonly (number | undefined)[]): number | undefined =>
    times.find((ms) => ms !== undefined && ms >= fromMs && ms <= toMs);
  const candidates: readonly (readonly [why: string, atMs: number | undefined])[] = [
    ['the first problem', first([...problems.map(firstTimeIn), violationMs(workload, operations, problems)])],
    ['the first partition', first(partitions.map((partition) => partition.fromMs))],
    ['the first operation', first(operations.map(({ invokedMs }) => invokedMs))],
  ];
  const [why, atMs = fromMs] = candidates.find(([, ms]) => ms !== undefined) ?? ['the beginning'];
  return { atMs, why };
}

function violationMs(
  workload: Workload,
  operations: readonly Operation[],
  problems: readonly string[],
): number | undefined {
  if (workload.calls === undefined || problems.length === 0) return undefined;
  const endMs = operations.reduce((last, { endedMs }) => Math.max(last, endedMs), 0);
  const violationUs = firstViolationUs(workload.calls(operations), endMs * 1000);
  return violationUs === undefined ? undefined : violationUs / 1000;
}

/** A span around the focus, halved until it has at most `MESSAGES_MAX` messages. */
export function spanAround({ atMs }: Focus, { passages }: RunRecorder): Span {
  for (let share = 1; ; share /= 2) {
    const span = { fromMs: Math.max(0, atMs - share * BEFORE_MS), toMs: atMs + share * AFTER_MS };
    const messages = passages.filter(({ sentMs }) => sentMs >= span.fromMs && sentMs <= span.toMs).length;
    if (messages <= MESSAGES_MAX || span.toMs - span.fromMs < 1) return span;
  }
}
