/**
 * The client over the network: promises, cancellation and validation around the engine of core/.
 *
 * State: the engine, its ports, who is connected. Invariant: each call settles once, by the engine's own deadline.
 */
import { setMaxListeners } from 'node:events';
import type {
  Address,
  Command,
  GroupId,
  KvorumError as KvorumErrorType,
  Layout,
  NodeId,
  ScanDetail,
} from '@kvorum/common';
import { formatAddress, KvorumError, METADATA_GROUP, METADATA_PROTOCOL } from '@kvorum/common';
import {
  checkLevel,
  checkLimit,
  checkSignal,
  checkTimeout,
  checkVersion,
  counterDelta,
  keyBytes,
  keyRange,
  scanRange,
  valueBytes,
} from './arguments.ts';
import type { EnforceResult } from './access/access.ts';
import { enforceSecurity, tokenManagement } from './access/token-management.ts';
import type { BackupOptions } from './backup.ts';
import { backupOf } from './backup.ts';
import { clusterChanges } from './cluster/cluster-changes.ts';
import type { ClusterOptions } from './cluster/cluster.ts';
import type { ClusterContext } from './cluster/survey.ts';
import { withCommands } from './command-scope.ts';
import { restoreInto, verifyBackup } from './restore.ts';
import type { Verification } from './verify.ts';
import { verifyGroups } from './verify.ts';
import type {
  AddResult,
  Bytes,
  CallOptions,
  CasResult,
  Client,
  DeleteResult,
  Expectation,
  GetOptions,
  GetResult,
  KeyResult,
  PutResult,
  RangeOptions,
  ScanOptions,
  ScanResult,
  ServedBy,
} from './client.ts';
import type {
  ConnectionEvent,
  Done,
  Freshness,
  KeyOperation,
  Operation,
  OperationResult,
  Seen,
} from '../core/index.ts';
import { ClientCore, defaultClientTimings } from '../core/index.ts';
import { EventStream } from './event-stream.ts';
import type { FinalizeResult } from './finalize.ts';
import { finalizeUpgrade } from './finalize.ts';
import type { NodeStatus } from './node-status.ts';
import { parseNodeStatus } from './node-status.ts';
import type { Convert } from './results.ts';
import {
  addResult,
  casResult,
  deleteResult,
  getResult,
  putResult,
  servedBy,
  unexpected,
  withKeyText,
  withText,
} from './results.ts';
import type { AskForPage, Scanned } from './scan.ts';
import { countGroups, scanGroups } from './scan.ts';
import { lastingFailure } from './seed-failure.ts';
import { formatToken } from './session-token.ts';
import { warnOfUnknownOptions } from './unknown-options.ts';
import { SystemClock } from '../adapters/system-clock.ts';
import { SystemRandom } from '../adapters/system-random.ts';
import type { WsDialerOptions } from '../adapters/ws-dialer.ts';
import { WsDialer } from '../adapters/ws-dialer.ts';

export interface NetworkClientOptions {
  readonly servers: readonly Address[];
  readonly credentials: WsDialerOptions['credentials'];
  readonly timeoutMs: number;
  readonly localPort: number | undefined;
  readonly giveUpRefusedMs: number;
  readonly after: Seen | undefined;
}

