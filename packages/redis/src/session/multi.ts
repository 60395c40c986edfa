/**
 * A connection's MULTI and WATCH.
 *
 * State: the queued commands, and the watched keys with their versions. Invariants: EXEC and DISCARD clear both,
 * whatever they reply; after a refused command or a failed WATCH, the EXEC that follows runs nothing.
 */
import type { Version } from '@kvorum/common';
import type { Step } from '../commands/request.ts';
import { RequestBuilder } from '../commands/request.ts';
import type { Script } from '../commands/scripts.ts';
import { keyOf } from '../data/names.ts';
import type { Store } from '../execution/transaction/store.ts';
import { BATCH_KEYS_MAX, RETRY_MS_MAX } from '../limits.ts';
import type { Protocol } from '../resp/encode-reply.ts';
import { encodeReply } from '../resp/encode-reply.ts';
import { fail, NO_ARRAY } from '../resp/reply.ts';
import type { Words } from '../resp/request-parser.ts';
import { bytesOf } from '../resp/request-parser.ts';
import { DeferredCommands } from './deferred-commands.ts';

export class Multi {
  /** The bytes of a closed MULTI that runs as a task. The connection counts only those of steps. */
  runningBytes = 0;
  readonly #bytesMax: number;
  /** Of the queued commands. */
  #bytes = 0;
  #watchedBytes = 0;
  /** Undefined outside a MULTI. */
  #queued: RequestBuilder | undefined;
  #scripts: Script[] = [];
  #deferred: DeferredCommands | undefined;
  #isRefused = false;
  #watched = new Map<string, Version>();
  #watchesAbsent = false;
  /** The arguments of the first WATCH that has failed, until an attempt with the same array succeeds. */
  #failedWatch: WeakRef<readonly string[]> | undefined;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get heldBytes(): number {
    return this.#bytes + this.#watchedBytes + this.runningBytes;
  }

  get isOpen(): boolean {
    return this.#queued !== undefined;
  }

  get deferred(): DeferredCommands | undefined {
    return this.#deferred;
  }

  /** The watches for `Request.watching`; undefined unless a watched key was absent. */
  get watching(): Map<string, Version> | undefined {
    return this.#watchesAbsent ? this.#watched : undefined;
  }

  open(database: number): void {
    this.#queued = new RequestBuilder(database, this.#watched.keys());
  }

  queue(words: Words, script?: Script): void {
    if (this.#isRefused) return;
    this.#bytes += bytesOf(words);
    if (script !== undefined && !this.#scripts.includes(script)) {
      this.#scripts.push(script);
      this.#bytes += script.source.length;
    }
    if (this.#bytes > this.#bytesMax) fail(`ERR the MULTI exceeds ${this.#bytesMax} bytes; DISCARD it, and split it`);
    this.#queued?.add(words);
  }

  /** Queues a session command. */
  defer(words: Words): void {
    if (this.#isRefused) return;
    this.#bytes += bytesOf(words);
    this.#deferred ??= new DeferredCommands();
    this.queue(this.#deferred.add(words));
  }

  /** A command was refused. */
  onRefused(): void {
    if (!this.isOpen) return;
    this.#deferred = undefined;
    [this.#queued, this.#scripts, this.#isRefused, this.#bytes] = [new RequestBuilder(0), [], true, 0];
  }

  async watch(store: Store, database: number, names: readonly string[]): Promise<void> {
    this.#failedWatch ??= new WeakRef(names);
    const keys = [...new Set(names)].map((name) => keyOf(database, name)).filter((key) => !this.#watched.has(key));
    if (this.#watched.size + keys.length > BATCH_KEYS_MAX) fail(`ERR a connection can watch ${BATCH_KEYS_MAX} keys`);
    const reads = await store.budget.run(store.account, performance.now() + RETRY_MS_MAX, (hold) =>
      store.read(keys, hold),
    );
    this.#watchedBytes += bytesOf(keys);
    keys.forEach((key, index) => this.#watched.set(key, reads[index]?.found?.version ?? 0));
    this.#watchesAbsent ||= reads.some(({ found }) => found === undefined);
    if (this.#failedWatch.deref() === names) this.#failedWatch = undefined;
  }

  /** Ends the MULTI, and returns what EXEC does. */
  close(protocol: Protocol, database: number): Step {
    const context = { protocol, database, scripts: this.#scripts, watched: this.#watched };
    const request = (this.#queued as RequestBuilder).build(context);
    const [isRefused, isWatchBroken] = [this.#isRefused, this.#failedWatch !== undefined];
    this.clear();
    if (isRefused) fail('EXECABORT Transaction discarded because of previous errors.');
    return isWatchBroken ? encodeReply(NO_ARRAY, protocol) : request;
  }

  clear(): void {
    this.#watchesAbsent = false;
    this.#deferred = undefined;
    [this.#queued, this.#isRefused, this.#bytes, this.#watchedBytes] = [undefined, false, 0, 0];
    [this.#scripts, this.#watched, this.#failedWatch] = [[], new Map<string, Version>(), undefined];
  }
}
