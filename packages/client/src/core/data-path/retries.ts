/**
 * Decides what follows a failed attempt: a retry at another node or after a pause, a fallback to a weaker read, or an
 * error.
 *
 * State: the tasks that share a back-off timer. Invariant: `maybeApplied` is set on a task that may have reached a node
 * which did not refuse it.
 */
import type { KvorumError, NodeId, Problem } from '@kvorum/common';
import { formatAddress, isQuery } from '@kvorum/common';
import { hasPhrase } from '@kvorum/common/internal';
import type { GroupChannel } from '../state/group-channel.ts';
import type { Hedges } from './hedges.ts';
import { mark } from '../marks.ts';
import type { Answer } from '../links/node-link.ts';
import type { ClientPorts } from '../routing/client-ports.ts';
import type { Routes } from '../routing/routes.ts';
import { resendDelayMs } from '../routing/client-ports.ts';
import type { Call, Task } from '../state/task.ts';
import { operationOf, travelsAlone } from '../state/task.ts';
import type { Tasks } from './tasks.ts';

export type Refused = Problem & { readonly leader?: NodeId; readonly retryAfterMs?: number };

export interface RetriesHost {
  attempt(task: Task): void;
  /**
   * Returns true once the session token is verified, so that its revision may advance other groups. Otherwise the task
   * has failed, or is attempted again after the verification.
   */
  requireVerifiedToken(task: Task): boolean;
}

export class Retries {
  readonly #ports: ClientPorts;
  readonly #routes: Routes;
  readonly #tasks: Tasks;
  readonly #hedges: Hedges;
  readonly #host: RetriesHost;
  readonly #pausing = new Map<GroupChannel, Task[]>();

  constructor(ports: ClientPorts, routes: Routes, tasks: Tasks, hedges: Hedges, host: RetriesHost) {
    this.#ports = ports;
    this.#routes = routes;
    this.#tasks = tasks;
    this.#hedges = hedges;
    this.#host = host;
  }

  /** Counts an attempt that has found no reachable node. */
  onUnreachable(task: Task, channel: GroupChannel, { message }: KvorumError): void {
    task.attempts += 1;
    this.retry(task, channel, message);
  }

  onLost(task: Task, channel: GroupChannel, node: NodeId, answer: Extract<Answer, { type: 'lost' }>): void {
    task.maybeApplied ||= answer.sent;
    if (answer.sent) this.#noteUnanswered(task);
    channel.lost(node, answer.successor);
    this.retry(task, channel, answer.reason);
  }

  onRefused(task: Task, channel: GroupChannel, node: NodeId, refused: Refused): void {
    if (hasPhrase(refused.message, 'unfinished-restore')) {
      // No other node can help, unless a member that lags has missed the end of the restore.
      if (task.freshness !== undefined) this.#askLeader(task, channel);
      // A batch of reads is refused whole, and may hold one of the restore itself.
      else if (task.calls.length > 1 && isQuery(operationOf(task))) this.#tasks.split(task);
      else this.#tasks.refuse(task, refused);
      return;
    }
    if (this.#isLastRefusal(task, refused)) {
      task.lastError = refused.message;
      return;
    }
    const isLeaderless =
      refused.code === 'unavailable' || (refused.code === 'not-leader' && (refused.leader ?? 0) === 0);
    if (isLeaderless) this.#routes.detours.onLeaderless(this.#routes.layout?.groups[channel.group]?.members ?? []);
    switch (refused.code) {
      case 'not-leader':
        if (task.freshness !== undefined) {
          // The member cannot reach a leader to confirm its freshness, or has left the group. Another member may serve
          // the read.
          channel.reader = 0;
          this.#routes.refresh();
          this.retry(task, channel, refused.message);
          return;
        }
        this.#routes.followHint(channel, node, refused.leader ?? 0);
        // If this client cannot reach the named leader, the retry asks a member to forward the request.
        if ((refused.leader ?? 0) !== 0) this.#retryAtOnce(task, channel, refused.message);
        else this.retry(task, channel, refused.message);
        return;
      case 'session-expired':
        if (channel.session.type === 'open' && channel.session.id === task.place?.session) channel.sessionLost();
        this.#retryAtOnce(task, channel, refused.message);
        return;
      case 'outcome-unknown':
        task.maybeApplied = true;
        channel.lost(node);
        this.retry(task, channel, refused.message);
        return;
      case 'idempotency-expired':
        // An earlier call with the key was executed, and a purge has erased its result.
        task.maybeApplied = true;
        this.#tasks.refuse(task, refused);
        return;
      case 'wrong-group':
        this.#routes.refresh();
        this.retry(task, channel, refused.message);
        return;
      // One node's refusal of the credentials is not final: see denial.ts.
      case 'unauthenticated':
      case 'unavailable':
        channel.lost(node);
        this.retry(task, channel, refused.message);
        return;
      case 'behind':
        if (task.freshness?.fallback === 'refuse') {
          // Verify the session token first: no member will ever catch up with a token from another cluster, so `behind`
          // would mislead.
          if (this.#host.requireVerifiedToken(task)) this.#tasks.fail(task, 'behind', refused.message);
          return;
        }
        mark('read-fell-back');
        // This also suits a sequential read: the group had advanced to the client's revision before the member could
        // report `behind`.
        this.#askLeader(task, channel);
        return;
      case 'busy':
        // Each task backs off separately, because retrying all at once would overload the node again.
        this.retry(task, channel, refused.message, 'alone', refused.retryAfterMs);
        return;
      default:
        this.#tasks.refuse(task, refused);
    }
  }

  /**
   * Whether a write that has waited for a lock, or for the votes of other groups, is too close to its deadline for
   * another attempt. That attempt could be in flight at the deadline and leave the outcome unknown. Without it, the
   * deadline reports that nothing was applied.
   */
  #isLastRefusal(task: Task, { code }: Refused): boolean {
    if (task.maybeApplied || isQuery(operationOf(task))) return false;
    const { clock, timings } = this.#ports;
    const tookMs = clock.monotonicMs() - task.attemptStartMs;
    const hasWaited = travelsAlone(task.calls[0] as Call)
      ? code === 'busy' || code === 'unavailable'
      : code === 'busy' &&
        (tookMs >= timings.overdueMsMin || task.attemptStartMs - task.startMs > 2 * timings.attemptTimeoutMs);
    const marginMs = Math.min(timings.leaderlessMsMax, (task.deadlineMs - task.startMs) / 2);
    return hasWaited && task.deadlineMs - clock.monotonicMs() < Math.max(marginMs, 1.5 * tookMs);
  }