export class NetworkClient implements Client {
  readonly #options: NetworkClientOptions;
  readonly #clock = new SystemClock();
  readonly #dialer: WsDialer;
  readonly #core: ClientCore;
  readonly #events = new EventStream<ConnectionEvent>();
  readonly #connected = new Map<string, Address>();
  /** Called when a connection did not come about. */
  readonly #onTrouble = new Set<() => void>();
  /** Runs from the first layout until `close`, and never keeps the process alive. */
  #layoutPoll: NodeJS.Timeout | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: NetworkClientOptions) {
    this.#options = options;
    this.#dialer = new WsDialer({
      ...defaultClientTimings,
      localPort: options.localPort,
      credentials: options.credentials,
      onTrouble: () => {
        for (const check of this.#onTrouble) check();
      },
    });
    const { connectTimeoutMs, tlsConnectTimeoutMs } = defaultClientTimings;
    const ports = {
      clock: this.#clock,
      random: new SystemRandom(),
      dialer: this.#dialer,
      timings: {
        ...defaultClientTimings,
        connectTimeoutMs: options.credentials ? tlsConnectTimeoutMs : connectTimeoutMs,
      },
    };
    this.#core = new ClientCore(ports, options.servers, (event) => this.#onEvent(event), options.after);
  }

  get servers(): readonly Address[] {
    return this.#options.servers;
  }

  get layout(): Layout | undefined {
    return this.#core.layout;
  }

  get connected(): readonly Address[] {
    return [...this.#connected.values()];
  }

  readonly session = {
    token: (): string | undefined => this.#core.seen && formatToken(this.#core.seen),
  };

  readonly cluster = {
    ...clusterChanges((options) => this.#clusterContext(options)),
    enforceSecurity: async (options: ClusterOptions = {}): Promise<EnforceResult> => {
      warnOfUnknownOptions.enforceSecurity(options);
      return enforceSecurity(await this.#clusterContext(options));
    },
    finalize: async (options: CallOptions = {}): Promise<FinalizeResult> => {
      warnOfUnknownOptions.finalize(options);
      const settings = {
        timeoutMs: checkTimeout(options.timeoutMs ?? this.#options.timeoutMs),
        signal: checkSignal(options),
      };
      return finalizeUpgrade(this.#core, await this.#ready(options), settings);
    },
  };

  readonly tokens = tokenManagement((options) => this.#clusterContext(options));

  async #clusterContext(options: ClusterOptions): Promise<ClusterContext> {
    const timeoutMs = checkTimeout(options.timeoutMs ?? this.#options.timeoutMs);
    const signal = checkSignal(options);
    // A survey has a request in flight for each node.
    if (signal !== undefined) setMaxListeners(0, signal);
    return { core: this.#core, seeds: this.servers, layout: await this.#ready(options), timeoutMs, signal };
  }

  leaderOf(group: GroupId): NodeId {
    return this.#core.leaderOf(group);
  }

  get(key: Bytes, options: GetOptions = NO_OPTIONS): Promise<GetResult | undefined> {
    warnOfUnknownOptions.get(options);
    return this.#call(() => ({ type: 'get', key: keyBytes(key) }), options, getResult);
  }

  async getMany(keys: readonly Bytes[], options: GetOptions = {}): Promise<(GetResult | undefined)[]> {
    warnOfUnknownOptions.getMany(options);
    const isList: boolean = Array.isArray(keys);
    if (!isList) throw new KvorumError('bad-request', 'getMany takes an array of keys');
    return Promise.all(keys.map((key) => this.#call(() => ({ type: 'get', key: keyBytes(key) }), options, getResult)));
  }

  async *scan(options: ScanOptions = {}): AsyncGenerator<ScanResult, void, undefined> {
    warnOfUnknownOptions.scan(options);
    for await (const { key, version, value, served } of this.#scan(options, 'values')) {
      if (value === undefined) throw unexpected({ type: 'page without values' });
      yield withKeyText(withText({ key: new Uint8Array(key), value: new Uint8Array(value), version, served }));
    }
  }

  async *keys(options: ScanOptions = {}): AsyncGenerator<KeyResult, void, undefined> {
    warnOfUnknownOptions.keys(options);
    for await (const { key, version, served } of this.#scan(options, 'keys'))
      yield withKeyText({ key: new Uint8Array(key), version, served });
  }

  async count(options: RangeOptions = {}): Promise<number> {
    warnOfUnknownOptions.count(options);
    return this.#count(options);
  }

  async #count(options: RangeOptions): Promise<number> {
    const wanted = { range: keyRange(options), reverse: false, limit: Infinity };
    return countGroups(await this.#groups(options), this.#pagesAt(options), wanted);
  }

  async *#scan(options: ScanOptions, detail: ScanDetail): AsyncGenerator<Scanned, void, undefined> {
    const wanted = {
      range: scanRange(options),
      reverse: options.reverse === true,
      limit: checkLimit(options.limit),
    };
    const ask = this.#pagesAt(options);
    yield* scanGroups(await this.#groups(options), ask, wanted, detail);
  }

  /** Those that hold keys. */
  async #groups(options: CallOptions): Promise<GroupId[]> {
    const { groups } = this.layout ?? (await this.#ready(options));
    return groups.map(({ id }) => id).filter((id) => id !== METADATA_GROUP);
  }

  #pagesAt(options: GetOptions): AskForPage {
    const freshness = checkLevel(options);
    return async (group, query) => {
      const { reply } = await this.#submit(query, options, freshness, group);
      if (reply.type !== 'page') throw unexpected(reply);
      return { ...reply, served: this.#servedBy(reply, group, options) };
    };
  }

  async *backup(options: BackupOptions = {}): AsyncGenerator<Uint8Array, void, undefined> {
    warnOfUnknownOptions.backup(options);
    const { clusterId } = this.layout ?? (await this.#ready(options));
    yield* backupOf(this.#core, clusterId, await this.#groups(options), this.#backupSettings(options));
  }

  async restore(read: () => AsyncIterable<Uint8Array>, options: BackupOptions = {}): Promise<number> {
    warnOfUnknownOptions.restore(options);
    const { timeoutMs, signal, onProgress } = this.#backupSettings(options);
    const backup = await verifyBackup(read, signal);
    const layout = this.layout ?? (await this.#ready(options));
    const countKeys = (): Promise<number> => this.#count({ timeoutMs, signal });
    this.#core.goBeyond(backup.revision);
    await withCommands(this.#core, { timeoutMs, signal }, (execute) =>
      restoreInto({ layout, execute, countKeys }, backup, onProgress),
    );
    return backup.keys;
  }

  async verify(options: BackupOptions = {}): Promise<Verification> {
    warnOfUnknownOptions.verify(options);
    const { groups } = this.layout ?? (await this.#ready(options));
    const ofKeys = groups.filter(({ id }) => id !== METADATA_GROUP);
    return verifyGroups(this.#core, ofKeys, this.#backupSettings(options));
  }

  #backupSettings({ timeoutMs = this.#options.timeoutMs, signal, onProgress = doNothing }: BackupOptions) {
    return {
      timeoutMs: checkTimeout(timeoutMs),
      signal,
      onProgress,
      timings: defaultClientTimings,
      clock: this.#clock,
    };
  }

  put(key: Bytes, value: Bytes, options: CallOptions = NO_OPTIONS): Promise<PutResult> {
    warnOfUnknownOptions.put(options);
    return this.#call(() => ({ type: 'put', key: keyBytes(key), value: valueBytes(value) }), options, putResult);
  }

  cas(key: Bytes, expectation: Expectation, next: Bytes, options: CallOptions = NO_OPTIONS): Promise<CasResult> {
    warnOfUnknownOptions.cas(options);
    return this.#call(() => casCommand(key, expectation, next), options, casResult);
  }

  add(key: Bytes, delta: number | bigint, options: CallOptions = NO_OPTIONS): Promise<AddResult> {
    warnOfUnknownOptions.add(options);
    return this.#call(() => ({ type: 'add', key: keyBytes(key), delta: counterDelta(delta) }), options, addResult);
  }

  delete(key: Bytes, options: CallOptions = NO_OPTIONS): Promise<DeleteResult> {
    warnOfUnknownOptions.delete(options);
    return this.#call(() => ({ type: 'delete', key: keyBytes(key) }), options, deleteResult);
  }

  status(): AsyncIterableIterator<ConnectionEvent> {
    const now: ConnectionEvent[] = this.connected.map((address) => ({ type: 'connected', address }));
    if (this.layout !== undefined) now.push({ type: 'layout', layout: this.layout });
    return this.#events.subscribe(now);
  }

  ready(options: CallOptions = {}): Promise<Layout> {
    warnOfUnknownOptions.ready(options);
    return this.#ready(options);
  }

  #ready(options: CallOptions): Promise<Layout> {
    const timeoutMs = checkTimeout(options.timeoutMs ?? this.#options.timeoutMs);
    return settleOnce(options.signal, (settle) => {
      const stop = this.#core.whenReady(timeoutMs, (outcome) =>
        settle(outcome instanceof KvorumError ? this.#explainUnavailable(outcome) : outcome),
      );
      const cancelTimer = this.#clock.setTimer(Math.min(this.#options.giveUpRefusedMs, timeoutMs), () => {
        if (this.#everyServerRefuses()) settle(this.#explainUnavailable(new KvorumError('unavailable', '')));
      });
      const unwatch = this.#watchSeeds(settle);
      const release = (): void => {
        stop();
        cancelTimer();
        unwatch();
      };
      return { cancel: () => new KvorumError('cancelled', 'connecting was cancelled'), release };
    });
  }

  inspect(address: Address, options: CallOptions = {}): Promise<NodeStatus> {
    warnOfUnknownOptions.inspect(options);
    const timeoutMs = checkTimeout(options.timeoutMs ?? this.#options.timeoutMs);
    const name = formatAddress(address);
    return settleOnce(options.signal, (settle) => {
      this.#core.ask(address, { type: 'status' }, timeoutMs, (reply) => {
        if (reply instanceof KvorumError) {
          const code = this.#dialer.trouble(address)?.otherVersion ? 'unsupported-version' : reply.code;
          settle(reply.code === 'closed' ? reply : new KvorumError(code, `${name}: ${this.#troubleAt(address)}`));
          return;
        }
        if (reply.type === 'refused') return settle(new KvorumError(reply.code, `${name}: ${reply.message}`));
        const status = reply.type === 'status' ? parseNodeStatus(reply.json) : undefined;
        settle(status ?? new KvorumError('unavailable', `${name}: the server sent a malformed status`));
      });
      return {
        cancel: () => new KvorumError('cancelled', 'the status request was cancelled'),
        release: () => undefined,
      };
    });
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    clearInterval(this.#layoutPoll);
    this.#core.close();
    this.#clock.release();
    await this.#dialer.closed();
    this.#events.close();
  }

  #submit(
    operation: Operation,
    options: CallOptions,
    freshness?: Freshness,
    group?: GroupId,
  ): Promise<{ readonly reply: OperationResult; readonly group: GroupId }> {
    const timeoutMs = checkTimeout(options.timeoutMs ?? this.#options.timeoutMs);
    const signal = checkSignal(options);
    return settleOnce(signal, (settle) => {
      let failed: KvorumErrorType | undefined;
      const onOutcome: Done = (outcome, asked) => {
        if (!(outcome instanceof KvorumError)) return settle({ reply: outcome, group: asked });
        failed = outcome;
        settle(this.layout === undefined ? this.#explainUnavailable(failed) : failed);
      };
      const call = this.#core.submit(operation, timeoutMs, onOutcome, freshness, group);
      const unwatch =
        this.layout === undefined
          ? this.#watchSeeds((error) => {
              settle(error);
              this.#core.cancel(call);
            })
          : doNothing;
      return {
        // The engine knows whether it was sent.
        cancel: () => {
          this.#core.cancel(call);
          return failed ?? new KvorumError('cancelled', 'the operation was cancelled');
        },
        release: unwatch,
      };
    });
  }

  /** There is one promise for an operation, and what `create` and `convert` throw rejects it. */
  #call<Result>(create: () => KeyOperation, options: GetOptions, convert: Convert<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      // Before anything is made for it.
      if (this.#core.isBusy) return this.#core.sayBusy(reject);
      const signal = checkSignal(options);
      const operation = create();
      const freshness = operation.type === 'get' ? checkLevel(options) : undefined;
      const done = this.#settler(resolve, reject, options, convert);
      if (signal !== undefined || this.layout === undefined) {
        this.#submit(operation, options, freshness).then(({ reply, group }) => done(reply, group), reject);
        return;
      }
      // Nothing but the engine ends it, and most calls are like that.
      this.#core.submit(operation, checkTimeout(options.timeoutMs ?? this.#options.timeoutMs), done, freshness);
    });
  }

  /** Apart from `#call`, so that it keeps nothing else in memory while the operation is under way. */
  #settler<Result>(
    resolve: (result: Result) => void,
    reject: (error: unknown) => void,
    options: GetOptions,
    convert: Convert<Result>,
  ): Done {
    return (outcome, group) => {
      if (outcome instanceof KvorumError) return reject(outcome);
      try {
        resolve(convert(outcome, this.#servedBy(outcome, group, options)));
      } catch (error) {
        reject(error);
      }
    };
  }

  #servedBy(reply: OperationResult, group: GroupId, options: GetOptions): ServedBy {
    const by = servedBy(reply, group, this.#protocolOf(group), options);
    options.onServed?.(by);
    return by;
  }

  #protocolOf(group: GroupId): string {
    return this.layout?.groups[group]?.protocol ?? METADATA_PROTOCOL;
  }

  #onEvent(event: ConnectionEvent): void {
    if (event.type === 'connected') this.#connected.set(formatAddress(event.address), event.address);
    if (event.type === 'disconnected') this.#connected.delete(formatAddress(event.address));
    if (event.type === 'layout')
      this.#layoutPoll ??= setInterval(() => this.#core.pollLayout(), defaultClientTimings.layoutPollMs).unref();
    this.#events.push(event);
  }

  // ---- who does not answer, and why ----

  #everyServerRefuses(): boolean {
    return (
      this.layout === undefined &&
      this.#connected.size === 0 &&
      this.servers.every((server) => this.#dialer.trouble(server)?.refused)
    );
  }

  /** Settles as soon as the seeds have failed in a way that waiting does not mend. Returns a function that stops watching. */
  #watchSeeds(settle: (error: KvorumErrorType) => void): () => void {
    const check = (): void => {
      if (this.layout !== undefined) return;
      const error = lastingFailure(this.servers, (server) => this.#dialer.trouble(server));
      if (error !== undefined) settle(error);
    };
    this.#onTrouble.add(check);
    return () => this.#onTrouble.delete(check);
  }

  #explainUnavailable(error: KvorumErrorType): KvorumErrorType {
    const { servers } = this;
    if (error.code !== 'unavailable' || this.#connected.size > 0) return error;
    const each = servers.map((server) => `${formatAddress(server)}: ${this.#troubleAt(server)}`).join('; ');
    const message =
      servers.length === 1 ? `no answer from ${each}` : `none of ${servers.length} servers answered: ${each}`;
    return new KvorumError('unavailable', message, { cause: error, outcome: error.outcome });
  }

  #troubleAt(address: Address): string {
    return this.#dialer.trouble(address)?.reason ?? 'timed out';
  }
}

function casCommand(key: Bytes, expectation: Expectation, next: Bytes): Command {
  const given: unknown = expectation;
  const named = typeof given === 'object' && given !== null ? given : {};
  const byVersion = 'expectedVersion' in named;
  if ('expected' in named === byVersion) {
    throw new KvorumError('bad-request', 'cas takes either { expected } or { expectedVersion }');
  }
  const common = { key: keyBytes(key), next: valueBytes(next, 'the next value') };
  if (byVersion) return { type: 'cas-version', ...common, expectedVersion: checkVersion(named.expectedVersion) };
  const { expected } = named as { expected: Bytes | undefined | null };
  const absent = expected === undefined || expected === null;
  return { type: 'cas', ...common, expected: absent ? undefined : valueBytes(expected, 'the expected value') };
}

const doNothing = (): void => undefined;
const NO_OPTIONS = {};

interface Started {
  /** Stops it, and says what came of it. */
  cancel(): KvorumErrorType;
  release(): void;
}

/** A promise for something that calls back once, and for a signal that may end it before. */
function settleOnce<T>(
  signal: AbortSignal | undefined,
  start: (settle: (outcome: T | KvorumErrorType) => void) => Started,
): Promise<T> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) {
      reject(new KvorumError('cancelled', 'the operation was cancelled before it started', { cause: signal.reason }));
      return;
    }
    let settled = false;
    let started = undefined as Started | undefined;
    const settle = (outcome: T | KvorumErrorType): void => {
      if (settled) return;
      settled = true;
      signal?.removeEventListener('abort', onAbort);
      // Where the answer is there before `start` returns, there is nothing to release yet.
      started?.release();
      if (outcome instanceof KvorumError) reject(outcome);
      else resolve(outcome);
    };
    const onAbort = (): void => {
      settled = true;
      const { outcome, message } = (started as Started).cancel();
      started?.release();
      reject(new KvorumError('cancelled', message, { cause: signal?.reason, outcome }));
    };
    if (signal !== undefined) {
      // One signal for many calls is what it is for; Node.js would warn of a leak from the eleventh on.
      setMaxListeners(0, signal);
      signal.addEventListener('abort', onAbort, { once: true });
    }
    started = start(settle);
    if (settled) started.release();
  });
}
