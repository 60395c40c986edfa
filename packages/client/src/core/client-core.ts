/**
 * The client without its IO: routes each operation to its group's leader, follows redirects, retries inside the deadline,
 * exactly once through the group's session. Runs unchanged in production and in simulation.
 *
 * State: the cached layout, one link per node, one channel per group, the operations under way. Invariants: an operation
 * ends once; a command that may have been executed is only ever sent again with the same session and sequence.
 */
import type {
  Address,
  CommandResult,
  GroupId,
  GroupReply,
  GroupRequest,
  Layout,
  NodeId,
  ReplyBody,
  RequestBody,
  Served,
  Version,
} from '@kvorum/common';
import {
  commandBytes,
  failureText,
  getBytes,
  groupOfKey,
  isQuery,
  isReadReply,
  KvorumError,
  nodeName,
} from '@kvorum/common';
import type { Block } from './blocks.ts';
import { Batcher } from './batcher.ts';
import { BlockRequest, queryOf } from './block-request.ts';
import { GroupChannel } from './group-channel.ts';
import { Hedges } from './hedges.ts';
import type { Freshness, Seen } from './levels.ts';
import type { Answer, NodeLink, OnPushed, ReplyStream } from './node-link.ts';
import type { ClientPorts, ConnectionEvent, Target } from './routes.ts';
import { mark } from './marks.ts';
import type { Refused } from './retries.ts';
import { Retries } from './retries.ts';
import { Routes } from './routes.ts';
import { SessionOpener } from './session-opener.ts';
import { Successors } from './successors.ts';
import type { Call, Done, Operation, OperationResult, Task } from './task.ts';
import { groupOf, isOpen, isUnderWay, mayBeApplied, openOf, operationOf } from './task.ts';
import { failure, Tasks } from './tasks.ts';
import { OLDER_STATE, TokenCheck } from './token-check.ts';
import { Backlog, Window } from './window.ts';

/** Refusals of a whole request that may be about one of its operations. */
const ABOUT_ONE: ReadonlySet<string> = new Set(['bad-request', 'too-large', 'unsupported', 'wrong-group']);

const TOO_MUCH = 'this client asks for more than the cluster can do: too much waits already';

type Results = Extract<GroupReply, { type: 'results' }>;

const doNothing = (): void => undefined;

export class ClientCore {
  readonly #ports: ClientPorts;
  readonly #routes: Routes;
  readonly #sessions: SessionOpener;
  readonly #successors: Successors;
  readonly #tokenCheck: TokenCheck;
  readonly #hedges: Hedges;
  readonly #channels = new Map<number, GroupChannel>();
  readonly #backlog: Backlog;
  /** Who was asked last to export a group and has not come to its end. */
  readonly #exporters = new Map<GroupId, NodeLink>();
  readonly #batcher: Batcher;
  readonly #tasks: Tasks;
  readonly #retries: Retries;
  /** Tasks that wait for the first layout. */
  readonly #waitingForLayout = new Set<Task>();
  /** Of the session that this one goes on from. */
  readonly #after: Seen | undefined;
  /** The latest revision, of whatever group, that this client has written or read. */
  #seen: Version;
  /** Why this client has no cluster any more. */
  #foreign: string | undefined;
  /** Callers whose operations are not taken, to be told when this turn is over. */
  readonly #refused: ((error: KvorumError) => void)[] = [];
  #sweeping = false;
  #closed = false;

