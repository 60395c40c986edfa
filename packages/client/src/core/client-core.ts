/**
 * The client without its IO; it runs unchanged in production and in simulation. This file admits operations, batches
 * them, and hands each attempt to read-path.ts or write-path.ts. Exports are in streams.ts, time limits in
 * deadlines.ts.
 *
 * State: the tasks that wait for the first layout, the callers to reject as busy, and whether the client is closed or
 * has lost its cluster. Invariants: an operation completes once; no task is attempted before the layout is known, or
 * after `close`.
 */
import type { Address, Layout, NodeId, ReplyBody, RequestBody, Version } from '@kvorum/common';
import { commandBytes, getBytes, groupOfKey, isQuery, KvorumError, operationTypes } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import { definitionOf, splitsOf } from '@kvorum/common/internal';
import { admissionProblem, routed } from './data-path/admission.ts';
import { Batcher } from './data-path/batcher.ts';
import { Channels } from './routing/channels.ts';
import type { WriteFilter } from './data-path/deadlines.ts';
import { Deadlines } from './data-path/deadlines.ts';
import type { Denial } from './routing/denial.ts';
import { Hedges } from './data-path/hedges.ts';
import type { Freshness, Seen } from './levels.ts';
import type { Answer, OnPushed, ReplyStream } from './links/node-link.ts';
import { ReadPath } from './data-path/read-path.ts';
import type { RetriesHost } from './data-path/retries.ts';
import { Retries } from './data-path/retries.ts';
import type { ClientPorts } from './routing/client-ports.ts';
import type { ConnectionEvent } from './routing/link-pool.ts';
import { Routes } from './routing/routes.ts';
import { Stopwatch } from './state/stopwatch.ts';
import { isPage, PageBacklog } from './routing/page-backlog.ts';
import { Streams } from './routing/streams.ts';
import type { Block, Call, Done, Operation, Task } from './state/task.ts';
import {
  groupOf,
  groupsOf,
  isUnderWay,
  mayBeApplied,
  openOf,
  operationOf,
  reservationOf,
  splitsOfTask,
} from './state/task.ts';
import { failure, failureOf, QUEUE_FULL, Tasks } from './data-path/tasks.ts';
import { TokenCheck } from './routing/token-check.ts';
import { routedHost } from './watch/routed-host.ts';
import { Watches } from './watch/watches.ts';
import { Backlog } from './state/window.ts';
import { WritePath } from './data-path/write-path.ts';
import { reroute } from './data-path/reroute.ts';

const doNothing = (): void => undefined;

/** A request holds either commands, or gets, or one other query. */
function isBatched(operation: Operation): boolean {
  return (operation.type === 'get' || !isQuery(operation)) && reservationOf(operation) === undefined;
}

export class ClientCore {
  readonly watches: Watches;
  /** @internal */
  readonly streams: Streams;
  readonly #ports: ClientPorts;
  readonly #backlog: Backlog;
  readonly #batcher: Batcher;
  readonly #tasks: Tasks;
  readonly #routes: Routes;
  readonly #channels: Channels;
  /** Undefined without a session token. */
  readonly #tokenCheck: TokenCheck | undefined;
  readonly #reads: ReadPath;
  readonly #writes: WritePath;
  readonly #deadlines: Deadlines;
  /** Restarted by every task and every poll of the layout. */
  readonly #inactivity: Stopwatch;
  /** The session token that this client started from. */
  readonly #token: Seen | undefined;
  readonly #waitingForLayout = new Set<Task>();
  /** Callers that are rejected as busy at the end of this turn. */
  readonly #busyCallers: ((error: KvorumError) => void)[] = [];
  /** Set while a different cluster answers at the known addresses; describes the mismatch. */
  #clusterMismatch: string | undefined;
  #closed = false;

