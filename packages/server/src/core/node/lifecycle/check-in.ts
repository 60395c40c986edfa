/**
 * Sends join requests to one node after another, until one of them tells this node its role in the cluster.
 *
 * Invariant: one request is in flight at a time, and a reply that arrives after the next request was sent is ignored.
 */
import type { Address, CancelTimer, ErrorCode, Logger, ReplyBody, RequestBody, Timings } from '@kvorum/common';
import { encodeRequests, formatAddress } from '@kvorum/common';
import type { CallerPorts, CancelCall } from '../../cluster/peers/node-caller.ts';
import { callNode, decodeResult } from '../../cluster/peers/node-caller.ts';

type CheckInPorts = CallerPorts & { readonly logger: Logger };
type CheckedIn = Extract<ReplyBody, { type: 'checked-in' }>;

/** The number of attempts between two warnings about a failure. */
const ATTEMPTS_PER_WARNING = 25;
const FAILURES_KEPT_MAX = 3;

export interface CheckInHost {
  request(): Extract<RequestBody, { type: 'check-in' }>;
  /** Returns the delay before the next request in milliseconds, or undefined to send no more. */
  onAnswer(answer: CheckedIn, from: Address): number | undefined;
  /** Called after each request, whether it was answered or not. */
  onSettled?(): void;
}

export class CheckInLoop {
  readonly #ports: CheckInPorts;
  readonly #host: CheckInHost;
  readonly #timings: Timings;
  readonly #targets: () => readonly Address[];
  /** The address to ask next, ahead of the rotation. */
  #next: Address | undefined;
  /** The address to ask after the next failure, ahead of the rotation. */
  #fallback: Address | undefined;
  /** The failures since the last answer, by address. */
  readonly #failures = new Map<string, string>();
  #target: Address | undefined;
  #rotation = 0;
  #attempts = 0;
  #startedMs = 0;
  #isStopped = false;
  /** Cancels the request in flight; undefined while there is none. */
  #cancelCall: CancelCall | undefined;
  #cancelTimer: CancelTimer | undefined;

  constructor(ports: CheckInPorts, targets: () => readonly Address[], host: CheckInHost, timings: Timings) {
    this.#ports = ports;
    this.#targets = targets;
    this.#host = host;
    this.#timings = timings;
  }

  /** The address that is being asked or awaits a retry; undefined while idle. */
  get target(): Address | undefined {
    return this.#target;
  }

  /** Sends the next request to `target`, at once if the loop is idle. */
  ask(target: Address): void {
    this.#next = target;
    if (this.#target === undefined) this.start();
  }

  /** Describes the failures since the last answer; undefined if there are none. */
  problem(isMember: boolean): string | undefined {
    if (this.#failures.size === 0) return undefined;
    const failure = isMember ? 'cannot reach' : 'cannot join through';
    const descriptions = [...this.#failures].map(([where, trouble]) => `${failure} ${where}: ${trouble}`);
    return descriptions.join('; ');
  }

  /** Asks `target` if the next request fails, so that a series of dead nodes cannot keep this node from being heard. */
  fallBackTo(target: Address): void {
    this.#fallback = target;
  }

  /** Ends the pause before the next request, provided that `checkInRetryMs` has passed since the last one began. */
  hurry(): void {
    const isPausing = this.#target !== undefined && this.#cancelCall === undefined && !this.#isStopped;
    if (!isPausing || this.#ports.clock.monotonicMs() - this.#startedMs < this.#timings.checkInRetryMs) return;
    this.#cancelTimer?.();
    this.start();
  }

  start(): void {
    const target = this.#isStopped ? undefined : (this.#next ?? this.#rotate());
    this.#next = undefined;
    this.#target = target;
    if (target === undefined) return;
    this.#attempts += 1;
    this.#startedMs = this.#ports.clock.monotonicMs();
    const { checkInRetryMs, checkInAnswerMsMax } = this.#timings;
    let hasOpened = false;
    const settle = (trouble: string | undefined, retryMs: number | undefined, code?: ErrorCode): void => {
      this.#cancelCall = undefined;
      if (trouble === undefined) this.#failures.clear();
      else this.#onFailure(target, trouble, code);
      this.#host.onSettled?.();
      if (retryMs !== undefined) {
        this.#cancelTimer = this.#ports.clock.setTimer(retryMs, () => this.start());
        return;
      }
      this.#target = undefined;
      if (this.#next !== undefined) this.start();
    };
    this.#cancelCall = callNode(this.#ports, target, {
      name: 'join request',
      timeoutMs: checkInAnswerMsMax,
      request: () => {
        hasOpened = true;
        return encodeRequests([{ id: 1, body: this.#host.request() }]);
      },
      onReply: (frame) => {
        const answer = decodeResult(frame);
        if (answer.type !== 'checked-in') return settle('unexpected reply to the join request', checkInRetryMs);
        const retryMs = this.#host.onAnswer(answer, target);
        settle(undefined, retryMs);
      },
      onFailure: (reason, code) =>
        settle(hasOpened ? `it closed the connection: ${reason}` : reason, checkInRetryMs, code),
      onTimeout: () => settle('the join request timed out', checkInRetryMs),
    });
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#isStopped = true;
    this.#cancelCall?.('the node is stopping');
  }

  #rotate(): Address | undefined {
    const targets = this.#targets();
    const target = targets[this.#rotation % targets.length];
    this.#rotation += 1;
    return target;
  }

  #onFailure(target: Address, trouble: string, code: ErrorCode | undefined): void {
    const where = formatAddress(target);
    this.#next ??= this.#fallback;
    this.#fallback = undefined;
    if (this.#failures.size < FAILURES_KEPT_MAX || this.#failures.has(where)) this.#failures.set(where, trouble);
    if (code === 'unsupported-version') {
      // Keep retrying: the server may be about to be upgraded, and may be the only one that this node knows.
      this.#ports.logger.error(
        `cannot join through ${where}: ${trouble}, or start this node with the cluster's release; retrying`,
        { event: 'check-in.refused', peer: where, code },
      );
    } else if (this.#attempts % ATTEMPTS_PER_WARNING === 1) {
      this.#ports.logger.warn(`cannot join through ${where}: ${trouble}; retrying`);
    }
  }
}
