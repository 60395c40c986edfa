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
  Problem,
  Query,
  ReplyBody,
  RequestBody,
  Served,
  Version,
} from '@kvorum/common';
import {
  commandBytes,
  failureText,
  formatAddress,
  groupOfKey,
  isQuery,
  KvorumError,
  nodeName,
  NumberMap,
} from '@kvorum/common';
import type { Block } from './batcher.ts';
import { Batcher } from './batcher.ts';
import { BlockRequest } from './block-request.ts';
import { GroupChannel } from './group-channel.ts';
import { Hedges } from './hedges.ts';
import type { Freshness, Seen } from './levels.ts';
import type { Answer, NodeLink, OnPushed, ReplyStream } from './node-link.ts';
import type { ClientPorts, ConnectionEvent, Target } from './routes.ts';
import { mark } from './marks.ts';
import { backoffMs, Routes } from './routes.ts';
import { SessionOpener } from './session-opener.ts';
import { Successors } from './successors.ts';
import type { Call, Done, Operation, OperationResult, Task } from './task.ts';
import { groupOf, isOpen, mayBeApplied, operationOf } from './task.ts';
import { OLDER_STATE, TokenCheck } from './token-check.ts';
import { Backlog, bytesInWindow, Window } from './window.ts';

/** Refusals of a whole request that may be about one of its commands. */
const ABOUT_ONE_COMMAND: ReadonlySet<string> = new Set(['bad-request', 'too-large', 'unsupported', 'wrong-group']);

/** Of its time, how long an operation may wait to be sent: so that it can still be answered. */
const WAITING_SHARE = 0.8;

const TOO_MUCH = 'this client asks for more than the cluster can do: too much waits already';

