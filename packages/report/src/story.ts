/**
 * Describes the run in sentences: faults, the steps of each election, violations and notes. Also chooses the page's
 * initial view.
 */
import type { Canvass, Election, Exchange } from './elections.ts';
import { canvassesOf, electionsOf } from './elections.ts';
import type { NameOf } from './names.ts';
import { namesOf, wordsOf } from './names.ts';
import type { Opening, PageFault, PageKey, StoryItem, StoryKind } from './page/page-data.ts';
import type { Note, RecordedWindow, Recording } from './recording.ts';
import { NO_GROUP } from './recording.ts';

const OPENING_US_MAX = 2_000_000;
/** A fault within this time before an election counts as its cause. */
const CAUSE_US_MAX = 3_000_000;
/** A member that gets the new leader's log later than this was away during the election. */
const SYNCHRONIZATION_US_MAX = 50_000;
const NOTE_LINES_MAX = 2;
const LEGIBLE_BEFORE = 6;
const LEGIBLE_AFTER = 34;

export function storyOf(
  recording: Recording,
  faults: readonly PageFault[],
  elections: readonly Election[],
  keys: readonly PageKey[],
): StoryItem[] {
  const items: StoryItem[] = [];
  const nameOf = namesOf(recording);
  const inWords = wordsOf(recording);
  const tell = (atUs: number, kind: StoryKind, group: number, text: string, untilUs?: number): void => {
    const about = group === NO_GROUP ? Number(/group (\d+)/.exec(text)?.[1] ?? NO_GROUP) : group;
    items.push({ atUs, kind, group, text: inWords(about, text), ...(untilUs !== undefined && { untilUs }) });
  };
  for (const fault of faults) {
    tell(fault.fromUs, 'fault', NO_GROUP, fault.text, fault.toUs);
    if (fault.toUs < recording.simulatedUs && fault.toUs > fault.fromUs)
      tell(fault.toUs, 'healed', NO_GROUP, endText(fault, nameOf));
  }
  const notes = recording.notes
    .map(({ atUs, line }) => ({ atUs, line: withNames(line, recording.nodeIds, nameOf) }))
    .flatMap(perGroup);
  for (const election of elections) tellElection(election, reasonOf(election, notes, nameOf), nameOf, tell);
  tellCanvasses(canvassesOf(recording), faults, nameOf, tell);
  for (const { atUs, line } of notes) {
    const [, who, what, group, but] =
      /^([\w-]+): (leads group (\d+) with ballot \S+), (but reaches no .*)$/.exec(line) ?? [];
    if (what !== undefined) tell(atUs, 'leader', Number(group), `${who} ${what}, ${but}`);
  }
  for (const { atUs, group, process, ballot, leading } of recording.leaderships) {
    if (!leading) tell(atUs, 'leader', group, `${nameOf(process)} no longer leads group ${group} (ballot ${ballot})`);
  }
  for (const { stuckUs, key, verdict } of keys) {
    if (verdict === 'violation') tell(stuckUs, 'violation', NO_GROUP, `key ${key}: no linearization goes on from here`);
  }
  for (const { atUs, line } of mergedNotes(notes)) tell(atUs, 'note', NO_GROUP, line);
  return items.sort((a, b) => a.atUs - b.atUs);
}

/** The story without faults and violations, for a viewer that tells those itself. @internal */
export function electionStory(recording: Recording): StoryItem[] {
  return storyOf(recording, [], electionsOf(recording), []);
}

/** Splits a log line about several groups into one line per group. */
function perGroup({ atUs, line }: Note): Note[] {
  const [, who, what, groups = '', ballots = '', rest] =
    /^([\w-]+: )(leads) groups ([\d, ]+) with ballots ([\d.n, ]+?)((?:: |, but ).*)$/.exec(line) ?? [];
  if (who === undefined) return [{ atUs, line }];
  const each = ballots.split(', ');
  return groups.split(', ').map((group, place) => ({
    atUs,
    line: `${who}${what} group ${group} with ballot ${each[place]}${rest}`,
  }));
}

function endText({ kind, processes, text }: PageFault, nameOf: NameOf): string {
  if (kind === 'crash') return `${processes.map(nameOf).join(', ')} is up again`;
  return text.includes(' cut: ') && kind === 'cut' ? text.replace(' cut: ', ' whole again: ') : `over: ${text}`;
}

/**
 * The new leader's logged reason for the election, such as "n2, the previous leader, does not respond". Empty if there
 * is none.
 */
function reasonOf({ process, group, ballot, isChange }: Election, notes: readonly Note[], nameOf: NameOf): string {
  const begin = `${nameOf(process)}: leads group ${group} with ballot ${ballot}: `;
  const note = isChange
    ? notes.find(({ line }) => line.startsWith(begin) && /^n\d/.test(line.slice(begin.length)))
    : undefined;
  return note === undefined ? '' : `, because ${note.line.slice(begin.length)}`;
}

