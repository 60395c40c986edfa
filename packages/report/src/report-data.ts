/** Converts a recording to the page's data. */
import type { Call } from '@kvorum/linearizability';
import { describeCall } from '@kvorum/linearizability';
import type { Election } from './elections.ts';
import { electionsOf } from './elections.ts';
import type { NameOf } from './names.ts';
import { namesOf, wordsOf } from './names.ts';
import type { KeyTimeline } from './operations.ts';
import { keyTimelines } from './operations.ts';
import type { LeaderSpan, MessageColumns, PageData, PageFault, PageKey, PageOperation } from './page/page-data.ts';
import type { Part, RecordedFault, RecordedWindow, Recording } from './recording.ts';
import { fates, partKinds } from './recording.ts';
import { openingOf, storyOf } from './story.ts';

const LINKS_NAMED_MAX = 12;

export function reportData(recording: Recording): PageData {
  const { simulatedUs, nodeNames, nodeIds, decisions, window } = recording;
  const timelines = keyTimelines(recording.calls, simulatedUs).sort(byInterest);
  const keys = timelines
    .map((timeline) => pageKey(recording, timeline))
    .filter(({ operations }) => operations.length > 0);
  const elections = electionsOf(recording);
  const faults = mergedFaults(recording);
  const { columns, parts } = messageColumns(recording);
  const inWords = wordsOf(recording);
  const withWords = <T extends { readonly group: number; readonly ballot: string }>(led: T): T => ({
    ...led,
    ballot: inWords(led.group, `ballot ${led.ballot}`),
  });
  return {
    about: {
      scenario: recording.scenario,
      summary: recording.summary,
      seed: recording.seed,
      commit: recording.commit,
      options: Object.entries(recording.options)
        .map(([name, value]) => `${name} ${value}`)
        .join(', '),
      replay: recording.replay,
      simulatedUs,
      isSimulated: recording.isSimulated,
      fromUs: window?.fromUs ?? 0,
      toUs: window?.toUs ?? simulatedUs,
      isWhole: window === undefined,
      droppedEvents: recording.droppedEvents,
    },
    verdicts: recording.verdicts,
    nodes: nodeNames.map((name, process) => {
      const id = nodeIds.get(process);
      const inBallots = id === undefined ? name : `n${id}`;
      return { name, inBallots: inBallots === name ? '' : inBallots };
    }),
    clientPrefix: recording.clientPrefix,
    groups: groupsOf(recording, parts),
    kinds: partKinds,
    fates,
    messages: columns,
    parts: parts.map(({ kind, group, text }) => [partKinds.indexOf(kind), group, text]),
    faults,
    inflicted: recording.inflicted,
    leaders: leaderSpans(recording).map(withWords),
    elections: elections.map(pageElection).map(withWords),
    decisions: {
      atUs: decisions.map(({ atUs }) => atUs),
      process: decisions.map(({ process }) => process),
      group: decisions.map(({ group }) => group),
      index: decisions.map(({ index }) => index),
    },
    story: storyOf(recording, faults, elections, keys),
    keys,
    opening: openingOf(recording, faults, elections, keys),
  };
}

/** The earliest time beyond which some key's history cannot be linearized. Undefined if no key has a violation. */
export function firstViolationUs(calls: readonly Call[], endUs: number): number | undefined {
  const violated = keyTimelines(calls, endUs).filter(({ verdict }) => verdict === 'violation');
  return violated.length === 0 ? undefined : Math.min(...violated.map((timeline) => stuckPoint(calls, timeline)));
}

/** Keys without a linearization first, then by name. */
function byInterest(a: KeyTimeline, b: KeyTimeline): number {
  const rank = { violation: 0, unknown: 1, linearizable: 2 };
  return rank[a.verdict] - rank[b.verdict] || a.key.localeCompare(b.key, 'en', { numeric: true });
}

