/**
 * A consistent snapshot of the whole cluster. One node coordinates it and serves all its reads.
 * docs/internals/transactions.md describes the protocol.
 *
 * Invariants: the snapshot's instant lies between the call of `openSnapshot` and its return; once it has ended, every
 * read fails.
 */
import type { Answer as QueryAnswer, GroupId, Layout, Query, ScanQuery, Served, Versioned } from '@kvorum/common';
import { groupOfKey, KvorumError } from '@kvorum/common';
import { dataGroups, hasPhrase, splitsOf, withinShare } from '@kvorum/common/internal';
import type { ClientCore } from '../client-core.ts';
import type { Answer } from '../links/node-link.ts';
import type { SnapshotRequest, SnapshotStream, Streams } from '../routing/streams.ts';
import { deadlinePassed } from '../steps/errors.ts';
import type { RetryHost } from '../steps/retry.ts';
import { retry } from '../steps/retry.ts';
import type { Action, Steps, Stop } from '../steps/steps.ts';
import { pause, perform, run, setStallDeadline, waiting } from '../steps/steps.ts';
import { BackupPatience } from './backup-patience.ts';
import { connectionLost, errorOf, SnapshotAttachment } from './snapshot-attachment.ts';

export interface ClusterSnapshot {
  /** The layout under which the groups are pinned. It routes the snapshot's keys, even after a split. */
  readonly layout: Layout;
  /** The data groups of that layout. */
  readonly groups: readonly GroupId[];
  /**
   * Reads a page, whose entries include their remaining TTLs and leases. `served.revision` is the group's revision in
   * the snapshot.
   */
  page(group: GroupId, query: ScanQuery): Action<Reply<'page'>>;
  get(key: Uint8Array): Action<{ readonly found: Versioned | undefined; readonly served: Served }>;
  /** Asks any other query that works on a snapshot. `type` is that of its answer. */
  ask<Type extends QueryAnswer['type']>(group: GroupId, query: Query, type: Type): Action<Reply<Type>>;
  /** Keeps the snapshot from expiring as idle, as a read does. It is cheap to call often. */
  keepAlive(): void;
  release(): void;
}

export interface SnapshotOptions {
  /** Whether the snapshot outlives its connection. */
  readonly isResumable?: boolean;
  /** Whether the first `unavailable` is thrown, instead of being retried until the timeout. */
  readonly failsFast?: boolean;
  /** Whether a page's timeout counts from the client's last page; see page-backlog.ts. */
  readonly waitsBehindOwnPages?: boolean;
  /** Present for a backup, whose timeout applies to each answer, and which can start over. */
  readonly backup?: {
    /** The number of this attempt at the backup, from 1. */
    readonly attempt: number;
    readonly timeoutMs: number;
    mayPauseLong(): boolean;
    /** Gets each failure that may be retried. */
    onSetback(error: KvorumError): void;
  };
}

const PAUSES = { pauseMsMin: 5, pauseMsMax: 250 };
/** The limit on attempts that end in `conflict`. Each of them has paused the writers for nothing. */
const CONFLICTS_MAX = 8;
const KEEP_ALIVE_MS = 500;
/** Closing the connection may lose the snapshot, so a read waits out a brief pause of the coordinator. */
const READ_GRACE_MS = 2000;

/**
 * Whether the error of `openSnapshot` says that this cluster cannot offer one instant, rather than that it is
 * unavailable.
 */
export function hasNoInstant(error: unknown): boolean {
  return error instanceof KvorumError && ['unsupported', 'conflict'].includes(error.code);
}