/**
 * Describes the pre-vote rounds. A node's round is omitted if its result is unchanged and no fault has begun since the
 * last one.
 */
function tellCanvasses(
  canvasses: readonly Canvass[],
  faults: readonly PageFault[],
  nameOf: NameOf,
  tell: (atUs: number, kind: StoryKind, group: number, text: string) => void,
): void {
  const told = new Map<string, string>();
  for (const { group, process, atUs, asked, willing } of canvasses) {
    const unwilling = asked.filter((member) => !willing.includes(member));
    const names = (members: readonly number[]): string => members.map(nameOf).sort().join(', ');
    const answer =
      asked.length === 0
        ? 'reaches nobody'
        : [
            ...(willing.length === 0 ? [] : [`${names(willing)} would`]),
            ...(unwilling.length === 0 ? [] : [`${names(unwilling)} would not`]),
          ].join(', ');
    const name = `${group} ${process} ${faults.filter(({ fromUs }) => fromUs <= atUs).length}`;
    if (told.get(name) === answer) continue;
    told.set(name, answer);
    tell(atUs, 'leader', group, `${nameOf(process)} asks who would vote for it in group ${group}: ${answer}`);
  }
}

function tellElection(
  election: Election,
  reason: string,
  nameOf: NameOf,
  tell: (atUs: number, kind: StoryKind, group: number, text: string) => void,
): void {
  const { group, ballot, isVote, preparedUs, ledUs, synchronizedUs, decidedUs } = election;
  const what = isVote ? `it asks for votes in term ${ballot.split('.')[0]}` : `prepare, ballot ${ballot}`;
  const name = nameOf(election.process);
  tell(preparedUs, 'election', group, `${name} wants to lead group ${group}${reason}: ${what}`);
  if (ledUs === undefined) return;
  const phase1 = `a majority has ${isVote ? 'voted for it' : 'promised'}, ${milliseconds(ledUs - preparedUs)} after it asked`;
  tell(ledUs, 'leader', group, `${phase1}: ${name} leads group ${group}, ballot ${ballot}`);
  const [newer] = election.promises.filter(({ entries }) => entries !== undefined);
  if (newer !== undefined) {
    const brings = `${nameOf(newer.member)} brings ${entriesText(newer)} with its promise`;
    tell(ledUs, 'leader', group, `the log of ${name} was older: ${brings}`);
  }
  if (synchronizedUs !== undefined) {
    const accepts = election.accepts.filter(({ atUs }) => atUs < synchronizedUs + SYNCHRONIZATION_US_MAX);
    const complete = accepts.filter(({ entries }) => entries === undefined);
    const gets = accepts
      .filter(({ entries }) => entries !== undefined)
      .map((one) => `the log of ${nameOf(one.member)} was older, it gets ${entriesText(one)}`);
    if (complete.length > 0)
      gets.push(`nothing is missing at ${complete.map(({ member }) => nameOf(member)).join(', ')}`);
    tell(synchronizedUs, 'leader', group, `${name} gives its log to those that promised: ${gets.join('; ')}`);
  }
  if (decidedUs === undefined) return;
  const { decidedBeforeUs } = election;
  const gap =
    decidedBeforeUs === undefined || !election.isChange
      ? ''
      : `, ${milliseconds(decidedUs - decidedBeforeUs)} after the last one before it`;
  const index = (election.decidedIndex ?? 1) - 1;
  tell(decidedUs, 'decision', group, `first decision of ${name} in group ${group}: up to log entry ${index}${gap}`);
}

function entriesText({ entries: [from, end] = [0, 0] }: Exchange): string {
  return end === from + 1 ? `entry ${from}` : `entries ${from}–${end - 1}`;
}

/** Merges the lines that a node logs at one instant into one note. Lines beyond the first few are only counted. */
function mergedNotes(notes: readonly Note[]): Note[] {
  const merged = new Map<string, { readonly atUs: number; readonly who: string; readonly lines: string[] }>();
  for (const { atUs, line } of notes) {
    const [who = ''] = /^[\w-]+: /.exec(line) ?? [];
    const name = `${atUs} ${who === '' ? line : who}`;
    const same = merged.get(name);
    if (same === undefined) merged.set(name, { atUs, who, lines: [line.slice(who.length)] });
    else same.lines.push(line.slice(who.length));
  }
  return [...merged.values()].map(({ atUs, who, lines }) => {
    const more = lines.length > NOTE_LINES_MAX ? `; and ${lines.length - NOTE_LINES_MAX} more` : '';
    return { atUs, line: `${who}${lines.slice(0, NOTE_LINES_MAX).join('; ')}${more}` };
  });
}