function pageElection({ group, process, ballot, isVote, isChange, preparedUs, ledUs = -1, decidedUs = -1 }: Election) {
  return { group, process, ballot, isVote, isChange, preparedUs, ledUs, decidedUs };
}

function groupsOf({ leaderships }: Recording, parts: readonly Part[]): number[] {
  const groups = new Set([...leaderships.map(({ group }) => group), ...parts.map(({ group }) => group)]);
  return [...groups].filter((group) => group >= 0).sort((a, b) => a - b);
}

function messageColumns({ messages }: Recording): { columns: MessageColumns; parts: Part[] } {
  const parts = new Map<Part, number>();
  const partIndex = (part: Part): number => {
    const known = parts.get(part);
    if (known !== undefined) return known;
    parts.set(part, parts.size);
    return parts.size - 1;
  };
  const columns = {
    sentDeltaUs: messages.map(({ sentUs }, i) => sentUs - (messages[i - 1]?.sentUs ?? 0)),
    tookUs: messages.map(({ sentUs, arrivedUs }) => arrivedUs - sentUs),
    from: messages.map(({ from }) => from),
    to: messages.map(({ to }) => to),
    fate: messages.map(({ fate }) => fates.indexOf(fate)),
    partCount: messages.map(({ parts }) => parts.length),
    parts: messages.flatMap(({ parts }) => parts.map(partIndex)),
  };
  return { columns, parts: [...parts.keys()] };
}

/**
 * Merges an instantaneous fault that stops a node, such as a power failure that damages the disk, with the node's time
 * down.
 */
function withoutDoubles(faults: readonly RecordedFault[]): RecordedFault[] {
  const nameOf = ({ fromUs, processes }: RecordedFault): string => `${fromUs} ${processes.join()}`;
  const downs = new Set(faults.filter(({ kind }) => kind === 'crash').map(nameOf));
  const isDouble = (fault: RecordedFault): boolean =>
    fault.kind !== 'crash' && fault.toUs === fault.fromUs && downs.has(nameOf(fault));
  const causes = new Map(faults.filter(isDouble).map((fault) => [nameOf(fault), fault.text]));
  return faults
    .filter((fault) => !isDouble(fault))
    .map((fault) => (fault.kind === 'crash' ? { ...fault, text: causes.get(nameOf(fault)) ?? fault.text } : fault));
}

/** Merges the cuts that begin and end together into one band, because a partition cuts many links at once. */
function mergedFaults(recording: Recording): PageFault[] {
  const { faults: recorded, simulatedUs } = recording;
  const merged = new Map<string, PageFault & { readonly texts: string[] }>();
  withoutDoubles(recorded).forEach((fault, i) => {
    const toUs = fault.toUs ?? simulatedUs;
    const name = fault.kind === 'cut' ? `${fault.fromUs} ${toUs}` : `fault ${i}`;
    const known = merged.get(name);
    if (known === undefined) merged.set(name, { ...fault, toUs, texts: [fault.text] });
    else {
      const links = [...known.links, ...fault.links];
      const processes = [...new Set([...known.processes, ...fault.processes])];
      merged.set(name, { ...known, links, processes, texts: [...known.texts, fault.text] });
    }
  });
  return [...merged.values()].map(({ texts, ...fault }) => ({
    ...fault,
    text: areLinksNamed(fault, texts) ? cutText(fault.links, namesOf(recording)) : (texts[0] ?? ''),
  }));
}

/** Whether a band's label lists its links. A single fault that cuts many links keeps its own text instead. */
function areLinksNamed({ kind, links }: PageFault, texts: readonly string[]): boolean {
  return kind === 'cut' && links.length > 0 && (texts.length > 1 || links.length <= LINKS_NAMED_MAX);
}

function cutText(links: PageFault['links'], nameOf: NameOf): string {
  const has = (from: number, to: number): boolean => links.some(([a, b]) => a === from && b === to);
  const pairs = links.filter(([from, to]) => from < to || !has(to, from));
  const name = ([from, to]: readonly [number, number]): string =>
    `${nameOf(from)} ${has(to, from) ? '–' : '→'} ${nameOf(to)}`;
  return `${pairs.length === 1 ? 'link' : 'links'} cut: ${pairs.map(name).join(', ')}`;
}