/** The caller must release the snapshot. */
export function* openSnapshot(
  core: Pick<ClientCore, 'whenReady' | 'layout' | 'streams'>,
  options: SnapshotOptions = {},
): Steps<ClusterSnapshot> {
  const { streams } = core;
  const { backup, isResumable = false } = options;
  let layout = yield* perform(waiting<Layout>((finish, timeoutMs) => [core.whenReady(timeoutMs, finish)]));
  const attempt: Action<SnapshotAttachment> = (leftMs, done) => {
    const resumable = { mayPauseLong: backup?.mayPauseLong() === true, resumes: undefined };
    layout = core.layout ?? layout;
    const request = { type: 'snapshot', splits: splitsOf(layout), ...(isResumable && { resumable }) } as const;
    return opening(streams, request)(backup?.timeoutMs ?? leftMs, done);
  };
  let conflicts = 0;
  const attachment = yield* persist(
    streams,
    () => perform(attempt),
    (error) => {
      if (error.code === 'timeout' || (error.code === 'unavailable' && options.failsFast === true)) return false;
      if (error.code === 'conflict') conflicts += 1;
      else if (!error.retryable) return false;
      backup?.onSetback(error);
      return conflicts < CONFLICTS_MAX;
    },
  );
  return new OpenSnapshot(streams, layout, attachment, options);
}

/** One attempt, at one coordinator. */
function opening(streams: Streams, request: SnapshotRequest): Action<SnapshotAttachment> {
  const attachment = new SnapshotAttachment(streams, request);
  return (timeoutMs, done) =>
    attaching(streams, attachment)(timeoutMs, (outcome) => {
      if (!(outcome instanceof KvorumError)) return done(attachment);
      attachment.release();
      // Routing already avoids a node whose connection was lost.
      if (attachment.contact === 'answered' && ['unavailable', 'timeout'].includes(outcome.code))
        streams.onCoordinatorFailed(attachment.coordinator);
      done(outcome);
    });
}

function attaching(streams: Streams, attachment: SnapshotAttachment): Action<SnapshotStream> {
  return waiting((finish, timeoutMs) => [attachment.attach(finish), failAfter(streams, attachment, timeoutMs, finish)]);
}

/** Progress on a slow link extends the time. */
function failAfter({ ports }: Streams, attachment: SnapshotAttachment, timeoutMs: number, fail: Stop): () => void {
  const advancedMs = () => attachment.advancedMs;
  return setStallDeadline(ports.clock, timeoutMs, advancedMs, () => fail(deadlinePassed()));
}

/** Retries the attempt. In place of a timeout it throws the last refusal, which says more. */
function* persist<Result>(
  { ports: { clock, random } }: Streams,
  attempt: () => Steps<Result>,
  isRetried: (error: KvorumError, pauseMs: number) => boolean,
): Steps<Result> {
  let last: KvorumError | undefined;
  const host: RetryHost = { random, pause: (delayMs) => perform(pause(clock, delayMs)) };
  const mayRetry = (error: KvorumError, _attempt: number, pauseMs: number): boolean => {
    if (error.code !== 'timeout') last = error;
    return isRetried(error, pauseMs);
  };
  try {
    return yield* retry(host, { ...PAUSES, mayRetry }, attempt);
  } catch (error) {
    if (!(error instanceof KvorumError) || error.code !== 'timeout') throw error;
    throw last ?? new KvorumError('unavailable', 'the snapshot request timed out');
  }
}

type Reply<Type> = Extract<Extract<Answer, { type: 'reply' }>['body'], { type: Type }>;

class OpenSnapshot implements ClusterSnapshot {
  readonly layout: Layout;
  readonly groups: readonly GroupId[];
  readonly #streams: Streams;
  readonly #attachment: SnapshotAttachment;
  readonly #options: SnapshotOptions;
  readonly #patience: BackupPatience | undefined;
  #keptAliveMs = 0;

  constructor(streams: Streams, layout: Layout, attachment: SnapshotAttachment, options: SnapshotOptions) {
    this.groups = dataGroups(layout);
    this.#streams = streams;
    this.layout = layout;
    this.#attachment = attachment;
    this.#options = options;
    this.#patience = options.backup && new BackupPatience(this.#nowMs, options.backup.attempt);
  }

