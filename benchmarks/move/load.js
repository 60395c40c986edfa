/**
 * The puts of the move benchmark. State: the group of each key, and the size of each group.
 *
 * Invariant: after `fill`, every put overwrites a key with a value of the same size, so the size of each group is constant.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { encodeUtf8, groupOfKey } from '@kvorum/common';

/** Shorter gaps between acknowledgements are not recorded. */
const PAUSE_MS_MIN = 5;

const keyOf = (index) => `key-${index}`;

export class Load {
  /** The bytes of keys and values, by group. */
  groupBytes;
  #client;
  #value;
  #outstanding;
  #groups;

  constructor(client, { bytes, valueBytes, outstanding }) {
    this.#client = client;
    this.#value = randomBytes(valueBytes);
    this.#outstanding = outstanding;
    this.#groups = new Uint16Array(Math.ceil(bytes / valueBytes));
    this.groupBytes = client.layout.groups.map(() => 0);
  }

  /** Writes every key once. */
  async fill() {
    let next = 0;
    await this.#inParallel(async () => {
      while (next < this.#groups.length) {
        const key = encodeUtf8(keyOf(next));
        const group = groupOfKey(this.#client.layout, key);
        this.#groups[next] = group;
        this.groupBytes[group] += key.length + this.#value.length;
        next += 1;
        await this.#client.put(key, this.#value);
      }
    });
  }

  /** Returns the puts per second of a closed loop. */
  async capacity(seconds) {
    const startMs = performance.now();
    let puts = 0;
    await this.#inParallel(async () => {
      for (; performance.now() - startMs < seconds * 1000; puts += 1)
        await this.#client.put(keyOf(this.#randomIndex()), this.#value);
    });
    return (puts * 1000) / (performance.now() - startMs);
  }

  /**
   * Starts `rate` puts per second until the signal aborts, whatever became of earlier ones. A latency counts from when the put was due.
   * Returns the latencies by the second of their acknowledgement, the gaps between a group's acknowledgements, and the number of failures.
   */
  async steady(rate, elapsedMs, signal) {
    const result = { latencies: [], pauses: [], failures: 0 };
    const lastAckMs = [];
    let inFlight = 0;
    const put = async (dueMs) => {
      const index = this.#randomIndex();
      inFlight += 1;
      try {
        await this.#client.put(keyOf(index), this.#value);
        const [group, toMs] = [this.#groups[index], elapsedMs()];
        const fromMs = lastAckMs[group] ?? toMs;
        lastAckMs[group] = toMs;
        if (toMs - fromMs >= PAUSE_MS_MIN) result.pauses.push({ group, fromMs, toMs });
        (result.latencies[Math.floor(toMs / 1000)] ??= []).push(toMs - dueMs);
      } catch {
        result.failures += 1;
      }
      inFlight -= 1;
    };
    for (let dueMs = elapsedMs(); !signal.aborted; await delay(1))
      for (const nowMs = elapsedMs(); dueMs <= nowMs; dueMs += 1000 / rate) void put(dueMs);
    while (inFlight > 0) await delay(1);
    return result;
  }

  #randomIndex() {
    return Math.floor(Math.random() * this.#groups.length);
  }

  #inParallel(loop) {
    return Promise.all(Array.from({ length: this.#outstanding }, loop));
  }
}
