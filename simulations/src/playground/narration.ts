/** Turns a recording into what a reader sees of one group: its messages, and a line for each event. Stateless. */
import type { Part, PartKind, RecordedMessage, Recording } from '@kvorum/report';
import { electionStory, NO_GROUP } from '@kvorum/report';
import { explain } from './explanations.ts';
import type { Endpoint, Line, Message } from './frame.ts';
import { latencyText } from './latency.ts';
import type { RecordedOperation } from './operations.ts';
import { viewAt } from './operations.ts';
import { START_MS } from './plan.ts';

export type EndpointOf = (process: number) => Endpoint;

const PERIODIC: readonly PartKind[] = ['heartbeat', 'layout', 'compare'];
/** For these kinds, the first word of the text is a better label than the kind. */
const GENERAL: readonly PartKind[] = ['request', 'message', 'prepare-key', 'store', 'stored'];
const LOGGED = /^(n\d+): /;
const LOSSES: Partial<Record<RecordedMessage['fate'], string>> = {
  cut: 'the link is cut',
  nobody: 'nobody receives it',
};

function foregroundOf({ parts }: RecordedMessage, group: number): Part | undefined {
  return parts.find((part) => !PERIODIC.includes(part.kind) && (part.group === group || part.group === NO_GROUP));
}

export function messageOf(recorded: RecordedMessage, id: number, group: number, endpointOf: EndpointOf): Message {
  const foreground = foregroundOf(recorded, group);
  const main = foreground ?? recorded.parts[0];
  return {
    id,
    from: endpointOf(recorded.from),
    to: endpointOf(recorded.to),
    sentMs: recorded.sentUs / 1000,
    arrivesMs: recorded.arrivedUs / 1000,
    loss: LOSSES[recorded.fate],
    isBackground: foreground === undefined,
    label: main === undefined ? 'receipt' : labelOf(main),
    parts: recorded.parts.map((part) =>
      part.group === group || part.group === NO_GROUP ? part.text : `group ${part.group}: ${part.text}`,
    ),
    explanation: main === undefined ? 'A node tells a peer how many commits its disk has.' : explain(main),
  };
}

function labelOf({ kind, text }: Part): string {
  return GENERAL.includes(kind) ? text.replace(/[ :,].*/s, '') : kind;
}

/** One line for each broadcast, at the time when its first copy is halfway. */
export function messageLines({ messages }: Recording, group: number, endpointOf: EndpointOf): Line[] {
  const broadcasts = new Map<string, { readonly part: Part; readonly copies: RecordedMessage[] }>();
  for (const message of messages) {
    const part = foregroundOf(message, group);
    if (part === undefined) continue;
    const name = `${Math.round(message.sentUs / 1000)} ${part.text}`;
    if (!broadcasts.has(name)) broadcasts.set(name, { part, copies: [] });
    broadcasts.get(name)?.copies.push(message);
  }
  const names = (processes: readonly number[]): string =>
    [...new Set(processes.map((each) => endpointOf(each).name))].sort().join(', ');
  const lost = new Set<string>();
  return [...broadcasts.values()].flatMap(({ part, copies }) => {
    const { sentUs, arrivedUs } = copies[0] as RecordedMessage;
    const what = `${names(copies.map(({ from }) => from))} → ${names(copies.map(({ to }) => to))}: “${part.text}”`;
    const isLost = copies.every(({ fate }) => fate in LOSSES);
    if (isLost && lost.size === lost.add(what).size) return [];
    const text = `${what}. ${isLost ? 'It is lost, and its retries are not listed.' : explain(part)}`;
    return { atMs: (sentUs + arrivedUs) / 2000, kind: 'message', text };
  });
}

export function operationLines(operation: RecordedOperation): Line[] {
  const { client, request, invokedMs, returnedMs, result } = viewAt(operation, Infinity);
  const sent: Line = { atMs: invokedMs, kind: 'action', text: `${client} begins ${request}.` };
  if (returnedMs === undefined) return [sent];
  return [
    sent,
    {
      atMs: returnedMs,
      kind: 'result',
      text: `${client}: ${request} → ${result}, after ${latencyText(returnedMs - invokedMs)}.`,
    },
  ];
}

/** Elections, and what the nodes log about each other and about this group. */
export function protocolLines(recording: Recording, group: number): (Line & { readonly isElection: boolean })[] {
  const told = new Set<string>();
  const isWorthTelling = (note: string, atUs: number): boolean => {
    // The player describes the faults itself.
    if (!LOGGED.test(note)) return atUs < START_MS * 1000;
    const groups = Array.from(note.matchAll(/group (\d+)/g), ([, number]) => Number(number));
    if (note.includes('leads group') || (groups.length > 0 && !groups.includes(group))) return false;
    // Every node logs these lines, so show each only once.
    const [news] = /the layout has epoch \d+|has configuration \d+/.exec(note) ?? [];
    return news === undefined || told.size < told.add(news).size;
  };
  return electionStory(recording)
    .filter((item) => (item.kind === 'note' ? isWorthTelling(item.text, item.atUs) : item.group === group))
    .map(({ atUs, kind, text }) => {
      const sentence = `${text.replace(LOGGED, '$1 logs: ').replace(/^(?!n\d)./, (first) => first.toUpperCase())}.`;
      return { atMs: atUs / 1000, kind: 'protocol', text: sentence, isElection: kind === 'election' };
    });
}
