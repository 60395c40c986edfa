/**
 * Sends batches of commands to the group's leader and handles their results. The group deduplicates retries by session
 * and sequence.
 *
 * State: the sessions being opened; a batch's progress is in its task. Invariant: a command that may have been executed
 * is resent only with the same session and sequence. If that session has expired, the command fails with an unknown
 * outcome. No attempt starts after the command's idempotency key has expired.
 */
import type {
  Clock,
  Command,
  CommandBlock,
  CommandResult,
  ExecuteRequest,
  GroupReply,
  NodeId,
  Problem,
  Served,
} from '@kvorum/common';
import { Arena, encodeCommands, KvorumError, nodeName, operationTypes } from '@kvorum/common';
import { checkInvariant, problemOfFailure } from '@kvorum/common/internal';
import type { Channels } from '../routing/channels.ts';
import type { GroupChannel } from '../state/group-channel.ts';
import { mark } from '../marks.ts';
import type { Answer } from '../links/node-link.ts';
import type { PathContext } from './path-context.ts';
import { PER_OPERATION_CODES } from './path-context.ts';
import type { Refused, Retries, RetriesHost } from './retries.ts';
import type { Routes } from '../routing/routes.ts';
import { SessionOpener } from '../routing/session-opener.ts';
import { resultFor, standInFor } from './stand-in.ts';
import type { Call, Task } from '../state/task.ts';
import { beginAttempt, hasUnrefusedSend, isOpen, isUnderWay, openOf, reservationOf } from '../state/task.ts';
import type { Tasks } from './tasks.ts';
import { failure, failureOf } from './tasks.ts';

type Results = Extract<GroupReply, { type: 'results' }>;

const KEY_EXPIRED =
  'the idempotency key has expired, so the write is no longer sent: the cluster may have forgotten an earlier attempt, whose outcome stays unknown';

/** The memory of encoded commands, which become garbage roughly in order as their replies arrive. */
const arena = new Arena({ inOrder: true });

/**
 * One attempt to send a block of commands. It is encoded only when it is sent, which may be after connecting, so a call
 * that is cancelled before then is left out.
 */
class BlockRequest implements ExecuteRequest {
  readonly type = 'execute';
  readonly group: number;
  readonly splits: number;
  readonly session: number;
  readonly floor: number;
  readonly after: number;
  readonly reservation: number | undefined;
  /** The calls of the block. After encoding, only those that were sent, in the order of the reply's results. */
  calls: readonly Call[];
  #commands: CommandBlock | undefined;

  constructor({ group, session, floor, after }: Omit<ExecuteRequest, 'type' | 'commands'>, calls: readonly Call[]) {
    this.group = group;
    this.splits = (calls[0] as Call).splits;
    this.session = session;
    this.floor = floor;
    this.after = after;
    this.reservation = reservationOf((calls[0] as Call).operation);
    this.calls = calls;
  }

  get commands(): CommandBlock {
    if (this.#commands !== undefined) return this.#commands;
    this.calls = openOf(this.calls);
    const numbered = this.calls.map(({ sequence, operation }) => ({ sequence, command: operation as Command }));
    this.#commands = encodeCommands(numbered, arena);
    return this.#commands;
  }
}

export class WritePath {
  readonly #clock: Clock;
  readonly #routes: Routes;
  readonly #channels: Channels;
  readonly #tasks: Tasks;
  readonly #retries: Retries;
  readonly #host: RetriesHost;
  readonly #sessions: SessionOpener;
  readonly #sessionIdleMsMax: number;

  constructor({ ports, routes, channels, tasks, retries, host }: PathContext) {
    this.#clock = ports.clock;
    this.#routes = routes;
    this.#channels = channels;
    this.#tasks = tasks;
    this.#retries = retries;
    this.#host = host;
    this.#sessionIdleMsMax = ports.timings.sessionIdleMsMax;
    this.#sessions = new SessionOpener(ports, routes, (error) => tasks.noteTrouble(error));
  }

