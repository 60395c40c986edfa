/**
 * Finds the events of group 1 that a scene describes in its recording. Most functions throw if the event is missing.
 */
import type { Fate, Recording } from '../report/index.ts';

const GROUP = 1;

type Message = Recording['messages'][number];
type Leadership = Recording['leaderships'][number];

export function happened(did: boolean, what: string): asserts did {
  if (!did) throw new Error(`did not happen: ${what}`);
}

export interface Wanted {
  readonly kind: string;
  /** A prefix of the message's text. */
  readonly text?: string;
  readonly from?: number;
  readonly to?: number;
  readonly afterUs?: number;
  readonly fate?: Fate;
  /** Requires that the message carries log entries. */
  readonly bringsEntries?: true;
}

export function firstMessage(recording: Recording, wanted: Wanted): Message {
  const found = findMessage(recording, wanted);
  happened(found !== undefined, `a message ${JSON.stringify(wanted)}`);
  return found;
}

/** The first matching message, or undefined. It must have been delivered, unless `wanted` names another fate. */
export function findMessage(recording: Recording, wanted: Wanted): Message | undefined {
  const { kind, text = '', from, to, afterUs = 0, fate = 'delivered', bringsEntries } = wanted;
  return recording.messages.find(
    (message) =>
      message.sentUs >= afterUs &&
      message.fate === fate &&
      (from === undefined || message.from === from) &&
      (to === undefined || message.to === to) &&
      message.parts.some(
        (part) =>
          part.group === GROUP &&
          part.kind === kind &&
          part.text.startsWith(text) &&
          (bringsEntries === undefined || part.entries !== undefined),
      ),
  );
}

/** The leader that lost power, and the time at which it did. */
export function downNode({ faults, leaderships }: Recording): { readonly process: number; readonly fromUs: number } {
  const crash = faults.find(({ kind }) => kind === 'crash');
  const process = crash?.processes[0];
  happened(crash !== undefined && process !== undefined, 'a node loses power');
  const led = leaderships.findLast(({ group, leading, atUs }) => group === GROUP && leading && atUs < crash.fromUs);
  happened(led?.process === process, 'it led');
  return { process, fromUs: crash.fromUs };
}

export function leaderAfter({ leaderships }: Recording, afterUs: number): Leadership {
  const next = leaderships.find(({ group, leading, atUs }) => group === GROUP && leading && atUs > afterUs);
  happened(next !== undefined, 'somebody leads again');
  return next;
}

/** The number of leaderships that began after `afterUs`. */
export function leaderships({ leaderships }: Recording, afterUs: number): number {
  return leaderships.filter(({ group, leading, atUs }) => group === GROUP && leading && atUs > afterUs).length;
}

/** The time of the first acknowledgement of a write after `afterUs`. */
export function answeredWrite({ calls, verdicts }: Recording, afterUs: number): number {
  const times = calls.flatMap(({ kind, result, returnedAt }) =>
    kind !== 'get' && typeof result === 'object' && returnedAt > afterUs ? [returnedAt] : [],
  );
  happened(times.length > 0 && verdicts.every(({ passed }) => passed), 'a write is acknowledged, and none is lost');
  return times.reduce((first, atUs) => Math.min(first, atUs), Infinity);
}

export interface SplitVote {
  readonly candidates: readonly number[];
  readonly atUs: number;
  readonly term: string;
}

/** Finds a split vote: two candidates in a term that has no leader. Returns undefined if there is none. */
export function splitVote({ messages, leaderships }: Recording): SplitVote | undefined {
  const candidates = new Map<string, Set<number>>();
  for (const { sentUs, from, parts } of messages) {
    const ballot = parts.find(({ kind, group }) => kind === 'ask-vote' && group === GROUP)?.ballot;
    if (ballot === undefined) continue;
    const [term = ''] = ballot.split('.');
    const ofTerm = candidates.get(term) ?? new Set();
    candidates.set(term, ofTerm.add(from));
    const isLed = leaderships.some((one) => one.group === GROUP && one.leading && one.ballot.startsWith(`${term}.`));
    if (ofTerm.size === 2 && !isLed) return { candidates: [...ofTerm].sort(), atUs: sentUs, term };
  }
  return undefined;
}

/** Finds a node whose pre-vote request reaches at least three members, none of which grants it. */
export function canvass({ messages }: Recording, afterUs: number): { readonly process: number; readonly atUs: number } {
  const asks = messages.filter(
    ({ sentUs, fate, parts }) =>
      sentUs >= afterUs &&
      fate === 'delivered' &&
      parts.some(({ kind, group }) => kind === 'ask-pre-vote' && group === GROUP),
  );
  const found = asks.find(({ from, sentUs }) => {
    const reached = new Set(asks.filter((one) => one.from === from && one.sentUs === sentUs).map(({ to }) => to));
    const isSupported = messages.some(
      ({ to, sentUs: atUs, parts }) => to === from && atUs >= sentUs && parts.some(({ kind }) => kind === 'pre-vote'),
    );
    return reached.size >= 3 && !isSupported;
  });
  happened(found !== undefined, 'a node that reaches three others gets no vote');
  return { process: found.from, atUs: found.sentUs };
}
