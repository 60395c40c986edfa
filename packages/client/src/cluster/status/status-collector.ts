/**
 * Asks nodes for their status, for the command line, the dashboard and the Redis gateway. It needs no quorum.
 *
 * State, per node of the roster: the request in flight, and the latest answer.
 * Invariants: a node has at most one request in flight; a node that is known to be silent delays no poll; nothing runs
 * between polls except those requests.
 */
import { performance } from 'node:perf_hooks';
import type { Address, NodeId } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { CallOptions } from '../../calls/key-value.ts';
import type { NodeAnswer, Roster, Target } from './node-answer.ts';
import { answerOf } from './node-answer.ts';
import type { NodeStatus } from './node-status.ts';

/** Sends one status request. It resolves with an error if the node fails, and rejects if the caller gives up. */
export type AskStatus = (address: Address, timeoutMs: number) => Promise<NodeStatus | KvorumError>;

/** @internal */
export interface Inspector {
  inspect(address: Address, options?: CallOptions): Promise<NodeStatus>;
}

/** @internal */
export interface TimedAnswer extends NodeAnswer {
  /** When the status arrived; without one, when the first unanswered request was sent. */
  readonly atMs: number;
  readonly askedMs: number;
  readonly tookMs: number;
  /** Whether the request timed out. A refusal arrives sooner. */
  readonly isTimedOut: boolean;
}

interface Timeouts {
  /** A node is silent after this time, or after twice the time of its last answer. */
  readonly attemptMs: number;
  /** The timeout for a silent node. It can be long, because no poll waits for it, and the node may only be distant. */
  readonly attemptMsMax: number;
}

interface PollOptions {
  /** An answer is reused if it was requested less than this long ago. Default: 0. */
  readonly ageMsMax?: number;
  /** How long to wait for a silent node. */
  readonly graceMs?: number;
}

interface NodeRecord {
  request?: Promise<TimedAnswer> | undefined;
  latest?: TimedAnswer;
}

const GRACE_MS = 50;

/** @internal */
export class StatusCollector {
  readonly #timeouts: Timeouts;
  readonly #now: () => number;
  #roster: Roster | undefined;
  #records = new Map<NodeId, NodeRecord>();

  constructor(timeouts: Timeouts, now = () => performance.now()) {
    this.#timeouts = timeouts;
    this.#now = now;
  }

  async poll(ask: AskStatus, roster: Roster, node: Target, options: PollOptions = {}): Promise<TimedAnswer> {
    const { ageMsMax = 0, graceMs = GRACE_MS } = options;
    const record = this.#recordOf(roster, node);
    const { latest } = record;
    if (latest !== undefined && this.#now() - latest.askedMs < ageMsMax) return latest;
    record.request ??= this.#request(ask, roster, node, latest)
      .then((answer) => (record.latest = answer))
      .finally(() => (record.request = undefined));
    if (latest === undefined || latest.status !== undefined) return record.request;
    return (await within(graceMs, record.request)) ?? latest;
  }

  #recordOf(roster: Roster, { id }: Target): NodeRecord {
    if (roster !== this.#roster) {
      this.#roster = roster;
      this.#records = new Map(roster.nodes.map((node) => [node.id, this.#records.get(node.id) ?? {}]));
    }
    return this.#records.get(id) ?? {};
  }

  async #request(ask: AskStatus, roster: Roster, node: Target, latest?: TimedAnswer): Promise<TimedAnswer> {
    const { attemptMs, attemptMsMax } = this.#timeouts;
    const silence = latest?.status === undefined ? latest : undefined;
    const distantMs = Math.min(2 * (latest?.tookMs ?? 0), attemptMsMax);
    const timeoutMs = silence === undefined ? Math.max(attemptMs, distantMs) : attemptMsMax;
    const askedMs = this.#now();
    const answer = answerOf(roster, node, await ask(node.address, timeoutMs));
    const tookMs = this.#now() - askedMs;
    if (answer.status !== undefined) return { ...answer, atMs: askedMs + tookMs, askedMs, tookMs, isTimedOut: false };
    // The margin allows for a timer that fires a little early.
    return { ...answer, atMs: silence?.atMs ?? askedMs, askedMs, tookMs, isTimedOut: tookMs > 0.9 * timeoutMs };
  }
}

/** Asks through a client's public interface. @internal */
export function askThrough(client: Inspector, signal?: AbortSignal): AskStatus {
  return (address, timeoutMs) =>
    client.inspect(address, { signal, timeoutMs }).catch((error: unknown) => {
      if (signal?.aborted === true || !(error instanceof KvorumError)) throw error;
      return error;
    });
}

/** Resolves with undefined if the promise is still pending after `ms`. */
function within<T>(ms: number, promise: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => resolve(undefined), ms);
    void promise.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
