/**
 * Applies a plan.
 *
 * Invariant: each key changes in one step, and only if it is still as the preview saw it. So the cluster needs no
 * record of the restore, and a rerun plans whatever is left.
 */
import { setTimeout } from 'node:timers/promises';
import { ageOf, BoundedWriter, hasExpired, ttlAfter } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import { fromBytes, SavedCollection, toBytes } from '@kvorum/redis/internal';
import { isEntryKey, pluralize } from '@kvorum/common/internal';
import { quote } from '../transfer/entry.ts';
import type { Job } from './job.ts';
import { IN_FLIGHT_MAX, nameOf } from './job.ts';
import type { Decision, Plan, Write } from './plan.ts';

/** How long a quota may go on counting a removed value, and a removed large collection. */
const QUOTA_LAG_MS = { value: 2000, collection: 12_000 };
const QUOTA_RETRY_MS = 250;

export class PlanWriter {
  /** Whether a key has changed, or may have. */
  mayHaveWritten = false;
  readonly #job: Job;
  readonly #onDone: (decision: Decision) => void;
  /** It has no signal, so that a cancelled restore still counts the writes that were in flight. */
  readonly #writer = new BoundedWriter(IN_FLIGHT_MAX);
  /** The writes that a quota has refused. They were in flight together, so they can be repeated together. */
  readonly #refused: { readonly write: Write; readonly error: KvorumError }[] = [];
  /** The time by which the quotas reflect all that this restore has removed. */
  #freedByMs = 0;
  #done = 0;
  /** The time from which the saved TTLs count. */
  readonly #ttlStart: { readonly madeMs: number };

  /** `onDone` gets each write that took effect, and for each of the others why it did not. */
  constructor(job: Job, onDone: (decision: Decision) => void) {
    this.#job = job;
    this.#onDone = onDone;
    this.#ttlStart = job.options.restartsTtls ? { madeMs: Date.now() } : job.backup;
  }

  async apply(plan: Plan, total: number): Promise<void> {
    try {
      for await (const write of plan.writes()) {
        await this.#writer.waitForRoom();
        if (this.#refused.length > 0) await this.#settle();
        await this.#job.progress.step(() => `wrote ${this.#done} of ${pluralize(total, 'key')}`);
        this.#start(write);
      }
      await this.#settle();
    } finally {
      await this.#writer.finish();
    }
  }

  /** Waits for the writes in flight. Repeats those that a quota refuses, while it may still count removed data. */
  async #settle(): Promise<void> {
    await this.#writer.finish();
    const refusal = this.#refused.at(-1)?.error;
    if (refusal === undefined) return;
    if (performance.now() >= this.#freedByMs) throw refusal;
    this.#job.progress.show(() => 'waiting for the quota to count the removed data');
    await setTimeout(QUOTA_RETRY_MS, undefined, { signal: this.#job.target.signal });
    for (const { write } of this.#refused.splice(0)) this.#start(write);
    await this.#settle();
  }

  #start(write: Write): void {
    const { key, saved, pagedBytes } = write;
    this.#writer.start(key.length + (pagedBytes ?? saved?.length ?? 0), () => this.#attempt(write));
  }

  async #attempt(write: Write): Promise<void> {
    try {
      const outcome = await this.#outcomeOf(write);
      this.#done += 1;
      this.#onDone(outcome);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      this.mayHaveWritten ||= error.outcome === 'unknown';
      if (error.reason !== 'quota' || error.outcome === 'unknown') throw error;
      this.#refused.push({ write, error });
    }
  }

  async #outcomeOf(write: Write): Promise<Decision> {
    const { key, saved } = write;
    // The confirmation of the preview may have taken longer than the TTL.
    if (hasExpired(saved?.ttlMs, this.#elapsedMs())) return { key, action: 'keep', reason: 'expired' };
    if (await this.#write(write)) {
      this.#noteApplied(write);
      return write;
    }
    // The restore changes index entries itself, by writing their records. It marks those, so the entries get repaired.
    const isConflict = !isEntryKey(toBytes(key));
    return isConflict ? { key, action: 'skip', reason: 'changed' } : { key, action: 'keep', reason: 'equal' };
  }

  #elapsedMs(): number {
    return ageOf(this.#ttlStart, Date.now());
  }

  #noteApplied({ action, head }: Write): void {
    this.mayHaveWritten = true;
    if (action === 'create') return;
    const lagMs = head === undefined ? QUOTA_LAG_MS.value : QUOTA_LAG_MS.collection;
    this.#freedByMs = Math.max(this.#freedByMs, performance.now() + lagMs);
  }

  /** Returns false if the key has changed since the preview. */
  async #write({ key, version, head, saved, pagedBytes }: Write): Promise<boolean> {
    const { part, target, progress } = this.#job;
    const { client, timeoutMs } = target;
    const value = saved && part.read(saved);
    const ttlNow = () => saved?.ttlMs && ttlAfter(saved.ttlMs, this.#elapsedMs());
    if (value !== undefined && pagedBytes !== undefined) {
      const collection = SavedCollection.unchecked(fromBytes(value), part.readPage) as SavedCollection;
      const onProgress = (pages: number): void =>
        progress.show(() => `wrote ${pluralize(pages, 'page')} of ${quote(nameOf(key))}`);
      return (await collection.stage(target, { version, head, ttlMs: ttlNow, onProgress })) === 'written';
    }
    const name = toBytes(key);
    const ttlMs = ttlNow();
    if (value !== undefined && head === undefined)
      return (await client.cas(name, { expectedVersion: version }, value, { timeoutMs, ttlMs })).applied;
    const atomic = client.atomic().check(name, { version });
    if (head !== undefined) atomic.check(toBytes(head.key), { version: head.version });
    if (value === undefined) atomic.delete(name);
    else atomic.put(name, value, { ttlMs });
    const result = await atomic.commit({ timeoutMs });
    if (result.applied) return true;
    // A key that has expired meanwhile needs no delete.
    return value === undefined && result.failed.some((check) => name.equals(check.key) && check.version === 0);
  }
}
