/** The summary of a run, as text and as JSON. */
import type { Operation, Outcome, Verdict } from './history.ts';
import type { RunResult } from './run.ts';
import { checkTraffic } from './traffic.ts';
import type { Workload } from './workload.ts';

const PROBLEMS_SHOWN_MAX = 5;

export interface Summary {
  readonly valid: Verdict['valid'];
  readonly problems: readonly string[];
  /** The numbers of operations, by name and outcome. */
  readonly operations: Readonly<Record<string, Readonly<Record<Outcome, number>>>>;
  readonly okShare: number;
  /** Messages per operation: all messages, and those in which no client takes part. */
  readonly messagesPerOperation: number;
  readonly serverMessagesPerOperation: number;
  /**
   * Bytes of the messages in which no client takes part: for each operation, and the most on one link in one second.
   */
  readonly serverBytesPerOperation: number;
  readonly peakLinkBytesPerSecond: number;
  /** The operations' latencies, from the request to the reply or the timeout. */
  readonly latencyMs: { readonly median: number; readonly p99: number };
  readonly partitions: RunResult['partitions'];
  readonly figures: Verdict['figures'];
}

export function summarise(workload: Workload, result: RunResult, availability = 0, linkBytesMax = Infinity): Summary {
  const { operations, verdict, messages, traffic, partitions } = result;
  const byName: Record<string, Record<Outcome, number>> = {};
  for (const { f, outcome } of operations) (byName[f] ??= { ok: 0, fail: 0, info: 0 })[outcome] += 1;
  const okShare = operations.filter(({ outcome }) => outcome === 'ok').length / Math.max(1, operations.length);
  const problems = [...checkTraffic(traffic, linkBytesMax), ...verdict.problems];
  for (const [f, { ok }] of Object.entries(byName))
    if (ok === 0 && workload.mayFail?.includes(f) !== true) {
      const error = operations.find((operation) => operation.f === f)?.error ?? '';
      problems.push(`no ${f} was ever answered with ok: ${error}`);
    }
  if (okShare < availability)
    problems.push(`${percent(okShare)} of the operations were ok; ${percent(availability)} must be`);
  const isBad = verdict.valid === false || problems.length > verdict.problems.length;
  return {
    valid: isBad ? false : operations.length === 0 ? 'unknown' : verdict.valid,
    problems,
    operations: byName,
    okShare,
    messagesPerOperation: (messages.servers + messages.clients) / Math.max(1, operations.length),
    serverMessagesPerOperation: messages.servers / Math.max(1, operations.length),
    serverBytesPerOperation: traffic.bytes / Math.max(1, operations.length),
    peakLinkBytesPerSecond: traffic.peak?.bytes ?? 0,
    latencyMs: latenciesOf(operations),
    partitions,
    figures: verdict.figures,
  };
}

function latenciesOf(operations: readonly Operation[]): Summary['latencyMs'] {
  const tookMs = operations.map(({ invokedMs, endedMs }) => endedMs - invokedMs).sort((a, b) => a - b);
  const quantile = (share: number): number => tookMs[Math.floor(share * (tookMs.length - 1))] ?? 0;
  return { median: quantile(0.5), p99: quantile(0.99) };
}

export function textOf(summary: Summary): string {
  const { valid, problems, operations, okShare, partitions, figures, latencyMs } = summary;
  const { messagesPerOperation, serverMessagesPerOperation, serverBytesPerOperation, peakLinkBytesPerSecond } = summary;
  const all = Object.values(operations).reduce((sum, { ok, fail, info }) => sum + ok + fail + info, 0);
  const rows = Object.entries(operations).map(
    ([f, { ok, fail, info }]) => `  ${f.padEnd(12)}${ok} ok, ${fail} refused, ${info} unknown`,
  );
  const verdict = valid === 'unknown' ? 'Not known' : valid ? 'Valid' : 'NOT VALID';
  return [
    `${all} operations, ${percent(okShare)} ok, ${serverMessagesPerOperation.toFixed(2)} messages between nodes for each, ${messagesPerOperation.toFixed(2)} in all`,
    `  answered    after ${latencyMs.median.toFixed(1)} ms, 99 % within ${latencyMs.p99.toFixed(1)} ms`,
    `  traffic     ${serverBytesPerOperation.toFixed(0)} bytes between nodes per operation, at most ${peakLinkBytesPerSecond} per second on one link`,
    ...rows,
    ...(partitions === undefined
      ? []
      : [`  partitions  ${partitions === 0 ? 'none: try a shorter --nemesis-interval' : partitions}`]),
    ...Object.entries(figures).map(([name, value]) => `  ${name}: ${JSON.stringify(value)}`),
    ...firstOf(problems).map((problem) => `- ${problem}`),
    verdict,
    '',
  ].join('\n');
}

/** The first few problems, and a line that counts the rest. */
export function firstOf(problems: readonly string[]): readonly string[] {
  const more = problems.length - PROBLEMS_SHOWN_MAX;
  return more > 0 ? [...problems.slice(0, PROBLEMS_SHOWN_MAX), `and ${more} more`] : problems;
}

export function jsonOf(summary: Summary, operations: readonly Operation[]): string {
  return `${JSON.stringify({ ...summary, history: operations }, undefined, 1)}\n`;
}

function percent(share: number): string {
  return `${(100 * share).toFixed(1)} %`;
}
