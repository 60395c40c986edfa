/** The state of one replica with the full machine, and short forms of its commands. */
import type {
  Command,
  CommandOutcome,
  Expiry,
  GroupId,
  KeyLifetime,
  LockStateAnswer,
  TransactionCheck,
  TransactionOperation,
} from '@kvorum/common';
import { defaultSettings, encodeCommands, MetricsRegistry, NO_EXPIRY, NO_KEY } from '@kvorum/common';
import { MemoryStateStorage } from '@kvorum/testing';
import type { AppliedStateStorage, LoggedCommand } from '../../packages/server/src/core/index.ts';
import { encodeBatch } from '../../packages/server/src/core/index.ts';
import type { EntryHeader } from '../../packages/server/src/core/state/batch.ts';
import { KeyValueMachine } from '../../packages/server/src/core/state/key-value-machine.ts';
import type { AppliedReply } from '../../packages/server/src/core/state/group-state.ts';
import { GroupState } from '../../packages/server/src/core/state/group-state.ts';
import { RecordCache } from '../../packages/server/src/core/state/key-value/record-cache.ts';
import type { ChangeSink } from '../../packages/server/src/core/state/change-sink.ts';
import { b, text } from './values.ts';
import type { Flush } from '../../packages/server/src/core/storage/record-span.ts';
import { lookUpSealed } from '../../packages/server/src/core/storage/look-up.ts';

export const GROUP = 1;

/** A hidden key is no UTF-8. */
const nameOf = (key: Uint8Array): string => Buffer.from(key).toString();

export const VERSION_3: EntryHeader = { wallMs: 0, shares: 1, spareBytes: undefined };
export const VERSION_4: EntryHeader = { ...VERSION_3, clusterVersion: 4 };
export const VERSION_5: EntryHeader = { ...VERSION_3, clusterVersion: 5 };

/** The id of a lease whose home is {@link GROUP}. */
export const leaseId = (number: number): number => 1024 * number;
export const ttl = (ttlMs: number): Expiry => ({ type: 'ttl', ttlMs });
export const leased = (lease: number): Expiry => ({ type: 'lease', lease: leaseId(lease) });

export const step = {
  put: (key: string, value: string, expiry = NO_EXPIRY): TransactionOperation => ({
    type: 'put',
    key: b(key),
    value: b(value),
    expiry,
  }),
  delete: (key: string): TransactionOperation => ({ type: 'delete', key: b(key) }),
  get: (key: string): TransactionOperation => ({ type: 'get', key: b(key) }),
  touch: (key: string, expiry: Expiry): TransactionOperation => ({ type: 'touch', key: b(key), expiry }),
  add: (
    key: string,
    delta: bigint,
    more: { min?: bigint; max?: bigint; expiry?: Expiry } = {},
  ): TransactionOperation => ({ type: 'add', key: b(key), delta, expiry: NO_EXPIRY, ...more }),
};

export const guard = (name: string, token: number): TransactionCheck => ({ type: 'lock', key: b(name), token });

export function atomic(operations: readonly TransactionOperation[], checks: readonly TransactionCheck[] = []): Command {
  return { type: 'atomic', key: (checks[0] ?? operations[0])?.key ?? NO_KEY, checks, operations };
}

export const putWith = (key: string, expiry: Expiry, value = 'v'): Command => atomic([step.put(key, value, expiry)]);
export const putAll = (keys: readonly string[], expiry: Expiry, value = 'v'): Command =>
  atomic(keys.map((key) => step.put(key, value, expiry)));
export const deleteRange = (start: string, end?: string): Command => ({
  type: 'delete-range',
  key: b(start),
  end: end === undefined ? undefined : b(end),
});
export const grant = (lease: number, ttlMs = 1000, remainingMs = ttlMs): Command => ({
  type: 'lease-grant',
  key: NO_KEY,
  lease: leaseId(lease),
  ttlMs,
  remainingMs,
});
export const link = (lease: number, group?: number, grantedAt = 1): Command => ({
  type: 'lease-link',
  key: NO_KEY,
  lease: leaseId(lease),
  part: group === undefined ? undefined : { group, grantedAt },
});
export const renew = (...leases: number[]): Command => ({
  type: 'lease-renew',
  key: NO_KEY,
  leases: leases.map(leaseId),
});
export const revoke = (lease: number): Command => ({ type: 'lease-revoke', key: NO_KEY, lease: leaseId(lease) });
export const fence = (after = 0, force = true): Command => ({ type: 'fence', key: NO_KEY, after, force });

export function lock(
  name: string,
  lease: number,
  more: { ttlMs?: number; permits?: number; waits?: boolean } = {},
): Command {
  return {
    type: 'lock',
    key: b(name),
    lease: leaseId(lease),
    ttlMs: 1000,
    permits: 1,
    waits: true,
    value: b(`of ${lease}`),
    ...more,
  };
}

/** Names in key order. */
export const names = (count: number, prefix = 'k'): string[] =>
  Array.from({ length: count }, (_, number) => prefix + String(number).padStart(6, '0'));