  attempt(task: Task, channel: GroupChannel): void {
    this.#failExpiredKeys(task);
    if (!isUnderWay(task)) return;
    checkInvariant(task.attempt === undefined, 'a command has one attempt in flight');
    const { place } = task;
    const session = this.#host.requireVerifiedToken(task) ? this.#bindSession(task, channel) : undefined;
    if (session === undefined) return;
    const isResent = hasUnrefusedSend(task);
    checkInvariant(!isResent || task.place === place, 'a possibly executed command keeps its session and sequence');
    const target = this.#routes.target(channel);
    if (target instanceof KvorumError) return this.#retries.onUnreachable(task, channel, target);
    beginAttempt(task, target.link, this.#clock.monotonicMs());
    const { group, floor } = channel;
    const request = new BlockRequest({ group, session, floor, after: this.#channels.highestRevision }, task.calls);
    task.attempt = target.link.request({ type: 'group', forward: target.forward, request }, (answer) =>
      this.#onAnswer(task, request, channel, target.node, answer),
    );
    if (!isResent) task.unrefused = task.attempt;
  }

  /**
   * Fails the calls whose idempotency keys have expired. It uses the wall clock, because the monotonic one may stop
   * while the machine is suspended.
   */
  #failExpiredKeys({ calls }: Task): void {
    for (const call of calls) {
      const { operation } = call;
      if (operation.type === 'idempotent' && this.#clock.wallMs() >= (operation.idempotency.expiresAtMs ?? Infinity))
        this.#tasks.end(call, failure('idempotency-expired', KEY_EXPIRED, true));
    }
  }

  /**
   * Numbers the task's commands in the open session and returns its id. Undefined if the task now waits for a session,
   * or has failed.
   */
  #bindSession(task: Task, channel: GroupChannel): number | undefined {
    if (task.place === undefined && this.#mayHaveExpired(channel)) {
      // Commands in flight need the session for their retries.
      if (!channel.isSettled) {
        this.#retries.retry(task, channel, 'earlier writes are still in flight');
        return undefined;
      }
      channel.sessionLost();
    }
    if (channel.session.type !== 'open') {
      if (task.place !== undefined && task.maybeApplied) return this.#failOnExpiredSession(task);
      task.place = undefined;
      const retry = (refusal?: Problem): void =>
        refusal === undefined ? this.#host.attempt(task) : this.#tasks.refuse(task, refusal);
      channel.waiting.add(retry);
      task.stopWaiting = () => channel.waiting.delete(retry);
      this.#sessions.open(channel);
      return undefined;
    }
    const { id: session, idle } = channel.session;
    if (task.place?.session !== session || task.place.channel !== channel) {
      if (task.maybeApplied) return this.#failOnExpiredSession(task);
      task.place = { channel, session };
      idle.restart();
      for (const call of task.calls) if (isOpen(call)) call.sequence = channel.nextSequence();
    }
    return session;
  }

  /** If a first attempt in an expired session were lost, the refusal of the second would leave the outcome unknown. */
  #mayHaveExpired({ session }: GroupChannel): boolean {
    return session.type === 'open' && session.idle.elapsedMs >= this.#sessionIdleMsMax;
  }

  /** The group has dropped the session's deduplication state, so a retry could execute the commands twice. */
  #failOnExpiredSession(task: Task): undefined {
    for (const call of task.calls) if (isOpen(call)) mark('session-lost-with-unknown-outcome');
    this.#tasks.fail(task, 'outcome-unknown', 'the session expired while the outcome of the command was unknown');
  }

  #onAnswer(task: Task, { calls }: BlockRequest, channel: GroupChannel, node: NodeId, answer: Answer): void {
    // Deliver results before clearing the attempt: a callback may cancel a later command, which must still count as
    // sent.
    const hasResults = answer.type === 'reply' && answer.body.type === 'results';
    if (hasResults) task.link?.onWriteAnswered({ startMs: task.attemptStartMs, isRetry: task.attempts > 1 });
    const refusals = hasResults ? this.#onResults(task, calls, channel, answer.body) : [];
    const [refused] = refusals;
    if (!isUnderWay(task)) return;
    if (task.unrefused === task.attempt && isDefiniteRefusal(answer, refusals)) task.unrefused = undefined;
    if (refused !== undefined && refusals.every(isAfterCut)) {
      task.maybeApplied = false;
      task.unrefused = undefined;
    }
    task.attempt = undefined;
    task.attemptEndsMs = Infinity;
    if (answer.type === 'lost') this.#retries.onLost(task, channel, node, answer);
    else if (refusals.some(({ code }) => code !== refused?.code)) this.#splitByRefusals(task, refusals);
    else if (refused !== undefined) this.#retries.onRefused(task, channel, node, refused);
    else if (answer.body.type !== 'refused') this.#tasks.failOnUnexpectedReply(task, node, answer.body);
    else if (calls.length > 1 && PER_OPERATION_CODES.has(answer.body.code)) this.#tasks.split(task);
    else if (!this.#sendStandIn(task, calls[0] as Call, answer.body))
      this.#retries.onRefused(task, channel, node, answer.body);
  }