function leaderSpans({ leaderships, simulatedUs }: Recording): LeaderSpan[] {
  return leaderships.flatMap(({ leading, group, process, ballot, atUs }, i) => {
    if (!leading) return [];
    const later = leaderships.slice(i + 1).filter((one) => one.group === group);
    const toUs = later.find((one) => !one.leading && one.process === process)?.atUs ?? simulatedUs;
    const supersededUs = Math.min(toUs, later.find((one) => one.leading)?.atUs ?? toUs);
    return [{ group, process, ballot, fromUs: atUs, toUs, supersededUs }];
  });
}

function pageKey({ calls, traces, window }: Recording, timeline: KeyTimeline): PageKey {
  const places = new Map(timeline.order.map((call, place) => [call, place]));
  const stuck = new Map(timeline.stuck.map(({ call, reason }) => [call, reason]));
  const operations = timeline.calls.flatMap((index): PageOperation[] => {
    const call = calls[index];
    if (call === undefined) return [];
    const place = places.get(index) ?? -1;
    const effectUs = timeline.pointsUs[place] ?? -1;
    const { messages, doubt = '' } = traces?.[index] ?? { messages: [], doubt: 'untraced' };
    const operation = { ...pageOperation(call, place, effectUs, stuck.get(index) ?? ''), messages, doubt };
    return window === undefined || overlaps(operation, window) ? [operation] : [];
  });
  return {
    key: timeline.key,
    verdict: timeline.verdict,
    explanation: timeline.explanation,
    stuckUs: timeline.verdict === 'linearizable' ? -1 : stuckPoint(calls, timeline),
    count: timeline.calls.length,
    placed: timeline.order.length,
    operations,
  };
}

function overlaps({ invokedUs, returnedUs, effectUs }: PageOperation, { fromUs, toUs }: RecordedWindow): boolean {
  return invokedUs <= toUs && Math.max(invokedUs, returnedUs, effectUs) >= fromUs;
}

/** The earliest return of a stuck operation. Any linearization would have to place one of them by then. */
function stuckPoint(calls: readonly Call[], { stuck, pointsUs }: KeyTimeline): number {
  const returns = stuck.map(({ call }) => calls[call]?.returnedAt ?? Infinity);
  const earliest = Math.min(...returns, Infinity);
  return Number.isFinite(earliest) ? earliest : (pointsUs.at(-1) ?? 0);
}

function pageOperation(
  call: Call,
  place: number,
  effectUs: number,
  stuck: string,
): Omit<PageOperation, 'messages' | 'doubt'> {
  const { client, invokedAt, returnedAt, result } = call;
  const isUnknown = result === 'unknown';
  return {
    client,
    label: operationLabel(call),
    // Remove the interval, which the page shows in its own units.
    text: describeCall(call).replace(/ \[[^\]]*\]$/, ''),
    kind: call.kind === 'get' ? 'read' : 'write',
    outcome: isUnknown ? 'unknown' : result === 'failed' ? 'failed' : 'ok',
    invokedUs: invokedAt,
    returnedUs: isUnknown || !Number.isFinite(returnedAt) ? -1 : returnedAt,
    effectUs,
    place,
    stuck,
  };
}

function operationLabel(call: Call): string {
  const { result } = call;
  switch (call.kind) {
    case 'get':
      return typeof result === 'string' ? 'get' : `get ${'value' in result ? (result.value ?? 'absent') : ''}`;
    case 'put':
      return `put ${call.value}`;
    case 'delete':
      return 'delete';
    case 'cas':
    case 'casVersion': {
      const missed = typeof result === 'object' && 'applied' in result && !result.applied;
      return `cas ${call.next}${missed ? ' (mismatch)' : ''}`;
    }
  }
}
