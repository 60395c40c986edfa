/**
 * The Kafka workload: clients append records to logs, poll from their positions, and commit their offsets. Occasionally
 * a client is assigned other keys, or crashes and loses its positions. As in Maelstrom, keys are retired after a number
 * of writes, and some assignments add every key with unread records, so one poll and its commit can name hundreds of
 * keys.
 */
import { RpcError } from '../../node/rpc-error.ts';
import { isObject } from '../../node/message.ts';
import type { Body } from '../../node/message.ts';
import { checkLogs } from '../checkers/logs.ts';
import type { Records } from '../checkers/logs.ts';
import { KeyPool } from '../key-pool.ts';
import type { Load, LoadOptions, Request, Workload } from '../workload.ts';
import { fieldsOf, integerField, MalformedReply } from '../workload.ts';

const ASSIGN_CHANCE = 1 / 64;
const CRASH_CHANCE = 1 / 256;
/** The share of assignments that add the keys with unread records. */
const CATCH_UP_CHANCE = 1 / 3;

/** Keys that a worker reads, and the offset that it wants next. */
type Positions = Map<string, number>;

export const kafka: Workload = {
  program: 'kafka',
  mayFail: ['crash'],
  start: (options) => new KafkaLoad(options),
};

class KafkaLoad implements Load {
  readonly #options: LoadOptions;
  readonly #keys: KeyPool;
  readonly #positions = new Map<number, Positions>();
  /** By key: the offset after the last that was acknowledged. */
  readonly #ends = new Map<string, number>();
  /** By key: the offset after the highest that any client has polled. */
  readonly #polledEnds = new Map<string, number>();
  /** The workers that have begun their final read of all keys. */
  readonly #finishing = new Set<number>();
  #lastRecord = 0;

  constructor(options: LoadOptions) {
    this.#options = options;
    this.#keys = new KeyPool(options);
  }

  next(worker: number): Request {
    const { chance } = this.#options;
    if (chance.fraction() < CRASH_CHANCE) return crash;
    const positions = this.#positions.get(worker);
    if (positions === undefined || chance.fraction() < ASSIGN_CHANCE) return this.#assign(worker, this.#chooseKeys());
    return chance.fraction() < 0.5 ? this.#send() : this.#poll(positions);
  }

  /** Polls every key from the start, and also one key that was never written. */
  final(worker: number): Request | undefined {
    if (!this.#finishing.has(worker)) {
      this.#finishing.add(worker);
      this.#positions.delete(worker);
      const keys = Array.from({ length: this.#keys.nextKey + 1 }, (_, key) => String(key));
      return this.#assign(worker, keys);
    }
    const positions = this.#positions.get(worker) ?? new Map<string, number>();
    return this.#keysAheadOf(positions).length > 0 ? this.#poll(positions) : undefined;
  }

  onNewProcess(worker: number): void {
    this.#positions.delete(worker);
  }

  check = checkLogs;

  #chooseKeys(): readonly string[] {
    const { chance, keyCount } = this.#options;
    const active = chance.shuffle(this.#keys.active).slice(0, 1 + chance.below(keyCount));
    const unread = chance.fraction() < CATCH_UP_CHANCE ? this.#keysAheadOf(this.#polledEnds) : [];
    return [...new Set([...active.map(String), ...unread])];
  }

  /** The keys that have acknowledged records at or after these positions. */
  #keysAheadOf(positions: Positions): readonly string[] {
    return [...this.#ends].filter(([key, end]) => (positions.get(key) ?? 0) < end).map(([key]) => key);
  }

  #send(): Request {
    const { chance, keyCount } = this.#options;
    const key = String(this.#keys.write(chance.below(keyCount)).key);
    this.#lastRecord += 1;
    const record = this.#lastRecord;
    return {
      f: 'send',
      value: [key, record],
      run: async (ask) => {
        const offset = integerField(await ask({ type: 'send', key, msg: record }), 'send_ok', 'offset');
        this.#ends.set(key, Math.max(offset + 1, this.#ends.get(key) ?? 0));
        return offset;
      },
    };
  }

  #poll(positions: Positions): Request {
    return {
      f: 'poll',
      value: undefined,
      run: async (ask) => {
        const reply = await ask({ type: 'poll', offsets: Object.fromEntries(positions) });
        const records = mapOf(reply, 'poll_ok', 'msgs') as Records;
        const read = Object.entries(records).map(([key, pairs]) => [key, lastOffset(key, pairs)] as const);
        const offsets = read.filter(([, offset]) => offset >= 0);
        for (const [key, offset] of offsets) positions.set(key, offset + 1);
        if (offsets.length > 0) {
          const committed = await ask({ type: 'commit_offsets', offsets: Object.fromEntries(offsets) });
          fieldsOf(committed, 'commit_offsets_ok', []);
        }
        for (const [key, offset] of offsets)
          this.#polledEnds.set(key, Math.max(offset + 1, this.#polledEnds.get(key) ?? 0));
        return records;
      },
    };
  }

  /**
   * Assigns keys to the worker. Keys that it already had keep their positions. The result lists those that start from
   * offset 0.
   */
  #assign(worker: number, keys: readonly string[]): Request {
    return {
      f: 'assign',
      value: keys,
      isRead: true,
      run: async (ask) => {
        const reply = await ask({ type: 'list_committed_offsets', keys });
        mapOf(reply, 'list_committed_offsets_ok', 'offsets');
        const before = this.#positions.get(worker);
        this.#positions.set(worker, new Map(keys.map((key) => [key, before?.get(key) ?? 0])));
        return keys.filter((key) => before?.has(key) !== true);
      },
    };
  }
}

const crash: Request = {
  f: 'crash',
  value: undefined,
  run: () => Promise.reject(new RpcError('crash', 'the client dies')),
};

/** Validates a key's polled records, and returns their highest offset, or -1 if there are none. */
function lastOffset(key: string, pairs: unknown): number {
  if (!Array.isArray(pairs)) throw new MalformedReply(`the records of ${key} are no list: ${JSON.stringify(pairs)}`);
  const offsets = pairs.map((pair: unknown): number => {
    if (Array.isArray(pair) && pair.length === 2 && Number.isSafeInteger(pair[0])) return pair[0] as number;
    throw new MalformedReply(`a record of ${key} is no [OFFSET, RECORD]: ${JSON.stringify(pair)}`);
  });
  return Math.max(-1, ...offsets);
}

function mapOf(reply: Body, type: string, name: string): Readonly<Record<string, unknown>> {
  const value = fieldsOf(reply, type, [name])[name];
  if (!isObject(value)) throw new MalformedReply(`"${name}" of the ${type} is no object: ${JSON.stringify(value)}`);
  return value;
}
