/**
 * What the page is given: columns of numbers rather than objects, so that a hundred thousand messages load at once.
 * Times are microseconds.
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
    /** What the page shows of it. */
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
  /** Names of the nodes, and what ballots call them where that is something else, or ''. */
  readonly nodes: readonly { readonly name: string; readonly inBallots: string }[];
  readonly clientPrefix: string;
  /** None: the run has no elections and no ballots either, and the page does not speak of them. */
  readonly groups: readonly number[];
  readonly kinds: readonly string[];
  readonly fates: readonly string[];
  readonly messages: MessageColumns;
  /** Each distinct message once: index into `kinds`, group (-1: none), text. */
  readonly parts: readonly (readonly [kind: number, group: number, text: string])[];
  /** What shows of the faults, as bands. */
  readonly faults: readonly PageFault[];
  /** The faults as they are counted. */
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
  /** Of the first the time, of the others the time since the one before. */
  readonly sentDeltaUs: readonly number[];
  readonly tookUs: readonly number[];
  readonly from: readonly number[];
  readonly to: readonly number[];
  readonly fate: readonly number[];
  readonly partCount: readonly number[];
  /** The parts of all messages, one after the other: indices into `parts`. */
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
  /** From here on another one leads with a higher ballot, and this one has not noticed; `toUs` when that never was. */
  readonly supersededUs: number;
}

export interface PageElection {
  readonly group: number;
  readonly process: number;
  /** "ballot 3.n2", or "term 3". */
  readonly ballot: string;
  /** By votes; otherwise by promises. */
  readonly isVote: boolean;
  readonly isChange: boolean;
  readonly preparedUs: number;
  /** -1: never. */
  readonly ledUs: number;
  readonly decidedUs: number;
}

export type StoryKind = 'fault' | 'healed' | 'election' | 'leader' | 'decision' | 'violation' | 'note';

export interface StoryItem {
  readonly atUs: number;
  readonly kind: StoryKind;
  /** -1: of no group in particular. */
  readonly group: number;
  readonly text: string;
}

export interface PageKey {
  readonly key: string;
  readonly verdict: 'linearizable' | 'violation' | 'unknown';
  readonly explanation: string;
  /** Where the longest order ends; -1 when it covers everything. */
  readonly stuckUs: number;
  /** In the whole run: all of its operations, and those that have a place in the order. */
  readonly count: number;
  readonly placed: number;
  /** Those that the page shows, by invocation. */
  readonly operations: readonly PageOperation[];
}

export interface PageOperation {
  readonly client: number;
  /** "put v17", for the bar. */
  readonly label: string;
  /** With the result, for the hover. */
  readonly text: string;
  readonly kind: 'read' | 'write';
  readonly outcome: 'ok' | 'failed' | 'unknown';
  readonly invokedUs: number;
  /** -1: never returned. */
  readonly returnedUs: number;
  /** When it takes effect, and as the how many-th on its key; -1: it has no place in the order. */
  readonly effectUs: number;
  readonly place: number;
  /** Why it cannot come next where the order ends; empty where that is not the question. */
  readonly stuck: string;
}

/** What the page shows first. */
export interface Opening {
  readonly fromUs: number;
  readonly toUs: number;
  /** -1: all. */
  readonly group: number;
  readonly key: number;
  readonly why: string;
}

/** What the page of several runs is given. */
export interface ComparisonData {
  readonly runs: readonly PageData[];
  readonly opening: Moment;
}