type Refused = Problem & { readonly leader?: NodeId; readonly retryAfterMs?: number };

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
  /** By their ids. */
  readonly #tasks = new NumberMap<Task>();
  #lastTask = 0;
  /** What is tried again after the same pause. */
  readonly #retries = new Map<GroupChannel, Task[]>();
  /** Tasks that wait for the first layout. */
  readonly #waitingForLayout = new Set<Task>();
  /** Of the session that this one goes on from. */
  readonly #after: Seen | undefined;
  /** The latest revision, of whatever group, that this client has written or read. */
  #seen: Version;
  #lastTrouble = 'no node has answered yet';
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
    this.#after = after;
    this.#seen = Math.max(0, ...(after?.revisions.values() ?? []));
    this.#routes = new Routes(ports, seeds, {
      onEvent,
      atEndOfTurn: (flush) => this.#batcher.atEndOfTurn(flush),
      onTrouble: (trouble) => this.#noteTrouble(trouble),
      onLayout: (layout) => {
        this.#foreign = undefined;
        this.#retryWaiting(layout);
      },
      onForeign: (what) => this.#leaveForeign(what),
      isAwaited: () => this.#waitingForLayout.size > 0,
    });
    this.#tokenCheck = new TokenCheck(ports, this.#routes, after, () => this.#tasks.size > 0);
    this.#hedges = new Hedges(ports, this.#routes, (...answer) => this.#onAnswer(...answer));
    this.#successors = new Successors(ports, this.#routes);
    this.#sessions = new SessionOpener(ports, this.#routes, (trouble) => this.#noteTrouble(trouble));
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

  /** Starts an operation; `done` is called once. `group`: whose page it is. */
  submit(operation: Operation, timeoutMs: number, done: Done, wanted?: Freshness, group: GroupId = 0): Call {
    const isRead = isQuery(operation);
    const call: Call = { operation, weight: isRead ? 0 : commandBytes(operation), done, task: undefined, sequence: 0 };
    const { layout } = this;
    if (this.isBusy) this.#refuse(call);
    else if (isRead || layout === undefined || this.#closed) this.#start([call], timeoutMs, undefined, wanted, group);
    else this.#batch(call, layout, this.#ports.clock.monotonicMs() + timeoutMs);
    return call;
  }

  /** Whether more is asked for than the cluster can do, so that it takes nothing now. */
  get isBusy(): boolean {
    return this.#backlog.isTooMuch(this.#batcher.commands);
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
    this.#end(call, failure('cancelled', 'the operation was cancelled', isUnknown));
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
      else if (this.#ports.clock.monotonicMs() >= deadlineMs) done(new KvorumError('unavailable', this.#lastTrouble));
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
    for (const task of this.#tasks.values()) this.#fail(task, 'closed', 'the client was closed');
    this.#routes.close();
  }

  // ---- one task ----

  #batch(call: Call, layout: Layout, deadlineMs: number): void {
    const { group, blockBytesMax } = this.#channel(groupOfKey(layout, call.operation.key));
    this.#batcher.add(call, group, deadlineMs, blockBytesMax);
  }

  #startBlock(block: Block): void {
    const calls = block.calls.every(isOpen) ? block.calls : block.calls.filter(isOpen);
    if (calls.length === 0) this.#batcher.onEnded(block);
    else this.#start(calls, block.deadlineMs - block.leftMs, block);
  }

  #start(calls: readonly Call[], timeoutMs: number, block?: Block, wanted?: Freshness, group: GroupId = 0): void {
    const now = block?.leftMs ?? this.#ports.clock.monotonicMs();
    const freshness: Freshness | undefined = wanted?.level === 'eventual' ? { level: 'eventual' } : wanted;
    const task: Task = {
      id: (this.#lastTask += 1),
      calls,
      open: calls.length,
      block,
      group,
      deadlineMs: now + timeoutMs,
      freshness,
      floor: 0,
      place: undefined,
      maybeApplied: false,
      attempts: 0,
      atOnce: 0,
      attemptEndsMs: Infinity,
      attempt: undefined,
      hedge: undefined,
      fellBack: undefined,
      settlesFromMs: now + Math.min(this.#ports.timings.leaderlessMsMax, timeoutMs / 2),
      // So that a member still has time to answer.
      weakerAtMs: freshness?.fallback === 'weaker' ? now + timeoutMs / 2 : Infinity,
      bytes: 0,
      window: undefined,
      waitsUntilMs: Infinity,
      stopWaiting: doNothing,
      link: undefined,
      lastTrouble: this.#lastTrouble,
    };
    this.#register(task);
    if (this.#closed) this.#fail(task, 'closed', 'the client is closed');
    else if (this.#foreign !== undefined) {
      // It may be back by the next time.
      this.#routes.refresh();
      this.#leaveForeign(this.#foreign);
    } else {
      this.#sweepLater();
      this.#attempt(task);
    }
  }

  #register(task: Task): void {
    this.#tasks.set(task.id, task);
    for (const call of task.calls) {
      call.task = task;
      task.bytes += bytesInWindow(1, call.weight);
    }
  }

  #isUnderWay({ open }: Task): boolean {
    return open > 0;
  }

  #attempt(task: Task): void {
    if (!this.#isUnderWay(task) || this.#closed) return;
    const { layout } = this;
    if (layout === undefined) {
      this.#waitingForLayout.add(task);
      this.#routes.refresh();
      return;
    }
    if (this.#after !== undefined && this.#after.clusterId !== layout.clusterId) {
      const message = `the session token is of cluster ${this.#after.clusterId}, and this is ${layout.clusterId}`;
      this.#fail(task, 'foreign-session', message);
      return;
    }
    task.group = groupOf(task, layout);
    const channel = this.#channel(task.group);
    if (!this.#isLetIn(task, channel)) return;
    const operation = operationOf(task);
    if (isQuery(operation)) this.#read(task, channel, operation);
    else this.#execute(task, channel);
  }

  #refuse(call: Call): void {
    this.sayBusy((error) => this.#end(call, error));
  }

  /** Whether it is under way; else it is attempted again when others have made room. */
  #isLetIn(task: Task, { window }: GroupChannel): boolean {
    if (task.window !== undefined) return true;
    if (window.enter(task, task.bytes, task.open)) {
      task.window = window;
      return true;
    }
    const nowMs = this.#ports.clock.monotonicMs();
    task.waitsUntilMs = nowMs + WAITING_SHARE * (task.deadlineMs - nowMs);
    return false;
  }

  #leave(window: Window<Task>, bytes: number): void {
    window.leave(bytes, (task) => {
      task.window = window;
      task.waitsUntilMs = Infinity;
      if (this.#isUnderWay(task)) this.#attempt(task);
      else this.#leave(window, task.bytes);
    });
  }

  #read(task: Task, channel: GroupChannel, query: Query): void {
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
      this.#retry(task, channel, target.message);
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
    else this.#fail(task, refused.code, refused.message);
    return false;
  }

  /** Its session is gone, so that nobody can tell any more whether it was executed. */
  #failWithSession(task: Task): undefined {
    for (const call of task.calls) if (isOpen(call)) mark('session-lost-with-unknown-outcome');
    this.#fail(task, 'outcome-unknown', 'the session expired while the outcome of the command was unknown');
  }

  #send(task: Task, channel: GroupChannel, request: GroupRequest): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const isLocal = request.type === 'local-read';
    const where = isLocal ? this.#routes.readerOf(channel, nowMs) : this.#routes.target(channel);
    const target = this.#begin(task, channel, where);
    if (target === undefined) return;
    const body: RequestBody = { type: 'group', forward: target.forward, request };
    task.attempt = target.link.request(body, (answer) => {
      task.attempt = undefined;
      task.attemptEndsMs = Infinity;
      if (isLocal && answer.type === 'reply') this.#noteLatency(target.node, nowMs, answer.body.type !== 'refused');
      this.#onAnswer(task, channel, target.node, answer);
    });
    task.hedge?.pending?.cancel();
    task.hedge = undefined;
    if (isLocal) task.hedge = this.#hedges.begin(channel, request, target.node);
  }

  #noteLatency(node: NodeId, askedMs: number, wasServed: boolean): void {
    const nowMs = this.#ports.clock.monotonicMs();
    if (wasServed) this.#routes.latencies.note(node, nowMs - askedMs, nowMs);
    else this.#routes.latencies.noteRefusal(node, nowMs);
  }

  /** Of a read. */
  #onAnswer(task: Task, channel: GroupChannel, node: NodeId, answer: Answer): void {
    if (!this.#isUnderWay(task)) return;
    if (answer.type === 'lost') {
      this.#onLost(task, channel, node, answer);
      return;
    }
    const { body } = answer;
    if (body.type === 'refused') {
      this.#onRefused(task, channel, node, body);
      return;
    }
    if (body.type !== 'value' && body.type !== 'page') {
      this.#onOtherReply(task, node, body);
      return;
    }
    if (body.served.revision < task.floor) {
      // Its member was behind, and the leader has everything that anybody can have seen.
      const message = `this session has seen revision ${task.floor} of group ${channel.group}, which has ${body.served.revision} only`;
      this.#fail(task, 'foreign-session', `${message}: ${OLDER_STATE}`);
      return;
    }
    // A follower may have passed the request on.
    if (task.freshness === undefined) channel.leader = body.served.node;
    this.#noteSeen(channel, body);
    this.#finish(task, task.fellBack === undefined ? body : { ...body, fellBack: task.fellBack });
  }

  #onBlockAnswer(task: Task, { calls }: BlockRequest, channel: GroupChannel, node: NodeId, answer: Answer): void {
    // While its attempt stands: a caller who is told may cancel the next command, which was executed.
    const hasResults = answer.type === 'reply' && answer.body.type === 'results';
    const refusals = hasResults ? this.#onResults(task, calls, channel, answer.body) : [];
    const [refused] = refusals;
    if (!this.#isUnderWay(task)) return;
    task.attempt = undefined;
    task.attemptEndsMs = Infinity;
    if (answer.type === 'lost') this.#onLost(task, channel, node, answer);
    else if (refusals.some(({ code }) => code !== refused?.code)) this.#split(task);
    else if (refused !== undefined) this.#onRefused(task, channel, node, refused);
    else if (answer.body.type !== 'refused') this.#onOtherReply(task, node, answer.body);
    else if (calls.length > 1 && ABOUT_ONE_COMMAND.has(answer.body.code)) this.#split(task);
    else this.#onRefused(task, channel, node, answer.body);
  }

  /** Ends the calls that have their outcome; returns why the others have none. */
  #onResults(task: Task, calls: readonly Call[], channel: GroupChannel, { served, results }: Results): Refused[] {
    channel.leader = served.node;
    const refusals: Refused[] = [];
    for (let place = 0; place < calls.length; place += 1) {
      const call = calls[place] as Call;
      const outcome = results[place];
      if (outcome === undefined)
        this.#end(call, failure('bad-request', `${nodeName(served.node)} gave too few results`, true));
      else if (outcome.type !== 'refused') this.#onResult(task, call, channel, outcome, served);
      else if (isOpen(call)) refusals.push(outcome);
    }
    return refusals;
  }

  #onResult(task: Task, call: Call, channel: GroupChannel, result: CommandResult, served: Served): void {
    const reply = { type: 'result', result, served } as const;
    this.#noteSeen(channel, reply);
    // It was executed, and its client has seen why nothing came of it.
    if (result.type === 'failed') this.#end(call, failure(result.code, failureText(result.code), task.maybeApplied));
    else this.#end(call, reply);
  }

  /** Refused for different reasons, or for what may be the fault of one command: each goes on alone, with its sequence and its part of the window. */
  #split(task: Task): void {
    const calls = task.calls.filter(isOpen);
    task.calls = calls.splice(0, 1);
    task.open = 1;
    const others = calls.map((call) => ({
      ...task,
      id: (this.#lastTask += 1),
      calls: [call],
      block: undefined,
      bytes: 0,
    }));
    for (const other of others) {
      this.#register(other);
      task.bytes -= other.bytes;
    }
    for (const each of [task, ...others]) this.#attempt(each);
  }

  #noteSeen(channel: GroupChannel, reply: OperationResult): void {
    channel.noteSeen(reply);
    this.#seen = Math.max(this.#seen, channel.seen);
  }

  #onLost(task: Task, channel: GroupChannel, node: NodeId, answer: Extract<Answer, { type: 'lost' }>): void {
    task.maybeApplied ||= answer.sent;
    channel.lost(node, answer.successor);
    this.#retry(task, channel, answer.reason);
  }

  #onOtherReply(task: Task, node: NodeId, { type }: ReplyBody): void {
    this.#fail(task, 'bad-request', `${nodeName(node)} gave a ${type} reply to a ${operationOf(task).type}`);
  }

  /** Asks all members for what they have, however old: some may be out of reach, and nobody knows yet. */
  #takeWeaker(task: Task): void {
    task.attempt?.cancel();
    task.weakerAtMs = Infinity;
    task.freshness = { level: 'eventual' };
    task.fellBack = 'weaker';
    this.#attempt(task);
    if (task.hedge !== undefined) this.#hedges.askAllOthers(task, task.hedge);
  }

  /** The leader may be in this client's reach, though not in that of the member that was asked, and has it. */
  #askLeader(task: Task, channel: GroupChannel): void {
    channel.reader = 0;
    task.freshness = undefined;
    task.fellBack = 'leader';
    this.#attempt(task);
  }

  #onRefused(task: Task, channel: GroupChannel, node: NodeId, refused: Refused): void {
    switch (refused.code) {
      case 'not-leader':
        if (task.freshness !== undefined) {
          // It can ask no leader how far it must be, or is no member any more. Another one may.
          channel.reader = 0;
          this.#routes.refresh();
          this.#retry(task, channel, refused.message);
          return;
        }
        this.#routes.followHint(channel, node, refused.leader ?? 0);
        // Where the leader is out of this client's reach a member passes the request on.
        if ((refused.leader ?? 0) !== 0) this.#retryAtOnce(task, channel, refused.message);
        else this.#retry(task, channel, refused.message);
        return;
      case 'session-expired':
        if (channel.session.type === 'open' && channel.session.id === task.place?.session) channel.sessionLost();
        this.#retryAtOnce(task, channel, refused.message);
        return;
      case 'outcome-unknown':
        task.maybeApplied = true;
        channel.lost(node);
        this.#retry(task, channel, refused.message);
        return;
      case 'wrong-group':
        this.#routes.refresh();
        this.#retry(task, channel, refused.message);
        return;
      case 'unavailable':
        channel.lost(node);
        this.#retry(task, channel, refused.message);
        return;
      case 'behind':
        if (task.freshness?.fallback === 'refuse') {
          // Nobody will ever be as far as a token that is not of this cluster.
          if (this.#tokenCounts(task)) this.#fail(task, 'behind', refused.message);
          return;
        }
        mark('read-fell-back');
        // For a sequential read, too: the group went as far as its client before its member could be behind.
        this.#askLeader(task, channel);
        return;
      case 'busy':
        // All at once would find it busy again.
        this.#retry(task, channel, refused.message, 'alone', refused.retryAfterMs);
        return;
      default:
        this.#fail(task, refused.code, refused.message);
    }
  }

  /** Hints that lead in circles, and clients that push each other's sessions out, are not worth it without a pause. */
  #retryAtOnce(task: Task, channel: GroupChannel, trouble: string): void {
    if (task.atOnce >= this.#ports.timings.attemptsAtOnceMax) {
      this.#retry(task, channel, trouble);
      return;
    }
    task.atOnce += 1;
    this.#attempt(task);
  }

  /**
   * Tries again after a pause that grows and varies, unless the deadline comes first; together with all that wait for the same group. Each for
   * itself would be a storm of frames while nobody leads it.
   */
  #retry(task: Task, channel: GroupChannel, trouble: string, how: 'together' | 'alone' = 'together', hintMs = 0): void {
    if (this.#ports.clock.monotonicMs() >= task.settlesFromMs) {
      if (task.weakerAtMs < Infinity) {
        this.#takeWeaker(task);
        return;
      }
      if (task.freshness?.fallback === 'refuse') {
        this.#fail(task, 'behind', `nobody can tell how far group ${channel.group} must be: ${trouble}`);
        return;
      }
    }
    task.lastTrouble = trouble;
    task.atOnce = 0;
    const waiting = how === 'together' ? this.#retries.get(channel) : undefined;
    if (waiting !== undefined) {
      waiting.push(task);
      return;
    }
    channel.rotation += 1;
    const tasks = [task];
    if (how === 'together') this.#retries.set(channel, tasks);
    this.#ports.clock.setTimer(backoffMs(this.#ports, task.attempts, hintMs), () => {
      if (how === 'together') this.#retries.delete(channel);
      // While nobody is known to lead, each member is asked by some: one of them may stand still.
      const members = this.layout?.groups[channel.group]?.members.length ?? 1;
      const share = Math.ceil(tasks.length / members);
      for (const [place, each] of tasks.entries()) {
        if (place > 0 && place % share === 0) channel.rotation += 1;
        this.#attempt(each);
      }
    });
  }

  #end(call: Call, outcome: OperationResult | KvorumError): void {
    const { done, task } = call;
    if (done === undefined) return;
    call.done = undefined;
    if (task !== undefined) {
      task.place?.channel.settle(task.place.session, call.sequence);
      task.open -= 1;
      if (task.open === 0) this.#forget(task);
    }
    done(outcome, task?.group ?? 0);
  }

  #forget(task: Task): void {
    this.#tasks.delete(task.id);
    task.attempt?.cancel();
    task.hedge?.pending?.cancel();
    task.stopWaiting();
    if (task.block !== undefined) this.#batcher.onEnded(task.block);
    if (this.#waitingForLayout.size > 0) this.#waitingForLayout.delete(task);
    if (task.window !== undefined) this.#leave(task.window, task.bytes);
  }

  #finish(task: Task, outcome: OperationResult | KvorumError): void {
    for (const call of task.calls) this.#end(call, outcome);
  }

  #fail(task: Task, code: KvorumError['code'], message: string): void {
    this.#finish(task, failure(code, message, mayBeApplied(task)));
  }

  // ---- while nothing is known ----

  /** For operations that have not got as far as being sent. */
  #noteTrouble(trouble: string): void {
    this.#lastTrouble = trouble;
    for (const task of this.#tasks.values(({ attempts }) => attempts === 0)) task.lastTrouble = trouble;
  }

  /** What was asked of one cluster is none of another one's business. */
  #leaveForeign(what: string): void {
    this.#foreign = what;
    for (const task of this.#tasks.values()) this.#fail(task, 'foreign-session', `${what}: connect again`);
  }

  /** The layout is known now, and with it which commands belong together. */
  #retryWaiting(layout: Layout): void {
    const waiting = [...this.#waitingForLayout];
    this.#waitingForLayout.clear();
    for (const task of waiting) {
      const call = task.calls[0] as Call;
      if (isQuery(call.operation)) this.#attempt(task);
      else {
        this.#forget(task);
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
      if (!this.#isUnderWay(task)) continue;
      if (now >= task.waitsUntilMs) this.#fail(task, 'busy', TOO_MUCH);
      else if (now >= task.deadlineMs) this.#timeOut(task);
      else if (now >= task.weakerAtMs) this.#takeWeaker(task);
      else if (now >= task.attemptEndsMs) this.#abandonAttempt(task);
      else if (task.hedge !== undefined && now >= task.hedge.atMs) this.#hedges.askAnother(task, task.hedge);
    }
  }

  #abandonAttempt(task: Task): void {
    const { link } = task;
    if (link === undefined) return;
    task.maybeApplied ||= task.attempt?.sent === true;
    task.attempt?.cancel();
    task.attempt = undefined;
    task.attemptEndsMs = Infinity;
    const channel = this.#channel(task.group);
    channel.leader = 0;
    channel.reader = 0;
    this.#retry(task, channel, `${formatAddress(link.address)}: it did not answer in time`);
  }

  #timeOut(task: Task): void {
    const trouble = `the deadline passed; last: ${task.lastTrouble}`;
    this.#fail(task, mayBeApplied(task) ? 'timeout' : 'unavailable', trouble);
  }
}

/** Has no stack. Where it is noticed nobody has made a mistake: a stack would tell nothing, and takes longer than an operation. */
function failure(code: KvorumError['code'], message: string, isUnknown: boolean): KvorumError {
  const errors = Error as { stackTraceLimit?: number };
  const { stackTraceLimit = 0 } = errors;
  errors.stackTraceLimit = 0;
  const error = new KvorumError(code, message, { outcome: isUnknown ? 'unknown' : 'not-applied' });
  errors.stackTraceLimit = stackTraceLimit;
  return error;
}
