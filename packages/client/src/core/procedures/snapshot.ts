/**
 * A consistent snapshot of the whole cluster. One node coordinates it and serves all its reads, for as long as the stream to that node is
 * open. docs/internals/cluster-snapshots.md describes the protocol.
 *
 * Invariants: the snapshot's instant lies between the call of `openSnapshot` and its return; once the stream has ended, every read fails.
 */
import type { GroupId, Layout, Page, Query, ScanQuery, Served, Versioned } from '@kvorum/common';
import { groupOfKey, KvorumError } from '@kvorum/common';
import { dataGroups } from '@kvorum/common/internal';
import type { ClientCore } from '../client-core.ts';
import type { Answer } from '../links/node-link.ts';
import type { SnapshotStream, Streams } from '../routing/streams.ts';
import { deadlinePassed } from '../steps/errors.ts';
import type { RetryPolicy } from '../steps/retry.ts';
import { retry } from '../steps/retry.ts';
import type { Action, Steps, Stop } from '../steps/steps.ts';
import { pause, perform, run, setStallDeadline, waiting } from '../steps/steps.ts';

export interface ClusterSnapshot {
  /** The data groups. */
  readonly groups: readonly GroupId[];
  /** Reads a page, whose entries include their remaining TTLs and leases. `served.revision` is the group's revision in the snapshot. */
  page(group: GroupId, query: ScanQuery): Action<Page & { readonly served: Served }>;
  get(key: Uint8Array): Action<{ readonly found: Versioned | undefined; readonly served: Served }>;
  /** Keeps the snapshot from expiring as idle, as a read does. It is cheap to call often. */
  keepAlive(): void;
  release(): void;
}

const PAUSES = { pauseMsMin: 5, pauseMsMax: 250 };
/** The limit on attempts that end in `conflict`. Each of them has paused the writers for nothing. */
const CONFLICTS_MAX = 8;
const KEEP_ALIVE_MS = 500;
/** Closing the connection loses the snapshot, so a read waits out a brief pause of the coordinator. */
const READ_GRACE_MS = 2000;

/** Whether the error of `openSnapshot` says that this cluster cannot offer one instant, rather than that it is unavailable. */
export function hasNoInstant(error: unknown): boolean {
  return error instanceof KvorumError && ['unsupported', 'unsupported-version', 'conflict'].includes(error.code);
}

/** The caller must release the snapshot. */
export function* openSnapshot(core: Pick<ClientCore, 'whenReady' | 'streams'>): Steps<ClusterSnapshot> {
  const layout = yield* perform(waiting<Layout>((finish, timeoutMs) => [core.whenReady(timeoutMs, finish)]));
  let conflicts = 0;
  const mayRetry = ({ code, retryable }: KvorumError): boolean =>
    code === 'conflict' ? (conflicts += 1) < CONFLICTS_MAX : retryable;
  return yield* persist(core.streams, mayRetry, (timeoutMs, done) =>
    new OpenSnapshot(core.streams, layout).open(timeoutMs, done),
  );
}

/** Retries the action. At the deadline, it throws the last refusal, which says more than a timeout. */
function* persist<Result>(
  { ports: { clock, random } }: Streams,
  mayRetry: (error: KvorumError) => boolean,
  action: Action<Result>,
): Steps<Result> {
  let last = new KvorumError('unavailable', 'the snapshot request timed out');
  const policy: RetryPolicy = {
    ...PAUSES,
    mayRetry: (error) => {
      if (error.code === 'timeout') return false;
      last = error;
      return mayRetry(error);
    },
  };
  try {
    return yield* retry({ random, pause: (delayMs) => perform(pause(clock, delayMs)) }, policy, () => perform(action));
  } catch (error) {
    throw error instanceof KvorumError && error.code === 'timeout' ? last : error;
  }
}

