/**
 * Builds, in the background, the indexes that a client has used and found not ready.
 *
 * State, per client: the markers of the indexes that wait, run or were refused. Invariants: a client runs one build at
 * a time; nothing here rejects, keeps the process alive or delays `close`.
 */
import { KvorumError } from '@kvorum/common';
import { backgroundClock } from '../../adapters/system-clock.ts';
import { backoffMs } from '../../core/steps/retry.ts';
import { onAbort } from '../../calls/boundary/bridge.ts';
import { outsideAttempts } from '../../calls/boundary/enclosing-attempts.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import { readStored } from './commit-plans.ts';
import { IndexBuild } from './index-build.ts';
import { KeySource } from './key-source.ts';
import { hasNoRecords, writeMarker } from './markers.ts';
import { runBuilds } from './run-builds.ts';
import type { StoredIndex } from './stored-index.ts';

/** A further index has to wait for a later use. */
const PENDING_MAX = 1024;
const BACK_OFF = { pauseMsMin: 500, pauseMsMax: 60_000 };
/** How long after a refusal the uses of an index start no build. A token or the cluster's room may change. */
const REFUSED_MS = 10 * 60_000;

type Outcome = 'done' | 'again' | 'refused' | 'no-room';

const buildsByClient = new WeakMap<ClientContext, BackgroundBuilds>();

/** Starts the build of an index, unless it is pending. */
export function buildInBackground(context: ClientContext, index: StoredIndex): void {
  let builds = buildsByClient.get(context);
  if (builds === undefined) {
    builds = new BackgroundBuilds(context);
    buildsByClient.set(context, builds);
  }
  builds.request(index);
}

/** Makes one attempt to build an index that is not ready, as a part of the caller's call. It never rejects. */
export async function buildNow(context: ClientContext, index: StoredIndex, options: CallOptions): Promise<void> {
  await KeySource.use(context, options, (source) => attemptBuild(source, index)).catch(outcomeOfError);
}

/** Whether the build of the index has to wait because the cluster's table of registrations is full. */
export function lacksRoom(context: ClientContext, index: StoredIndex): boolean {
  return buildsByClient.get(context)?.lacksRoom(index) === true;
}

class BackgroundBuilds {
  readonly #context: ClientContext;
  /** The outcome of the latest attempt, by marker. */
  readonly #pending = new Map<string, Outcome | undefined>();
  readonly #closing = new AbortController();
  /** Resolves when the next attempt may start. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(context: ClientContext) {
    this.#context = context;
    if (context.calls.isDraining) this.#closing.abort();
    context.calls.onDrain(() => this.#closing.abort());
  }

  request(index: StoredIndex): void {
    if (this.#pending.has(index.marker) || this.#pending.size === PENDING_MAX) return;
    this.#pending.set(index.marker, undefined);
    void outsideAttempts(() => this.#build(index));
  }

  /** An index that has found no place among the pending ones shares their fate. */
  lacksRoom({ marker }: StoredIndex): boolean {
    const outcomes = this.#pending.has(marker) ? [this.#pending.get(marker)] : [...this.#pending.values()];
    return outcomes.includes('no-room');
  }

  async #build(index: StoredIndex): Promise<void> {
    for (let failures = 1; !this.#closing.signal.aborted; failures += 1) {
      const options = { signal: this.#closing.signal };
      const attempt = this.#turn
        .then(() => KeySource.use(this.#context, options, (source) => attemptBuild(source, index)))
        .catch(outcomeOfError);
      this.#turn = attempt;
      const outcome = await attempt;
      this.#pending.set(index.marker, outcome);
      if (outcome === 'refused' || outcome === 'no-room') await this.#pause(REFUSED_MS);
      if (outcome !== 'again') break;
      await this.#pause(backoffMs(this.#context.random, BACK_OFF, failures));
    }
    this.#pending.delete(index.marker);
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const cancelTimer = backgroundClock.setTimer(delayMs, () => {
        removeListener();
        resolve();
      });
      const removeListener = onAbort(this.#closing.signal, () => {
        cancelTimer();
        resolve();
      });
    });
  }
}

async function attemptBuild(source: KeySource, index: StoredIndex): Promise<Outcome> {
  const marker = await readStored(source, index.marker);
  // A look-up in a bucket that does not exist must not take room, or keep a cluster from being empty for a restore.
  if (marker === undefined && (await hasNoRecords(source, index))) return 'done';
  const build = await IndexBuild.begin(source, index, marker ?? (await writeMarker(source, index)));
  if (build === undefined) return 'no-room';
  if (!build.isVerified && !build.isRestoring) await runBuilds(source, [build]);
  return build.isVerified ? 'done' : 'again';
}

function outcomeOfError(error: unknown): Outcome {
  const code = error instanceof KvorumError ? error.code : undefined;
  // The index may have been dropped, so only another use builds it again.
  if (code === 'conflict') return 'done';
  return code === 'forbidden' || code === 'too-large' ? 'refused' : 'again';
}