  constructor(
    ports: ClientPorts,
    seeds: readonly Address[],
    onEvent: (event: ConnectionEvent) => void = doNothing,
    after?: Seen,
  ) {
    this.#ports = ports;
    this.#backlog = new Backlog(ports.clock, ports.timings);
    this.#batcher = new Batcher(ports.clock, ports.timings, (block) => this.#startBlock(block));
    const attempt = (task: Task): void => this.#attempt(task);
    this.#tasks = new Tasks(ports, { attempt, onEnded: (task) => this.#onEnded(task) });
    this.#after = after;
    this.#seen = Math.max(0, ...(after?.revisions.values() ?? []));
    this.#routes = new Routes(ports, seeds, {
      onEvent,
      atEndOfTurn: (flush) => this.#batcher.atEndOfTurn(flush),
      onTrouble: (trouble) => this.#tasks.noteTrouble(trouble),
      onLayout: (layout) => {
        this.#foreign = undefined;
        this.#retryWaiting(layout);
      },
      onForeign: (what) => this.#leaveForeign(what),
      isAwaited: () => this.#waitingForLayout.size > 0,
    });
    this.#tokenCheck = new TokenCheck(ports, this.#routes, after, () => this.#tasks.size > 0);
    this.#hedges = new Hedges(ports, this.#routes);
    const tokenCounts = (task: Task): boolean => this.#tokenCounts(task);
    this.#retries = new Retries(ports, this.#routes, this.#tasks, this.#hedges, { attempt, tokenCounts });
    this.#successors = new Successors(ports, this.#routes);
    this.#sessions = new SessionOpener(ports, this.#routes, (trouble) => this.#tasks.noteTrouble(trouble));
  }

  get layout(): Layout | undefined {
    return this.#routes.layout;
  }

  /** The node that was last known to lead the group; 0 for not known. */
  leaderOf(group: number): NodeId {
    return this.#channels.get(group)?.leader ?? 0;
  }

  /** What this client has seen; undefined while it has seen nothing. Of one cluster, also where this is another one. */
  get seen(): Seen | undefined {
    const { layout } = this;
    if (layout === undefined) return this.#after;
    const revisions = new Map(this.#after?.revisions);
    for (const { group, seen } of this.#channels.values()) if (seen > 0) revisions.set(group, seen);
    return { clusterId: this.#after?.clusterId ?? layout.clusterId, revisions };
  }

  /** Starts an operation; `done` is called once. `group`: whose page or restore marker it is. */
  submit(operation: Operation, timeoutMs: number, done: Done, wanted?: Freshness, group: GroupId = 0): Call {
    const weight = isQuery(operation) ? getBytes(operation.key) : commandBytes(operation);
    const call: Call = { operation, weight, done, task: undefined, sequence: 0 };
    const { layout } = this;
    if (this.isBusy) this.#refuse(call);
    else if (operation.type === 'scan' || group !== 0 || layout === undefined || this.#closed)
      this.#start([call], timeoutMs, undefined, wanted, group);
    else this.#batch(call, layout, this.#ports.clock.monotonicMs() + timeoutMs, wanted);
    return call;
  }

  /** Whether more is asked for than the cluster can do, so that it takes nothing now. */
  get isBusy(): boolean {
    return this.#backlog.isTooMuch(this.#batcher.calls);
  }

  /**
   * Says that it is busy, with one error for all of this turn: who asks for too much has no time for more. Not at once, or a caller who asks
   * again would never let an answer in.
   */
  sayBusy(tell: (error: KvorumError) => void): void {
    if (this.#refused.push(tell) > 1) return;
    this.#ports.clock.defer(() => {
      const busy = failure('busy', TOO_MUCH, false);
      for (const each of this.#refused.splice(0)) each(busy);
    });
  }

  /** Ends it now, unless it has ended. Others of its block go on. */
  cancel(call: Call): void {
    const isUnknown = call.task !== undefined && mayBeApplied(call.task);
    this.#tasks.end(call, failure('cancelled', 'the operation was cancelled', isUnknown));
  }

  /** What this client writes from now on gets a higher version than that. */
  goBeyond(revision: Version): void {
    this.#seen = Math.max(this.#seen, revision);
  }

  /**
   * All that a group has, as it is at one revision: from one member, as pages, so many bytes as it is granted. `done` gets what comes last, or
   * why nothing more does; then another member is asked the next time, unless it is to be `member`.
   */
  export(
    group: GroupId,
    credit: number,
    onPage: OnPushed,
    done: (answer: Answer) => void,
    member?: NodeId,
  ): ReplyStream {
    if (this.#closed) {
      const message = 'the client is closed';
      done({ type: 'reply', body: { type: 'refused', code: 'closed', message, leader: 0, epoch: 0 } });
      return { grant: doNothing, cancel: doNothing };
    }
    const channel = this.#channel(group);
    const target = member === undefined ? this.#exporterOf(channel) : this.#routes.reader(member);
    if (target instanceof KvorumError) {
      done({ type: 'lost', sent: false, reason: target.message });
      return { grant: doNothing, cancel: doNothing };
    }
    this.#exporters.set(group, target.link);
    return target.link.openStream({ type: 'export', group }, credit, onPage, (answer) => {
      if (answer.type === 'reply' && answer.body.type === 'revision') {
        this.#exporters.delete(group);
        channel.noteRevision(answer.body.served.revision);
        this.goBeyond(channel.seen);
      }
      done(answer);
    });
  }

  /** Another one than the last time, if that one did not come to its end. */
  #exporterOf(channel: GroupChannel): Target | KvorumError {
    const before = this.#exporters.get(channel.group);
    const other = before && this.#routes.otherReaderOf(channel, before);
    return other ?? this.#routes.readerOf(channel, this.#ports.clock.monotonicMs());
  }

  /** Asks one node directly; `done` gets its reply, or why there is none in time. */
  ask(address: Address, body: RequestBody, timeoutMs: number, done: (reply: ReplyBody | KvorumError) => void): void {
    this.#routes.ask(address, body, timeoutMs, done);
  }

  /** Calls back once the layout is known, or with what went wrong when it is not in time. Returns how to cancel that. */
  whenReady(timeoutMs: number, done: (outcome: Layout | KvorumError) => void): () => void {
    const deadlineMs = this.#ports.clock.monotonicMs() + timeoutMs;
    let cancelled = false;
    const check = (): void => {
      if (cancelled) return;
      if (this.layout !== undefined) done(this.layout);
      else if (this.#closed) done(new KvorumError('closed', 'the client is closed'));
      else if (this.#ports.clock.monotonicMs() >= deadlineMs)
        done(new KvorumError('unavailable', this.#tasks.lastTrouble));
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
    this.#batcher.release();
    for (const task of this.#tasks.values()) this.#tasks.fail(task, 'closed', 'the client was closed');
    this.#routes.close();
  }

  // ---- one task ----

  #batch(call: Call, layout: Layout, deadlineMs: number, wanted?: Freshness): void {
    this.#batcher.add(call, this.#channel(groupOfKey(layout, call.operation.key)), deadlineMs, wanted);
  }

  #startBlock(block: Block): void {
    const calls = openOf(block.calls);
    if (calls.length === 0) this.#batcher.onEnded(block);
    else this.#start(calls, block.deadlineMs - block.leftMs, block, block.freshness);
  }

  #start(calls: readonly Call[], timeoutMs: number, block?: Block, wanted?: Freshness, group: GroupId = 0): void {
    const task = this.#tasks.add(calls, timeoutMs, block, wanted, group);
    if (this.#closed) this.#tasks.fail(task, 'closed', 'the client is closed');
    else if (this.#foreign !== undefined) {
      // It may be back by the next time.
      this.#routes.refresh();
      this.#leaveForeign(this.#foreign);
    } else {
      this.#sweepLater();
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
    if (this.#after !== undefined && this.#after.clusterId !== layout.clusterId) {
      const message = `the session token is of cluster ${this.#after.clusterId}, and this is ${layout.clusterId}`;
      this.#tasks.fail(task, 'foreign-session', message);
      return;
    }
    // The empty key belongs to no group: the caller has named one.
    if (operationOf(task).key.length > 0) task.group = groupOf(task, layout);
    const channel = this.#channel(task.group);
    if (!this.#tasks.isLetIn(task, channel)) return;
    if (isQuery(operationOf(task))) this.#read(task, channel);
    else this.#execute(task, channel);
  }

  #refuse(call: Call): void {
    this.sayBusy((error) => this.#tasks.end(call, error));
  }

  #read(task: Task, channel: GroupChannel): void {
    task.calls = openOf(task.calls);
    const query = queryOf(task.calls);
    const { freshness } = task;
    if (freshness === undefined) {
      task.floor = channel.seen;
      this.#send(task, channel, { type: 'read', group: channel.group, query });
      return;
    }
    const { level, ageMsMax } = freshness;
    const floor = level === 'bounded' || level === 'eventual' ? undefined : channel.seen;
    task.floor = floor ?? 0;
    const inOneOrder = level === 'sequential';
    const after = inOneOrder || level === 'causal' ? { revision: this.#seen, inOneOrder } : undefined;
    if (after !== undefined && !this.#tokenCounts(task)) return;
    this.#send(task, channel, { type: 'local-read', group: channel.group, floor, ageMsMax, after, query });
  }

  /** Once there is a session. */
  #execute(task: Task, channel: GroupChannel): void {
    const place = this.#tokenCounts(task) ? this.#placeOf(task, channel) : undefined;
    const target = place && this.#begin(task, channel, this.#routes.target(channel));
    if (place === undefined || target === undefined) return;
    const { group, floor } = channel;
    const request = new BlockRequest({ group, session: place.session, floor, after: this.#seen }, task.calls);
    task.attempt = target.link.request({ type: 'group', forward: target.forward, request }, (answer) =>
      this.#onBlockAnswer(task, request, channel, target.node, answer),
    );
  }

  /** Undefined when the task has to wait for a session first, or is over. */
  #placeOf(task: Task, channel: GroupChannel): Task['place'] {
    if (channel.session.type !== 'open') {
      if (task.place !== undefined && task.maybeApplied) return this.#failWithSession(task);
      task.place = undefined;
      const retry = (): void => this.#attempt(task);
      channel.waiting.add(retry);
      task.stopWaiting = () => channel.waiting.delete(retry);
      this.#sessions.open(channel);
      return undefined;
    }
    const { id: session } = channel.session;
    if (task.place?.session !== session || task.place.channel !== channel) {
      if (task.maybeApplied) return this.#failWithSession(task);
      task.place = { channel, session };
      for (const call of task.calls) if (isOpen(call)) call.sequence = channel.nextSequence();
    }
    return task.place;
  }

  /** An attempt begins; undefined when there is nobody to ask, so that another one follows later. */
  #begin(task: Task, channel: GroupChannel, target: Target | KvorumError): Target | undefined {
    task.attempts += 1;
    if (target instanceof KvorumError) {
      this.#retries.retry(task, channel, target.message);
      return undefined;
    }
    task.attemptEndsMs = this.#ports.clock.monotonicMs() + target.link.patienceMs;
    task.link = target.link;
    return target;
  }

  /** Whether what the client has seen may take others along. Else the task is over, or is attempted again once it is known. */
  #tokenCounts(task: Task): boolean {
    if (this.#tokenCheck.isSound) return true;
    const { refused } = this.#tokenCheck;
    if (refused === undefined) task.stopWaiting = this.#tokenCheck.wait(() => this.#attempt(task));
    else this.#tasks.fail(task, refused.code, refused.message);
    return false;
  }

  /** Its session is gone, so that nobody can tell any more whether it was executed. */
  #failWithSession(task: Task): undefined {
    for (const call of task.calls) if (isOpen(call)) mark('session-lost-with-unknown-outcome');
    this.#tasks.fail(task, 'outcome-unknown', 'the session expired while the outcome of the command was unknown');
  }

  #send(task: Task, channel: GroupChannel, request: GroupRequest): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const isLocal = request.type === 'local-read';
    const where = isLocal ? this.#routes.readerOf(channel, nowMs) : this.#routes.target(channel);
    const target = this.#begin(task, channel, where);
    if (target === undefined) return;
    const body: RequestBody = { type: 'group', forward: target.forward, request };
    const { calls } = task;
    const onAnswer = (node: NodeId, answer: Answer): void => this.#onAnswer(task, calls, channel, node, answer);
    task.attempt = target.link.request(body, (answer) => {
      task.attempt = undefined;
      task.attemptEndsMs = Infinity;
      if (isLocal && answer.type === 'reply') this.#noteLatency(target.node, nowMs, answer.body.type !== 'refused');
      onAnswer(target.node, answer);
    });
    task.hedge?.pending?.cancel();
    task.hedge = undefined;
    if (isLocal) task.hedge = this.#hedges.begin(channel, request, target.node, onAnswer);
  }

  #noteLatency(node: NodeId, askedMs: number, wasServed: boolean): void {
    const nowMs = this.#ports.clock.monotonicMs();
    if (wasServed) this.#routes.latencies.note(node, nowMs - askedMs, nowMs);
    else this.#routes.latencies.noteRefusal(node, nowMs);
  }

  /** Of a read; `calls`: those that it was asked for. */
  #onAnswer(task: Task, calls: readonly Call[], channel: GroupChannel, node: NodeId, answer: Answer): void {
    if (!isUnderWay(task)) return;
    if (answer.type === 'lost') {
      this.#retries.onLost(task, channel, node, answer);
      return;
    }
    const { body } = answer;
    const isBlock = calls.length > 1;
    if (body.type === 'refused') {
      if (isBlock && ABOUT_ONE.has(body.code)) this.#tasks.split(task);
      else this.#retries.onRefused(task, channel, node, body);
      return;
    }
    if (!isReadReply(body) || (body.type === 'values') !== isBlock) {
      this.#onOtherReply(task, node, body);
      return;
    }
    if (body.served.revision < task.floor) {
      // Its member was behind, and the leader has everything that anybody can have seen.
      const message = `this session has seen revision ${task.floor} of group ${channel.group}, which has ${body.served.revision} only`;
      this.#tasks.fail(task, 'foreign-session', `${message}: ${OLDER_STATE}`);
      return;
    }
    // A follower may have passed the request on.
    if (task.freshness === undefined) channel.leader = body.served.node;
    const { fellBack } = task;
    if (body.type !== 'values') {
      this.#noteSeen(channel, body);
      this.#tasks.finish(task, fellBack === undefined ? body : { ...body, fellBack });
      return;
    }
    const { found, served } = body;
    for (let place = 0; place < Math.min(calls.length, found.length); place += 1) {
      const reply = { type: 'value', found: found[place], served, fellBack } as const;
      this.#noteSeen(channel, reply);
      this.#tasks.end(calls[place] as Call, reply);
    }
    // The reply was full. Where values are large, a request for each costs little beside them.
    if (isUnderWay(task)) this.#tasks.split(task);
  }

  #onBlockAnswer(task: Task, { calls }: BlockRequest, channel: GroupChannel, node: NodeId, answer: Answer): void {
    // While its attempt stands: a caller who is told may cancel the next command, which was executed.
    const hasResults = answer.type === 'reply' && answer.body.type === 'results';
    const refusals = hasResults ? this.#onResults(task, calls, channel, answer.body) : [];
    const [refused] = refusals;
    if (!isUnderWay(task)) return;
    task.attempt = undefined;
    task.attemptEndsMs = Infinity;
    if (answer.type === 'lost') this.#retries.onLost(task, channel, node, answer);
    else if (refusals.some(({ code }) => code !== refused?.code)) this.#tasks.split(task);
    else if (refused !== undefined) this.#retries.onRefused(task, channel, node, refused);
    else if (answer.body.type !== 'refused') this.#onOtherReply(task, node, answer.body);
    else if (calls.length > 1 && ABOUT_ONE.has(answer.body.code)) this.#tasks.split(task);
    else this.#retries.onRefused(task, channel, node, answer.body);
  }

  /** Ends the calls that have their outcome; returns why the others have none. */
  #onResults(task: Task, calls: readonly Call[], channel: GroupChannel, { served, results }: Results): Refused[] {
    channel.leader = served.node;
    const refusals: Refused[] = [];
    for (let place = 0; place < calls.length; place += 1) {
      const call = calls[place] as Call;
      const outcome = results[place];
      if (outcome === undefined)
        this.#tasks.end(call, failure('bad-request', `${nodeName(served.node)} gave too few results`, true));
      else if (outcome.type !== 'refused') this.#onResult(task, call, channel, outcome, served);
      else if (isOpen(call)) refusals.push(outcome);
    }
    return refusals;
  }

  #onResult(task: Task, call: Call, channel: GroupChannel, result: CommandResult, served: Served): void {
    const reply = { type: 'result', result, served } as const;
    this.#noteSeen(channel, reply);
    // It was executed, and its client has seen why nothing came of it.
    if (result.type === 'failed')
      this.#tasks.end(call, failure(result.code, failureText(result.code), task.maybeApplied));
    else this.#tasks.end(call, reply);
  }

  #noteSeen(channel: GroupChannel, reply: OperationResult): void {
    channel.noteSeen(reply);
    this.#seen = Math.max(this.#seen, channel.seen);
  }

  #onOtherReply(task: Task, node: NodeId, { type }: ReplyBody): void {
    this.#tasks.fail(task, 'bad-request', `${nodeName(node)} gave a ${type} reply to a ${operationOf(task).type}`);
  }

  #onEnded(task: Task): void {
    if (task.block !== undefined) this.#batcher.onEnded(task.block);
    if (this.#waitingForLayout.size > 0) this.#waitingForLayout.delete(task);
  }

  // ---- while nothing is known ----

  /** What was asked of one cluster is none of another one's business. */
  #leaveForeign(what: string): void {
    this.#foreign = what;
    for (const task of this.#tasks.values()) this.#tasks.fail(task, 'foreign-session', `${what}: connect again`);
  }

  /** The layout is known now, and with it which commands belong together. */
  #retryWaiting(layout: Layout): void {
    const waiting = [...this.#waitingForLayout];
    this.#waitingForLayout.clear();
    for (const task of waiting) {
      const call = task.calls[0] as Call;
      if (isQuery(call.operation)) this.#attempt(task);
      else {
        this.#tasks.forget(task);
        call.task = undefined;
        this.#batch(call, layout, task.deadlineMs);
      }
    }
  }

  #channel(group: number): GroupChannel {
    let channel = this.#channels.get(group);
    if (channel === undefined) {
      const windowBytes = this.#ports.timings.windowBytes / (this.layout?.groups.length ?? 1);
      const seen = this.#after?.revisions.get(group) ?? 0;
      channel = new GroupChannel(
        group,
        this.#routes.firstRotation(group),
        seen,
        new Window(windowBytes, this.#backlog),
        // Without a leader each command is served by itself.
        this.#routes.isLed(group) ? windowBytes / 2 : 0,
      );
      this.#channels.set(group, channel);
    }
    return channel;
  }

  // ---- deadlines ----

  #sweepLater(): void {
    if (this.#sweeping) return;
    this.#sweeping = true;
    const { clock, timings } = this.#ports;
    const sweep = (): void => {
      this.#sweeping = false;
      this.#sweep();
      if (this.#tasks.size > 0) this.#sweepLater();
    };
    // Once what has come is read: a process that stood still finds nobody silent.
    clock.setTimer(timings.sweepMs, () => clock.defer(sweep));
  }

  #sweep(): void {
    this.#successors.seek();
    this.#routes.giveUpSilentNodes();
    const now = this.#ports.clock.monotonicMs();
    const isDue = (task: Task): boolean =>
      now >=
      Math.min(task.waitsUntilMs, task.deadlineMs, task.weakerAtMs, task.attemptEndsMs, task.hedge?.atMs ?? Infinity);
    for (const task of this.#tasks.values(isDue)) {
      // One that ends may take others along.
      if (!isUnderWay(task)) continue;
      if (now >= task.waitsUntilMs) this.#tasks.fail(task, 'busy', TOO_MUCH);
      else if (now >= task.deadlineMs) this.#timeOut(task);
      else if (now >= task.weakerAtMs) this.#retries.takeWeaker(task);
      else if (now >= task.attemptEndsMs) this.#retries.abandonAttempt(task, this.#channel(task.group));
      else if (task.hedge !== undefined && now >= task.hedge.atMs) this.#hedges.askAnother(task, task.hedge);
    }
  }

  #timeOut(task: Task): void {
    const trouble = `the deadline passed; last: ${task.lastTrouble}`;
    this.#tasks.fail(task, mayBeApplied(task) ? 'timeout' : 'unavailable', trouble);
  }
}
