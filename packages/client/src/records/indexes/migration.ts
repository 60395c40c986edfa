/**
 * Registers and reindexes, in the background, a built index that has no verified registration: one from release 0.7, a
 * restore or an import, or one whose partition was fenced.
 *
 * State, per client: the markers of the indexes that wait, run or were refused. Invariants: a client runs one migration
 * at a time; nothing here rejects, keeps the process alive or delays `close`.
 */
import { KvorumError } from '@kvorum/common';
import { backgroundClock } from '../../adapters/system-clock.ts';
import { backoffMs } from '../../core/steps/retry.ts';
import { onAbort } from '../../calls/boundary/bridge.ts';
import { outsideAttempts } from '../../calls/boundary/enclosing-attempts.ts';
import type { ClientContext } from '../../calls/context.ts';
import { readStored } from './commit-plans.ts';
import { IndexBuild } from './index-build.ts';
import { KeySource } from './key-source.ts';
import { saysBuilt } from './markers.ts';
import { runBuilds } from './run-builds.ts';
import type { StoredIndex } from './stored-index.ts';

/** A further index has to wait for a later use. */
const PENDING_MAX = 1024;
const BACK_OFF = { pauseMsMin: 500, pauseMsMax: 60_000 };
/** How long after a refusal the uses of an index start no migration. A token or the cluster's room may change. */
const REFUSED_MS = 10 * 60_000;

type Outcome = 'done' | 'again' | 'refused';

const migrationsByClient = new WeakMap<ClientContext, Migrations>();

/** Starts the migration of a built index, unless it is pending. */
export function migrate(context: ClientContext, index: StoredIndex): void {
  let migrations = migrationsByClient.get(context);
  if (migrations === undefined) {
    migrations = new Migrations(context);
    migrationsByClient.set(context, migrations);
  }
  migrations.request(index);
}

class Migrations {
  readonly #context: ClientContext;
  readonly #pending = new Set<string>();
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
    this.#pending.add(index.marker);
    void outsideAttempts(() => this.#migrate(index));
  }

  async #migrate(index: StoredIndex): Promise<void> {
    for (let failures = 1; !this.#closing.signal.aborted; failures += 1) {
      const attempt = this.#turn.then(() => this.#attempt(index)).catch(outcomeOfError);
      this.#turn = attempt;
      const outcome = await attempt;
      if (outcome === 'refused') await this.#pause(REFUSED_MS);
      if (outcome !== 'again') break;
      await this.#pause(backoffMs(this.#context.random, BACK_OFF, failures));
    }
    this.#pending.delete(index.marker);
  }

  async #attempt(index: StoredIndex): Promise<Outcome> {
    const source = await KeySource.open(this.#context, { signal: this.#closing.signal });
    const marker = await readStored(source, index.marker);
    if (!saysBuilt(marker)) return 'done';
    const build = await IndexBuild.resume(source, index, marker);
    if (build.registration === undefined) return 'refused';
    if (!build.isVerified && !build.isRestoring) await runBuilds(source, [build]);
    return build.isVerified ? 'done' : 'again';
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

function outcomeOfError(error: unknown): Outcome {
  return error instanceof KvorumError && error.code === 'forbidden' ? 'refused' : 'again';
}