/** Replaces the node ids in a log line with the page's names for those nodes. Ballots such as "3.n2" are unchanged. */
function withNames(line: string, nodeIds: Recording['nodeIds'], nameOf: NameOf): string {
  const [who] = /^n\d+: /.exec(line) ?? [];
  if (who === undefined) return line;
  const processes = new Map([...nodeIds].map(([process, id]) => [id, process]));
  const words = line.slice(who.length).replaceAll(/(?<![.\w])(?:node )?n(\d+)\b/g, (text, id: string) => {
    const process = processes.get(Number(id));
    return process === undefined ? text : nameOf(process);
  });
  return `${who}${words}`;
}

function milliseconds(us: number): string {
  return us < 100_000 ? `${(us / 1000).toFixed(1)} ms` : `${Math.round(us / 1000)} ms`;
}

/**
 * Chooses the initial view. It is the first of these that exists: the recorded window's point of interest, a violation,
 * the first leader change under load, the first fault, and the start of the load.
 */
export function openingOf(
  recording: Recording,
  faults: readonly PageFault[],
  elections: readonly Election[],
  keys: readonly PageKey[],
): Opening {
  const { simulatedUs, calls } = recording;
  const violated = keys.findIndex(({ verdict }) => verdict === 'violation');
  const busiest = keys.reduce(
    (most, { operations }, i) => (operations.length > (keys[most]?.operations.length ?? 0) ? i : most),
    0,
  );
  const key = violated >= 0 ? violated : busiest;
  const loadUs = calls.reduce((first, { invokedAt }) => Math.min(first, invokedAt), Infinity);
  const change = elections.find(
    (one) => one.isChange && one.group > 0 && one.ledUs !== undefined && one.preparedUs >= loadUs,
  );
  const fault = faults.find(({ fromUs }) => fromUs >= Math.min(loadUs, simulatedUs));
  const groups = recording.messages
    .flatMap(({ parts }) => parts.map(({ group }) => group))
    .filter((group) => group > 0);
  const group = change?.group ?? groups.reduce((least, one) => Math.min(least, one), Infinity);
  const opening = (fromUs: number, toUs: number, why: string): Opening => {
    const margin = Math.max(2000, (toUs - fromUs) * 0.15);
    const from = Math.max(0, fromUs - margin);
    // The margin after the event is wider, to show how the run continues.
    const to = Math.min(simulatedUs, toUs + 3 * margin, from + OPENING_US_MAX);
    return { fromUs: from, toUs: Math.max(to, from + 1), group: Number.isFinite(group) ? group : -1, key, why };
  };
  if (recording.window !== undefined) return { ...legibleSpan(recording, recording.window), group: -1, key };
  const stuck = keys[violated];
  if (stuck !== undefined) {
    return opening(stuck.stuckUs - 100_000, stuck.stuckUs + 100_000, `where key ${stuck.key} has no linearization`);
  }
  if (change !== undefined) {
    const cause = faults.findLast(
      ({ fromUs }) => fromUs <= change.preparedUs && fromUs > change.preparedUs - CAUSE_US_MAX,
    );
    const beginUs = cause?.fromUs ?? change.preparedUs;
    const endUs = change.decidedUs ?? change.ledUs ?? change.preparedUs;
    // Extend the view to the first answer after the election, unless that leaves too little room for the election.
    const servedUs = calls.reduce(
      (first, { returnedAt }) => (returnedAt > endUs && returnedAt < first ? returnedAt : first),
      Infinity,
    );
    const lastUs = servedUs - beginUs < 2.5 * (endUs - beginUs) ? servedUs : endUs;
    return opening(beginUs, lastUs, 'the first leader change under load');
  }
  if (fault !== undefined)
    return opening(fault.fromUs, Math.min(fault.toUs, fault.fromUs + 1_000_000), 'the first fault');
  const beginUs = Number.isFinite(loadUs) ? loadUs : 0;
  return opening(beginUs, Math.min(simulatedUs, beginUs + 500_000), 'the beginning of the load');
}

/** A span around `atUs` with few enough messages to be legible, most of them after `atUs`. */
function legibleSpan(
  { messages }: Recording,
  { fromUs, toUs, atUs, why }: RecordedWindow,
): Pick<Opening, 'fromUs' | 'toUs' | 'why'> {
  const after = messages.findIndex(({ sentUs }) => sentUs >= atUs);
  const place = after < 0 ? messages.length : after;
  const first = messages[place - LEGIBLE_BEFORE]?.sentUs ?? fromUs;
  const last = messages[place + LEGIBLE_AFTER]?.sentUs ?? toUs;
  return { fromUs: Math.min(first, atUs), toUs: Math.max(last, atUs + 1), why };
}
