/** Formats the run of a levels file as text. */
import type { Alignment } from '@kvorum/common/internal';
import { textTable } from '@kvorum/common/internal';
import { milliseconds } from '../../cli/figures.ts';
import { wrap } from '../../cli/wrap.ts';
import type { AnsweredRequest, LevelsRun } from './run-levels-file.ts';

const head = ['client', 'server', 'start', 'request', 'result', 'version', 'latency'];
const alignments: readonly Alignment[] = ['right', 'right', 'right', 'left', 'left', 'right', 'right'];
const INTERVAL = /\[\d+, \d+\]/;

export function levelsText({ protocol, level, clients, finals, complaints }: LevelsRun): string[] {
  const rows = clients.flatMap(({ client, server, requests }) =>
    requests.map(({ type, key, value, version, atMs, tookMs }) => [
      `${client}`,
      `${server}`,
      milliseconds(atMs),
      type === 'set' ? `set ${key} ${value}` : `get ${key}`,
      type === 'set' ? 'ok' : (value ?? '(not found)'),
      `${version}`,
      milliseconds(tookMs),
    ]),
  );
  const all = clients.flatMap(({ requests }) => requests);
  return [
    ...textTable([head, ...rows], alignments),
    '',
    ...latencies('set', all),
    ...latencies('get', all),
    ...finals.map(({ key, members }) => {
      const values = [...new Set(members.map(({ value = '(not found)' }) => value))];
      return `final value of ${key}: ${values.join(' or ')}, ${values.length === 1 ? 'on all servers' : 'depending on the server'}`;
    }),
    '',
    `The history ${complaints.length === 0 ? 'satisfies' : 'violates'} the level "${level}" (protocol: ${protocol}).`,
    ...violationLines(complaints),
  ];
}

/** A checker explains a violation in one line, with semicolons between its steps. */
function violationLines(complaints: readonly string[]): string[] {
  const steps = complaints.flatMap((complaint) => complaint.split('; '));
  const hasIntervals = steps.some((step) => INTERVAL.test(step));
  return [
    ...steps.flatMap((step) => wrap(`  ${step}`, '    ')),
    ...(hasIntervals
      ? ['  [a, b] are the times of request and reply, in microseconds since the cluster started.']
      : []),
  ];
}

function latencies(type: AnsweredRequest['type'], requests: readonly AnsweredRequest[]): string[] {
  const tookMs = requests.filter((request) => request.type === type).map((request) => request.tookMs);
  if (tookMs.length === 0) return [];
  const mean = tookMs.reduce((sum, ms) => sum + ms, 0) / tookMs.length;
  return [`${type} latency: mean ${milliseconds(mean)}, max ${milliseconds(Math.max(...tookMs))}`];
}
