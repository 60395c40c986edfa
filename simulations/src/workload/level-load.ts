/**
 * Clients that write a few keys and read them at every consistency level, next to the usual load. Each is a process of
 * its own, and so has a session of its own.
 */
import type { Layout, Page, PageEntry, Query, ScanQuery, TransactionOperation } from '@kvorum/common';
import { decodeUtf8, encodeUtf8, groupOfKey, NO_EXPIRY } from '@kvorum/common';
import { splitsOf } from '@kvorum/common/internal';
import type { Freshness, Operation, OperationResult } from '@kvorum/client/core';
import { addressOfKey } from '@kvorum/client/core/internal';
import type { LevelRead, LevelWrite } from '../checkers/index.ts';
import type { SimulatedClient } from '../world/clients.ts';
import type { RandomStream } from '../world/random-stream.ts';
import type { World } from '../world/world.ts';
import { atomic } from './coordination/application.ts';

/** `linearizable:any`: a linearizable read that any member answers. */
export type AskedLevel = LevelRead['level'] | 'linearizable:any';

export interface LevelLoadOptions {
  readonly clients: number;
  /**
   * The number of clients that write; the others only read. Default: all. A reader may stay with a lagging
   * member, while a writer moves on from a member that has not applied its write.
   */
  readonly writers?: number;
  readonly keys: number;
  /**
   * The number of concurrent users of each client. Each user must see everything that the client has seen. Default: 1.
   */
  readonly users?: number;
  /** The share of writes that delete their key. */
  readonly deletes?: number;
  /** The share of writes that put two keys in one transaction; default: none. It requires `deletes: 0`. */
  readonly transactions?: number;
  /** The number of calls after which a client is replaced by a new one, which has seen nothing. Default: never. */
  readonly callsPerClient?: number;
  /** The longest pause of a client between two operations, milliseconds. */
  readonly pauseMsMax: number;
  /** The share of reads that ask for a page of keys instead of one; default: none. */
  readonly pages?: number;
  /** The share of reads that export a whole group instead; default: none. */
  readonly exports?: number;
  /** Each read picks one of these levels. A level that is listed twice is picked twice as often. */
  readonly levels: readonly AskedLevel[];
}

const TIMEOUT_MS = 1000;
/** An export proceeds in small steps, so that other clients write in between. */
const EXPORT_CREDIT_BYTES = 50;
const EXPORT_PAUSE_US = 3000;
/** Most reads use the default fallback, `leader`. */
const FALLBACKS = ['leader', 'leader', 'leader', 'weaker', 'refuse'] as const;
const AGES_MS: readonly number[] = [0, 50, 300, 2000];

export class LevelLoad {
  readonly calls: (LevelRead | LevelWrite)[] = [];
  readsAsked = 0;
  /** The number of reads that a member other than the leader answered. */
  byFollowers = 0;
  /** The number of exports that completed. */
  exported = 0;
  readonly #world: World;
  readonly #random: RandomStream;
  readonly #options: LevelLoadOptions;
  #running = true;
  #busy = 0;
  #nextValue = 0;

  constructor(world: World, options: LevelLoadOptions) {
    this.#world = world;
    this.#options = options;
    this.#random = world.random.stream('levels');
    for (let id = 1; id <= options.clients; id += 1) {
      const client = world.client();
      for (let user = 0; user < (options.users ?? 1); user += 1)
        this.#loop(client, id + user * options.clients, options.callsPerClient);
    }
  }

  stop(): void {
    this.#running = false;
  }

  get idle(): boolean {
    return this.#busy === 0;
  }