  /** Sends each command alone, because their refusals differ. */
  #splitByRefusals(task: Task, refusals: readonly Refused[]): void {
    task.maybeApplied ||= !refusals.every(isDefinite);
    this.#tasks.split(task);
  }

  /** Sends the stand-in for a refused write. Returns false if the refusal needs none. */
  #sendStandIn(task: Task, call: Call, refused: Refused): boolean {
    const standIn = refused.reason === 'quota' ? standInFor(call.operation, task.maybeApplied) : undefined;
    if (standIn === undefined) return false;
    task.overQuota ??= { write: call.operation, refusal: refused };
    task.calls = [call];
    call.operation = standIn;
    this.#host.attempt(task);
    return true;
  }

  /** Completes the calls that have a result, and returns the refusals of the others. */
  #onResults(task: Task, calls: readonly Call[], channel: GroupChannel, { served, results }: Results): Refused[] {
    channel.leader = served.node;
    const refusals: Refused[] = [];
    for (let index = 0; index < calls.length; index += 1) {
      const call = calls[index] as Call;
      const outcome = results[index];
      if (outcome === undefined)
        this.#tasks.end(
          call,
          failure('bad-request', `${nodeName(served.node)} returned fewer results than the request had commands`, true),
        );
      else if (outcome.type !== 'refused') this.#onResult(task, call, channel, outcome, served);
      else if (isOpen(call)) refusals.push(outcome);
    }
    return refusals;
  }

  #onResult(task: Task, call: Call, channel: GroupChannel, result: CommandResult, served: Served): void {
    if (result.type === 'verdict') {
      // A session read at a member that has the intent waits for it.
      for (const { group, revision } of result.intents) this.#channels.of(group).noteRevision(revision);
      return this.#onResult(task, call, channel, result.outcome, served);
    }
    const reply = { type: 'result', result, served } as const;
    // A failed command was executed too, and its error reveals the state at that revision.
    this.#channels.observe(channel, reply);
    if (task.overQuota !== undefined && result.type !== 'failed') {
      const own = resultFor(task.overQuota.write, result);
      return this.#tasks.end(call, own ? { ...reply, result: own } : failureOf(task.overQuota.refusal, false));
    }
    if (result.type !== 'failed') return this.#tasks.end(call, reply);
    // Only protocols with a log run the other commands, and there a retry gets the result of the first execution.
    const isUnknown = task.maybeApplied && operationTypes.has(call.operation.type);
    const { breach } = result;
    const error = failureOf(problemOfFailure(result, this.#routes.layout), isUnknown);
    this.#tasks.end(call, breach === undefined ? error : Object.assign(error, { key: breach.key.slice() }));
  }
}

/** Whether the answer proves that its request has executed none of the commands that are still open. */
function isDefiniteRefusal(answer: Answer, refusals: readonly Refused[]): boolean {
  if (answer.type === 'lost') return false;
  const { body } = answer;
  return body.type === 'refused' ? isDefinite(body) : body.type === 'results' && refusals.every(isDefinite);
}

/**
 * Whether the group has refused a command of its log because of a split. It looks into the session first, so no attempt
 * at that command has run, and none can run later. A refusal of the whole request proves no such thing.
 */
function isAfterCut({ code }: Refused): boolean {
  return code === 'wrong-group';
}

function isDefinite({ code }: Refused): boolean {
  return code !== 'outcome-unknown';
}