  page(group: GroupId, query: ScanQuery): ReturnType<ClusterSnapshot['page']> {
    return this.ask(group, query, 'page');
  }

  get(key: Uint8Array): ReturnType<ClusterSnapshot['get']> {
    return this.ask(groupOfKey(this.layout, key), { type: 'get', key }, 'value');
  }

  /** The run has no deadline, because the read moves its own. */
  ask<Type extends QueryAnswer['type']>(group: GroupId, query: Query, type: Type): Action<Reply<Type>> {
    const allowed = 'run' in query ? withinShare(query, this.layout) : query;
    const ask = (stream: SnapshotStream) => this.#asking(stream, group, allowed, type);
    return (timeoutMs, done) => run(this.#readWithRetries(ask, timeoutMs), () => this.#nowMs, Infinity, done);
  }

  keepAlive(): void {
    const nowMs = this.#nowMs;
    if (nowMs - this.#keptAliveMs < KEEP_ALIVE_MS) return;
    this.#keptAliveMs = nowMs;
    this.#attachment.attach((stream) => {
      if (!(stream instanceof KvorumError)) stream.grant(1);
    });
  }

  release(): void {
    this.#attachment.release();
  }

  get #nowMs(): number {
    return this.#streams.ports.clock.monotonicMs();
  }

  *#readWithRetries<Result>(ask: (stream: SnapshotStream) => Action<Result>, timeoutMs: number): Steps<Result> {
    const streams = this.#streams;
    const attachment = this.#attachment;
    const startMs = this.#nowMs;
    let deadlineMs = startMs + timeoutMs;
    const inTime = <Value>(action: Action<Value>) =>
      perform<Value>((_, done) => action(deadlineMs - this.#nowMs, done));
    function* attempt(): Steps<Result> {
      const stream = yield* inTime(attaching(streams, attachment));
      return yield* inTime(ask(stream));
    }
    const isRetried = (error: KvorumError, pauseMs: number): boolean => {
      if (error.code === 'busy') {
        if (this.#options.waitsBehindOwnPages === true)
          deadlineMs = streams.pages.extend(deadlineMs, timeoutMs, attachment.coordinator, error);
      } else if (!this.#isOutage(error)) return false;
      else if (this.#patience !== undefined) {
        this.#options.backup?.onSetback(error);
        deadlineMs = this.#nowMs + pauseMs + timeoutMs;
        return this.#patience.allowsRetry(startMs, this.#nowMs, attachment.contact);
      }
      return this.#nowMs + pauseMs < deadlineMs;
    };
    try {
      return yield* persist(streams, attempt, isRetried);
    } catch (error) {
      if (!(error instanceof KvorumError) || error.code !== 'unavailable' || attachment.isAttached) throw error;
      streams.onCoordinatorFailed(attachment.coordinator);
      throw connectionLost(error);
    }
  }

  /**
   * Whether the snapshot may become readable again. A silent node keeps its pins, although the coordinator calls them
   * expired.
   */
  #isOutage({ code, message }: KvorumError): boolean {
    if (code === 'unavailable' || code === 'timeout') return !hasPhrase(message, 'unfinished-restore');
    return this.#options.isResumable === true && hasPhrase(message, 'silent-pin');
  }

  #asking<Type>(stream: SnapshotStream, group: GroupId, query: Query, type: Type): Action<Reply<Type>> {
    const attachment = this.#attachment;
    return waiting((finish, timeoutMs) => [
      stream.read({ type: 'read', group, splits: splitsOf(this.layout), query, snapshot: attachment.id }, (answer) => {
        if (answer.type === 'reply' && answer.body.type === type) finish(answer.body as Reply<Type>);
        else finish(attachment.ended ?? errorOf(answer));
      }),
      stream.watchConnection(READ_GRACE_MS),
      failAfter(this.#streams, attachment, timeoutMs, finish),
    ]);
  }
}