/** Commands without a session. */
export function execute(commands: readonly Command[], principal = 0): Extract<LoggedCommand, { type: 'execute' }> {
  const block = encodeCommands(commands.map((command, place) => ({ sequence: place + 1, command })));
  return { type: 'execute', session: 0, floor: 0, after: 0, commands: block, ...(principal !== 0 && { principal }) };
}

export class Replica<Storage extends AppliedStateStorage> {
  readonly storage: Storage;
  readonly group: GroupId;
  readonly metrics = new MetricsRegistry();
  state: GroupState;
  /** Of the following entries. Without one, no history is kept. */
  header: EntryHeader | undefined;
  #events: string[] = [];

  constructor(storage: Storage, group: GroupId = GROUP) {
    this.storage = storage;
    this.group = group;
    this.state = this.#open();
  }

  #open(): GroupState {
    const note = (revision: number, event: string): void => void this.#events.push(`${revision} ${event}`);
    const changes: ChangeSink = {
      prepared: () => undefined,
      finished: () => undefined,
      purged: () => undefined,
      put: (key, keyStart, keyEnd, revision, value, start, end) =>
        note(revision, `put ${nameOf(key.subarray(keyStart, keyEnd))}=${nameOf(value.subarray(start, end))}`),
      delete: (key, revision) => note(revision, `delete ${nameOf(key)}`),
      expired: (key, revision) => note(revision, `expired ${text(key)}`),
      // The lease feed, whose name is empty, is tested through the client.
      granted: (name, revision, token) => name.length > 0 && note(revision, `granted ${text(name)} ${token}`),
      released: (name, revision, token) => name.length > 0 && note(revision, `released ${text(name)} ${token}`),
      reset: (revision, reason) => note(revision, `reset ${reason}`),
    };
    const { group, storage, metrics } = this;
    const machine = new KeyValueMachine(group, storage, { cache: new RecordCache(4096), metrics, changes });
    return new GroupState(group, storage, machine, { settings: defaultSettings, metrics, changes });
  }

  /** Loses what is not flushed. */
  restart(): void {
    this.state = this.#open();
  }

  /** The events since the last call, each with its revision in front. */
  takeEvents(): string[] {
    const events = this.#events;
    this.#events = [];
    return events;
  }

  apply(commands: readonly LoggedCommand[], elapsedMs = 0, outageMs = 0, expiredKeysMax?: number): AppliedReply[] {
    return this.state.apply(
      this.state.applied.index,
      encodeBatch({ elapsedMs, outageMs, commands, expiredKeysMax, header: this.header }),
    );
  }

  openSession(elapsedMs = 0): number {
    const [opened] = this.apply([{ type: 'open-session' }], elapsedMs);
    return opened?.type === 'session' ? opened.session : 0;
  }

  /** Applies an entry without commands, and returns its events. */
  tick(elapsedMs: number, outageMs = 0): string[] {
    this.takeEvents();
    this.apply([], elapsedMs, outageMs);
    return this.takeEvents();
  }

  runAll(commands: readonly Command[], principal = 0, elapsedMs = 0): readonly CommandOutcome[] {
    const [reply] = this.apply([{ ...execute(commands, principal), splits: this.state.splits }], elapsedMs);
    return reply?.type === 'results' ? reply.results : [];
  }

  run(command: Command, principal = 0): CommandOutcome | undefined {
    return this.runAll([command], principal)[0];
  }

  get(key: string): string | undefined {
    const answer = this.state.query({ type: 'get', key: b(key) });
    return answer.type === 'value' && answer.found ? text(answer.found.value) : undefined;
  }

  ttl(key: string): KeyLifetime | undefined {
    const answer = this.state.query({ type: 'ttl', key: b(key) });
    return answer.type === 'ttl' ? answer.found : undefined;
  }

  lock(name: string, token = 0): LockStateAnswer | undefined {
    const answer = this.state.query({ type: 'lock-state', key: b(name), token });
    return answer.type === 'lock-state' ? answer : undefined;
  }
}

export class Rig extends Replica<MemoryStateStorage> {
  #found: Uint8Array | undefined;

  constructor(group: GroupId = GROUP) {
    super(new MemoryStateStorage(), group);
  }

  flush(): this {
    const flush = this.state.startFlush();
    while (this.step(flush));
    this.storage.write(this.group, flush?.records ?? []);
    flush?.flushed();
    return this;
  }

  /** Runs the next step that precedes the flush. False if there is none. */
  step(flush: Flush | undefined, bytesMax = 1 << 20): boolean {
    const step = flush?.steps?.next(this.#found).value;
    if (step?.type === 'write') this.storage.write(this.group, step.records);
    else if (step?.type === 'read') step.read();
    else if (step !== undefined)
      this.#found = lookUpSealed((key) => this.storage.get(this.group, key), step.keys, bytesMax);
    return step !== undefined;
  }

  /** Continues from the storage alone. */
  reopen(): this {
    this.flush().restart();
    return this;
  }
}
