/**
 * The state of the operations in flight. A call is what one caller waits for. A task is the unit that is routed, timed
 * and retried: a block of commands, a block of gets, or one other query, such as a page.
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
  Problem,
  Query,
  ScanQuery,
  Served,
  Version,
} from '@kvorum/common';
import { groupOfKey, isQuery, routingKey, unwrapped } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import { groupsOfSteps } from '@kvorum/common/internal';
import type { Fallback, Freshness } from '../levels.ts';
import type { Answer, NodeLink, PendingRequest } from '../links/node-link.ts';
import type { Window } from './window.ts';

export type Operation = Query | Command;
/** Any operation other than a scan. */
export type KeyOperation = Exclude<Operation, ScanQuery>;

export type FellBack = Exclude<Fallback, 'refuse'>;

export type OperationResult =
  | { readonly type: 'result'; readonly result: CommandResult; readonly served: Served; readonly fellBack?: undefined }
  | (Extract<
      GroupReply,
      {
        type:
          | 'value'
          | 'page'
          | 'ttl'
          | 'lock-state'
          | 'lock-list'
          | 'removals'
          | 'usage'
          | 'quota-use'
          | 'history'
          | 'record'
          | 'index-marks'
          | 'index-entries'
          | 'index-list';
      }
    > & {
      /**
       * The fallback that was taken if the first member could not serve the level: the leader answered instead, or a
       * member with its possibly stale state.
       */
      readonly fellBack?: FellBack | undefined;
    });

/** Receives the result or the error, and the group that was asked. */
export type Done = (outcome: OperationResult | KvorumError, group: GroupId) => void;

export interface Call {
  /**
   * Set for a part of a bulk transfer, such as a page of a scan. The parts share the link, so their timeout counts from
   * its last progress.
   *
   * @internal
   */
  stallMsMax?: number;
  /** Set for a page whose caller has given a timeout, which the client's other pages must not extend. @internal */
  hasOwnTimeout?: true;
  /** The operation to send. Admission may replace it, as when a transaction spans several groups. */
  operation: Operation;
  /** The group that the caller has named; undefined if the operation's key routes it. @internal */
  readonly address: GroupAddress | undefined;
  /** The number of splits under which the call is routed. All calls of a task have the same. */
  splits: number;
  /** The size that the call counts against limits. */
  readonly weight: number;
  /** The caller's callback; undefined once it has been called. */
  done: Done | undefined;
  /** The task that carries the call; undefined while its block is in the batcher. */
  task: Task | undefined;
  /** The command's sequence number in the session of its task. */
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
  /** The task's id, which increases with each task of this client. */
  readonly id: number;
  /** The task's calls. Every open call has been part of all attempts, so all of them share one `maybeApplied`. */
  calls: readonly Call[];
  /** The number of open calls. The task ends with the last one. */
  open: number;
  /** The target group: the one that the caller named, as for a page, or else that of the keys. */
  group: GroupId;
  readonly startMs: number;
  deadlineMs: number;
  /** The freshness requirement of a read that any member may serve; undefined if the leader serves the task. */
  freshness: Freshness | undefined;
  /** The revision that a session read had to observe when it was sent to a member; 0 for other tasks. */
  minRevision: Version;
  /**
   * The session in which the commands got their sequence numbers; undefined before that. Every retry must use the same
   * session.
   */
  place: { readonly channel: TaskChannel; readonly session: number } | undefined;
  /** True if an earlier attempt was sent to a node that did not refuse it. */
  maybeApplied: boolean;
  /** A request with the commands that no node has refused. The invariants hold `maybeApplied` against it. @internal */
  unrefused: PendingRequest | undefined;
  /** The write that a quota has refused, while its stand-in is in flight; see stand-in.ts. @internal */
  overQuota?: { readonly write: Operation; readonly refusal: Problem } | undefined;
  attempts: number;
  /** The number of immediate retries since the last back-off. */
  atOnce: number;
  /** When the latest attempt began. */
  attemptStartMs: number;
  /** When the current attempt times out. */
  attemptEndsMs: number;
  attempt: PendingRequest | undefined;
  /** The hedge of a read that any member may serve. */
  hedge: Hedge | undefined;
  fellBack: FellBack | undefined;
  /** The time from which a failed attempt triggers the read's `weaker` or `refuse` fallback instead of a retry. */
  readonly settlesFromMs: number;
  /** When the read falls back to an eventual read; Infinity if it has no such fallback or has already taken it. */
  weakerAtMs: number;
  /** The bytes that the task takes in its group's window. */
  bytes: number;
  /** The window in which the task is in flight; undefined while it waits for one. */
  window: Window<Task> | undefined;
  /** When the wait for a window ends; Infinity while the task does not wait. */
  waitsUntilMs: number;
  /** Removes the task from the queue in which it waits, such as that for a session. */
  stopWaiting: () => void;
  /** The link of the current attempt. */
  link: NodeLink | undefined;
  lastError: string;
}

/**
 * The reservation that the operation belongs to. Writes that wait for it may fill a batch or a window, so the operation
 * avoids both.
 */
export function reservationOf(operation: Operation): number | undefined {
  const own = operation.type === 'idempotent' ? operation.command : operation;
  return (own as { readonly reservation?: number }).reservation;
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

/** Returns the task's first operation. The others have the same group, and are likewise all reads or all writes. */
export function operationOf({ calls }: Task): Operation {
  return (calls[0] as Call).operation;
}

/** The number of splits under which the task is routed. */
export function splitsOfTask({ calls }: Task): number {
  return (calls[0] as Call).splits;
}

export function groupOf(task: Task, layout: Layout): GroupId {
  const key = routingKey(operationOf(task));
  return key === undefined ? task.group : groupOfKey(layout, key);
}

/**
 * The groups that a routed task involves. Only a transaction across groups has several, and it is alone in its task.
 */
export function groupsOf(task: Task, layout: Layout): Iterable<GroupId> {
  const command = unwrapped(operationOf(task));
  return command.type === 'distributed' || command.type === 'part' ? groupsOfSteps(layout, command) : [task.group];
}

/**
 * Whether the task's commands may have been executed, or still may be. That includes a current attempt that has been
 * sent.
 */
export function mayBeApplied(task: Task): boolean {
  const { maybeApplied, attempt } = task;
  return !isQuery(operationOf(task)) && (maybeApplied || attempt?.sent === true);
}

/** Whether a request with the task's commands was sent and not refused, whatever the retries have concluded. */
export function hasUnrefusedSend({ unrefused }: Task): boolean {
  return unrefused?.sent === true;
}

/** Whether the call is a transaction across groups. */
export function travelsAlone({ operation }: Call): boolean {
  return unwrapped(operation).type === 'distributed';
}

/** Counts an attempt over the link, and starts its timeout. */
export function beginAttempt(task: Task, link: NodeLink, nowMs: number): void {
  task.attempts += 1;
  task.attemptStartMs = nowMs;
  task.attemptEndsMs = nowMs + link.patienceMs;
  task.link = link;
}
