/**
 * The recording of a run: plain data, with times in microseconds of simulated time. The recorder writes it during the
 * run. The report page and the ShiViz log are derived from it.
 */
import type { Call } from '@kvorum/linearizability';

/**
 * The kinds of messages that the pictures distinguish. `message` stands for any message of a protocol that they do not
 * know.
 */
export const partKinds = [
  'prepare',
  'promise',
  'prepare-request',
  'ask-pre-vote',
  'pre-vote',
  'ask-vote',
  'vote',
  'accept-sync',
  'accept',
  'accepted',
  'decide',
  'append',
  'appended',
  'commit',
  'write',
  'clock',
  'snapshot',
  'read-check',
  'read-checked',
  'query',
  'found',
  'prepare-key',
  'store',
  'stored',
  'refused',
  'compare',
  'forward',
  'layout',
  'request',
  'reply',
  'heartbeat',
  'unreadable',
  'message',
] as const;

export type PartKind = (typeof partKinds)[number];

/** The group of a message or event that concerns no particular group. */
export const NO_GROUP = -1;

/** One message within a frame. Equal parts share one object. */
export interface Part {
  readonly kind: PartKind;
  /** {@link NO_GROUP} for messages about the whole node. */
  readonly group: number;
  /** Such as "accept 17–19" or "prepare 3.n2". */
  readonly text: string;
  /** The ballot of a consensus message. "3.n2" is ballot number 3 of the node with id 2. */
  readonly ballot: string | undefined;
  /**
   * The log entries [from, end) in a promise or an accept-sync. Undefined for other kinds, and if there are no entries.
   */
  readonly entries: readonly [from: number, end: number] | undefined;
}

export const fates = ['delivered', 'lost', 'cut', 'repeated', 'nobody'] as const;

/**
 * What happened to a message. `lost`: it was dropped at random. `cut`: the link was cut when it would have arrived.
 * `repeated`: it was delivered as a duplicate. `nobody`: no process was there to receive it.
 */
export type Fate = (typeof fates)[number];

export interface RecordedMessage {
  readonly sentUs: number;
  /** When it arrived, or would have; later than `sentUs`. */
  readonly arrivedUs: number;
  readonly from: number;
  readonly to: number;
  readonly fate: Fate;
  readonly parts: readonly Part[];
}

export const faultKinds = ['cut', 'crash', 'pause', 'disk', 'clock', 'network', 'other'] as const;

/**
 * `cut`: links drop all messages. `crash`: lasts from the power failure to the next start. `pause`: the process is
 * paused. `network`: a period of loss, duplication or delay. A fault of another kind is explained by its text.
 */
export type FaultKind = (typeof faultKinds)[number];

export type Link = readonly [from: number, to: number];

export interface RecordedFault {
  readonly kind: FaultKind;
  readonly fromUs: number;
  /** Undefined if the fault lasts until the end of the run. */
  readonly toUs: number | undefined;
  /** The affected processes. Empty means all. */
  readonly processes: readonly number[];
  /** For a cut, the directions that are cut. */
  readonly links: readonly Link[];
  /** A description without the time, such as "n1 crashes". */
  readonly text: string;
}

/** A fault as it was injected and counted. Its effects appear as any number of `RecordedFault`s. */
export interface InflictedFault {
  readonly atUs: number;
  readonly text: string;
}

export interface Leadership {
  readonly atUs: number;
  readonly process: number;
  readonly group: number;
  readonly ballot: string;
  /** True if the process can order proposals from now on, and false if it no longer can. */
  readonly leading: boolean;
}

export interface Decision {
  readonly atUs: number;
  readonly process: number;
  readonly group: number;
  /** The process knows that all entries below this index are decided. */
  readonly index: number;
}

export interface Note {
  readonly atUs: number;
  readonly line: string;
}

/**
 * Why a trace may be inexact. `twins`: the client ran an identical operation at the same time. `shared`: the messages
 * do not name the operations that they serve. `weak-read`: the read may have waited for further messages. `cut`: the
 * recorder was full before the operation ended.
 */
export type TraceDoubt = 'twins' | 'shared' | 'weak-read' | 'cut';

/** The messages that serve one call. */
export interface OperationTrace {
  /** Indices into `Recording.messages`, in ascending order, each with the index of the part that serves the call. */
  readonly messages: readonly (readonly [message: number, part: number])[];
  readonly doubt: TraceDoubt | undefined;
}

/** The result of one check. */
export interface ReportVerdict {
  readonly name: string;
  /** Undefined if the check reached no verdict, because it had too little or too much data. */
  readonly passed: boolean | undefined;
  /** Why the check failed, or what it measured. May be empty. */
  readonly detail: string;
}

/** What the caller knows of the run once it is over. */
export interface RunFacts {
  readonly scenario: string;
  /** What happens and what must hold, in a sentence. */
  readonly summary: string;
  readonly seed: number;
  /** The git commit. Empty if it is unknown. */
  readonly commit: string;
  /** The run's options, which are displayed verbatim, such as { nodes: 3, replication: 3 }. */
  readonly options: Readonly<Record<string, string | number | boolean>>;
  /** The command that repeats the run. */
  readonly replay: string;
  /** The run's duration on its own clock. */
  readonly simulatedUs: number;
  /** The clients' calls, with times in microseconds. */
  readonly calls: readonly Call[];
  readonly verdicts: readonly ReportVerdict[];
}

/**
 * The part of a long run that is recorded. All calls are recorded regardless, because a key's calls are checked
 * together.
 */
export interface RecordedWindow {
  readonly fromUs: number;
  readonly toUs: number;
  /** The time at which the page opens, and the reason, such as "the first problem". */
  readonly atUs: number;
  readonly why: string;
}

export interface Recording extends RunFacts {
  /** False if the run used real time. */
  readonly isSimulated: boolean;
  /** Undefined if the whole run is recorded. */
  readonly window: RecordedWindow | undefined;
  /** By process. */
  readonly nodeNames: readonly string[];
  /** The prefix of the clients' names: client 3 is called "client-3" or "c3". */
  readonly clientPrefix: string;
  /** The groups whose protocol has terms instead of ballots, as Raft does. Default: none. */
  readonly ledInTerms?: readonly number[];
  /** Each process's node id in ballots, if it is known. */
  readonly nodeIds: ReadonlyMap<number, number>;
  /** Ordered by `sentUs`. */
  readonly messages: readonly RecordedMessage[];
  /** One for each of `calls`. Absent if the recorder cannot tell which messages serve a call. */
  readonly traces?: readonly OperationTrace[] | undefined;
  /** The number of messages, decisions and notes that were dropped because the recorder was full. */
  readonly droppedEvents: number;
  /** Ordered by `fromUs`. */
  readonly faults: readonly RecordedFault[];
  /** In the order in which they were inflicted. */
  readonly inflicted: readonly InflictedFault[];
  /** These three lists are ordered by `atUs`. */
  readonly leaderships: readonly Leadership[];
  readonly decisions: readonly Decision[];
  readonly notes: readonly Note[];
}