  #loop(client: SimulatedClient, id: number, callsLeft = Infinity): void {
    if (!this.#running) return;
    const { clients, writers = clients, callsPerClient } = this.#options;
    if (callsLeft === 0) {
      client.core.close();
      this.#loop(this.#world.client(), id + clients, callsPerClient);
      return;
    }
    this.#busy += 1;
    const next = (): void => {
      this.#busy -= 1;
      this.#world.schedule.after(this.#random.int(0, this.#options.pauseMsMax * 1000), () =>
        this.#loop(client, id, callsLeft - 1),
      );
    };
    const key = `level-${this.#random.int(1, this.#options.keys)}`;
    const { transactions } = this.#options;
    if ((id - 1) % clients >= writers || !this.#random.chance(0.3)) this.#read(client, id, key, next);
    else if (transactions !== undefined && this.#random.chance(transactions)) this.#transact(client, id, next);
    else this.#write(client, id, key, next);
  }

  /** Puts two keys in one transaction. The checkers treat it as two consecutive writes. */
  #transact(client: SimulatedClient, id: number, next: () => void): void {
    const names = this.#random.shuffle(this.#names).slice(0, 2);
    const value = `v${(this.#nextValue += 1)}`;
    const puts = names.map((name): TransactionOperation => {
      return { type: 'put', key: encodeUtf8(name), value: encodeUtf8(value), expiry: NO_EXPIRY };
    });
    const invokedMs = this.#nowMs;
    client.core.submit(atomic([], puts), TIMEOUT_MS, (outcome) => {
      if (outcome instanceof Error && outcome.outcome !== 'unknown') return next();
      const results = 'result' in outcome && outcome.result.type === 'committed' ? outcome.result.results : [];
      for (const [place, key] of names.entries()) {
        const result = results[place];
        const version = result?.type === 'written' ? result.version : undefined;
        const returnedMs = version === undefined ? Infinity : this.#nowMs;
        const group = groupOf(client, encodeUtf8(key));
        this.calls.push({ kind: 'write', client: id, group, key, invokedMs, returnedMs, version, value });
      }
      next();
    });
  }