class OpenSnapshot implements ClusterSnapshot {
  readonly groups: readonly GroupId[];
  readonly #streams: Streams;
  readonly #layout: Layout;
  #stream: SnapshotStream | undefined;
  #id = 0;
  /** Why the stream has ended. */
  #ended: KvorumError | undefined;
  #keptAliveMs = 0;

  constructor(streams: Streams, layout: Layout) {
    this.groups = dataGroups(layout);
    this.#streams = streams;
    this.#layout = layout;
  }

  open(timeoutMs: number, done: (outcome: ClusterSnapshot | KvorumError) => void): Stop {
    const opening = waiting<ClusterSnapshot>((finish) => {
      this.#stream = this.#streams.snapshot(
        (id) => {
          this.#id = id;
          finish(this);
        },
        (answer) => {
          this.#ended = this.#errorAtEnd(answer);
          finish(errorOf(answer));
        },
      );
      return [this.#stream?.watchConnection(this.#streams.ports.timings.sweepMs), this.#failAfter(timeoutMs, finish)];
    });
    return opening(timeoutMs, (outcome) => {
      if (outcome instanceof KvorumError) this.release();
      done(outcome);
    });
  }

  page(group: GroupId, query: ScanQuery): ReturnType<ClusterSnapshot['page']> {
    return this.#read(group, query, 'page');
  }

  get(key: Uint8Array): ReturnType<ClusterSnapshot['get']> {
    return this.#read(groupOfKey(this.#layout, key), { type: 'get', key }, 'value');
  }

  keepAlive(): void {
    const nowMs = this.#streams.ports.clock.monotonicMs();
    if (nowMs - this.#keptAliveMs < KEEP_ALIVE_MS) return;
    this.#keptAliveMs = nowMs;
    this.#stream?.grant(1);
  }

  release(): void {
    this.#ended ??= new KvorumError('snapshot-expired', 'the snapshot was released');
    this.#stream?.cancel();
  }

  #read<Type extends 'page' | 'value'>(group: GroupId, query: Query, type: Type) {
    type Reply = Extract<Extract<Answer, { type: 'reply' }>['body'], { type: Type }>;
    const attempt = waiting<Reply>((finish, timeoutMs) => {
      const stream = this.#stream;
      if (this.#ended !== undefined || stream === undefined) return [void finish(this.#ended as KvorumError)];
      const cancel = stream.read({ type: 'read', group, query, snapshot: this.#id }, (answer) =>
        finish(
          answer.type === 'reply' && answer.body.type === type
            ? (answer.body as Reply)
            : (this.#ended ?? errorOf(answer)),
        ),
      );
      return [cancel, stream.watchConnection(READ_GRACE_MS), this.#failAfter(timeoutMs, finish)];
    });
    const { clock } = this.#streams.ports;
    const mayRetry = ({ code }: KvorumError): boolean => code === 'busy' || code === 'unavailable';
    const action: Action<Reply> = (timeoutMs, done) =>
      run(persist(this.#streams, mayRetry, attempt), () => clock.monotonicMs(), timeoutMs, done);
    return action;
  }

  /** Progress on a slow link extends the time. */
  #failAfter(timeoutMs: number, fail: Stop): () => void {
    const advancedMs = () => this.#stream?.advancedMs?.();
    return setStallDeadline(this.#streams.ports.clock, timeoutMs, advancedMs, () => fail(deadlinePassed()));
  }

  #errorAtEnd(answer: Answer): KvorumError {
    if (answer.type === 'reply') return errorOf(answer);
    const message = `the snapshot has expired because its connection was lost (${answer.reason}); start the read again`;
    return new KvorumError('snapshot-expired', message);
  }
}

/** The error for an answer that is not the expected reply. */
export function errorOf(answer: Answer): KvorumError {
  if (answer.type === 'lost') return new KvorumError('unavailable', answer.reason);
  const { body } = answer;
  if (body.type === 'refused') return new KvorumError(body.code, body.message);
  return new KvorumError('bad-request', `unexpected reply type from the server: ${body.type}`);
}
