/**
 * What is under way, and how far it has come. A call is what one caller waits for; a task is what is routed, timed and tried again: a block of commands, one of gets, or a page.
 */
import type {
  Command,
  CommandResult,
  GroupId,
  GroupReply,
  GroupRequest,
  KvorumError,
  Layout,
  NodeId,
  Query,
  ScanQuery,
  Served,
  Version,
} from '@kvorum/common';
import { groupOfKey, isQuery, routingKey, unwrapped } from '@kvorum/common';
import { groupsOfSteps } from '@kvorum/common/internal';
import type { Fallback, Freshness } from './levels.ts';
import type { Answer, NodeLink, PendingRequest } from './node-link.ts';
import type { Window } from './window.ts';

export type Operation = Query | Command;
/** About one key. */
export type KeyOperation = Exclude<Operation, ScanQuery>;

export type FellBack = Exclude<Fallback, 'refuse'>;

export type OperationResult =
  | { readonly type: 'result'; readonly result: CommandResult; readonly served: Served; readonly fellBack?: undefined }
  | (Extract<
      GroupReply,
      { type: 'value' | 'page' | 'ttl' | 'lock-state' | 'lock-list' | 'removals' | 'history' | 'record' }
    > & {
      /** Who was asked could not serve the level: the leader answered instead, or a member with what it had. */
      readonly fellBack?: FellBack | undefined;
    });

/** Takes the result, or why there is none, and the group that was asked. */
export type Done = (outcome: OperationResult | KvorumError, group: GroupId) => void;

export interface Call {
  /**
   * Set for a part of a bulk transfer, such as a page of a scan. The parts share the link, so their timeout counts from its last
   * progress. @internal
   */
  stallMsMax?: number;
  /** Admission may replace it. */
  operation: Operation;
  /** The group that the caller has named; 0 if the operation's key routes it. */
  readonly group: GroupId;
  /** What it counts against limits. */
  readonly weight: number;
  /** Undefined once it was called. */
  done: Done | undefined;
  /** Undefined until its block leaves. */
  task: Task | undefined;
  /** In the session of its task. */
  sequence: number;
}

/** A batch: commands, or gets of one level, for one group. They share a request, a deadline and their attempts. */
export interface Block {
  readonly calls: Call[];
  readonly freshness: Freshness | undefined;
  /** The earliest and the latest deadline of the calls. They are close, and the latest applies to all. */
  earliestMs: number;
  deadlineMs: number;
  weight: number;
  leftMs: number;
  /** The link that brought its results, if the first attempt did. Only then is its latency that of a write. */
  servedOver: NodeLink | undefined;
}

/** The part of a group's channel that a task uses. */
export interface TaskChannel {
  readonly group: GroupId;
  reader: NodeId;
  settle(session: number, sequence: number): void;
}

/** The request that goes to a second member when the first one is slower than usual. */
export interface Hedge {
  readonly channel: TaskChannel;
  readonly request: GroupRequest;
  /** Receives successful replies only. */
  readonly onAnswer: (node: NodeId, answer: Answer) => void;
  /** When to send it; Infinity afterwards. */
  atMs: number;
  pending: PendingRequest | undefined;
}

export interface Task {
  /** Counts those of this client. */
  readonly id: number;
  /** Those that are open have been in all its attempts, so that what is known of one is known of all. */
  calls: readonly Call[];
  /** How many of them are; it ends with the last. */
  open: number;
  /** What it began as; undefined for what did not wait for company. */
  readonly block: Block | undefined;
  /** Who is asked: for a page as its caller says, else the group that has the keys. */
  group: GroupId;
  readonly startMs: number;
  deadlineMs: number;
  /** What a read asks of any member; undefined: the leader serves it. */
  freshness: Freshness | undefined;
  /** The revision that a read in the session was to see when it was asked of a member; 0 for others. */
  minRevision: Version;
  /** Where its commands have their sequences, once they do; the session must then still be that one. */
  place: { readonly channel: TaskChannel; readonly session: number } | undefined;
  /** A copy of it left for a node that did not refuse it. */
  maybeApplied: boolean;
  attempts: number;
  /** Attempts without a pause before them, since the last one. */
  atOnce: number;
  /** When the latest attempt began. */
  attemptStartMs: number;
  /** When the attempt under way is given up. */
  attemptEndsMs: number;
  attempt: PendingRequest | undefined;
  /** Of a read that any member may answer. */
  hedge: Hedge | undefined;
  fellBack: FellBack | undefined;
  /** From then on a read does with less, or with nothing, where it was told to and an attempt comes to nothing. */
  readonly settlesFromMs: number;
  /** When it takes whatever a member has; Infinity for one that does not, or that does so already. */
  weakerAtMs: number;
  /** What it counts for in the window of its group. */
  bytes: number;
  /** The window in which the task is in flight; undefined while it waits for one. */
  window: Window<Task> | undefined;
  /** When the wait for a window ends; Infinity while the task does not wait. */
  waitsUntilMs: number;
  /** Takes it off the queue for a session. */
  stopWaiting: () => void;
  /** The link that the attempt under way uses. */
  link: NodeLink | undefined;
  lastError: string;
}

/** The reservation that the operation belongs to. Writes that wait for it may fill a batch or a window, so the operation avoids both. */
export function reservationOf(operation: Operation): number | undefined {
  return (operation as { readonly reservation?: number }).reservation;
}

export function isOpen({ done }: Call): boolean {
  return done !== undefined;
}

/** The calls that have not ended. */
export function openOf(calls: readonly Call[]): readonly Call[] {
  return calls.every(isOpen) ? calls : calls.filter(isOpen);
}

export function isUnderWay({ open }: Task): boolean {
  return open > 0;
}

/** The first one: the others are of the same group, and read or write as it does. */
export function operationOf({ calls }: Task): Operation {
  return (calls[0] as Call).operation;
}

export function groupOf(task: Task, layout: Layout): GroupId {
  const key = routingKey(operationOf(task));
  return key === undefined ? task.group : groupOfKey(layout, key);
}

/** The groups that a routed task involves. Only a transaction across groups has several, and it is alone in its task. */
export function groupsOf(task: Task, layout: Layout): Iterable<GroupId> {
  const command = unwrapped(operationOf(task));
  return command.type === 'distributed' ? groupsOfSteps(layout, command) : [task.group];
}

/** Whether a copy of it may have been executed, or may yet be: the attempt under way may have reached its node. */
export function mayBeApplied(task: Task): boolean {
  const { maybeApplied, attempt } = task;
  return !isQuery(operationOf(task)) && (maybeApplied || attempt?.sent === true);
}