  abandonAttempt(task: Task, channel: GroupChannel): void {
    const { link } = task;
    if (link === undefined) return;
    task.maybeApplied ||= task.attempt?.sent === true;
    if (task.attempt?.sent === true) this.#noteUnanswered(task);
    task.attempt?.cancel();
    task.attempt = undefined;
    task.attemptEndsMs = Infinity;
    channel.leader = 0;
    channel.reader = 0;
    this.retry(task, channel, `${formatAddress(link.address)}: request timed out`);
  }

  #noteUnanswered({ link, place, attempts, attemptStartMs }: Task): void {
    // Only a write has a place in a session.
    if (place !== undefined) link?.onWriteUnanswered({ startMs: attemptStartMs, isRetry: attempts > 1 });
  }

  /**
   * Retries without a pause, but only a few times in a row: leader hints can form a cycle, and clients can keep
   * evicting each other's sessions.
   */
  #retryAtOnce(task: Task, channel: GroupChannel, trouble: string): void {
    if (task.atOnce >= this.#ports.timings.attemptsAtOnceMax) {
      this.retry(task, channel, trouble);
      return;
    }
    task.atOnce += 1;
    this.#host.attempt(task);
  }

  /**
   * Retries after a jittered exponential back-off, unless the deadline comes first. By default, the tasks of a group
   * share one timer, because separate retries would cause a storm of frames while the group has no leader.
   */
  retry(task: Task, channel: GroupChannel, trouble: string, how: 'together' | 'alone' = 'together', hintMs = 0): void {
    if (this.#ports.clock.monotonicMs() >= task.settlesFromMs) {
      if (task.weakerAtMs < Infinity) {
        this.takeWeaker(task);
        return;
      }
      if (task.freshness?.fallback === 'refuse') {
        this.#tasks.fail(
          task,
          'behind',
          `cannot confirm that the read of group ${channel.group} is fresh enough: ${trouble}`,
        );
        return;
      }
    }
    task.lastError = trouble;
    task.atOnce = 0;
    const waiting = how === 'together' ? this.#pausing.get(channel) : undefined;
    if (waiting !== undefined) {
      waiting.push(task);
      return;
    }
    channel.rotation += 1;
    const tasks = [task];
    if (how === 'together') this.#pausing.set(channel, tasks);
    this.#ports.clock.setTimer(resendDelayMs(this.#ports, task.attempts, hintMs), () => {
      if (how === 'together') this.#pausing.delete(channel);
      // While the leader is unknown, the tasks are spread over all members, because any one of them may be paused.
      const members = this.#routes.layout?.groups[channel.group]?.members.length ?? 1;
      const share = Math.ceil(tasks.length / members);
      for (const [place, each] of tasks.entries()) {
        if (place > 0 && place % share === 0) channel.rotation += 1;
        this.#host.attempt(each);
      }
    });
  }

  /**
   * Falls back to an eventual read, and sends it to all members, because some may be unreachable without the client
   * knowing it yet.
   */
  takeWeaker(task: Task): void {
    task.attempt?.cancel();
    task.weakerAtMs = Infinity;
    task.freshness = { level: 'eventual' };
    task.fellBack = 'weaker';
    this.#host.attempt(task);
    if (task.hedge !== undefined) this.#hedges.askAllOthers(task, task.hedge);
  }

  /**
   * Falls back to the leader, which has the latest state. The client may reach it even if the lagging member cannot.
   */
  #askLeader(task: Task, channel: GroupChannel): void {
    channel.reader = 0;
    task.freshness = undefined;
    task.fellBack = 'leader';
    this.#host.attempt(task);
  }
}
