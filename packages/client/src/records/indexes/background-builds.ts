/**
 * Builds, in the background, the indexes that a client has used and found not ready, and keeps their copy lists.
 *
 * State, per client: the declarations that wait, run or were refused. Invariants: a client runs one build at
 * a time; nothing here rejects, keeps the process alive or delays `close`.
 */
import { KvorumError } from '@kvorum/common';
import { backgroundClock } from '../../adapters/system-clock.ts';
import { backoffMs } from '../../core/steps/retry.ts';
import { onAbort } from '../../calls/boundary/bridge.ts';
import { outsideAttempts } from '../../calls/boundary/enclosing-attempts.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import { dropUnused } from './drop-index.ts';
import { knowledgeOf } from './function-knowledge.ts';
import { KeySource } from './key-source.ts';
import { hasMoreRecordsThan } from './markers.ts';
import { beginOwnBuild, runOwnBuilds } from './own-build.ts';
import { readPlacement } from './placements.ts';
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
  /** The outcome of the latest attempt, by declaration. */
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
    if (this.#pending.has(index.declaration) || this.#pending.size === PENDING_MAX) return;
    this.#pending.set(index.declaration, undefined);
    void outsideAttempts(() => this.#build(index));
  }

  /** An index that has found no place among the pending ones shares their fate. */
  lacksRoom({ declaration }: StoredIndex): boolean {
    const outcomes = this.#pending.has(declaration) ? [this.#pending.get(declaration)] : [...this.#pending.values()];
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
      this.#pending.set(index.declaration, outcome);
      if (outcome === 'refused' || outcome === 'no-room') await this.#pause(REFUSED_MS);
      if (outcome !== 'again') break;
      await this.#pause(backoffMs(this.#context.random, BACK_OFF, failures));
    }
    this.#pending.delete(index.declaration);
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
  const { placement } = await readPlacement(source, index);
  const isStored = placement.isOwn || placement.otherMarkers.length > 0;
  // A look-up in a bucket that does not exist must not take room, or keep a cluster from being empty for a restore.
  if (!isStored && !(await hasMoreRecordsThan(0, source, index))) return 'done';
  const known = knowledgeOf(source.context, index);
  const { isInDoubt } = known;
  if (isInDoubt) known.comparisons.clear();
  const build = await beginOwnBuild(source, index, isInDoubt ? 'always' : 'if-needed');
  if (build !== 'wait') await dropUnused(source, index);
  if (typeof build === 'string') return build === 'wait' ? 'again' : build;
  if (!build.isVerified && !build.isRestoring) await runOwnBuilds(source, [build]);
  if (isInDoubt) known.isInDoubt = false;
  return build.isVerified ? 'done' : 'again';
}

function outcomeOfError(error: unknown): Outcome {
  if (!(error instanceof KvorumError)) return 'refused';
  // The index may have been dropped, so only another use builds it again.
  if (error.code === 'conflict') return 'done';
  return error.retryable || error.outcome === 'unknown' ? 'again' : 'refused';
}
