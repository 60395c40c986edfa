/**
 * A lease engine and a client core on the manual clock of a cluster in memory. It records its operations, and can lose
 * replies.
 */
import type { Credential, Dialer, Layout } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { addressOf } from '@kvorum/common/internal';
import { countingRandom } from '@kvorum/testing';
import type { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { at } from '@kvorum/test-support/core/memory-cluster';
import { b } from '@kvorum/test-support/core/values';
import type { Callback, ClaimSpec, HeldClaim, KeptLease, Operation, OperationResult } from '../../src/core/index.ts';
import { ClientCore, defaultClientTimings, LeaseEngine } from '../../src/core/index.ts';
import { listLeases } from '../../src/core/leases/lease-protocol.ts';

export const TTL_MS = 3000;
export const TIMEOUT_MS = 5000;

export class Pending<Result> {
  isDone = false;
  outcome: Result | KvorumError | undefined;
  readonly #cluster: MemoryCluster;

  constructor(cluster: MemoryCluster) {
    this.#cluster = cluster;
  }

  readonly done: Callback<Result> = (outcome) => {
    if (this.isDone) throw new Error('called back twice');
    this.isDone = true;
    this.outcome = outcome;
  };

  /** Runs the cluster until the outcome is there, and throws it if it is an error. */
  wait(): Result {
    this.#cluster.until(() => this.isDone);
    if (this.outcome instanceof KvorumError) throw this.outcome;
    return this.outcome as Result;
  }
}

let clients = 0;

export class EngineClient {
  readonly core: ClientCore;
  readonly engine: LeaseEngine;
  readonly submitted: Operation[] = [];
  /** Frames in these directions are lost. */
  loses: 'nothing' | 'replies' | 'everything' = 'nothing';
  /** Called before each operation of the engine. */
  beforeSubmit: ((operation: Operation) => void) | undefined;
  readonly #cluster: MemoryCluster;

  constructor(cluster: MemoryCluster, credential?: Credential) {
    this.#cluster = cluster;
    const random = countingRandom(1_000_000 * (clients += 1));
    const ports = { clock: cluster.clock, random, dialer: this.#dialer(credential), timings: defaultClientTimings };
    const core = new ClientCore(ports, cluster.ids.map(at));
    this.core = core;
    this.engine = new LeaseEngine(ports, {
      watches: core.watches,
      get layout() {
        return core.layout;
      },
      cancel: (call) => core.cancel(call),
      whenReady: (timeoutMs, done) => core.whenReady(timeoutMs, done),
      submit: (operation, ...rest) => {
        this.beforeSubmit?.(operation);
        this.submitted.push(operation);
        return core.submit(operation, ...rest);
      },
    });
    this.call((done) => core.whenReady(TIMEOUT_MS, done));
  }

  get types(): string[] {
    return this.submitted.map(({ type }) => type);
  }

  start<Result>(begin: (done: Callback<Result>) => unknown): Pending<Result> {
    const pending = new Pending<Result>(this.#cluster);
    begin(pending.done);
    return pending;
  }

  call<Result>(begin: (done: Callback<Result>) => unknown): Result {
    return this.start(begin).wait();
  }

  submit(operation: Operation, group?: number): OperationResult {
    return this.call((done) =>
      this.core.submit(operation, TIMEOUT_MS, done, undefined, group ? { group, splits: 0 } : undefined),
    );
  }

  grant(renews = true): KeptLease {
    return this.call((done) => this.engine.grant(TTL_MS, renews)(TIMEOUT_MS, done));
  }

  attach(id: number, group: number): void {
    this.call<void>((done) => this.engine.attach(id, addressOf(this.core.layout as Layout, group))(TIMEOUT_MS, done));
  }

  revoke(id: number): boolean {
    return this.call((done) => this.engine.revoke(id, TIMEOUT_MS, done));
  }

  /** The ids of the principal's leases. */
  list(): number[] {
    return this.call<{ lease: number }[]>((done) => this.engine.procedure(listLeases)(TIMEOUT_MS, done)).map(
      ({ lease }) => lease,
    );
  }

  claim(changes: Partial<ClaimSpec> = {}, timeoutMs = Infinity): Pending<HeldClaim> {
    const spec = { name: b('job'), ttlMs: TTL_MS, permits: 1, value: b(''), waits: true, ...changes };
    return this.start((done) => this.engine.claim(spec)(timeoutMs, done as Callback<HeldClaim | undefined>));
  }

  #dialer(credential: Credential | undefined): Dialer {
    const { clock } = this.#cluster;
    return {
      dial: ({ port }, handlers) => {
        const server = this.#cluster.server(port);
        const node = server.running;
        const end = { remote: 'h', backlogBytes: () => 0, close: () => undefined };
        const link = node?.openClient({
          ...end,
          ...(credential && { credential, isEncrypted: true }),
          send: (frame) => {
            if (this.loses === 'nothing') clock.defer(() => handlers.onFrame(frame));
          },
        });
        clock.defer(() => (link === undefined ? handlers.onClose('connection refused') : handlers.onOpen()));
        return {
          ...end,
          send: (frame) => {
            const isOpen = link !== undefined && server.running === node && this.loses !== 'everything';
            if (isOpen) node?.onClientFrame(link, frame);
          },
        };
      },
    };
  }
}