  #write(client: SimulatedClient, id: number, keyText: string, next: () => void): void {
    const key = encodeUtf8(keyText);
    this.#nextValue += 1;
    const value = this.#random.chance(this.#options.deletes ?? 0.2) ? undefined : `v${this.#nextValue}`;
    const operation: Operation =
      value === undefined ? { type: 'delete', key } : { type: 'put', key, value: encodeUtf8(value) };
    const invokedMs = this.#nowMs;
    client.core.submit(operation, TIMEOUT_MS, (outcome) => {
      const call = { kind: 'write', client: id, group: groupOf(client, key), key: keyText } as const;
      if (outcome instanceof Error) {
        if (outcome.outcome === 'unknown')
          this.calls.push({ ...call, invokedMs, returnedMs: Infinity, version: undefined, value });
      } else {
        const version = writtenVersion(outcome);
        if (version !== undefined) this.calls.push({ ...call, invokedMs, returnedMs: this.#nowMs, version, value });
      }
      next();
    });
  }

  #read(client: SimulatedClient, id: number, keyText: string, next: () => void): void {
    this.readsAsked += 1;
    const { exports } = this.#options;
    if (exports !== undefined && this.#random.chance(exports)) {
      this.#export(client, id, keyText, next);
      return;
    }
    const key = encodeUtf8(keyText);
    const asked = this.#random.pick(this.#options.levels);
    const ageMsMax = asked === 'bounded' ? this.#random.pick(AGES_MS) : 0;
    const freshness = freshnessOf(asked, ageMsMax);
    const promised = asked === 'linearizable:any' ? 'linearizable' : asked;
    const fallback = this.#random.pick(FALLBACKS);
    const { pages } = this.#options;
    const { layout } = client.core;
    const isScan = pages !== undefined && this.#random.chance(pages);
    const query: Query = isScan ? this.#scan(key) : { type: 'get', key };
    const address = isScan && layout !== undefined ? addressOfKey(layout, key) : undefined;
    const invokedMs = this.#nowMs;
    const done = (outcome: OperationResult | Error): void => {
      if (!(outcome instanceof Error) && (outcome.type === 'value' || outcome.type === 'page')) {
        const group = groupOf(client, key);
        const { node, revision, ageMs: toldAgeMs } = outcome.served;
        const level = outcome.fellBack === 'weaker' ? 'eventual' : promised;
        if (![0, node].includes(client.core.leaderOf(group))) this.byFollowers += 1;
        const call = { kind: 'read', client: id, group, level, ageMsMax, toldAgeMs, invokedMs, revision } as const;
        const keys = outcome.type === 'value' ? [keyText] : this.#keysOn(outcome, query as ScanQuery, layout);
        for (const each of keys) {
          const found = foundIn(outcome, each);
          const value = found?.value && decodeUtf8(found.value);
          const version = found?.version ?? 0;
          const read = { ...call, key: each, returnedMs: this.#nowMs, version, value };
          this.calls.push(
            level === 'eventual' ? { ...read, revision: this.#revisionPastIntents(revision, version) } : read,
          );
        }
      }
      next();
    };
    client.core.submit(query, TIMEOUT_MS, done, freshness && { ...freshness, fallback }, address);
  }

  /** Exports the key's whole group, and records a read of each key in that group. */
  #export(client: SimulatedClient, id: number, keyText: string, next: () => void): void {
    const { layout } = client.core;
    const group = groupOf(client, encodeUtf8(keyText));
    const invokedMs = this.#nowMs;
    const found = new Map<string, PageEntry>();
    let isOver = false;
    const end = (): void => {
      if (!isOver) next();
      isOver = true;
    };
    const stream = client.core.export(
      { group, splits: splitsOf(layout ?? {}) },
      EXPORT_CREDIT_BYTES,
      (body, bytes) => {
        if (body.type !== 'page') return;
        for (const entry of body.entries) found.set(decodeUtf8(entry.key), entry);
        this.#world.schedule.after(EXPORT_PAUSE_US, () => stream.grant(bytes));
      },
      (answer) => {
        if (answer.type === 'reply' && answer.body.type === 'revision' && !isOver) {
          this.exported += 1;
          const { revision, node } = answer.body.served;
          if (node !== client.core.leaderOf(group)) this.byFollowers += 1;
          const returnedMs = this.#nowMs;
          for (const key of this.#neighboursOf(encodeUtf8(keyText), layout)) {
            const { version = 0, value } = found.get(key) ?? {};
            const call = { kind: 'read', client: id, group, level: 'linearizable', ageMsMax: 0, invokedMs } as const;
            this.calls.push({
              ...call,
              toldAgeMs: undefined,
              returnedMs,
              revision: this.#revisionPastIntents(revision, version),
              key,
              version,
              value: value && decodeUtf8(value),
            });
          }
        }
        end();
      },
    );
    this.#world.schedule.after(TIMEOUT_MS * 1000, () => {
      if (!isOver) stream.cancel();
      end();
    });
  }

  /**
   * The revision to record for a read. Eventual reads do not wait for intents, and exports do not wait for later ones.
   * With transactions, both may therefore miss a write below their revision, and only the version that they saw is
   * certain.
   */
  #revisionPastIntents(revision: number, version: number): number {
    return this.#options.transactions === undefined ? revision : version;
  }

  /** A scan of the keys from `key` on, forward or in reverse. */
  #scan(key: Uint8Array): ScanQuery {
    const keysMax = this.#random.int(1, this.#options.keys);
    return { type: 'scan', key, end: undefined, reverse: this.#random.chance(0.5), detail: 'values', keysMax };
  }

  /** The keys in a page's range. The page counts as a read of each of them, including the absent ones. */
  #keysOn({ next }: Page, { key, reverse }: ScanQuery, layout: Layout | undefined): string[] {
    const start = decodeUtf8(reverse && next !== undefined ? next : key);
    const end = reverse || next === undefined ? undefined : decodeUtf8(next);
    return this.#neighboursOf(key, layout).filter((name) => name >= start && (end === undefined || name < end));
  }

  /** The keys that share a group with this one. `layout` is the one that routed the request, if the client had one. */
  #neighboursOf(key: Uint8Array, layout: Layout | undefined): string[] {
    if (layout === undefined) return [decodeUtf8(key)];
    return this.#names.filter((name) => groupOfKey(layout, encodeUtf8(name)) === groupOfKey(layout, key));
  }

  /** The names of all keys. */
  get #names(): string[] {
    return Array.from({ length: this.#options.keys }, (_, place) => `level-${place + 1}`);
  }

  get #nowMs(): number {
    return this.#world.nowMs;
  }
}

/**
 * The freshness that a read requires of any member. Undefined for a read that the leader answers. `ageMsMax` applies
 * only to `bounded`.
 */
export function freshnessOf(level: AskedLevel, ageMsMax: number): Freshness | undefined {
  if (level === 'linearizable') return undefined;
  if (level === 'linearizable:any') return { level: 'linearizable', ageMsMax: 0 };
  return level === 'bounded' ? { level, ageMsMax } : { level };
}

function foundIn(
  outcome: Extract<OperationResult, { type: 'value' | 'page' }>,
  name: string,
): Pick<PageEntry, 'version' | 'value'> | undefined {
  return outcome.type === 'value' ? outcome.found : outcome.entries.find(({ key }) => decodeUtf8(key) === name);
}

/** 0 as long as the client does not know the layout. */
function groupOf({ core }: SimulatedClient, key: Uint8Array): number {
  return core.layout === undefined ? 0 : groupOfKey(core.layout, key);
}

/** Undefined for a delete that found nothing. */
function writtenVersion(outcome: OperationResult): number | undefined {
  if (outcome.type !== 'result') return undefined;
  const { result } = outcome;
  if (result.type === 'deleted') return result.existed ? result.version : undefined;
  return result.type === 'written' ? result.version : undefined;
}