  constructor(
    ports: ClientPorts,
    seeds: readonly Address[],
    onEvent: (event: ConnectionEvent) => void = doNothing,
    after?: Seen,
  ) {
    const host: RetriesHost = {
      attempt: (task) => this.#attempt(task),
      requireVerifiedToken: (task) => this.#requireVerifiedToken(task),
    };
    this.#ports = ports;
    this.#token = after;
    this.#inactivity = new Stopwatch(ports.clock);
    this.#backlog = new Backlog(ports.clock, ports.timings);
    this.#batcher = new Batcher(ports.clock, ports.timings, (block) => this.#startBatch(block));
    const tasks = new Tasks(ports, { attempt: (task) => this.#attempt(task), onEnded: (task) => this.#onEnded(task) });
    const routes = new Routes(ports, seeds, {
      onEvent,
      atEndOfTurn: (flush) => this.#batcher.atEndOfTurn(flush),
      onTrouble: (error) => tasks.noteTrouble(error),
      onLayout: (layout) => this.#onLayout(layout),
      onForeign: (mismatch) => this.#onClusterMismatch(mismatch),
      isAwaited: () => this.#waitingForLayout.size > 0 || this.watches.isAwaitingLayout,
    });
    const channels = new Channels(ports, routes, this.#backlog, after);
    const hedges = new Hedges(ports, routes);
    const retries = new Retries(ports, routes, tasks, hedges, host);
    const context = { ports, routes, channels, tasks, retries, host };
    this.#tasks = tasks;
    this.#routes = routes;
    this.#channels = channels;
    this.#tokenCheck = after && new TokenCheck(ports, routes, after, () => tasks.size > 0);
    const pages = new PageBacklog(ports.clock, routes.nodes);
    this.#reads = new ReadPath(context, hedges, pages);
    this.#writes = new WritePath(context);
    this.streams = new Streams(ports, routes, channels, pages);
    this.watches = new Watches(routedHost(ports, routes, channels, this), () => routes.denial);
    this.#deadlines = new Deadlines(context, hedges);
  }

  get layout(): Layout | undefined {
    return this.#routes.layout;
  }

  /** Set while the cluster refuses the client's credentials. */
  get denial(): Denial | undefined {
    return this.#routes.denial;
  }

  /** The group's last known leader; 0 if unknown. */
  leaderOf(group: number): NodeId {
    return this.#channels.leaderOf(group);
  }

  /**
   * The revisions that this client has observed, for a session token. Undefined while it has neither a layout nor a
   * token.
   */
  get seen(): Seen | undefined {
    return this.#channels.seen;
  }

  /**
   * Starts an operation and calls `done` once, possibly before it returns. A `failed` result arrives as an error with
   * its code.
   *
   * `address` names the group of an operation that no key routes, such as a scan page, or that was prepared for one
   * layout. After a split, such an operation fails with a `GroupSplitError`. Any other is routed again.
   */
  submit(operation: Operation, timeoutMs: number, done: Done, wanted?: Freshness, address?: GroupAddress): Call {
    const weight = isQuery(operation) ? getBytes(operation.key) : commandBytes(operation);
    const joinsBatch = isBatched(operation);
    const stallMsMax = !joinsBatch && isPage(operation.type) ? timeoutMs : 0;
    const call: Call = { operation, address, splits: 0, weight, done, task: undefined, sequence: 0, stallMsMax };
    const { layout } = this;
    // Overload must not cost the client its leases.
    if (this.isBusy && definitionOf(operation.type).hasPriority !== true) this.#rejectAsBusy(call);
    else if (layout === undefined || this.#closed) this.#start([call], timeoutMs, wanted);
    else if (this.#admit(call, layout)) {
      if (joinsBatch) this.#addToBatch(call, layout, this.#ports.clock.monotonicMs() + timeoutMs, wanted);
      else this.#start([call], timeoutMs, wanted);
    }
    return call;
  }

  /** True while backpressure rejects new operations. */
  get isBusy(): boolean {
    return this.#backlog.isTooMuch(this.#batcher.calls);
  }

  /**
   * Passes a `busy` error to `tell` at the end of the turn. All callers of a turn share one error, which saves CPU time
   * under overload. An immediate rejection would let a caller's retry loop starve the event loop of replies.
   */
  sayBusy(tell: (error: KvorumError) => void): void {
    if (this.#busyCallers.push(tell) > 1) return;
    this.#ports.clock.defer(() => {
      const busy = failure('busy', QUEUE_FULL, false);
      for (const reject of this.#busyCallers.splice(0)) reject(busy);
    });
  }

  /** Fails the call with `cancelled`, unless it has completed. The rest of its batch continues. */
  cancel(call: Call): void {
    this.#tasks.cancel(call);
  }

  /** Lets a write that may have been applied take `waitMs` instead of timing out with an unknown outcome. @internal */
  awaitOutcomes(waitMs: number): void {
    this.#deadlines.outcomeWaitMs = waitMs;
  }

  /** Ends that wait for the matching writes, which are then no longer resent. @internal */
  stopAwaiting(matches: WriteFilter): void {
    this.#deadlines.stopAwaiting(matches);
  }

  /** Makes every later write of this client get a version above `revision`. */
  goBeyond(revision: Version): void {
    this.#channels.advanceTo(revision);
  }

  /**
   * Streams a group's keys as of one revision from one member, in pages, within the granted credit. `done` receives the
   * final reply or the failure. After a failure the next export uses another member, unless `member` names one.
   */
  export(
    address: GroupAddress,
    credit: number,
    onPage: OnPushed,
    done: (answer: Answer) => void,
    member?: NodeId,
  ): ReplyStream {
    return this.streams.export(address, credit, onPage, done, member);
  }

  /** Sends a request to one node, without retries. `done` receives the reply or the error. */
  ask(address: Address, body: RequestBody, timeoutMs: number, done: (reply: ReplyBody | KvorumError) => void): void {
    this.#routes.links.ask(address, body, timeoutMs, done);
  }

  /** How long a reply from the address may take, given its distance. @internal */
  patienceMs(address: Address): number {
    return this.#routes.links.linkTo(address).patienceMs;
  }

  /** When any connection last made progress on a slow link. @internal */
  get advancedMs(): number {
    return this.#routes.links.advancedMs;
  }

  /** Caches the layout in a node's reply, if it is newer than the cached one. */
  adoptLayout(from: Address, reply: ReplyBody): void {
    this.#routes.layouts.adopt(from, reply);
  }

  /** Refreshes the layout unless that has just happened. The host calls this every `layoutPollMs`. */
  pollLayout(): void {
    this.#checkForFreeze();
    this.#routes.layouts.poll();
  }

  /**
   * Calls `done` with the layout once it is known, or with an error after `timeoutMs`. Returns a function that cancels
   * the wait.
   */
  whenReady(timeoutMs: number, done: (outcome: Layout | KvorumError) => void): () => void {
    const deadlineMs = this.#ports.clock.monotonicMs() + timeoutMs;
    let cancelled = false;
    const check = (): void => {
      if (cancelled) return;
      if (this.layout !== undefined) done(this.layout);
      else if (this.#closed) done(new KvorumError('closed', 'the client is closed'));
      else if (this.#ports.clock.monotonicMs() >= deadlineMs)
        done(new KvorumError('unavailable', this.#tasks.lastError));
      else {
        this.#routes.refresh();
        this.#ports.clock.setTimer(this.#ports.timings.sweepMs, check);
      }
    };
    check();
    return () => {
      cancelled = true;
    };
  }

  close(): void {
    this.#closed = true;
    this.streams.close();
    this.#batcher.release();
    for (const task of this.#tasks.values()) this.#tasks.fail(task, 'closed', 'the client was closed');
    this.watches.close();
    this.#routes.close();
  }

  /** Separate from `submit`, so that the hot path allocates no closure context. */
  #rejectAsBusy(call: Call): void {
    this.sayBusy((error) => this.#tasks.end(call, error));
  }

  /**
   * Replaces all connections after the process was frozen. Otherwise each dead one would cost an attempt timeout to
   * detect.
   */
  #checkForFreeze(): void {
    if (this.#inactivity.restart() >= this.#ports.timings.frozenAfterMs) this.#routes.links.replaceConnections();
  }

  /** Returns false if the call is invalid, and has failed. */
  #admit(call: Call, layout: Layout): boolean {
    call.splits = call.address?.splits ?? splitsOf(layout);
    // The API has validated the arguments of a basic operation.
    if (operationTypes.has(call.operation.type)) return true;
    const problem = admissionProblem(call, layout);
    if (problem !== undefined) this.#tasks.end(call, failureOf(problem, false));
    else call.operation = routed(call.operation, layout);
    return problem === undefined;
  }

  #addToBatch(call: Call, layout: Layout, deadlineMs: number, wanted?: Freshness): void {
    const group = call.address?.group ?? groupOfKey(layout, call.operation.key);
    this.#batcher.add(call, this.#channels.of(group), deadlineMs, wanted);
  }

  #startBatch(block: Block): void {
    const calls = openOf(block.calls);
    if (calls.length > 0) this.#start(calls, block.deadlineMs - this.#ports.clock.monotonicMs(), block.freshness);
  }

  #start(calls: readonly Call[], timeoutMs: number, wanted?: Freshness): void {
    this.#checkForFreeze();
    const task = this.#tasks.add(calls, timeoutMs, wanted, (calls[0] as Call).address?.group ?? 0);
    if (this.#closed) this.#tasks.fail(task, 'closed', 'the client is closed');
    else if (this.#clusterMismatch !== undefined) {
      // The original cluster may be back for the next operation.
      this.#routes.refresh();
      this.#onClusterMismatch(this.#clusterMismatch);
    } else {
      this.#deadlines.watch(task);
      this.#attempt(task);
    }
  }

  #attempt(task: Task): void {
    if (!isUnderWay(task) || this.#closed) return;
    const { layout } = this;
    if (layout === undefined) {
      this.#waitingForLayout.add(task);
      this.#routes.refresh();
      return;
    }
    if (this.#token !== undefined && this.#token.clusterId !== layout.clusterId) {
      const message = `the session token belongs to cluster ${this.#token.clusterId}, but this is cluster ${layout.clusterId}`;
      this.#tasks.fail(task, 'foreign-session', message);
      return;
    }
    const isOutdated = splitsOfTask(task) < splitsOf(layout);
    // A write that may have run must ask its old session, which alone knows the outcome.
    if (isOutdated && !mayBeApplied(task)) {
      reroute(this.#tasks, task, layout);
      return;
    }
    // The empty key maps to no group; the caller has named one.
    if (!isOutdated && operationOf(task).key.length > 0) task.group = groupOf(task, layout);
    const channel = this.#channels.of(task.group);
    if (!this.#tasks.isLetIn(task, channel)) return;
    if (task.freshness?.level === 'session' && this.#tokenCheck?.isAheadOfLayout && !this.#requireVerifiedToken(task))
      return;
    if (isQuery(operationOf(task))) this.#reads.attempt(task, channel);
    else if (this.watches.gate.isOpen || !this.#waitsForWatch(task, layout)) this.#writes.attempt(task, channel);
  }

  /** See watch/write-gate.ts. A renewal causes no event, and must not be late. */
  #waitsForWatch(task: Task, layout: Layout): boolean {
    if (task.calls.every(({ operation }) => definitionOf(operation.type).hasPriority === true)) return false;
    for (const group of groupsOf(task, layout)) {
      const stopWaiting = this.watches.gate.wait(group, task.startMs, () => this.#attempt(task));
      if (stopWaiting === undefined) continue;
      task.stopWaiting = stopWaiting;
      task.lastError = `no member of group ${group} has accepted this client's new watch`;
      return true;
    }
    return false;
  }

  #requireVerifiedToken(task: Task): boolean {
    if (this.#tokenCheck === undefined || this.#tokenCheck.isSound) return true;
    const { refused } = this.#tokenCheck;
    if (refused === undefined) task.stopWaiting = this.#tokenCheck.wait(() => this.#attempt(task));
    else this.#tasks.refuse(task, refused);
    return false;
  }

  #onEnded(task: Task): void {
    if (this.#waitingForLayout.size > 0) this.#waitingForLayout.delete(task);
  }

  /** Resumes the waiting tasks. Commands return to the batcher, because their groups are known now. */
  #onLayout(layout: Layout): void {
    this.#clusterMismatch = undefined;
    this.#tasks.clearTrouble();
    this.#channels.onLayout();
    this.watches.onLayout(layout);
    const waiting = [...this.#waitingForLayout];
    this.#waitingForLayout.clear();
    for (const task of waiting) {
      const call = task.calls[0] as Call;
      if (!this.#admit(call, layout)) continue;
      if (isQuery(call.operation)) this.#attempt(task);
      else this.#returnToBatcher(task, call, layout);
    }
  }

  #returnToBatcher(task: Task, call: Call, layout: Layout): void {
    this.#deadlines.endIfOverdue(task);
    if (!isUnderWay(task)) return;
    this.#tasks.forget(task);
    call.task = undefined;
    this.#addToBatch(call, layout, task.deadlineMs);
  }

  /** Fails every task: an operation meant for one cluster must never reach another. */
  #onClusterMismatch(mismatch: string): void {
    this.#clusterMismatch = mismatch;
    for (const task of this.#tasks.values())
      this.#tasks.fail(task, 'foreign-session', `${mismatch}; create a new client`);
    this.watches.failAll(new KvorumError('foreign-session', `${mismatch}; create a new client`));
  }
}
