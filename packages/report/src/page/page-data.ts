/**
 * The data of a page. It has columns of numbers rather than objects, so that 100,000 messages load quickly. Times are
 * in microseconds.
 */
import type { Moment } from './moment.ts';

export interface PageData {
  readonly about: {
    readonly scenario: string;
    readonly summary: string;
    readonly seed: number;
    readonly commit: string;
    readonly options: string;
    readonly replay: string;
    readonly simulatedUs: number;
    readonly isSimulated: boolean;
    /** The part of the run that the page covers. */
    readonly fromUs: number;
    readonly toUs: number;
    readonly isWhole: boolean;
    readonly droppedEvents: number;
  };
  readonly verdicts: readonly {
    readonly name: string;
    readonly passed: boolean | undefined;
    readonly detail: string;
  }[];
  /** Each node's name, and its name in ballots if that differs, or else ''. */
  readonly nodes: readonly { readonly name: string; readonly inBallots: string }[];
  readonly clientPrefix: string;
  /** Empty if the run has no elections or ballots, in which case the page does not mention them. */
  readonly groups: readonly number[];
  readonly kinds: readonly string[];
  readonly fates: readonly string[];
  readonly messages: MessageColumns;
  /** Each distinct part of a message: its index in `kinds`, its group (-1 for none) and its text. */
  readonly parts: readonly (readonly [kind: number, group: number, text: string])[];
  /** The faults' effects, which are drawn as bands. */
  readonly faults: readonly PageFault[];
  /** The faults as they were injected and counted. */
  readonly inflicted: readonly { readonly atUs: number; readonly text: string }[];
  readonly leaders: readonly LeaderSpan[];
  readonly elections: readonly PageElection[];
  readonly decisions: {
    readonly atUs: readonly number[];
    readonly process: readonly number[];
    readonly group: readonly number[];
    readonly index: readonly number[];
  };
  readonly story: readonly StoryItem[];
  readonly keys: readonly PageKey[];
  readonly opening: Opening;
}

export interface MessageColumns {
  /** The time since the previous message was sent. The first message has its absolute time. */
  readonly sentDeltaUs: readonly number[];
  readonly tookUs: readonly number[];
  readonly from: readonly number[];
  readonly to: readonly number[];
  readonly fate: readonly number[];
  readonly partCount: readonly number[];
  /** The parts of all messages in sequence, as indices into `PageData.parts`. */
  readonly parts: readonly number[];
}

export interface PageFault {
  readonly kind: string;
  readonly fromUs: number;
  readonly toUs: number;
  readonly processes: readonly number[];
  readonly links: readonly (readonly [number, number])[];
  readonly text: string;
}

export interface LeaderSpan {
  readonly group: number;
  readonly process: number;
  /** "ballot 3.n2", or "term 3". */
  readonly ballot: string;
  readonly fromUs: number;
  readonly toUs: number;
  /** When a leader with a higher ballot took over without this one noticing. Equal to `toUs` if that never happened. */
  readonly supersededUs: number;
}

export interface PageElection {
  readonly group: number;
  readonly process: number;
  /** "ballot 3.n2", or "term 3". */
  readonly ballot: string;
  /** True for an election by votes, and false for one by promises. */
  readonly isVote: boolean;
  readonly isChange: boolean;
  readonly preparedUs: number;
  /** When the candidate became leader, and when it first decided. -1 means never. */
  readonly ledUs: number;
  readonly decidedUs: number;
}

export type StoryKind = 'fault' | 'healed' | 'election' | 'leader' | 'decision' | 'violation' | 'note';

export interface StoryItem {
  readonly atUs: number;
  readonly kind: StoryKind;
  /** -1 if the item concerns no particular group. */
  readonly group: number;
  readonly text: string;
  /** When a fault ends. Absent for other items. */
  readonly untilUs?: number;
}

export interface PageKey {
  readonly key: string;
  readonly verdict: 'linearizable' | 'violation' | 'unknown';
  readonly explanation: string;
  /** Where the longest order ends; -1 when it covers everything. */
  readonly stuckUs: number;
  /** The number of the key's operations in the whole run, and the number of those in the order that was found. */
  readonly count: number;
  readonly placed: number;
  /** The operations that the page shows, in the order of invocation. */
  readonly operations: readonly PageOperation[];
}

export interface PageOperation {
  readonly client: number;
  /** The text on the bar, such as "put v17". */
  readonly label: string;
  /** The tooltip's text, which includes the result. */
  readonly text: string;
  readonly kind: 'read' | 'write';
  readonly outcome: 'ok' | 'failed' | 'unknown';
  readonly invokedUs: number;
  /** -1 if the operation never returned. */
  readonly returnedUs: number;
  /** When the operation takes effect, and its index in the key's order. Both are -1 if it is not in the order. */
  readonly effectUs: number;
  readonly place: number;
  /** Why the operation cannot come next where the order ends. Empty unless it is a candidate for that position. */
  readonly stuck: string;
  /** The messages that serve the operation, each with the index of the part that does. */
  readonly messages: readonly (readonly [message: number, part: number])[];
  /** Why `messages` may be inexact: a `TraceDoubt`, or `untraced`. Empty if it is exact. */
  readonly doubt: string;
}

/** What the page shows first. */
export interface Opening {
  readonly fromUs: number;
  readonly toUs: number;
  /** The group to show. -1 means all groups. */
  readonly group: number;
  readonly key: number;
  readonly why: string;
}

/** The data of a page that compares several runs. */
export interface ComparisonData {
  readonly runs: readonly PageData[];
  readonly opening: Moment;
}
